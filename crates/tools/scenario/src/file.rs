//! Parses contract scenarios from `tests/*.toml`.

use super::compare::Extent;
use althing_protocol::{Error, Result, read_text};
use serde::Deserialize;
use serde_json::Value;
use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};
use toml::Spanned;

/// The default signer, which deploys the contract.
pub(super) const OPERATOR: &str = "me";
/// Maximum repeat count for a step.
const TIMES_MAX: usize = 1_000;

/// A scenario.
#[derive(Debug)]
pub struct Scenario {
    /// The scenario's file.
    pub path: PathBuf,
    /// Signer names other than `OPERATOR`.
    pub(crate) signers: Vec<String>,
    /// The package to deploy first, if different from the newly built one.
    pub(crate) from: Option<PathBuf>,
    pub(crate) steps: Vec<Step>,
}

/// A step and its expected result.
#[derive(Clone, Debug)]
pub(crate) struct Step {
    /// The line on which the step starts.
    pub line: usize,
    pub action: Action,
    pub expected: Expected,
}

/// What a step does.
#[derive(Clone, Debug)]
pub(crate) enum Action {
    /// Calls a method. If `capsules` is set, the contract may open the listed capsules and create new ones.
    Call { method: String, args: Value, signer: String, capsules: Option<Vec<String>> },
    /// Runs a query as [`OPERATOR`].
    Query { method: String, args: Value },
    /// Upgrades to the newly built package.
    Upgrade,
    /// [`OPERATOR`] stores a capsule.
    Put { path: String, text: String },
    /// [`OPERATOR`] removes a capsule.
    Remove { path: String },
}

/// The expected result of a step.
#[derive(Clone, Debug)]
pub(crate) enum Expected {
    /// The step succeeds.
    Success { output: Option<(Value, Extent)>, events: Option<Value> },
    /// The step fails with an error containing this text.
    Failure(String),
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Written {
    #[serde(default)]
    signers: Vec<String>,
    from: Option<PathBuf>,
    #[serde(rename = "step", default)]
    steps: Vec<Spanned<WrittenStep>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct WrittenStep {
    call: Option<String>,
    query: Option<String>,
    upgrade: Option<bool>,
    put: Option<String>,
    text: Option<String>,
    remove: Option<String>,
    capsules: Option<Vec<String>>,
    #[serde(rename = "as")]
    signer: Option<String>,
    args: Option<Value>,
    expect: Option<Value>,
    contains: Option<Value>,
    fails: Option<String>,
    events: Option<Value>,
    times: Option<usize>,
}

impl Scenario {
    /// Reads all scenarios in a project's `tests` directory, sorted by name.
    pub fn read_all(project: &Path) -> Result<Vec<Self>> {
        let files = super::files(&project.join("tests"), &["toml"])?;
        files.iter().map(|file| Self::read(file)).collect()
    }

    /// Reads a scenario.
    ///
    /// # Errors
    /// `invalid`, with the offending line.
    pub fn read(path: &Path) -> Result<Self> {
        let text = read_text(path)?;
        Self::parse(path, &text).map_err(|e| {
            Error::invalid(format!("scenario {}: {}", path.display(), e.message.trim_end()))
        })
    }

    fn parse(path: &Path, text: &str) -> Result<Self> {
        let written: Written = toml::from_str(text).map_err(|e| Error::invalid(e.to_string()))?;
        let mut names = BTreeSet::from([OPERATOR]);
        for name in &written.signers {
            let valid = !name.is_empty() && name.bytes().all(|b| b.is_ascii_alphanumeric());
            if !valid || !names.insert(name) {
                return Err(Error::invalid(format!(
                    "signer {name:?}: use letters and digits, and each name once; {OPERATOR} is \
                     taken"
                )));
            }
        }
        if written.steps.is_empty() {
            return Err(Error::invalid("has no [[step]]"));
        }
        let mut steps = Vec::new();
        for step in written.steps {
            let line = 1 + text[..step.span().start].matches('\n').count();
            let repeated = step.into_inner().repeat(line, &names);
            steps.extend(
                repeated.map_err(|e| Error::invalid(format!("line {line}: {}", e.message)))?,
            );
        }
        let signers = written.signers;
        let from = written.from;
        Ok(Self { path: path.to_owned(), signers, from, steps })
    }
}

impl WrittenStep {
    fn repeat(self, line: usize, names: &BTreeSet<&str>) -> Result<Vec<Step>> {
        let times = self.times.unwrap_or(1);
        if !(1..=TIMES_MAX).contains(&times) {
            return Err(Error::invalid(format!("times = {times}: use 1 to {TIMES_MAX}")));
        }
        Ok(vec![self.check(line, names)?; times])
    }

    fn check(self, line: usize, names: &BTreeSet<&str>) -> Result<Step> {
        let signer = self.signer.clone().unwrap_or_else(|| OPERATOR.to_owned());
        if !names.contains(signer.as_str()) {
            return Err(Error::invalid(format!("as = {signer:?}: not one of `signers`")));
        }
        let of_calls = [
            (self.signer.is_some(), "only a call has a signer: leave `as` out"),
            (self.events.is_some(), "only a call has events: leave `events` out"),
            (self.capsules.is_some(), "only a call names capsules: leave `capsules` out"),
        ];
        if let Some((_, why)) =
            of_calls.iter().find(|(is_given, _)| *is_given && self.call.is_none())
        {
            return Err(Error::invalid(*why));
        }
        if let Some(action) = self.on_capsule()? {
            return Ok(Step { line, action, expected: self.expected()? });
        }
        let args = self.args.clone().unwrap_or_else(|| Value::Object(Default::default()));
        let capsules = self.capsules.clone();
        let action = match (self.call.clone(), self.query.clone(), self.upgrade) {
            (Some(method), None, None) => Action::Call { method, args, signer, capsules },
            (None, Some(method), None) => Action::Query { method, args },
            (None, None, Some(true)) if self.args.is_none() => Action::Upgrade,
            _ => {
                return Err(Error::invalid(
                    "a step has one of `call = METHOD`, `query = METHOD`, `upgrade = true`, \
                     `put = PATH` and `remove = PATH`, and an upgrade has no args",
                ));
            }
        };
        Ok(Step { line, action, expected: self.expected()? })
    }

    /// Returns the step's action if it puts or removes a capsule.
    fn on_capsule(&self) -> Result<Option<Action>> {
        let has_more = [&self.args, &self.expect, &self.contains].iter().any(|part| part.is_some())
            || self.call.is_some()
            || self.query.is_some()
            || self.upgrade.is_some();
        let is_fine = |path: &str| path.starts_with('/') && !has_more;
        match (self.put.clone(), self.text.clone(), self.remove.clone()) {
            (None, None, None) => Ok(None),
            (Some(path), Some(text), None) if is_fine(&path) => {
                Ok(Some(Action::Put { path, text }))
            }
            (None, None, Some(path)) if is_fine(&path) => Ok(Some(Action::Remove { path })),
            _ => Err(Error::invalid(
                "a step for a capsule has only `put = \"/PATH\"` and `text`, or only \
                 `remove = \"/PATH\"`",
            )),
        }
    }

    fn expected(self) -> Result<Expected> {
        let is_upgrade = self.upgrade.is_some();
        match (self.expect, self.contains, self.fails) {
            (None, None, Some(text)) if self.events.is_none() => Ok(Expected::Failure(text)),
            (expect, contains, None) if expect.is_none() || contains.is_none() => {
                let whole = expect.map(|value| (value, Extent::Whole));
                let output = whole.or(contains.map(|value| (value, Extent::Part)));
                if is_upgrade && output.is_some() {
                    return Err(Error::invalid(
                        "an upgrade has no answer: leave `expect` and `contains` out",
                    ));
                }
                Ok(Expected::Success { output, events: self.events })
            }
            _ => Err(Error::invalid(
                "a step has one of `expect`, `contains` and `fails`, and a step that fails has no \
                 events",
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn parsed_steps_keep_their_line_numbers() {
        let text = "signers = [\"ada\"]\n\n[[step]]\ncall = \"add\"\nas = \"ada\"\nargs = { by = 2 }\nexpect = 2\n\n\
                    [[step]]\nquery = \"value\"\nfails = \"no\"\n[[step]]\nupgrade = true\ntimes = 2\n";
        let scenario = Scenario::parse(Path::new("x"), text).unwrap();
        let lines: Vec<_> = scenario.steps.iter().map(|step| step.line).collect();
        assert_eq!(lines, [3, 9, 12, 12]);
        let Action::Call { method, args, signer, .. } = &scenario.steps[0].action else { panic!() };
        assert_eq!((method.as_str(), args, signer.as_str()), ("add", &json!({"by": 2}), "ada"));
        assert!(matches!(&scenario.steps[1].expected, Expected::Failure(text) if text == "no"));
        assert!(matches!(scenario.steps[2].action, Action::Upgrade));
    }

    #[test]
    fn an_invalid_scenario_is_rejected_with_its_line_number() {
        for (text, words) in [
            ("", "no [[step]]"),
            ("[[step]]\ncal = \"x\"", "cal"),
            ("\n[[step]]\ncall = \"x\"\nquery = \"y\"", "line 2"),
            ("[[step]]\nargs = {}", "a step has one of `call"),
            ("[[step]]\ncall = \"x\"\ntimes = 1001", "use 1 to 1000"),
            ("[[step]]\nupgrade = false", "upgrade = true"),
            ("[[step]]\nupgrade = true\nexpect = 1", "no answer"),
            ("[[step]]\ncall = \"x\"\nas = \"bob\"", "not one of `signers`"),
            ("[[step]]\nquery = \"x\"\nas = \"me\"", "leave `as` out"),
            ("[[step]]\nquery = \"x\"\nevents = []", "leave `events` out"),
            ("[[step]]\ncall = \"x\"\nexpect = 1\nfails = \"y\"", "one of `expect`"),
            ("[[step]]\ncall = \"x\"\nexpect = 1\ncontains = 1", "one of `expect`"),
            ("[[step]]\ncall = \"x\"\nevents = []\nfails = \"y\"", "has no events"),
            ("[[step]]\nquery = \"x\"\ncapsules = []", "leave `capsules` out"),
            ("[[step]]\nput = \"/a\"", "and `text`"),
            ("[[step]]\nput = \"a\"\ntext = \"\"", "/PATH"),
            ("[[step]]\nremove = \"/a\"\ncall = \"x\"", "or only"),
            ("signers = [\"me\"]\n[[step]]\ncall = \"x\"", "is taken"),
            ("signers = [\"a b\"]\n[[step]]\ncall = \"x\"", "a b"),
        ] {
            let message = Scenario::parse(Path::new("x"), text).unwrap_err().message;
            assert!(message.contains(words), "{text}: {message}");
        }
    }
}
