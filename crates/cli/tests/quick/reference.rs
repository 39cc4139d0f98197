//! The pages on commands and on the configuration follow the code.

use crate::help;
use althing_harness::{User, assert_current, page};

#[test]
fn the_page_of_commands_follows_the_help() {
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

/// A sentence with the subcommands of `command`, or nothing.
fn subcommands(user: &User, command: &str) -> String {
    let items = help::items(&help::ask(user, &[command]).unwrap());
    let listed = items.iter().filter(|item| item.heading == "Commands" && item.term != "help");
    let names = Vec::from_iter(listed.map(|item| format!("`{}`", item.term)));
    if names.is_empty() { String::new() } else { format!(" Subcommands: {}.", names.join(", ")) }
}

/// A test of the node proves that the file has each key, with its true default.
#[test]
fn the_page_of_the_configuration_follows_host_toml() {
    let file = page::read("crates/node/src/host.toml");
    // The first paragraph is about the file itself.
    let made: String = file.split("\n\n").skip(1).map(section).collect();
    assert_current("docs/reference/configuration.md", "quick reference", &made);
}

/// One section of host.toml. A comment explains the header or all the keys that follow it.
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

/// Joins the lines of a comment. The path of a page becomes a link.
fn prose(lines: &[&str]) -> String {
    let linked = |word: &str| match word.strip_prefix("docs/").and_then(|it| it.split_once(".md")) {
        Some((page, rest)) => format!("[{page}](../{page}.md){rest}"),
        None => word.to_owned(),
    };
    lines.iter().flat_map(|line| line.split(' ')).map(linked).collect::<Vec<_>>().join(" ")
}
