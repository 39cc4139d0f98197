//! Checks that the commands in the manual exist, and those in the manual of the last release. Other tests run the ones
//! in `sh` blocks.

use crate::help;
use althing_harness::{User, page};
use std::collections::HashMap;

/// Magic strings that follow `althing` in stored or hashed data and are not commands.
const MAGIC: [&str; 9] = [
    "blobs 1",
    "capsule id v1",
    "capsule writer v1",
    "durable1",
    "funcs 1\\n",
    "history 1",
    "image 2\\n",
    "key v1",
    "outbox v1",
];

#[test]
fn the_manual_mentions_only_commands_and_flags_that_exist() {
    let mut helps = Helps::new();
    let mut wrong = Vec::new();
    for name in page::pages_in("docs").into_iter().chain(["README.md".to_owned()]) {
        for words in commands(&page::read(&name)) {
            let line = words.join(" ");
            if !MAGIC.contains(&line.as_str())
                && let Some(word) = helps.unknown(&words)
            {
                wrong.push(format!("{name}: `althing {line}`: no {word}"));
            }
        }
    }
    assert!(wrong.is_empty(), "not in --help:\n{}", wrong.join("\n"));
}

#[test]
fn commands_and_operations_in_the_released_manual_still_exist() {
    let list = page::read("verify/corpus/releases/14e018d7/manual.txt");
    let (commands, operations): (Vec<_>, Vec<_>) =
        list.lines().partition(|line| line.starts_with("althing"));
    assert!(!commands.is_empty() && !operations.is_empty());

    let mut helps = Helps::new();
    let mut lost = Vec::new();
    for line in commands {
        let (flags, path): (Vec<_>, Vec<_>) =
            line.split(' ').skip(1).partition(|word| word.starts_with('-'));
        let Some(items) = helps.of(&path) else {
            lost.push(line.to_owned());
            continue;
        };
        let missing = flags.iter().filter(|flag| !items.iter().any(|item| has_flag(item, flag)));
        lost.extend(missing.map(|flag| format!("althing {} {flag}", path.join(" "))));
    }

    let user = User::new();
    let _node = user.up();
    let listed = user.json(&["ops", "list"]);
    let listed = listed["operations"].as_array().unwrap();
    let missing =
        operations.into_iter().filter(|name| !listed.iter().any(|it| it["name"] == *name));
    lost.extend(missing.map(str::to_owned));
    assert!(lost.is_empty(), "programs that follow that manual need:\n{}", lost.join("\n"));
}

#[test]
fn unknown_command_is_detected_in_every_kind_of_code_span() {
    let page = "Use `althing --data d kv\nputt` or `althing kv rm 'a --b' --json | jq --raw`.\n\
                ```text\n$ sudo althing kv get KEY \\\n  --jsno # --c\n```\n```sh\nalthing d\n```\n";
    let mut helps = Helps::new();
    let found: Vec<_> = commands(page).into_iter().map(|words| helps.unknown(&words)).collect();
    assert_eq!(found, [Some("putt".to_owned()), None, Some("--jsno".to_owned())]);
}

/// Extracts the arguments of each `althing` command in inline code and non-`sh` code blocks.
fn commands(page: &str) -> Vec<Vec<String>> {
    let mut lines = Vec::new();
    for (place, part) in page.replace("\\\n", " ").split("```").enumerate() {
        if place % 2 == 0 {
            lines.extend(part.split('`').skip(1).step_by(2).map(without_quotes));
        } else if !part.starts_with("sh\n") {
            lines.extend(part.lines().skip(1).map(without_quotes));
        }
    }
    let code = lines.iter().filter_map(|line| line.split(" #").next());
    let command = |text: &str| {
        let is_prefix = |word: &&str| ["$", "sudo"].contains(word) || word.contains('=');
        let mut words = text.split_whitespace().skip_while(is_prefix);
        (words.next()? == "althing").then(|| words.map(str::to_owned).collect())
    };
    code.flat_map(|line| line.split(['|', '&', ';', '(', ')'])).filter_map(command).collect()
}

/// Replaces each quoted string with `VALUE`, so that its content is not checked.
fn without_quotes(line: &str) -> String {
    ['\'', '"'].into_iter().fold(line.to_owned(), |line, quote| {
        line.split(quote).step_by(2).collect::<Vec<_>>().join("VALUE")
    })
}

/// A cache of `--help` output per command.
struct Helps {
    user: User,
    known: HashMap<String, Option<Vec<help::Item>>>,
}

impl Helps {
    fn new() -> Self {
        Self { user: User::new(), known: HashMap::new() }
    }

    fn of(&mut self, path: &[&str]) -> Option<&[help::Item]> {
        let ask = || help::ask(&self.user, path).map(|text| help::items(&text));
        self.known.entry(path.join(" ")).or_insert_with(ask).as_deref()
    }

    /// Returns the first unknown subcommand or long flag in `words`.
    fn unknown(&mut self, words: &[String]) -> Option<String> {
        let mut path = Vec::new();
        let words = words.iter().map(|word| word.trim_matches(['[', ']']));
        let mut words = words.take_while(|word| !["--", "help"].contains(word));
        while let Some(word) = words.next() {
            let items = self.of(&path).unwrap();
            if word.starts_with("--") {
                let flag = word.split('=').next().unwrap();
                let Some(option) = items.iter().find(|item| has_flag(item, flag)) else {
                    return Some(flag.to_owned());
                };
                if flag == word && option.term.contains(" <") {
                    words.next();
                }
            } else if word.starts_with('-') {
                continue;
            } else if path.is_empty() || items.iter().any(|item| item.heading == "Commands") {
                // After a placeholder for a command, any flag may be valid.
                if !word.starts_with(|c: char| c.is_ascii_lowercase()) {
                    return None;
                }
                path.push(word);
                if self.of(&path).is_none() {
                    return Some(word.to_owned());
                }
            }
        }
        None
    }
}

fn has_flag(item: &help::Item, flag: &str) -> bool {
    item.term.split([' ', ',', '.', '[']).any(|word| word == flag)
        || item.text.contains(&format!("[alias: {flag}]"))
}
