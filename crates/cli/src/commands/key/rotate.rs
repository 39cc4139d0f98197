//! `althing key rotate`: replaces a key with a new one.
//!
//! The steps are ordered for crash safety: the new key is saved before it is granted anything, and has all permissions
//! before the old key loses any. Rerunning the command resumes an interrupted rotation.

use super::founders::Founders;
use crate::{
    commands::names::Names,
    commands::rights::{self, RemovedRights, Rights},
    prelude::*,
};
use althing_client::{Keystore, outbox::Outbox};
use althing_node::outputs::programs::Program;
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

/// The key being rotated, with the realm's permissions before the rotation.
struct Old<'a> {
    name: &'a str,
    key: PublicKey,
    rights: Rights,
    founders: Founders,
    programs: Vec<Program>,
}

pub(super) async fn run(context: &Context, args: &Args) -> Outcome {
    let remote = context.remote().await?;
    let names = Names::of(&remote).await;
    let old = Old::find(&remote, &args.key, names.key(&args.key)?).await?;
    let keys = Context::keystore()?;
    let (new, taken, former) = match &args.to {
        Some(to) => {
            let new = names.key(to)?;
            old.check_successor(&keys, to, &new)?;
            (new, old.hand_over(&remote, &new).await?, None)
        }
        None => {
            let successor = old.named("next");
            let former = old.named("former");
            let new = old.make_successor(&keys, &successor)?;
            let taken = old.hand_over(&remote, &new).await?;
            keys.succeed(old.name, &successor, &former).map_err(unfinished)?;
            (new, taken, Some(former))
        }
    };
    let note = rights::trust_note(&remote, &old.key).await;
    let document = json!({
        "old": old.key.to_string(), "key": new.to_string(), "former": former, "moved": taken, "note": note,
    });
    context.out.show(&document, || {
        let moved =
            format!("moved {} from {} to key {new}", taken.in_words(), short(&old.key.to_string()));
        let kept = former.map(|former| {
            let name = old.name;
            format!("The new key is called {name}. The old key stays in your keystore as {former}.")
        });
        [Some(moved), kept, note].into_iter().flatten().collect::<Vec<_>>().join("\n")
    })
}

impl<'a> Old<'a> {
    async fn find(remote: &Remote, name: &'a str, key: PublicKey) -> Result<Self> {
        let rights = Rights::of(remote).await?;
        if rights.recovery_key() == Some(key) {
            return Err(Error::invalid(format!(
                "key {name}: is the recovery key, which belongs on paper; run: althing key recovery \
                 --replace"
            )));
        }
        let founders = Founders::of(remote, &rights).await?;
        founders.refuse_keys_of_nodes(name, &key)?;
        let programs = rights::programs_of(remote, &key).await?;
        Ok(Self { name, key, rights, founders, programs })
    }

    /// Builds a keystore name unique to this rotation.
    fn named(&self, part: &str) -> String {
        let stem = String::from_iter(self.name.chars().take(STEM_CHARS_MAX));
        format!("{stem}.{part}-{}", short(&self.key.to_string()))
    }

    fn check_has_rights(&self) -> Result<()> {
        if self.rights.names(&self.key) || !self.programs.is_empty() {
            return Ok(());
        }
        Err(Error::not_found(format!(
            "key {}: has no grant, no role and no program in this realm; see `althing grants`",
            self.name
        )))
    }

    fn check_successor(&self, keys: &Keystore, name: &str, new: &PublicKey) -> Result<()> {
        if *new == self.key {
            return Err(Error::invalid(format!("--to {name}: is the same key; name another one")));
        }
        self.check_has_rights()?;
        self.founders.refuse_keys_of_nodes(name, new)?;
        // A successor outside the keystore may not be held by anyone, so require another founder.
        let is_held = keys.list()?.iter().any(|info| info.public.as_ref() == Ok(new));
        if is_held { Ok(()) } else { self.founders.keep_one(&self.rights, self.name, &self.key) }
    }

    /// Creates the new key, or reuses the one from an interrupted rotation.
    fn make_successor(&self, keys: &Keystore, successor: &str) -> Result<PublicKey> {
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
                self.check_has_rights()?;
                Ok(keys.create(successor)?.public())
            }
            found => found,
        }
    }

    async fn hand_over(&self, remote: &Remote, new: &PublicKey) -> Result<RemovedRights> {
        let mut instructions = self.rights.copies(&self.key, new);
        for program in &self.programs {
            instructions.push(rights::hand_over(program, &self.key, new, true)?);
        }
        rights::submit(remote, &instructions).await.map_err(unfinished)?;
        let taken = rights::take(remote, &self.key).await.map_err(unfinished)?;
        let programs = self.programs.iter().map(|program| program.program.clone()).collect();
        Ok(RemovedRights { programs, ..taken })
    }
}

fn unfinished(error: Error) -> Error {
    let message = format!(
        "rotation: not finished (run the same command again to continue): {}",
        error.message
    );
    error.reworded(message)
}
