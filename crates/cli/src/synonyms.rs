//! Adds aliases like `ls` and `rm` to subcommands, since users guess verbs from other tools.

use clap::Command;

/// Sets of interchangeable verbs.
const SYNONYMS: [&[&str]; 3] =
    [&["list", "ls"], &["remove", "rm", "delete", "del", "uninstall"], &["show", "stat"]];

/// Adds hidden aliases to the subcommands of each group.
pub(crate) fn added(althing: Command) -> Command {
    althing.mut_subcommands(add_to_group)
}

/// Adds aliases within `group`. Skips a synonym set if the group uses several of its verbs for different commands.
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
    fn aliases_apply_only_to_subcommands() {
        let althing = cli::command();
        let found = |line: &str| {
            let command = line.split(' ').try_fold(&althing, |it, word| it.find_subcommand(word));
            command.map(clap::Command::get_name)
        };
        let guesses = ["kv delete", "policy ls", "extension rm", "file show", "job schedule del"];
        assert_eq!(guesses.map(found), ["del", "list", "remove", "stat", "rm"].map(Some));
        assert_eq!(found("rm"), None);
    }
}
