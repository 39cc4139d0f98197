//! Builds a WASI command line from a job's arguments.

use super::{Arguments, IN, OUT};
use crate::command::{file_name, stem};
use althing_protocol::{Error, Result};

/// A job's arguments with placeholders expanded.
#[derive(Debug, PartialEq)]
pub(super) struct Line {
    /// The command name followed by its arguments.
    pub(super) words: Vec<String>,
    /// File name for captured stdout, if the job specifies one.
    pub(super) stdout: Option<String>,
}

impl Line {
    /// `inputs` are the realm paths that placeholders refer to.
    pub(super) fn of(job_type: &str, arguments: &Arguments, inputs: &[String]) -> Result<Self> {
        let mut words = vec![file_name(job_type)?.to_owned()];
        for word in &arguments.args {
            match word.as_str() {
                "{inputs}" => words.extend(inputs.iter().map(|path| format!("{IN}{path}"))),
                word => words.push(fill(word, inputs)?),
            }
        }
        let stdout = arguments.stdout.as_ref().map(|name| fill(name, inputs)).transpose()?;
        if let Some(name) = stdout.as_ref().filter(|name| file_name(name) != Ok(name.as_str())) {
            return Err(Error::invalid(format!(
                "stdout: {name:?} is not the name of a file; write it like \"{{stem}}.txt\""
            )));
        }
        Ok(Self { words, stdout })
    }
}

/// Expands placeholders. Other braces are preserved, since they may belong to a pattern or JSON.
fn fill(mut rest: &str, inputs: &[String]) -> Result<String> {
    let mut filled = String::new();
    while let Some((before, after)) = rest.split_once('{') {
        let (name, behind) = after.split_once('}').unwrap_or(("", after));
        let input = || match inputs {
            [input] => Ok(input),
            _ => Err(Error::invalid(format!(
                "{{{name}}}: needs one input, and the job has {}; name it with --input",
                inputs.len()
            ))),
        };
        let text;
        (text, rest) = match name {
            "input" => (format!("{IN}{}", input()?), behind),
            "name" => (file_name(input()?)?.to_owned(), behind),
            "stem" => (stem(file_name(input()?)?).to_owned(), behind),
            "out" => (OUT.to_owned(), behind),
            _ => ("{".to_owned(), after),
        };
        filled.extend([before, &text]);
    }
    Ok(filled + rest)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn line(arguments: Value, inputs: &[&str]) -> Result<Line> {
        let inputs = Vec::from_iter(inputs.iter().map(ToString::to_string));
        Line::of("/mine/tool", &Arguments::parse(&arguments.to_string())?, &inputs)
    }

    #[test]
    fn placeholders_expand_once_and_other_braces_are_preserved() {
        let args = ["-o{out}/{stem}.txt", "{input}", "a{2,3}", "{{name}}", "{"];
        let made = line(json!({ "args": args, "stdout": "{name}.log" }), &["/a/{out}.md"]).unwrap();
        let words = ["tool", "-o/out/{out}.txt", "/in/a/{out}.md", "a{2,3}", "{{out}.md}", "{"];
        assert_eq!(made.words, words);
        assert_eq!(made.stdout.unwrap(), "{out}.md.log");
        let made = line(json!({ "args": ["{inputs}"] }), &["/a/x", "/b/x"]).unwrap();
        assert_eq!(made.words, ["tool", "/in/a/x", "/in/b/x"]);
    }

    #[test]
    fn errors_identify_the_invalid_argument() {
        for (arguments, words) in [
            (json!({ "args": ["{name}"] }), "needs one input, and the job has 0"),
            (json!({ "size": 1 }), "unknown field `size`"),
            (json!({ "env": { "A=B": "" } }), "is not a valid variable"),
            (json!({ "env": { "A": "\0" } }), "is not a valid variable"),
            (json!({ "success_codes": [] }), "one or more codes"),
            (json!({ "success_codes": [0, 126] }), "from 0 to 125"),
            (json!({ "stdout": "../x" }), "is not the name of a file"),
            (json!({ "stdout": ".." }), "is not the name of a file"),
            (json!({ "stdout": "" }), "is not the name of a file"),
        ] {
            let error = line(arguments, &[]).unwrap_err();
            assert!(error.message.contains(words), "{error}");
        }
    }
}
