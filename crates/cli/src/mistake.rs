//! Improves clap's usage errors.

use clap::{
    Command,
    error::{ContextKind, ContextValue, ErrorKind},
};

/// Maximum edit distance for suggesting a command, counting transpositions as one edit.
const TYPOS_MAX: usize = 2;
/// Don't suggest a subcommand that exists in more than this many groups.
const GROUPS_MAX: usize = 2;

/// Adds a "did you mean" suggestion, and removes the optional global flags that clap adds to the usage line when they
/// have a value.
pub(crate) fn explained(
    mut error: clap::Error,
    mut command: Command,
    arguments: &[String],
) -> clap::Error {
    command.build();
    for argument in arguments {
        if let Some(below) = command.find_subcommand(argument) {
            command = below.clone();
        }
    }
    if error.kind() == ErrorKind::InvalidSubcommand
        && error.get(ContextKind::SuggestedSubcommand).is_none()
        && let Some(ContextValue::String(given)) = error.get(ContextKind::InvalidSubcommand)
    {
        let names = command.get_subcommands().map(|command| command.get_name().to_owned());
        let slips = |name: &String| strsim::damerau_levenshtein(given, name);
        let near: Vec<String> =
            names.filter(|name| slips(name) <= TYPOS_MAX.min(name.len() - 1)).collect();
        if !near.is_empty() {
            error.insert(ContextKind::SuggestedSubcommand, ContextValue::Strings(near));
        }
    }
    if let Some(ContextValue::String(given)) = error.get(ContextKind::InvalidSubcommand)
        && let deeper = one_level_down(&command, given)
        && (1..=GROUPS_MAX).contains(&deeper.len())
    {
        error.insert(ContextKind::SuggestedSubcommand, ContextValue::Strings(deeper));
    }
    if error.get(ContextKind::Usage).is_some() {
        let usage = command.render_usage();
        error.insert(ContextKind::Usage, ContextValue::StyledStr(usage));
    }
    error
}

/// Finds nested subcommands named `given`, e.g. `job schedule` for `schedule`.
fn one_level_down(command: &Command, given: &str) -> Vec<String> {
    let groups = command.get_subcommands().filter(|group| group.get_name() != "help");
    let groups = groups.filter(|group| group.find_subcommand(given).is_some());
    groups.map(|group| format!("{} {given}", group.get_name())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Arg;

    fn told(arguments: &[&str]) -> String {
        let data = Arg::new("data").long("data").global(true).default_value("here");
        let put = Command::new("put").arg(Arg::new("key").required(true));
        let kv =
            Command::new("kv").subcommands([put, Command::new("get")]).subcommand_required(true);
        let command = Command::new("althing").arg(data).subcommand(kv);
        let error = command.clone().try_get_matches_from(arguments).unwrap_err();
        let arguments: Vec<String> =
            arguments.iter().map(|argument| (*argument).to_owned()).collect();
        explained(error, command, &arguments[1..]).render().to_string()
    }

    #[test]
    fn transposed_letters_are_recognised() {
        assert!(
            told(&["althing", "kv", "gte"]).contains("'get'"),
            "{}",
            told(&["althing", "kv", "gte"])
        );
        assert!(!told(&["althing", "kv", "restart"]).contains("tip"));
    }

    #[test]
    fn a_command_without_its_group_is_recognised() {
        let told = told(&["althing", "get"]);
        assert!(told.contains("'kv get'"), "{told}");
    }

    #[test]
    fn usage_line_omits_global_flags_that_are_already_set() {
        let told = told(&["althing", "--data", "there", "kv", "put"]);
        assert!(told.contains("Usage: althing kv put [OPTIONS] <key>"), "{told}");
    }
}
