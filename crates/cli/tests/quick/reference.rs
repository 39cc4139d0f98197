//! Checks that the command and configuration reference pages match the code.

use crate::help;
use althing_harness::{User, assert_current, page};

#[test]
fn command_reference_matches_the_help() {
    let user = User::new();
    let top = help::ask(&user, &[]).unwrap();
    let (options, commands): (Vec<_>, Vec<_>) =
        help::items(&top).into_iter().partition(|item| item.term.starts_with('-'));
    let mut made = String::new();
    for group in commands.chunk_by(|a, b| a.heading == b.heading) {
        made += &format!("\n## {}\n\n", group[0].heading);
        for command in group {
            let name = &command.term;
            let below = subcommands(&user, &command.term);
            made += &format!("- `{name}`: {}.{below}\n", command.text);
        }
    }
    made += "\n## Global options\n\n";
    for option in options {
        made += &format!("- `{}`: {}\n", option.term, option.text);
    }
    let (_, codes) = top.split_once("Exit codes:\n").unwrap();
    made += &format!("\n## Exit codes\n\n```text\n{}\n```\n", codes.trim_end());
    assert_current("docs/reference/commands.md", "quick reference", &made);
}

/// Returns a sentence listing the subcommands of `command`, or an empty string if it has none.
fn subcommands(user: &User, command: &str) -> String {
    let items = help::items(&help::ask(user, &[command]).unwrap());
    let listed = items.iter().filter(|item| item.heading == "Commands" && item.term != "help");
    let names = Vec::from_iter(listed.map(|item| format!("`{}`", item.term)));
    if names.is_empty() { String::new() } else { format!(" Subcommands: {}.", names.join(", ")) }
}

/// A test in the node crate verifies that host.toml lists every key with its actual default.
#[test]
fn configuration_reference_matches_host_toml() {
    let file = page::read("crates/node/src/host.toml");
    // The first paragraph is about the file itself.
    let made: String = file.split("\n\n").skip(1).map(section).collect();
    assert_current("docs/reference/configuration.md", "quick reference", &made);
}

/// Renders one section of host.toml. Each comment describes the header or all the keys after it.
fn section(text: &str) -> String {
    let lines: Vec<_> = text.lines().map(|line| line.trim_start_matches("# ")).collect();
    let is_header = |line: &&str| line.starts_with('[') && line.ends_with(']');
    let header = lines.iter().position(is_header).expect(text);
    let name = lines[header].trim_matches(['[', ']']);
    let mut made = format!("\n### `[{name}]`\n\n");
    if header > 0 {
        made += &format!("{}\n\n", prose(&lines[..header]));
    }
    made += "| key | default | meaning |\n|---|---|---|\n";
    let is_key = |line: &str| line.contains(" = ");
    for row in lines[header + 1..].chunk_by(|line, next| !is_key(line) || is_key(next)) {
        let (comment, keys) = row.split_at(row.partition_point(|line| !is_key(line)));
        assert!(!comment.is_empty() && !keys.is_empty(), "{row:?}: needs a comment, then keys");
        let pairs = keys.iter().filter_map(|line| line.split_once(" = "));
        let (keys, defaults): (Vec<_>, Vec<_>) =
            pairs.map(|(key, value)| (format!("`{name}.{key}`"), format!("`{value}`"))).unzip();
        made +=
            &format!("| {} | {} | {} |\n", keys.join(", "), defaults.join(", "), prose(comment));
    }
    made
}

/// Joins comment lines and turns docs paths into links.
fn prose(lines: &[&str]) -> String {
    let linked = |word: &str| match word.strip_prefix("docs/").and_then(|it| it.split_once(".md")) {
        Some((page, rest)) => format!("[{page}](../{page}.md){rest}"),
        None => word.to_owned(),
    };
    lines.iter().flat_map(|line| line.split(' ')).map(linked).collect::<Vec<_>>().join(" ")
}
