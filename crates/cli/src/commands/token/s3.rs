//! Issues tokens as S3 credentials.

use super::{
    New,
    issue::{self, Issued},
    whereabouts, write_secret,
};
use crate::prelude::*;
use althing_node::api::s3::{SealInput, TOKEN_SEAL};

/// Creates the token and prints its S3 credentials. Rolls back on failure.
pub(super) async fn new(remote: &Remote, args: &New) -> Outcome {
    let issued = issue::issue(remote, args, whereabouts::Names::Nodes).await?;
    if let Err(error) = keep(remote, args, &issued).await {
        issue::end(remote, &args.name).await?;
        return Err(error.into());
    }
    let secret = args.out.is_none().then(|| issued.token.secret());
    let file = args.out.as_ref().map(|path| path.display().to_string());
    let output = json!({
        "name": args.name, "key": issued.key, "access_key": issued.key, "secret_key": secret,
        "file": file, "endpoint": issued.s3_url, "notes": issued.notes,
    });
    remote.out.show(&output, || {
        let mut lines = vec![format!("access key {}", issued.key)];
        lines.extend(secret.map(|secret| format!("secret key {secret}")));
        lines.extend(file.iter().map(|file| format!("its credentials are in {file}")));
        lines.extend(issued.s3_url.iter().map(|url| format!("endpoint {url}")));
        lines.extend(issued.notes.iter().cloned());
        lines.join("\n")
    })
}

/// Stores the secret in the realm, and in the `--out` file if given.
async fn keep(remote: &Remote, args: &New, issued: &Issued) -> Result<()> {
    let key = &issued.key;
    let secret = issued.token.secret();
    remote.transact(TOKEN_SEAL, &SealInput { token: secret.to_owned(), sign: false }).await?;
    let Some(path) = &args.out else { return Ok(()) };
    write_secret(
        path,
        &format!("[default]\naws_access_key_id = {key}\naws_secret_access_key = {secret}"),
    )
}
