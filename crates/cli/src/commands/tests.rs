//! Checks that the examples in the help text parse.

use clap::Command;

/// Splits a shell line into commands and their arguments. Text after two spaces is a comment.
fn commands(line: &str) -> Vec<Vec<String>> {
    let line = line.trim().split("  ").next().unwrap_or_default();
    let mut commands = vec![Vec::new()];
    let mut word = String::new();
    let mut is_quoted = false;
    for c in line.chars().chain([' ']) {
        match c {
            '\'' => is_quoted = !is_quoted,
            '|' | '<' | '>' | '&' if !is_quoted => commands.push(Vec::new()),
            ' ' if !is_quoted => {
                let whole = Some(std::mem::take(&mut word)).filter(|it| !it.is_empty());
                commands.last_mut().unwrap().extend(whole);
            }
            _ => word.push(c),
        }
    }
    commands
}

fn examples(command: &Command) -> Vec<Vec<String>> {
    let texts = [command.get_after_help(), command.get_after_long_help()];
    let mut all: Vec<_> = command.get_subcommands().flat_map(examples).collect();
    for text in texts.into_iter().flatten() {
        // Expand abbreviated public keys and join continuation lines.
        let text = text.to_string().replace("5be0...c1a9", &"ab".repeat(32));
        let text = text.split("\\\n").map(str::trim_start).collect::<Vec<_>>().concat();
        let indented = text.lines().filter(|line| line.starts_with("  "));
        let is_ours = |words: &Vec<String>| words.first().is_some_and(|it| it == "althing");
        all.extend(indented.flat_map(commands).filter(is_ours));
    }
    all
}

#[test]
fn every_help_example_parses() {
    let mut althing = crate::cli::command();
    let examples = examples(&althing);
    assert!(examples.len() > 300, "only {} examples were found", examples.len());
    let mut refused = Vec::new();
    for words in &examples {
        if let Err(error) = althing.try_get_matches_from_mut(words) {
            refused.push(format!("{}\n{error}", words.join(" ")));
        }
    }
    assert!(refused.is_empty(), "{}", refused.join("\n"));
}
