//! `althing sidecar`: files that belong to an entry.

use super::{
    capsule::{send_file, send_part},
    entry,
};
use crate::{
    output::printable_lines,
    prelude::*,
    values::{self, Source},
};
use althing_capsules::attached::PART;
use althing_client::Upload;
use althing_operations::text::decode_base64;
use althing_vdfs::{
    Sidecar,
    api::{
        EntryInput, SidecarReadInput, SidecarWriteInput, VDFS_LIST_SIDECARS, VDFS_READ_SIDECAR,
        VDFS_WRITE_SIDECAR,
    },
};
use std::io::{IsTerminal as _, stdout};

/// Read and write sidecars: files that belong to an entry, like the text of a scan
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Each writer has its own sidecars, so two sidecars of an entry may have the same name.

Examples:
  althing sidecar list /receipts/bakery.jpg
  althing sidecar get /receipts/bakery.jpg ocr.txt
  althing sidecar put /receipts/bakery.jpg note.txt 'paid by Ann'
  althing sidecar put /receipts/bakery.jpg back.jpg @back.jpg")]
pub(crate) enum Command {
    /// List the sidecars of an entry, of all writers
    #[command(visible_alias = "ls")]
    List {
        /// Path or UUID of the entry
        path: String,
    },
    /// Print a sidecar
    Get {
        #[command(flatten)]
        named: Named,
        /// extension:NAME or key:HEX; needed only if several writers have a sidecar of this name
        #[arg(long)]
        writer: Option<String>,
    },
    /// Write your sidecar of this name
    Put {
        #[command(flatten)]
        named: Named,
        #[arg(help = values::HELP, allow_hyphen_values = true)]
        value: Source,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct Named {
    /// Path or UUID of the entry
    path: String,
    /// The name of the sidecar
    name: String,
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    let remote = context.remote().await?;
    match command {
        Command::List { path } => {
            let sidecars = all(&remote, &path).await?;
            context.out.show(&json!({ "sidecars": sidecars }), || listed(&sidecars))
        }
        Command::Get { named, writer } => get(&remote, &named, writer).await,
        Command::Put { named, value } => put(context, &remote, &named, value).await,
    }
}

pub(super) async fn all(remote: &Remote, entry: &str) -> Result<Vec<Sidecar>> {
    Ok(remote.send(VDFS_LIST_SIDECARS, &EntryInput { entry: entry.into() }).await?.sidecars)
}

pub(super) fn listed(sidecars: &[Sidecar]) -> String {
    let row = |each: &Sidecar| {
        vec![each.name.clone(), size(each.size), time(each.modified_us), each.writer.clone()]
    };
    table(&["SIDECAR", "SIZE", "WRITTEN", "WRITER"], sidecars.iter().map(row), "no sidecars")
}

async fn find(remote: &Remote, named: &Named, writer: Option<String>) -> Result<Sidecar> {
    let Named { path, name } = named;
    let mut found = all(remote, path).await?;
    found.retain(|each| each.name == *name && writer.iter().all(|writer| each.writer == *writer));
    if found.len() > 1 {
        let writers = found.into_iter().map(|each| each.writer).collect::<Vec<_>>().join(" or ");
        return Err(Error::invalid(format!(
            "sidecar {name:?} of {path:?}: has several writers; add --writer {writers}"
        )));
    }
    found.pop().ok_or_else(|| {
        let fault =
            writer.map_or("is not there".into(), |writer| format!("{writer} has not written it"));
        Error::not_found(format!(
            "sidecar {name:?} of {path:?}: {fault}; `althing sidecar list` shows the sidecars"
        ))
    })
}

/// Prints a sidecar. With `--json`, prints one line per piece.
async fn get(remote: &Remote, named: &Named, writer: Option<String>) -> Outcome {
    let Sidecar { name, writer, .. } = find(remote, named, writer).await?;
    let mut next = Some(0);
    let mut hash = None;
    while let Some(offset) = next {
        let entry = named.path.clone();
        let writer = Some(writer.clone());
        let input = SidecarReadInput { entry, name: name.clone(), writer, offset, length: None };
        let piece = remote.send(VDFS_READ_SIDECAR, &input).await?;
        if *hash.get_or_insert_with(|| piece.hash.clone()) != piece.hash {
            let text = format!("sidecar {name:?}: changed during the read; read it again");
            return Err(Error::conflict(text).into());
        }
        let bytes = decode_base64("data", &piece.data_base64)?;
        match (remote.out.json(), stdout().is_terminal()) {
            (true, _) => remote.out.item(&piece, String::new)?,
            (false, true) => remote.out.say(for_terminal(&bytes, piece.next.is_none())?)?,
            (false, false) => remote.out.bytes(&bytes)?,
        }
        next = piece.next;
    }
    Ok(())
}

fn for_terminal(bytes: &[u8], is_whole: bool) -> Result<String> {
    let text = str::from_utf8(bytes).ok().filter(|_| is_whole).map(printable_lines);
    text.ok_or_else(|| {
        Error::invalid(
            "sidecar: is binary or too long for a terminal; send it to a file with > FILE",
        )
    })
}

async fn put(context: &Context, remote: &Remote, named: &Named, value: Source) -> Outcome {
    context.refuse_key("sidecars")?;
    let path = entry::find(remote, &named.path).await?.path;
    let client = &remote.client;
    let mut upload = Upload::new(&format!("{path}/{PART}"), false);
    let bytes = match value {
        Source::Text(text) => send_part(client, &upload, 0, text.into()).await?,
        Source::File(file) => send_file(client, &mut upload, file.as_ref()).await?,
        Source::Stdin => send_file(client, &mut upload, "-".as_ref()).await?,
    };
    let (name, upload) =
        (named.name.clone(), Some(althing_capsules::Upload { name: upload.name, size: bytes }));
    let input = SidecarWriteInput { entry: path, name, upload, ..SidecarWriteInput::default() };
    let output = remote.answer(VDFS_WRITE_SIDECAR, &input).await?;
    context.out.show(&output, || format!("wrote {}, {}", printable(&named.name), size(bytes)))
}
