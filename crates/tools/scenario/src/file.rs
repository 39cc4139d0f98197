//! Parses the scenarios of contracts and applications from `tests/*.toml`.

use super::{
    compare::Extent,
    outside::{Stub, name_of},
    requests::{Request, text_of},
};
use althing_outbound::http::{Method, address};
use althing_protocol::{Error, Result, read_text};
use serde::Deserialize;
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    time::Duration,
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
    /// Signers that are people of the realm, with their roles.
    pub(crate) people: BTreeMap<String, Vec<String>>,
    /// The addresses of webhooks for notices, by name.
    pub(crate) credentials: BTreeMap<String, String>,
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
    Call {
        method: String,
        args: Value,
        signer: String,
        capsules: Option<Vec<String>>,
    },
    Query {
        method: String,
        args: Value,
        signer: String,
    },
    Request {
        request: Request,
        signer: String,
    },
    /// Answers an outside request from now on.
    Stub {
        request: String,
        stub: Stub,
    },
    /// Gives the bodies that a stub has got.
    Sent {
        request: String,
    },
    Advance(Duration),
    /// Upgrades to the newly built package.
    Upgrade,
    /// [`OPERATOR`] stores a capsule.
    Put {
        path: String,
        text: String,
    },
    /// [`OPERATOR`] removes a capsule.
    Remove {
        path: String,
    },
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
    #[serde(default)]
    people: BTreeMap<String, Vec<String>>,
    #[serde(default)]
    credentials: BTreeMap<String, String>,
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
    request: Option<String>,
    stub: Option<String>,
    sent: Option<String>,
    advance: Option<String>,
    status: Option<u16>,
    body: Option<Value>,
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
        for name in written.signers.iter().chain(written.people.keys()) {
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
        let Written { signers, people, credentials, from, .. } = written;
        Ok(Self { path: path.to_owned(), signers, people, credentials, from, steps })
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
            return Err(Error::invalid(format!(
                "as = {signer:?}: not one of `signers` or `people`"
            )));
        }
        self.check_keys()?;
        Ok(Step { line, action: self.action(signer)?, expected: self.expected()? })
    }

    /// Refuses a step that does several things, or has a key for another kind of step.
    fn check_keys(&self) -> Result<()> {
        let [call, query, request, stub] =
            [&self.call, &self.query, &self.request, &self.stub].map(Option::is_some);
        let others = [&self.put, &self.remove, &self.sent, &self.advance].map(Option::is_some);
        let kinds =
            [call, query, request, stub, self.upgrade == Some(true)].into_iter().chain(others);
        if kinds.filter(|is_given| *is_given).count() != 1 {
            return Err(Error::invalid(
                "a step has one of `call = METHOD`, `query = METHOD`, `upgrade = true`, `put = PATH`, \
                 `remove = PATH`, `request`, `stub`, `sent` and `advance`",
            ));
        }
        let has_answer = call || query || request || self.sent.is_some();
        let keys = [
            ("as", self.signer.is_some(), call || query || request),
            ("args", self.args.is_some(), call || query),
            ("events", self.events.is_some(), call),
            ("capsules", self.capsules.is_some(), call),
            ("text", self.text.is_some(), self.put.is_some()),
            ("status", self.status.is_some(), request || stub),
            ("body", self.body.is_some(), request || stub),
            ("expect", self.expect.is_some(), has_answer),
            ("contains", self.contains.is_some(), has_answer),
        ];
        match keys.iter().find(|(_, is_given, fits)| *is_given && !fits) {
            Some((key, ..)) => {
                Err(Error::invalid(format!("this kind of step has no `{key}`: leave `{key}` out")))
            }
            None => Ok(()),
        }
    }

    fn action(&self, signer: String) -> Result<Action> {
        let args = self.args.clone().unwrap_or_else(|| Value::Object(Default::default()));
        Ok(if let Some(method) = self.call.clone() {
            Action::Call { method, args, signer, capsules: self.capsules.clone() }
        } else if let Some(method) = self.query.clone() {
            Action::Query { method, args, signer }
        } else if let Some(line) = &self.request {
            let (method, target) =
                request_line(line, "POST /path", |it| it.starts_with('/').then(|| it.to_owned()))?;
            Action::Request {
                request: Request { method, target, body: self.body.clone(), status: self.status },
                signer,
            }
        } else if let Some(line) = &self.stub {
            let stub =
                Stub { status: self.status.unwrap_or(200), body: text_of(self.body.as_ref()) };
            Action::Stub { request: outside_request(line)?, stub }
        } else if let Some(line) = &self.sent {
            Action::Sent { request: outside_request(line)? }
        } else if let Some(span) = &self.advance {
            let unfit = |_| {
                Error::invalid(format!("advance = {span:?}: write a time like \"90m\" or \"2d\""))
            };
            Action::Advance(humantime::parse_duration(span).map_err(unfit)?)
        } else if self.upgrade.is_some() {
            Action::Upgrade
        } else {
            self.on_capsule()?
        })
    }

    fn on_capsule(&self) -> Result<Action> {
        match (self.put.clone(), self.text.clone(), self.remove.clone()) {
            (Some(path), Some(text), None) if path.starts_with('/') => {
                Ok(Action::Put { path, text })
            }
            (None, None, Some(path)) if path.starts_with('/') => Ok(Action::Remove { path }),
            _ => Err(Error::invalid(
                "a step for a capsule has only `put = \"/PATH\"` and `text`, or only \
                 `remove = \"/PATH\"`",
            )),
        }
    }

    fn expected(self) -> Result<Expected> {
        match (self.expect, self.contains, self.fails) {
            (None, None, Some(text)) if self.events.is_none() => Ok(Expected::Failure(text)),
            (expect, contains, None) if expect.is_none() || contains.is_none() => {
                let whole = expect.map(|value| (value, Extent::Whole));
                let output = whole.or(contains.map(|value| (value, Extent::Part)));
                Ok(Expected::Success { output, events: self.events })
            }
            _ => Err(Error::invalid(
                "a step has one of `expect`, `contains` and `fails`, and a step that fails has no \
                 events",
            )),
        }
    }
}

/// Reads a method and what follows it, as in `example`.
fn request_line<T>(
    line: &str,
    example: &str,
    read: impl Fn(&str) -> Option<T>,
) -> Result<(Method, T)> {
    let parts =
        line.split_once(' ').and_then(|(method, rest)| Some((method.parse().ok()?, read(rest)?)));
    parts.ok_or_else(|| {
        Error::invalid(format!("{line:?}: is no request; write one like {example:?}"))
    })
}

fn outside_request(line: &str) -> Result<String> {
    let (method, url) = request_line(line, "POST https://bank.example/charges", address)?;
    Ok(name_of(&method, &url))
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
            ("[[step]]\nupgrade = true\nexpect = 1", "leave `expect` out"),
            ("[[step]]\ncall = \"x\"\nas = \"bob\"", "not one of `signers`"),
            ("[[step]]\nupgrade = true\nas = \"me\"", "leave `as` out"),
            ("[[step]]\nrequest = \"/a\"", "POST /path"),
            ("[[step]]\nstub = \"GET bank\"", "https://bank.example"),
            ("[[step]]\nadvance = \"soon\"", "90m"),
            ("[[step]]\nquery = \"x\"\nevents = []", "leave `events` out"),
            ("[[step]]\ncall = \"x\"\nexpect = 1\nfails = \"y\"", "one of `expect`"),
            ("[[step]]\ncall = \"x\"\nexpect = 1\ncontains = 1", "one of `expect`"),
            ("[[step]]\ncall = \"x\"\nevents = []\nfails = \"y\"", "has no events"),
            ("[[step]]\nquery = \"x\"\ncapsules = []", "leave `capsules` out"),
            ("[[step]]\nput = \"/a\"", "and `text`"),
            ("[[step]]\nput = \"a\"\ntext = \"\"", "/PATH"),
            ("[[step]]\nremove = \"/a\"\ncall = \"x\"", "a step has one of `call"),
            ("signers = [\"me\"]\n[[step]]\ncall = \"x\"", "is taken"),
            ("signers = [\"a b\"]\n[[step]]\ncall = \"x\"", "a b"),
        ] {
            let message = Scenario::parse(Path::new("x"), text).unwrap_err().message;
            assert!(message.contains(words), "{text}: {message}");
        }
    }
}
