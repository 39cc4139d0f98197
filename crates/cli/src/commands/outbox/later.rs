//! `--later`: which commands accept the flag, and how they are queued in the outbox.

use crate::{cli::Cli, prelude::*};
use althing_client::shell_word;
use clap::CommandFactory as _;

/// Commands that support `--later`. Each performs a single replicated action via [`Context::act`] or
/// [`Context::defer`].
const COMMANDS: &[&str] = &[
    "kv put",
    "kv del",
    "kv txn",
    "call",
    "ops call",
    "job submit",
    "job cancel",
    "job retry",
    "actor spawn",
    "actor send",
    "actor request",
    "actor stop",
    "actor send-at",
    "actor send-every",
    "actor cancel",
    "actor subscribe",
    "actor unsubscribe",
];

/// Maximum length of the command line stored as an outbox title.
const TITLE_WIDTH: usize = 100;

/// Rejects `--later` on unsupported commands before they have any effect.
pub(crate) fn check(context: &Context) -> Result<()> {
    if !context.globals.later {
        return Ok(());
    }
    let matches = crate::cli::command().get_matches();
    let path = std::iter::successors(matches.subcommand(), |(_, below)| below.subcommand());
    let name = Vec::from_iter(path.map(|(name, _)| name)).join(" ");
    if COMMANDS.contains(&name.as_str()) {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "--later: `althing {name}` cannot wait in the outbox, and did not run; leave out --later. \
         These commands can wait: {}",
        COMMANDS.join(", ")
    )))
}

/// Signs an action, queues it in the outbox and ends the command.
pub(crate) fn keep(context: &Context, operation: &str, input: &Value) -> Outcome {
    let outbox = context.outbox()?;
    let name = outbox.name();
    let key = Context::keystore()?.load(name)?;
    let words = std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned());
    let id = outbox.push(&key, &context.destination()?, &title(words), operation, input.clone())?;
    let document = json!({ "outbox": name, "command": id, "state": "waiting" });
    context.out.show(&document, || format!("command {id} is waiting in the outbox of {name}"))?;
    Err(Stop::Deferred)
}

/// Returns the command line without global flags.
fn title(mut words: impl Iterator<Item = String>) -> String {
    let cli = Cli::command();
    let mut kept = Vec::new();
    while let Some(word) = words.next() {
        let long = word.strip_prefix("--").and_then(|flag| flag.split('=').next());
        match long.and_then(|long| cli.get_arguments().find(|flag| flag.get_long() == Some(long))) {
            Some(flag) if flag.get_action().takes_values() && !word.contains('=') => {
                drop(words.next())
            }
            Some(_) => {}
            None => kept.push(shell_word(&word)),
        }
    }
    preview(kept.join(" ").as_bytes(), TITLE_WIDTH)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_listed_commands_exist() {
        let cli = Cli::command();
        for name in COMMANDS {
            let found = name.split(' ').try_fold(&cli, |above, word| above.find_subcommand(word));
            assert!(found.is_some(), "{name}");
        }
    }
}
