//! Checks that no code matches on error messages, so that rewording one cannot change behaviour.
//!
//! The check is textual, so it relies on our naming conventions to recognise errors.

use crate::{Result, checkout::root, counts::Tested};
use std::{fs, io, path::Path};

/// Source folders to check: the node, CLI, web UI, clients and shipped packages.
const FOLDERS: [&str; 7] = [
    "crates",
    "dashboard/src",
    "clients",
    "packages/extensions",
    "packages/guests",
    "packages/plugins",
    "packages/tasks",
];

/// Test and third-party paths to skip.
const SKIPPED: [&str; 9] = [
    "tests",
    "testing.rs",
    "harness",
    "test-host",
    "target",
    "node_modules",
    "dist",
    "build",
    ".venv",
];

/// Paths that are allowed to match on error messages, each with a justification.
const ALLOWED: &[(&str, &str)] = &[
    ("crates/protocol/src/phrases.rs", "outcomes give only words"),
    ("dashboard/src/released.ts", "the error of a user's program is its own text"),
    ("dashboard/src/components/reason.tsx", "shows the whole message, and only folds a part of it"),
    ("crates/protocol/src/error.rs", "separates the thing, the reason and the remedy"),
    ("crates/tools/scenario", "a user's test names the words that it expects"),
    ("crates/features/drivers/src/toml_file.rs", "serde reports an unknown key only in words"),
    (
        "crates/host/outbound/src/http/exchange.rs",
        "hyper reports a failed DNS lookup only in words",
    ),
    ("crates/host/plugins/src/link.rs", "wasmtime's linker has no typed error"),
];

/// Suffixes of expressions that hold an error's text.
const TEXTS: [&str; 14] = [
    "message",
    "message()",
    "message.as_str()",
    "reason",
    "why",
    "trouble",
    "error",
    "e.to_string()",
    "err.to_string()",
    "error.to_string()",
    "cause.to_string()",
    "root_cause().to_string()",
    "str(error)",
    "String(error)",
];

/// String search methods in Rust, TypeScript and Python.
const SEARCHES: [&str; 15] = [
    ".contains(",
    ".starts_with(",
    ".ends_with(",
    ".strip_prefix(",
    ".strip_suffix(",
    ".split_once(",
    ".rsplit_once(",
    ".split(",
    ".find(",
    ".includes(",
    ".startsWith(",
    ".endsWith(",
    ".match(",
    ".startswith(",
    ".endswith(",
];

/// Searches that precede their operand: a regular expression, and Python's `in`.
const SEARCHES_BEFORE: [&str; 3] = [".test(", ".exec(", "\"in"];

/// Comparisons of a message with a literal.
const COMPARISONS: [&str; 4] = [".message==\"", ".message!=\"", ".message===\"", ".message!==\""];

pub(super) fn check() -> Result<Tested> {
    let mut found = Vec::new();
    for folder in FOLDERS {
        visit(Path::new(folder), &mut found).map_err(|error| format!("{folder}: {error}"))?;
    }
    if found.is_empty() {
        return Ok(Tested { passed: 1, failed: 0 });
    }
    Err(format!(
        "these lines search the text of an error:\n{}\ngive the error a cause (`althing_protocol::Cause`), and decide by that",
        found.join("\n")
    ))
}

/// Recursively checks the file or folder `name`, relative to the repository root.
fn visit(name: &Path, found: &mut Vec<String>) -> io::Result<()> {
    let path = root().join(name);
    let is_skipped = SKIPPED.iter().any(|skipped| name.ends_with(skipped))
        || name.to_string_lossy().ends_with("tests.rs");
    if is_skipped || ALLOWED.iter().any(|(allowed, _)| name == Path::new(allowed)) {
        return Ok(());
    }
    if path.is_dir() {
        for entry in fs::read_dir(&path)? {
            visit(&name.join(entry?.file_name()), found)?;
        }
    } else if path
        .extension()
        .is_some_and(|it| ["rs", "ts", "tsx", "js", "py"].iter().any(|known| it == *known))
    {
        for line in searching_lines(&fs::read_to_string(&path)?) {
            found.push(format!("  {}:{line}", name.display()));
        }
    }
    Ok(())
}

/// Returns the numbers of the lines in `source` that match on an error message.
fn searching_lines(source: &str) -> Vec<usize> {
    let mut found = Vec::new();
    let mut previous = String::new();
    for (index, line) in without_tests(source).lines().enumerate() {
        let code: String = line.split_whitespace().collect();
        if code.starts_with("//") {
            continue;
        }
        // Join method chains that the formatter has split across lines.
        let start = if code.starts_with('.') { previous.len() } else { 0 };
        previous.truncate(start);
        previous.push_str(&code);
        if searches_text(&previous, start) {
            found.push(index + 1);
        }
    }
    found
}

fn without_tests(source: &str) -> &str {
    source.split_once("mod tests {").map_or(source, |(code, _)| code)
}

/// Returns whether `code` matches on an error message at or after offset `start`.
fn searches_text(code: &str, start: usize) -> bool {
    let places =
        |search| code.match_indices(search).map(|(at, _)| at).filter(move |at| *at >= start);
    let follows_text = SEARCHES.into_iter().flat_map(places).any(|at| ends_with_text(&code[..at]));
    let precedes_text = SEARCHES_BEFORE.into_iter().any(|search| {
        places(search).any(|at| {
            let rest = &code[at + search.len()..];
            rest.starts_with("error.message") || rest.starts_with("str(e")
        })
    });
    let compares_text =
        COMPARISONS.into_iter().flat_map(places).next().is_some() && !code.contains("typeof");
    let splits_text = places("MessageParts::").next().is_some();
    follows_text || precedes_text || compares_text || splits_text
}

fn ends_with_text(code: &str) -> bool {
    let code = code.trim_end_matches('?').trim_end_matches(".to_lowercase()");
    TEXTS.iter().any(|text| code.ends_with(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_error_message_matching_in_each_language() {
        let searches = [
            r#"Err(e) if e.message.contains("disk ") => wait(),"#,
            r#"if error.to_string().starts_with("lease") {"#,
            r#"let is_full = refusal.message == "full";"#,
            r#"const isPrivate = error?.message.includes("reserves");"#,
            r#"if (/full/.test(error.message)) retry();"#,
            r#"if "disk" in str(error):"#,
        ];
        for search in searches {
            assert_eq!(searching_lines(&format!("first();\n{search}\n")), [2], "{search}");
        }
        assert_eq!(
            searching_lines("let is_full = error\n    .message\n    .contains(\"disk\");"),
            [3]
        );
    }

    #[test]
    fn ignores_error_causes_paths_comments_and_tests() {
        let source = "if error.is(Cause::DiskFull) && path.starts_with(\"/a\") {}\n\
                      // error.message.contains(\"disk\")\n\
                      #[cfg(test)]\nmod tests {\nassert!(error.message.contains(\"disk\"));";
        assert_eq!(searching_lines(source), [0; 0]);
    }
}
