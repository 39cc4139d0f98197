//! `althing init`.

use super::{
    key::recovery::{PaperKey, Wish},
    settings::Settings,
    up,
};
use crate::prelude::*;
use althing_node::InitOptions;
use althing_protocol::{PublicKey, SEMANTICS};
use std::path::Path;

/// Keystore name of the founder's key.
const FOUNDER: &str = "founder";
const NO_WORDS: &str = "the new realm has no recovery key, because there is no terminal to show \
                        its words on; `althing key recovery` creates one";
const WORDS_LOST: &str =
    "the realm was created; start its node, and run: althing key recovery --replace";

/// Create a realm in the data directory
#[derive(Debug, Clone, clap::Args)]
#[command(after_help = "\
The realm's founder starts with every grant. Its key stays with you and never gets onto the node: by
default it is the key `founder` of your keystore, created if necessary. Settings given here are
saved in the configuration of the data directory. On a terminal, the command also prints the realm's
recovery key, once, as words to write down.

Examples:
  althing init
  althing init --name home --data /srv/althing --peers 0.0.0.0:3001")]
pub(crate) struct Args {
    /// Display name of the realm
    #[arg(long, default_value = "home")]
    name: String,
    /// Public key of the founder, or its name in the keystore [default: the key `founder`]
    #[arg(long, value_name = "KEY")]
    founder: Option<String>,
    #[command(flatten)]
    recovery: Wish,
    #[command(flatten)]
    settings: Settings,
}

pub(crate) fn run(context: &Context, args: &Args) -> Outcome {
    let data = context.data()?;
    let founder = match &args.founder {
        Some(name) => context.public_key(name)?,
        None => founder()?,
    };
    let name = args.name.clone();
    let settings = args.settings.pairs();
    let options = InitOptions { dir: data, name, founder, settings };
    let paper = args.recovery.key(context)?;
    let recovery = paper.as_ref().map(PaperKey::public);
    let made = althing_node::init_at(&options, SEMANTICS, recovery.as_ref())?;
    let mut document = json!({
        "realm": made.realm.to_string(), "name": args.name, "data": made.dir,
        "founder": founder.to_string(), "node": made.node.to_string(), "local": made.local.to_string(),
    });
    let text = fields(&[
        ("realm", args.name.clone()),
        ("id", made.realm.to_string()),
        ("data", made.dir.display().to_string()),
        ("founder", founder.to_string()),
        ("next", format!("{} up", up::command(context, &made.dir))),
    ]);
    let Some(paper) = paper else { return context.out.show(&document, || text) };
    paper.add_to(&mut document)?;
    let sheet = paper.sheet()?;
    let shown = context.out.show(&document, || format!("{text}\n\n{}", *sheet));
    shown.map_err(|stop| PaperKey::unseen(stop, WORDS_LOST))
}

/// Creates the realm on the first `althing up`. Also creates a recovery key if run on a terminal.
pub(super) fn for_up(context: &Context, data: &Path, name: &str, settings: &Settings) -> Outcome {
    let dir = data.to_owned();
    let name = name.to_owned();
    let settings = settings.pairs();
    let options = InitOptions { dir, name, founder: founder()?, settings };
    let paper = PaperKey::for_terminal(context)?;
    althing_node::init_at(&options, SEMANTICS, paper.as_ref().map(PaperKey::public).as_ref())?;
    // Warn, because after a typo in --data the empty realm would look like data loss.
    tracing::warn!(
        "made a NEW, empty realm in {}, because that folder held none; if you meant an existing realm, \
         nothing is lost: stop this node, and mount its disk or name that realm's folder with --data",
        data.display()
    );
    let Some(paper) = paper else {
        tracing::warn!("{NO_WORDS}");
        return Ok(());
    };
    let shown = context.out.bytes(format!("{}\n", *paper.sheet()?).as_bytes());
    shown.map_err(|stop| PaperKey::unseen(stop, WORDS_LOST))
}

/// Returns the user's founder key, creating it if needed.
pub(crate) fn founder() -> Result<PublicKey> {
    let keys = Context::keystore()?;
    match keys.create(FOUNDER) {
        Ok(key) => Ok(key.public()),
        Err(e) if e.kind == Kind::Conflict => keys.show(FOUNDER),
        Err(e) => Err(e),
    }
}
