//! `althing trust`: the publishers whose signatures the realm accepts for transforms.

use crate::prelude::*;
use althing_capsules::api::{
    TRUST_ADD, TRUST_LIST, TRUST_REMOVE, TrustAddInput, TrustRemoveInput, Trusted,
};
use althing_protocol::PublicKey;

/// Manage the publishers whose signed transforms the realm accepts
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Examples:
  althing key new release
  althing trust add release
  althing sign resize.wasm --key release >>photos.yaml
  althing policy set /photos photos.yaml")]
pub(crate) enum Command {
    /// Trust a publisher
    Add {
        /// The public key in hexadecimal, or the name of a key in your keystore
        publisher: String,
        /// A name for the list [default: the name in your keystore]
        #[arg(long)]
        name: Option<String>,
    },
    /// List the trusted publishers
    List,
    /// Stop trusting a publisher; policies with its signature stop running
    #[command(visible_alias = "rm")]
    Remove {
        /// The name or the key, as `althing trust list` shows them
        publisher: String,
    },
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    let remote = context.remote().await?;
    let (key, index, done) = match command {
        Command::Add { publisher, name } => {
            let key = context.public_key(&publisher)?.to_string();
            let name = name.or((!publisher.eq_ignore_ascii_case(&key)).then_some(publisher));
            let input =
                TrustAddInput { key: key.clone(), name: name.unwrap_or_default(), sign: false };
            (key, remote.transact(TRUST_ADD, &input).await?, "trusted")
        }
        Command::List => {
            let all = list(&remote).await?;
            let rows = all.publishers.iter().map(|each| vec![each.name.clone(), each.key.clone()]);
            let none = "no publishers; add one with `althing trust add KEY`";
            return context.out.show(&all, || table(&["NAME", "KEY"], rows, none));
        }
        Command::Remove { publisher } => {
            let key = key_of(&remote, &publisher).await?;
            let input = TrustRemoveInput { key: key.clone(), sign: false };
            let index = remote.transact(TRUST_REMOVE, &input).await?;
            (key, index, "removed; policies with its signature no longer run")
        }
    };
    context.out.show(&json!({ "key": key, "index": index }), || format!("publisher {key}: {done}"))
}

async fn list(remote: &Remote) -> Result<Trusted> {
    remote.send(TRUST_LIST, &Nothing {}).await
}

async fn key_of(remote: &Remote, publisher: &str) -> Result<String> {
    if let Ok(key) = publisher.parse::<PublicKey>() {
        return Ok(key.to_string());
    }
    let mut named = list(remote).await?.publishers;
    named.retain(|each| each.name == publisher);
    match named.as_slice() {
        [one] => Ok(one.key.clone()),
        [] => Err(Error::not_found(format!(
            "publisher {publisher:?}: is not trusted; `althing trust list` shows all"
        ))),
        _ => Err(Error::invalid(format!(
            "publisher {publisher:?}: several have this name; give a key from `althing trust list`"
        ))),
    }
}
