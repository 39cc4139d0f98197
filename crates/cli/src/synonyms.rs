//! People guess the verb of a command from other programs, so each group of commands takes all usual ones.

use clap::Command;

/// Verbs that mean the same.
const SYNONYMS: [&[&str]; 3] =
    [&["list", "ls"], &["remove", "rm", "delete", "del", "uninstall"], &["show", "stat"]];

/// Adds hidden aliases to subcommands only. The top-level `remove` ends a membership, and must never be reached by a
/// guess.
pub(crate) fn added(althing: Command) -> Command {
    althing.mut_subcommands(add_to_group)
}

/// If a group has several verbs of one row, they differ in their meaning. The row then adds nothing.
fn add_to_group(mut group: Command) -> Command {
    for verbs in SYNONYMS {
        let named = || verbs.iter().filter_map(|verb| group.find_subcommand(verb));
        let first = named().next().map(|command| command.get_name().to_owned());
        let Some(name) = first.filter(|name| named().all(|it| it.get_name() == name)) else {
            continue;
        };
        let free = verbs.iter().filter(|verb| group.find_subcommand(verb).is_none());
        let free = Vec::from_iter(free.copied());
        // `mut_subcommand` would move the command to the end of the help.
        let alias = |it: Command| if it.get_name() == name { it.aliases(free.clone()) } else { it };
        group = group.mut_subcommands(alias);
    }
    group.mut_subcommands(add_to_group)
}

#[cfg(test)]
mod tests {
    use crate::cli;

    #[test]
    fn a_guessed_verb_finds_its_command_but_never_ends_a_membership() {
        let althing = cli::command();
        let found = |line: &str| {
            let command = line.split(' ').try_fold(&althing, |it, word| it.find_subcommand(word));
            command.map(clap::Command::get_name)
        };
        let guesses =
            ["kv delete", "policy ls", "extension rm", "capsule show", "job schedule del"];
        assert_eq!(guesses.map(found), ["del", "list", "remove", "stat", "rm"].map(Some));
        assert_eq!(found("rm"), None);
    }
}
