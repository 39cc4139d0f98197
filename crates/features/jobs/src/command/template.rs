//! The fixed command line of a job type.
//!
//! A job fills placeholders, but cannot split a word, begin an option, or name a file outside its directory.

use super::{
    Argument, argument,
    usage::{Inputs, Usage},
};
use crate::{CommandSettings, workspace::OUT};
use althing_protocol::{Error, Result, v1};
use serde_json::{Value, json};
use std::{
    collections::BTreeMap,
    ffi::OsString,
    path::{Path, PathBuf},
};

/// Leaves room for a program to append its own extension.
const FILE_NAME_BYTES_MAX: usize = 200;

#[derive(Debug, PartialEq)]
enum Part {
    Literal(char),
    Argument(String),
    Input,
    Inputs,
    Out,
    Name,
    Stem,
    Job,
}

impl Part {
    fn built_in(name: &str) -> Option<Self> {
        Some(match name {
            "input" => Self::Input,
            "inputs" => Self::Inputs,
            "out" => Self::Out,
            "name" => Self::Name,
            "stem" => Self::Stem,
            "job" => Self::Job,
            _ => return None,
        })
    }
}

type Word = Vec<Part>;
type Arguments = BTreeMap<String, Argument>;

#[derive(Debug)]
pub(crate) struct Template {
    pub(super) program: String,
    words: Vec<Word>,
    stdout: Option<Word>,
    arguments: Arguments,
}

/// A template, filled for one job.
#[derive(Debug)]
pub(super) struct Line {
    pub(super) words: Vec<OsString>,
    pub(super) stdout: Option<PathBuf>,
    /// The local paths at which the program expects its inputs.
    pub(super) inputs: Vec<PathBuf>,
}

impl Template {
    pub(crate) fn parse(settings: &CommandSettings) -> Result<Self> {
        let CommandSettings { run, stdout, arguments, .. } = settings;
        let split = run.split_first().filter(|(first, _)| is_program(first));
        let (program, rest) = split.ok_or_else(|| no_program(run.first()))?;
        let word = |text: &String| word(text, arguments).map_err(|e| e.at(format!("{text:?}")));
        let template = Self {
            program: program.clone(),
            words: rest.iter().map(word).collect::<Result<_>>()?,
            stdout: stdout.as_ref().map(|name| stdout_word(name, arguments)).transpose()?,
            arguments: arguments.clone(),
        };
        for (name, argument) in arguments {
            let checked = if Part::built_in(name).is_some() {
                Err(Error::invalid("is a built-in placeholder; choose another name"))
            } else if !template.has(&Part::Argument(name.clone())) {
                Err(Error::invalid(format!("is never used; add {{{name}}} to `run`")))
            } else {
                argument.check()
            };
            checked.map_err(|error| error.at(format!("arguments.{name}")))?;
        }
        Ok(template)
    }

    fn has(&self, part: &Part) -> bool {
        self.words.iter().chain(&self.stdout).any(|word| word.contains(part))
    }

    /// The command line of job `id`, whose directory is the absolute path `dir`.
    pub(super) fn fill(&self, id: u64, spec: &v1::JobSpec, dir: &Path) -> Result<Line> {
        self.usage().check(spec.inputs.len(), spec.places.len())?;
        let texts = argument::texts(&self.arguments, &spec.arguments)?;
        let names = spec.inputs.iter().map(|path| file_name(path)).collect::<Result<Vec<_>>>()?;
        let file = |(at, name): (usize, &&str)| dir.join(format!("in/{at}/{}", plain(name)));
        let inputs: Vec<_> = names.iter().enumerate().map(file).collect();
        let text = |part: &Part| -> OsString {
            match part {
                Part::Literal(c) => c.to_string().into(),
                Part::Argument(name) => (&texts[name]).into(),
                Part::Input | Part::Inputs => (&inputs[0]).into(),
                Part::Out => dir.join(OUT).into(),
                Part::Name => names[0].into(),
                Part::Stem => stem(names[0]).into(),
                Part::Job => id.to_string().into(),
            }
        };
        let join = |word: &Word| word.iter().map(text).collect::<OsString>();
        let words = self.words.iter().flat_map(|word| match word[..] {
            [Part::Inputs] => inputs.iter().map(OsString::from).collect(),
            _ => vec![join(word)],
        });
        let words = words.collect();
        let stdout = self.stdout.as_ref().map(|word| join(word).into());
        Ok(Line { words, stdout, inputs })
    }

    fn usage(&self) -> Usage {
        let takes_one = [Part::Input, Part::Name, Part::Stem].iter().any(|part| self.has(part));
        let inputs = match (self.has(&Part::Inputs), takes_one) {
            (true, _) => Inputs::Many,
            (false, true) => Inputs::One,
            (false, false) => Inputs::None,
        };
        Usage { inputs, needs_place: self.has(&Part::Out) }
    }

    pub(super) fn schema(&self) -> Value {
        let mut schema = argument::schema(&self.arguments);
        schema[Usage::KEYWORD] = json!(self.usage());
        schema
    }
}

fn no_program(first: Option<&String>) -> Error {
    Error::invalid(match first.filter(|word| word.contains('/') && !word.contains([' ', '{'])) {
        Some(path) => format!(
            "run: {path:?} is a relative path, and each job runs in a directory of its own; write \
             the absolute path"
        ),
        None => "run: must begin with the name or the absolute path of a program; write each word \
                 by itself, like [\"wc\", \"-l\", \"{input}\"]"
            .into(),
    })
}

fn is_program(word: &str) -> bool {
    let is_name = !word.is_empty() && !word.contains(['/', ' ']);
    (is_name || word.starts_with('/')) && !word.contains('{')
}

fn word(text: &str, arguments: &Arguments) -> Result<Word> {
    let word = parts(text, arguments)?;
    let mut before_out = word.iter().take_while(|part| **part != Part::Out);
    let is_signed =
        |part: &Part| matches!(part, Part::Argument(n) if arguments[n].may_be_negative());
    let mut leading = word.iter().take_while(|part| matches!(part, Part::Argument(_)));
    let is_glued = |pair: &[Part]| pair[0] == Part::Out && pair[1] != Part::Literal('/');
    let fault = if word.len() > 1 && word.contains(&Part::Inputs) {
        "{inputs} stands for several words; write it alone"
    } else if word.windows(2).any(is_glued) {
        "{out} is a folder; add a slash after it"
    } else if before_out.any(|part| matches!(part, Part::Name | Part::Stem)) {
        "a file name that starts with `-` would be taken for a flag here; put {out}/ before it"
    } else if leading.any(is_signed) {
        "a negative number would be taken for a flag here; write it like --level={level}"
    } else {
        return Ok(word);
    };
    Err(Error::invalid(fault))
}

fn stdout_word(name: &str, arguments: &Arguments) -> Result<Word> {
    let word = word(&format!("{{out}}/{name}"), arguments).map_err(|error| error.at("stdout"))?;
    let is_path = |part: &Part| matches!(part, Part::Out | Part::Input | Part::Literal('/'));
    if is_dots(name) || word[2..].iter().any(is_path) {
        return Err(Error::invalid(
            "stdout: is not a valid file name; write it like \"{stem}.txt\"",
        ));
    }
    Ok(word)
}

fn parts(mut rest: &str, arguments: &Arguments) -> Result<Word> {
    const BRACE: &str = "for a literal brace, write it twice";
    let mut word = Word::new();
    while let Some(first) = rest.chars().next() {
        rest = &rest[first.len_utf8()..];
        let part;
        (part, rest) = match (first, rest.split_once('}')) {
            ('{' | '}', _) if rest.starts_with(first) => (Part::Literal(first), &rest[1..]),
            ('{', Some((name, rest))) => match Part::built_in(name) {
                Some(part) => (part, rest),
                None if arguments.contains_key(name) => (Part::Argument(name.into()), rest),
                None => {
                    return Err(Error::invalid(format!(
                        "{{{name}}} is not known; declare it in arguments, or, {BRACE}"
                    )));
                }
            },
            ('{' | '}', _) => {
                return Err(Error::invalid(format!("has an unmatched brace; {BRACE}")));
            }
            _ => (Part::Literal(first), rest),
        };
        word.push(part);
    }
    Ok(word)
}

fn is_dots(name: &str) -> bool {
    name.bytes().all(|byte| byte == b'.')
}

pub(crate) fn file_name(path: &str) -> Result<&str> {
    let name = path.rsplit('/').next().filter(|name| !is_dots(name));
    name.ok_or_else(|| {
        Error::invalid(format!("input {path:?}: has no file name; give the path of a file"))
    })
}

/// Strips the extension, unless that leaves only dots: `...jpg` would become `..`.
pub(crate) fn stem(name: &str) -> &str {
    name.rsplit_once('.').map(|(stem, _)| stem).filter(|stem| !is_dots(stem)).unwrap_or(name)
}

/// Sanitises a file name, since programs treat `a[0].png`, `%d.png` and `a,b` specially. Keeps the extension, which
/// identifies the format.
fn plain(name: &str) -> String {
    let name = name.replace(|c: char| !c.is_alphanumeric() && !".-".contains(c), "_");
    let name = &name[name.ceil_char_boundary(name.len().saturating_sub(FILE_NAME_BYTES_MAX))..];
    if name.starts_with('-') { format!("_{name}") } else { name.to_owned() }
}
