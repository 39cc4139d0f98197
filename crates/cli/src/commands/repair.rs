//! `althing repair`.

use super::{confirm, up};
use crate::prelude::*;
use althing_node::Config;
use althing_protocol::{Contact, PublicKey, check_address};

/// Replace the damaged or diverged state of a stopped node with another member's state
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The node stays the same member. It keeps its log, and continues from the new state. The old state is
moved aside. The command first checks that the members with the same entries agree on the state.

If the node's log is damaged or lost, the node cannot come back as the same member. The command then
says how the machine joins again.

Examples:
  althing repair --dry-run
  althing repair
  althing repair --from 5be0...c1a9@192.168.1.8:3001")]
pub(crate) struct Args {
    /// A member to copy the state from; needed if this node's state lists none. On another node, `althing members
    /// --json` shows key and address. May be repeated
    #[arg(long, value_name = "KEY@HOST:PORT", value_parser = contact)]
    from: Vec<Contact>,
    /// Only say what would be done
    #[arg(long)]
    dry_run: bool,
    /// Do not ask
    #[arg(long)]
    yes: bool,
}

fn contact(text: &str) -> Result<Contact> {
    let (key, address) = text
        .split_once('@')
        .ok_or_else(|| Error::invalid(format!("member {text}: write it as KEY@HOST:PORT")))?;
    check_address(address)?;
    Ok(Contact { key: key.parse::<PublicKey>()?, address: address.to_owned() })
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let data = context.data()?;
    let question = format!("Replace the state in {} with another member's?", data.display());
    confirm(args.yes || args.dry_run, &question)?;
    let config = Config::load(&data, &up::overrides(context))?;
    let bar = context.out.bar("{bar:30} {bytes}/{total_bytes} of the state, {elapsed}");
    let progress = |have, all| {
        bar.set_length(all);
        bar.set_position(have);
    };
    let repaired = althing_node::repair(&config, &args.from, args.dry_run, progress).await;
    bar.finish_and_clear();
    let repaired = repaired?;
    let document = json!({
        "realm": repaired.realm.to_string(), "member": repaired.member, "why": repaired.why,
        "from": repaired.from, "index": repaired.index, "state_hash": repaired.state_hash,
        "bytes": repaired.bytes, "log_last": repaired.log_last, "previous": repaired.previous,
        "dry_run": args.dry_run,
    });
    context.out.show(&document, || {
        let previous = match &repaired.previous {
            Some(previous) => format!("moved to {}", previous.display()),
            None => "untouched: this was a dry run".to_owned(),
        };
        fields(&[
            ("realm", repaired.realm.to_string()),
            ("member", repaired.member.to_string()),
            ("wrong", repaired.why.clone()),
            ("from", format!("member {}", repaired.from)),
            ("state", format!("of entry {}, {}", repaired.index, output::size(repaired.bytes))),
            ("state hash", repaired.state_hash.clone()),
            ("log", format!("kept, up to entry {}", repaired.log_last)),
            ("before", previous),
            ("next", format!("{} up", up::command(context, &data))),
        ])
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_a_member_as_key_and_address() {
        let key = PublicKey([7; 32]);
        let named = contact(&format!("{key}@pi.lan:3001")).unwrap();
        assert_eq!(named, Contact { key, address: "pi.lan:3001".into() });
        for (wrong, words) in [
            (key.to_string(), "as KEY@HOST:PORT"),
            (format!("{key}@pi.lan"), "address"),
            ("abc@pi.lan:3001".to_owned(), "public key"),
        ] {
            let refused = contact(&wrong).unwrap_err().message;
            assert!(refused.contains(words), "{refused}");
        }
    }
}
