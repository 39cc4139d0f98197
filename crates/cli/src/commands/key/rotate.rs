//! `althing key rotate`: replaces a key with a new one.
//!
//! The steps are ordered for crash safety: the new key is saved before it is granted anything, and has all permissions
//! before the old key loses any. Rerunning the command resumes an interrupted rotation.

use super::rights;
use crate::{commands::names::Names, prelude::*};
use althing_client::{Keystore, generate, outbox::Outbox};
use althing_node::api::{GRANT_MOVE, MoveRightsInput, RightsRemoved};
use althing_protocol::PublicKey;

/// Maximum length of the name prefix used for the temporary and retired keys.
const STEM_CHARS_MAX: usize = 40;

/// Move the grants, roles and programs of a key to a new key
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The new key gets the name of the old key. The old key stays in your keystore under another name,
because other realms may still know it. If the command is interrupted, run it again.

Examples:
  althing key rotate founder
  althing key rotate camera --to camera2")]
pub(crate) struct Args {
    /// Name of a key in your keystore or, with --to, a public key in hex
    key: String,
    /// Move the permissions to this existing key (name or hex), without changing the keystore
    #[arg(long, value_name = "KEY")]
    to: Option<String>,
}

/// The key being rotated.
struct Old<'a> {
    remote: &'a Remote,
    name: &'a str,
    key: PublicKey,
}

pub(super) async fn run(context: &Context, args: &Args) -> Outcome {
    let remote = context.remote().await?;
    let names = Names::of(&remote).await;
    let old = Old { remote: &remote, name: &args.key, key: names.key(&args.key)? };
    let (new, taken, former) = match &args.to {
        Some(to) => {
            let new = names.key(to)?;
            let plan = old.plan(&new, rights::held()?).await;
            old.check_has_rights(&plan.map_err(|error| rights::by_name(&error, &new, to))?)?;
            (new, old.hand_over(&new).await?, None)
        }
        None => {
            let keys = Context::keystore()?;
            let successor = old.named("next");
            let former = old.named("former");
            let new = old.make_successor(&keys, &successor).await?;
            let taken = old.hand_over(&new).await?;
            keys.succeed(old.name, &successor, &former).map_err(unfinished)?;
            (new, taken, Some(former))
        }
    };
    let note = rights::trust_note(&remote, &old.key).await;
    let document = json!({
        "old": old.key.to_string(), "key": new.to_string(), "former": former, "moved": rights::in_json(&taken), "note": note,
    });
    context.out.show(&document, || {
        let moved = format!(
            "moved {} from {} to key {new}",
            rights::in_words(&taken),
            short(&old.key.to_string())
        );
        let kept = former.map(|former| {
            let name = old.name;
            format!("The new key is called {name}. The old key stays in your keystore as {former}.")
        });
        [Some(moved), kept, note].into_iter().flatten().collect::<Vec<_>>().join("\n")
    })
}

impl Old<'_> {
    fn input(&self, new: &PublicKey, held: Vec<String>, sign: bool) -> MoveRightsInput {
        MoveRightsInput { key: self.key.to_string(), to: new.to_string(), held, sign }
    }

    /// Asks what a move to `new` would do, so that a refusal comes before any change.
    async fn plan(&self, new: &PublicKey, held: Vec<String>) -> Result<RightsRemoved> {
        let plan = self.remote.send(GRANT_MOVE, &self.input(new, held, true)).await;
        plan.map_err(|error| rights::by_name(&error, &self.key, self.name))
    }

    /// Builds a keystore name unique to this rotation.
    fn named(&self, part: &str) -> String {
        let stem = String::from_iter(self.name.chars().take(STEM_CHARS_MAX));
        format!("{stem}.{part}-{}", short(&self.key.to_string()))
    }

    fn check_has_rights(&self, plan: &RightsRemoved) -> Result<()> {
        if !plan.is_empty() {
            return Ok(());
        }
        Err(Error::not_found(format!(
            "key {}: has no grant, no role and no program in this realm; see `althing grants`",
            self.name
        )))
    }

    /// Creates the new key, or reuses the one from an interrupted rotation.
    async fn make_successor(&self, keys: &Keystore, successor: &str) -> Result<PublicKey> {
        let stand_in = generate()?.public();
        let plan = self.plan(&stand_in, vec![stand_in.to_string()]).await?;
        if keys.show(self.name).ok() != Some(self.key) {
            return Err(Error::not_found(format!(
                "key {}: is not in your keystore; make the new key on the machine that has the old \
                 one, and name its public key with --to",
                self.name
            )));
        }
        let outbox = Outbox::of(keys, self.name)?;
        if outbox.list()?.next().is_some() {
            return Err(Error::conflict(format!(
                "key {}: has signed commands waiting in its outbox; send them first with {}",
                self.name,
                outbox.hint("flush")
            )));
        }
        match keys.show(successor) {
            Err(error) if error.kind == Kind::NotFound => {
                self.check_has_rights(&plan)?;
                Ok(keys.create(successor)?.public())
            }
            found => found,
        }
    }

    async fn hand_over(&self, new: &PublicKey) -> Result<RightsRemoved> {
        let input = self.input(new, rights::held()?, self.remote.signs());
        let ask = async || self.remote.send(GRANT_MOVE, &input).await;
        rights::until_done(self.remote, ask).await.map_err(unfinished)
    }
}

fn unfinished(error: Error) -> Error {
    let message = format!(
        "rotation: not finished (run the same command again to continue): {}",
        error.message
    );
    error.reworded(message)
}
