//! Checks that commands, flags and arguments from earlier releases still exist.

use crate::cli::Cli;
use clap::{Arg, Command, CommandFactory};
use std::collections::BTreeSet;

const RELEASED: &str = concat!(
    include_str!("../../../verify/corpus/releases/6f6f575/commands.txt"),
    include_str!("../../../verify/corpus/releases/34baeae/commands.txt"),
    include_str!("../../../verify/corpus/releases/5919ea28/commands.txt"),
    include_str!("../../../verify/corpus/releases/5662a800/commands.txt"),
);

/// Collects one line per command, flag and argument, in the format of the release fixtures.
fn lines(command: &Command, path: &str, found: &mut BTreeSet<String>) {
    found.insert(path.to_owned());
    let shown = command.get_arguments().filter(|argument| !argument.is_hide_set());
    found.extend(shown.map(|argument| format!("{path} {}", line(argument))));
    for below in command.get_subcommands() {
        for name in below.get_all_aliases().chain([below.get_name()]) {
            lines(below, &format!("{path} {name}"), found);
        }
    }
}

fn line(argument: &Arg) -> String {
    let names = argument.get_value_names().unwrap_or_default();
    let value = names.first().map(ToString::to_string).unwrap_or_default();
    let takes = argument.get_action().takes_values();
    let Some(long) = argument.get_long() else {
        return if argument.is_required_set() {
            format!("<{value}>")
        } else {
            format!("[{value}]")
        };
    };
    let short = argument.get_short().map(|short| format!("-{short}, ")).unwrap_or_default();
    let value = if takes { format!(" <{value}>") } else { String::new() };
    format!("{short}--{long}{value}")
}

#[test]
fn released_commands_and_flags_still_exist() {
    let mut found = BTreeSet::new();
    let mut command = Cli::command();
    command.build();
    lines(&command, "althing", &mut found);
    let bare = |line: &str| line.replace(['[', ']', '<', '>'], "");
    // A required argument may have become optional.
    let found: BTreeSet<String> = found.iter().map(|line| bare(line)).collect();
    let lost: Vec<&str> = RELEASED.lines().filter(|line| !found.contains(&bare(line))).collect();
    assert!(lost.is_empty(), "{lost:#?}\n{found:#?}");
}
