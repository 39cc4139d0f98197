//! `althing key recovery`, and recovery key generation for new realms.

use super::words;
use crate::{
    commands::rights::{self, Rights},
    prelude::*,
    service::supervision::prints_to_log,
};
use althing_backup::recovery;
use althing_client::{generate, write_secret};
use althing_protocol::{PublicKey, SecretKey, sys};
use std::{
    io::{IsTerminal as _, stdout},
    path::{Path, PathBuf},
};
use zeroize::Zeroizing;

const ADVICE: &str = "\
# The recovery key. Write the words down, and keep them away from the machines and the backups.
# The words decrypt every backup and give full control of the realm. No machine stores them.";
const OLD_WORDS: &str =
    "Keep the old words as long as you keep backups that are older than this key.";

/// Make the realm's recovery key, and print it once, as 24 words to write down
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The recovery key is a second founder's key. Backups are encrypted to it, so the words alone bring
the realm back on a new machine. To sign with the words, use `althing key import`.

Examples:
  althing key recovery
  althing key recovery --check
  althing key recovery --replace --out /media/stick/words.txt")]
pub(crate) struct Args {
    /// Write the words to a new file that only you can read, instead of printing them
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Make a new key even if the realm has one, and revoke the old key
    #[arg(long)]
    replace: bool,
    /// Do not make a key; read words, and check whether they are the realm's recovery key
    #[arg(long, conflicts_with_all = ["out", "replace"])]
    check: bool,
    /// File with the words to check [default: ask on the terminal, or read stdin]
    #[arg(long, value_name = "FILE", requires = "check")]
    words: Option<String>,
}

/// Flags that control whether a new realm gets a recovery key.
#[derive(Debug, Clone, clap::Args)]
pub(crate) struct Wish {
    /// Make a recovery key with the realm, and print its words [default: if stdout is a terminal]
    #[arg(long)]
    recovery: bool,
    /// Do not make a recovery key; `althing key recovery` makes one later
    #[arg(long, conflicts_with = "recovery")]
    no_recovery: bool,
}

impl Wish {
    /// Generates a recovery key for a new realm, if the user wants one.
    pub(crate) fn key(&self, context: &Context) -> Result<Option<PaperKey>> {
        match (self.recovery, self.no_recovery) {
            (true, _) => Ok(Some(PaperKey(generate()?))),
            (_, true) => Ok(None),
            _ => PaperKey::for_terminal(context),
        }
    }
}

/// A new recovery key that has yet to be written down.
pub(crate) struct PaperKey(SecretKey);

impl PaperKey {
    /// Generates a key only if stdout is a terminal, so that the words do not leak into logs.
    pub(crate) fn for_terminal(context: &Context) -> Result<Option<Self>> {
        let is_private = stdout().is_terminal() && !prints_to_log();
        (is_private && !context.out.json()).then(|| generate().map(Self)).transpose()
    }

    pub(crate) fn public(&self) -> PublicKey {
        self.0.public()
    }

    /// Formats the words for display. [`words::read`] accepts this text unchanged.
    pub(crate) fn sheet(&self) -> Result<Zeroizing<String>> {
        Ok(Zeroizing::new(format!("{ADVICE}\n\n{}\n", *words::sheet(&recovery::words(&self.0)?))))
    }

    /// Adds the key and its words to a command's JSON output.
    pub(crate) fn add_to(&self, document: &mut Value) -> Result<()> {
        document["recovery"] = self.public().to_string().into();
        document["words"] = recovery::words(&self.0)?.join(" ").into();
        Ok(())
    }

    /// Converts a failure to print the words into an error. Even a closed stdout counts, because the only copy is lost.
    pub(crate) fn unseen(stop: Stop, remedy: &str) -> Stop {
        let reason = match stop {
            Stop::Failed(error) => error.message,
            _ => "stdout is closed".to_owned(),
        };
        Error::unavailable(format!("recovery words: not printed ({reason}); {remedy}")).into()
    }

    /// Writes the recovery words to the file `out`, or to stdout.
    fn deliver(&self, context: &Context, out: Option<&Path>) -> Outcome {
        let sheet = self.sheet()?;
        if let Some(out) = out {
            return Ok(write_secret(out, &sheet)?);
        }
        let mut document = json!({});
        self.add_to(&mut document)?;
        let shown = context.out.show(&document, || sheet.to_string());
        shown.map_err(|stop| Self::unseen(stop, "the realm is unchanged; repeat the command"))
    }
}

pub(super) async fn run(context: &Context, args: &Args) -> Outcome {
    let remote = context.remote().await?;
    let rights = Rights::of(&remote).await?;
    let old = rights.recovery_key();
    if args.check {
        return check(context, old, args.words.as_deref());
    }
    if let Some(old) = old.filter(|_| !args.replace) {
        return Err(Error::conflict(format!(
            "recovery key: the realm has one, key {old}, and no machine keeps its words; test your \
             paper with --check, or make a new key with --replace"
        ))
        .into());
    }
    // Output the words first, so that backups are never encrypted to a key that nobody has.
    let paper = PaperKey(generate()?);
    let out = args.out.as_deref().filter(|out| *out != "-");
    paper.deliver(context, out)?;
    let key = paper.public();
    let grants: Vec<_> = recovery::grants(&key, &rights.grants).iter().map(sys::grant).collect();
    rights::submit(&remote, &grants).await.map_err(not_granted)?;
    let mut lines = vec![format!("The realm's recovery key is now {key}.")];
    if let Some(old) = old {
        super::rights::revoke(&remote, &old).await.map_err(|error| not_revoked(&old, &error))?;
        lines.push(format!("The old key is revoked. {OLD_WORDS}"));
    } else {
        lines.push(
            "Any earlier backups stay unencrypted, even if you add new ones to their folder."
                .into(),
        );
    }
    lines.push(
        "These words do not decrypt any backup yet. Take one now: althing backup PLACE".into(),
    );
    let Some(out) = out else {
        lines.iter().for_each(|line| context.out.note(line));
        return Ok(());
    };
    lines.push(format!("{} has the words. Keep them away from this machine.", out.display()));
    let document = json!({ "recovery": key.to_string(), "file": out.to_string_lossy() });
    context.out.show(&document, || lines.join("\n"))
}

fn not_granted(error: Error) -> Error {
    let verdict = match error.kind {
        Kind::Unavailable | Kind::Internal => {
            "the realm may have accepted the new words; keep them, and test them with `althing key \
             recovery --check`"
        }
        _ => "the realm has not accepted the new words, so throw them away",
    };
    error.reworded(format!("recovery key: {verdict}: {}", error.message))
}

fn not_revoked(old: &PublicKey, error: &Error) -> Error {
    let message = format!(
        "recovery key: the new words are valid, but the old key may still have rights ({}); run: althing key \
         revoke {old}",
        error.message
    );
    error.reworded(message)
}

fn check(context: &Context, of_realm: Option<PublicKey>, file: Option<&str>) -> Outcome {
    let of_realm = of_realm.ok_or_else(|| {
        Error::not_found("recovery key: the realm has none; make it with `althing key recovery`")
    })?;
    let key = words::read(file)?.public();
    let agrees = key == of_realm;
    let document =
        json!({ "agrees": agrees, "key": key.to_string(), "recovery": of_realm.to_string() });
    context.out.show(&document, || match agrees {
        true => format!("These words are the realm's recovery key, {key}."),
        false => format!(
            "These words are key {key}, but the realm's recovery key is {of_realm}.\nIf the right \
             words are lost: althing key recovery --replace"
        ),
    })?;
    verdict(agrees)
}
