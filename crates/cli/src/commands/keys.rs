//! `althing realm-keys`: the realm keys, which encrypt capsules.

use crate::{prelude::*, values::Source};
use althing_capsules::api::{
    CAPSULE_STATUS, Export, ImportInput, KEYS_EXPORT, KEYS_IMPORT, KEYS_ROTATE, RotateInput,
};
use althing_client::write_secret;
use althing_extensions::api::{EXTENSION_LIST, EXTENSION_REKEY, ListInput};
use std::path::{Path, PathBuf};

const EXPORT_BYTES_MAX: usize = 1 << 20;
const EXPORT_IS_DUE: &str = "The next backup will have the new key. If you keep an export of the keys, make a new \
                             one: althing realm-keys export FILE";

/// Manage the realm keys, which encrypt files; for your signing keys, see `key`
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Each member has the realm keys. After `snapshot restore` on another machine, you need an export to
read the files. Keep the export away from the machines and from the backup.

Examples:
  althing realm-keys export /media/stick/house.keys
  althing realm-keys rotate
  althing realm-keys import /media/stick/house.keys")]
pub(crate) enum Command {
    /// Make a key for new files, hidden from former members; no data is rewritten
    Rotate,
    /// Write the keys in the clear to a new file that only you can read
    Export {
        /// The file; an existing file is never overwritten
        file: PathBuf,
    },
    /// Give exported keys to the members, after a restore on another machine
    Import {
        /// A file from `althing realm-keys export`; - for stdin
        file: String,
    },
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    let remote = context.remote().await?;
    let (index, done) = match command {
        Command::Export { file } => return export(&remote, &file).await,
        Command::Rotate => {
            (remote.transact(KEYS_ROTATE, &RotateInput::default()).await?, "rotated")
        }
        Command::Import { file } => {
            let input = ImportInput { export: read(&file)?, sign: false };
            (remote.transact(KEYS_IMPORT, &input).await?, "imported and rotated")
        }
    };
    let mut document = json!({ "index": index });
    let failure = rekey(&remote).await;
    if let Some(failure) = &failure {
        document["note"] = failure.as_str().into();
    }
    context.out.show(&document, || match index {
        Some(index) => changed(done, index, failure),
        None => "realm keys: there are none yet; they are created with the first file".to_owned(),
    })
}

/// Moves the extensions' grants after a rotation signed with `--key` (otherwise the node does so itself). Returns a
/// note if some were not moved.
async fn rekey(remote: &Remote) -> Option<String> {
    if !remote.signs() {
        return None;
    }
    let error = remote.send(EXTENSION_REKEY, &Nothing {}).await.err()?;
    let list = remote.send(EXTENSION_LIST, &ListInput::default()).await;
    let is_needless = list.is_ok_and(|list| !list.extensions.iter().any(|each| each.needs_rekey));
    (!is_needless).then(|| {
        let remedy = "If the realm has extensions, its owner must run: althing extension rekey";
        format!("grants of extensions: not moved ({})\n{remedy}", error.message)
    })
}

fn changed(done: &str, index: u64, failure: Option<String>) -> String {
    let failure = failure.map(|note| format!("\n{note}")).unwrap_or_default();
    format!("realm keys: {done}, by entry {index}\n{EXPORT_IS_DUE}{failure}")
}

/// Returns whether the node rotated the keys after a member's removal, and a note for the user.
pub(super) async fn rotation_after_removal(remote: &Remote) -> (bool, Option<String>) {
    let status = remote.send(CAPSULE_STATUS, &Nothing {}).await.ok();
    let reports = status.into_iter().flat_map(|all| all.members).filter_map(|it| it.answer);
    match reports.max_by_key(|report| report.keys) {
        Some(report) if report.keys == 0 => (false, None),
        Some(report) if !report.needs_rotation => {
            let failure = or_blank(rekey(remote).await.map(|note| format!("\n{note}")));
            (true, Some(format!("realm keys: rotated\n{EXPORT_IS_DUE}{failure}")))
        }
        _ => (false, Some(rotation_by_others())),
    }
}

pub(super) fn rotation_by_others() -> String {
    format!(
        "realm keys: the remaining members rotate them, and `althing status` there says if that fails\n{EXPORT_IS_DUE}"
    )
}

async fn export(remote: &Remote, file: &Path) -> Outcome {
    if file == "-" {
        return Err(Error::invalid("keys: are never printed; name a file for them").into());
    }
    let export = remote.send(KEYS_EXPORT, &Nothing {}).await?;
    write_secret(file, &format!("{:#}\n", json!(export)))?;
    remote.out.show(&json!({ "file": file.to_string_lossy(), "keys": export.keys.len() }), || {
        format!(
            "{}: has {} in the clear. Keep the file safe, and away from this machine.",
            file.display(),
            counted(export.keys.len() as u64, "realm key")
        )
    })
}

fn read(file: &str) -> Result<Export> {
    let source = Source::file_or_stdin(file);
    // Omit the parser's message, which could leak a key.
    serde_json::from_str(&source.read_text(EXPORT_BYTES_MAX)?).map_err(|error| {
        Error::invalid(format!(
            "{file}: is not an export of realm keys (line {}, column {}); use a file from \
             `althing realm-keys export`",
            error.line(),
            error.column()
        ))
    })
}
