//! `althing key`: manages the user's signing keys and their permissions.

pub(super) mod recovery;
mod revoke;
pub(super) mod rights;
mod rotate;
pub(crate) mod words;

use crate::prelude::*;
use althing_client::KeyInfo;
use althing_protocol::PublicKey;

/// Make, rotate and revoke signing keys; make the realm's recovery key
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
The keys are files in your configuration directory. Only you can read them. For the keys that
encrypt files, see `althing realm-keys`. Only `recovery`, `rotate` and `revoke` need a node.

Examples:
  althing key new camera
  althing grant key:camera sys/put --prefix /photos
  althing --key camera kv put /photos/one @one.jpg
  althing key rotate camera
  althing key recovery")]
pub(crate) enum Command {
    /// Make a key
    New {
        /// Name of the key
        name: String,
    },
    /// List the keys
    List,
    /// Print a public key
    Show {
        /// Name of the key
        name: String,
    },
    /// Import a key into the keystore from its 24 recovery words
    Import {
        /// Name to give the key
        name: String,
        /// File with the words [default: ask on the terminal, or read stdin]
        #[arg(long, value_name = "FILE")]
        words: Option<String>,
    },
    Recovery(recovery::Args),
    Rotate(rotate::Args),
    Revoke(revoke::Args),
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    let show = |name: &str, key: PublicKey| {
        context.out.show(&json!({ "name": name, "key": key.to_string() }), || key.to_string())
    };
    match command {
        Command::New { name } => show(&name, Context::keystore()?.create(&name)?.public()),
        Command::Show { name } => show(&name, Context::keystore()?.show(&name)?),
        Command::Import { name, words } => {
            let keys = Context::keystore()?;
            // Validate the name before the user has to type 24 words.
            keys.path(&name)?;
            let key = words::read(words.as_deref())?;
            keys.import(&name, &key)?;
            show(&name, key.public())
        }
        Command::Recovery(args) => recovery::run(context, &args).await,
        Command::Rotate(args) => rotate::run(context, &args).await,
        Command::Revoke(args) => revoke::run(context, &args).await,
        Command::List => {
            let list = Context::keystore()?.list()?;
            let documents = list.iter().map(|KeyInfo { name, public, .. }| match public {
                Ok(key) => json!({ "name": name, "key": key.to_string() }),
                Err(e) => json!({ "name": name, "error": e.message }),
            });
            let rows = list.iter().map(|KeyInfo { name, public, .. }| {
                let key = public.as_ref().map_or_else(|e| format!("({e})"), PublicKey::to_string);
                vec![name.clone(), key]
            });
            context.out.show(&json!({ "keys": Vec::from_iter(documents) }), || {
                table(&["NAME", "KEY"], rows, "no keys; make one with `althing key new NAME`")
            })
        }
    }
}
