//! Parses the command and option lists in `--help` output.

use althing_harness::User;

/// One command or one option.
pub(crate) struct Item {
    /// The section heading, such as `Commands`.
    pub(crate) heading: String,
    /// The command or option, such as `put` or `--data <DIR>`.
    pub(crate) term: String,
    pub(crate) text: String,
}

/// Returns the output of `althing WORDS --help`, or `None` if there is no such command.
pub(crate) fn ask(user: &User, words: &[&str]) -> Option<String> {
    let ran = user.command(words).arg("--help").env("COLUMNS", "100").output().unwrap();
    ran.status.success().then(|| String::from_utf8(ran.stdout).unwrap())
}

/// Parses all list items before the `Examples:` section.
pub(crate) fn items(help: &str) -> Vec<Item> {
    let mut items = Vec::<Item>::new();
    let mut heading = "";
    for line in help.lines().take_while(|line| *line != "Examples:") {
        let text = line.trim();
        match line.len() - line.trim_start().len() {
            _ if text.is_empty() => {}
            0 => heading = text.trim_end_matches(':'),
            indent if indent == 2 || indent == 6 && text.starts_with("--") => {
                let (term, text) = text.split_once("  ").unwrap_or((text, ""));
                let [heading, term, text] = [heading, term, text.trim()].map(str::to_owned);
                items.push(Item { heading, term, text });
            }
            _ => {
                if let Some(item) = items.last_mut() {
                    item.text = format!("{} {text}", item.text).trim_start().to_owned();
                }
            }
        }
    }
    items
}
