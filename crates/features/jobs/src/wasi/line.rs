//! Builds a WASI command line from a job's arguments.

use super::{IN, OUT};
use crate::command::{file_name, stem};
use althing_protocol::{Error, Result, v1};
use serde::Deserialize;
use serde_json::{Value, json};

/// Returns the schema for job arguments, shared by all WASI commands.
pub fn wasi_arguments() -> Value {
    json!({
        "type": "object",
        "additionalProperties": false,
        "properties": {
            "args": {
                "type": "array",
                "items": { "type": "string" },
                "description": "The command line. It may have {input}, {inputs}, {name}, {stem} and {out}.",
            },
            "stdout": {
                "type": "string",
                "description": "The file of the result that gets stdout, like {stem}.html.",
            },
        },
    })
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Arguments {
    args: Vec<String>,
    stdout: Option<String>,
}

/// A job's arguments with placeholders expanded.
#[derive(Debug, PartialEq)]
pub(super) struct Line {
    /// The command name followed by its arguments.
    pub(super) words: Vec<String>,
    /// File name for captured stdout, if the job specifies one.
    pub(super) stdout: Option<String>,
}

impl Line {
    pub(super) fn of(spec: &v1::JobSpec) -> Result<Self> {
        let Arguments { args, stdout } = match spec.arguments.as_str() {
            "" => Arguments::default(),
            text => serde_json::from_str(text).map_err(|error| {
                Error::invalid(format!("arguments: {error}; write the command line after `--`"))
            })?,
        };
        let mut words = vec![file_name(&spec.job_type)?.to_owned()];
        for word in args {
            match word.as_str() {
                "{inputs}" => words.extend(spec.inputs.iter().map(|path| format!("{IN}{path}"))),
                word => words.push(fill(word, &spec.inputs)?),
            }
        }
        let stdout = stdout.map(|name| fill(&name, &spec.inputs)).transpose()?;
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

    fn line(arguments: Value, inputs: &[&str]) -> Result<Line> {
        let inputs = inputs.iter().map(ToString::to_string).collect();
        let arguments = arguments.to_string();
        Line::of(&v1::JobSpec { arguments, inputs, ..v1::JobSpec::of("/mine/tool") })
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
            (json!({ "stdout": "../x" }), "is not the name of a file"),
            (json!({ "stdout": ".." }), "is not the name of a file"),
            (json!({ "stdout": "" }), "is not the name of a file"),
        ] {
            let error = line(arguments, &[]).unwrap_err();
            assert!(error.message.contains(words), "{error}");
        }
    }
}
