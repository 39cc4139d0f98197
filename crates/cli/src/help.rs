//! Groups the commands in `althing --help` under headings.

use clap::Command;

const GROUPS: [(&str, &str); 12] = [
    ("This node", "up init status doctor page config service"),
    (
        "Keys and files",
        "kv file media camera ingest zfs entry sidecar policy transform trust placement lock leases",
    ),
    ("Sensors", "readings alarm automation device plugins board command spokes"),
    (
        "Access",
        "person token password address private share access grant revoke grants role own key realm-keys",
    ),
    ("Backups", "backup restore snapshot repair proceed recover open salvage"),
    (
        "Cluster",
        "invite uninvite join observe members member promote demote transfer-leader leave semantics",
    ),
    ("Other systems", "mqtt mail mcp credentials"),
    ("Extensions", "extension app events receipts ocr ai search models"),
    ("Jobs", "job worker outbox"),
    (
        "Run programs",
        "deploy upgrade rollback disable enable programs program packages rules describe call query actor",
    ),
    ("Write programs", "new build test dev inspect sign"),
    ("Look inside", "log explain audit ops man completions"),
];

/// Adds the grouped command list to the help. clap does not support groups, so each is rendered as a separate command.
pub(crate) fn grouped(althing: Command) -> Command {
    let lists = GROUPS.map(|(heading, names)| {
        let commands = names.split(' ').filter_map(|name| althing.find_subcommand(name));
        let ordered = commands.enumerate().map(|(place, it)| it.clone().display_order(place));
        let group = Command::new(heading).subcommands(ordered).subcommand_help_heading(heading);
        let group = group.disable_help_subcommand(true).disable_help_flag(true).max_term_width(100);
        group.help_template("{all-args}").render_help().ansi().to_string()
    });
    let template = format!(
        "{{about}}\n\n{{usage-heading}} althing [OPTIONS] <COMMAND>\n\n{}\n{{all-args}}{{after-help}}",
        lists.join("\n")
    );
    althing.mut_subcommands(|command| command.hide(true)).help_template(template)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_command_is_in_one_short_group() {
        let althing = crate::cli::command();
        let shown = althing.get_subcommands().filter(|command| !command.is_hide_set());
        let mut shown = Vec::from_iter(shown.map(Command::get_name));
        let mut listed: Vec<_> = GROUPS.iter().flat_map(|(_, names)| names.split(' ')).collect();
        shown.sort_unstable();
        listed.sort_unstable();
        assert_eq!(shown, listed);
        assert!(GROUPS.iter().all(|(_, names)| names.split(' ').count() <= 16));
        let help = grouped(althing.clone()).render_help().to_string();
        assert!(help.contains("Sensors:\n  readings ") && !help.contains("Commands:"), "{help}");
    }
}
