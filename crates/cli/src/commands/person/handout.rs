//! Hands the token of a new device to its user.

use crate::{
    commands::token::{
        create_secret,
        whereabouts::{self, Names, Whereabouts},
    },
    prelude::*,
    values,
};
use althing_protocol::{AccessToken, Contact, RealmId};
use std::{
    io::Write as _,
    path::{Path, PathBuf},
};
use tempfile::{NamedTempFile, TempPath};

#[derive(Debug, clap::Args)]
pub(crate) struct Delivery {
    /// Show a QR code that opens the page on a phone, signed in
    #[arg(long, conflicts_with = "out")]
    qr: bool,
    /// Write the token to this file, which only you can read, instead of printing it
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

/// Prepared before the token is made, because a token that cannot be shown is lost.
pub(super) struct Handout {
    /// The realm and its nodes, for the token to carry.
    contacts: Option<(RealmId, Vec<Contact>)>,
    /// Where the page is.
    url: String,
    qr: bool,
    /// Deleted again unless it gets a token.
    file: Option<NamedTempFile>,
}

impl Handout {
    pub(super) async fn prepare(remote: &Remote, Delivery { qr, out }: Delivery) -> Result<Self> {
        let endpoint = remote.client.endpoint();
        let (contacts, url) = match Whereabouts::of(remote, Names::Nodes).await {
            Ok(Whereabouts { realm, nodes, url, .. }) => (Some((realm, nodes)), url),
            // An ordinary member may not list the machines, but her own token names them, and last the whole realm.
            Err(error) if error.kind == Kind::Denied => {
                let own = endpoint.token.read()?;
                let url = own.nodes().last().map(|node| format!("https://{}", node.address));
                (own.realm().map(|realm| (realm, own.nodes().to_vec())), url)
            }
            Err(error) => return Err(error),
        };
        if qr && url.is_none() {
            return Err(whereabouts::no_phone_reaches());
        }
        let url = url.unwrap_or_else(|| endpoint.url.clone());
        Ok(Self { contacts, url, qr, file: out.as_deref().map(create).transpose()? })
    }

    /// Prints `facts` and the token, or `document` with them.
    pub(super) fn show(
        self,
        remote: &Remote,
        secret: &str,
        mut document: Value,
        mut facts: Vec<(&str, String)>,
    ) -> Outcome {
        let token = match self.contacts {
            Some((realm, nodes)) => AccessToken::with_nodes(secret, realm, nodes),
            None => secret.parse()?,
        };
        if let Some(mut file) = self.file {
            writeln!(file, "{}", *token.text()).map_err(|e| values::file_error(file.path(), &e))?;
            file.disable_cleanup(true);
            let path = file.path().display().to_string();
            document["token"] = Value::Null;
            document["file"] = path.as_str().into();
            facts.push(("token file", path));
            return remote.out.show(&document, || fields(&facts));
        }
        let page = whereabouts::page(&self.url, &token)?;
        document["token"] = token.text().as_str().into();
        document["page"] = page.as_str().into();
        facts.extend([("token", token.text().to_string()), ("page", page.clone())]);
        let mut lines = vec![fields(&facts)];
        lines.extend(self.qr.then(|| whereabouts::for_phone(&page)).transpose()?);
        remote.out.show(&document, || lines.join("\n"))?;
        remote.out.note("the token is shown only once, and is for one device");
        Ok(())
    }
}

fn create(path: &Path) -> Result<NamedTempFile> {
    let file = create_secret(path).map_err(|error| {
        let message = format!("{}; nothing was added; name a new file with --out", error.message);
        Error::new(error.kind, message)
    })?;
    let path = TempPath::try_from_path(path).map_err(|e| values::file_error(path, &e))?;
    Ok(NamedTempFile::from_parts(file, path))
}
