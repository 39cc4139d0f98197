//! Parses actor scenarios from YAML.

use super::super::compare::Extent;
use althing_operations::{actor::canonical, present};
use althing_protocol::{ActorId, Error, Result, json, limits, read_text, yaml_words};
use serde::Deserialize;
use serde_json::Value;
use serde_saphyr::Spanned;
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

/// The default actor id, if the scenario names none.
const DEFAULT_ACTOR: &str = "actor";
/// 2^63. YAML integers below this are parsed as integers.
const INTEGERS_END: f64 = 9_223_372_036_854_775_808.0;

/// A scenario.
#[derive(Debug)]
pub struct Scenario {
    /// The scenario's file.
    pub path: PathBuf,
    /// The actors, by id.
    pub(crate) actors: BTreeMap<String, Actor>,
    pub(crate) steps: Vec<Step>,
}

/// An actor of a scenario.
#[derive(Debug, PartialEq)]
pub(crate) struct Actor {
    /// The line number in the file.
    pub line: usize,
    pub begins: InitialState,
}

/// An actor's initial state.
#[derive(Debug, PartialEq)]
pub(crate) enum InitialState {
    /// Created by its component.
    Init,
    /// This state, as canonical JSON.
    State(Vec<u8>),
    /// Migrated from this state of another version.
    Migrated { state: Vec<u8>, from_version: String },
}

/// A step and its expected result.
#[derive(Debug)]
pub(crate) struct Step {
    /// The line on which the step starts.
    pub line: usize,
    /// The target actor's id.
    pub to: String,
    /// The message as canonical JSON, or `None` if the step only checks the state.
    pub message: Option<Vec<u8>>,
    pub expected: Expected,
    /// The actor's expected state once all messages are delivered.
    pub state: Option<(Value, Extent)>,
    /// Substrings expected in the actor's log, in order.
    pub logs: Vec<String>,
    /// The expected dead letters, in order.
    pub letters: Vec<Letter>,
}

/// The expected result of the message.
#[derive(Debug)]
pub(crate) enum Expected {
    /// The message is handled, optionally with these outgoing messages.
    Handled { sends: Option<Value> },
    /// A contract rejects it with a reason that contains this text.
    Violation(String),
    /// It fails in any way, and the error contains this text after the actor's id.
    Failure(String),
}

/// An expected dead letter.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Letter {
    /// The recipient.
    pub to: String,
    /// A substring of the expected failure reason.
    #[serde(default)]
    pub fails: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Written {
    #[serde(default)]
    actors: BTreeMap<String, Spanned<Option<WrittenActor>>>,
    steps: Vec<Spanned<WrittenStep>>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct WrittenActor {
    #[serde(default, deserialize_with = "present")]
    state: Option<Value>,
    from_version: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct WrittenStep {
    #[serde(default, deserialize_with = "present")]
    send: Option<Value>,
    to: Option<String>,
    #[serde(default, deserialize_with = "present")]
    state: Option<Value>,
    #[serde(default, deserialize_with = "present")]
    contains: Option<Value>,
    sends: Option<Vec<Value>>,
    violation: Option<String>,
    fails: Option<String>,
    logs: Option<Vec<String>>,
    letters: Option<Vec<Letter>>,
}

impl Scenario {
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

    /// The scenarios in the folder `tests` of a project, by name.
    pub fn read_all(project: &Path) -> Result<Vec<Self>> {
        let files = super::super::files(&project.join("tests"), &["yaml", "yml"])?;
        let read = |file: &PathBuf| {
            Self::read(file).map_err(|e| {
                Error::invalid(format!(
                    "{}; every YAML file in `tests` must be a scenario; put other data into a folder below it",
                    e.message
                ))
            })
        };
        files.iter().map(read).collect()
    }

    fn parse(path: &Path, text: &str) -> Result<Self> {
        let written: Written =
            serde_saphyr::from_str(text).map_err(|e| Error::invalid(yaml_words(e)))?;
        let mut actors = BTreeMap::new();
        for (id, actor) in written.actors {
            let id = ActorId::new(id)?.to_string();
            let line = actor.referenced.line() as usize;
            let begins = actor.value.unwrap_or_default().read(&id)?;
            actors.insert(id, Actor { line, begins });
        }
        if actors.is_empty() {
            actors.insert(DEFAULT_ACTOR.to_owned(), Actor { line: 1, begins: InitialState::Init });
        }
        if written.steps.is_empty() {
            return Err(Error::invalid("has no steps"));
        }
        let step = |step: Spanned<WrittenStep>| {
            let line = step.referenced.line() as usize;
            let read = step.value.read(line, &actors);
            read.map_err(|e| Error::invalid(format!("line {line}: {}", e.message)))
        };
        let steps = written.steps.into_iter().map(step).collect::<Result<_>>()?;
        Ok(Self { path: path.to_owned(), actors, steps })
    }
}

impl WrittenActor {
    fn read(self, id: &str) -> Result<InitialState> {
        let state =
            |state| as_sent(&format!("state of {id}"), &state, limits::ACTOR_STATE_BYTES_MAX);
        let state = self.state.map(state);
        match (state.transpose()?, self.from_version) {
            (None, None) => Ok(InitialState::Init),
            (Some(state), None) => Ok(InitialState::State(state)),
            (Some(state), Some(from_version)) => Ok(InitialState::Migrated { state, from_version }),
            (None, Some(_)) => Err(Error::invalid(format!(
                "actor {id}: `from-version` needs `state`, as that version had it"
            ))),
        }
    }
}

impl WrittenStep {
    fn read(self, line: usize, actors: &BTreeMap<String, Actor>) -> Result<Step> {
        let invalid = |text: &str| Err(Error::invalid(text));
        let to = match (self.to, actors.len(), actors.keys().next()) {
            (Some(to), _, _) if actors.contains_key(&to) => to,
            (Some(to), _, _) => {
                return Err(Error::invalid(format!("to: {to:?} is not listed under `actors`")));
            }
            (None, 1, Some(only)) => only.clone(),
            _ => return invalid("to: missing; there are several `actors`, so name one"),
        };
        let is_sent = self.send.is_some();
        if !is_sent && (self.logs.is_some() || self.letters.is_some()) {
            return invalid("`logs` and `letters` need `send`: only a message causes them");
        }
        if [&self.violation, &self.fails].into_iter().flatten().any(String::is_empty) {
            return invalid("`violation` and `fails` must not be empty: give a part of the error");
        }
        let expected = match (self.violation, self.fails, self.sends) {
            (None, None, sends) if is_sent || sends.is_none() => {
                let sends = sends.map(|sends| as_stored("sends", &sends.into())).transpose()?;
                Expected::Handled { sends }
            }
            (Some(text), None, None) if is_sent => Expected::Violation(text),
            (None, Some(text), None) if is_sent => Expected::Failure(text),
            _ => {
                return invalid(
                    "a step with `send` has at most one of `sends`, `violation` and `fails`; a step \
                     without `send` has none of them",
                );
            }
        };
        let state = match (self.state, self.contains) {
            (Some(_), Some(_)) => return invalid("give `state` or `contains`, not both"),
            (Some(state), None) => Some((state, Extent::Whole)),
            (None, contains) => contains.map(|state| (state, Extent::Part)),
        };
        if !is_sent && state.is_none() {
            return invalid(
                "sends nothing and expects nothing: give `send`, `state` or `contains`",
            );
        }
        if let Some((Value::Object(fields), Extent::Part)) = &state
            && fields.is_empty()
        {
            return invalid("contains: is empty, which matches every state; name a field");
        }
        let state = match state {
            Some((state, extent)) => Some((as_stored("state", &state)?, extent)),
            None => None,
        };
        let message =
            self.send.map(|message| as_sent("send", &message, limits::ACTOR_MESSAGE_BYTES_MAX));
        Ok(Step {
            line,
            to,
            message: message.transpose()?,
            expected,
            state,
            logs: self.logs.unwrap_or_default(),
            letters: self.letters.unwrap_or_default(),
        })
    }
}

/// Encodes a value as canonical JSON, failing if a realm would reject it.
fn as_sent(what: &str, value: &Value, bytes_max: usize) -> Result<Vec<u8>> {
    check_digits(what, value)?;
    canonical(what, value, bytes_max)
}

/// Normalises a value as a realm would: 1.0 becomes 1.
fn as_stored(what: &str, value: &Value) -> Result<Value> {
    json::parse(what, &as_sent(what, value, limits::ACTOR_STATE_BYTES_MAX)?)
}

/// Rejects numbers that may have been integers wider than 64 bits. The YAML parser refuses those of up to 128 bits
/// itself, but turns wider ones into doubles, losing their last digits.
fn check_digits(what: &str, value: &Value) -> Result<()> {
    match value {
        Value::Number(number) if number.is_f64() => match number.as_f64() {
            Some(double) if double.abs() >= INTEGERS_END => Err(Error::invalid(format!(
                "{what}: number {number}: an integer of more than 64 bits loses digits; write it as a \
                 string"
            ))),
            _ => Ok(()),
        },
        Value::Array(items) => items.iter().try_for_each(|item| check_digits(what, item)),
        Value::Object(fields) => fields.values().try_for_each(|field| check_digits(what, field)),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn parsing_records_line_numbers() {
        let text = "actors:\n  bank/a: {}\n  bank/b:\n    state: {balance: 1.0}\n  \
                    bank/c: {state: 7, from-version: 0.1.0}\nsteps:\n\
                    - send: {pay: {to: bank/b, amount: 1e0}}\n  to: bank/a\n  state: null\n  \
                    sends:\n  - {to: bank/b}\n\n\
                    - {to: bank/b, contains: {balance: 2.0}}\n\
                    - {send: 1, to: bank/a, violation: no, letters: [{to: x, fails: y}], logs: [l]}\n";
        let scenario = Scenario::parse(Path::new("x"), text).unwrap();
        assert_eq!(scenario.steps.iter().map(|step| step.line).collect::<Vec<_>>(), [7, 13, 14]);
        let expected = [
            ("bank/a", InitialState::Init),
            ("bank/b", InitialState::State(br#"{"balance":1}"#.to_vec())),
            (
                "bank/c",
                InitialState::Migrated { state: b"7".to_vec(), from_version: "0.1.0".to_owned() },
            ),
        ];
        assert!(
            scenario
                .actors
                .iter()
                .map(|(id, actor)| (id.as_str(), &actor.begins))
                .eq(expected.iter().map(|(id, how)| (*id, how)))
        );
        assert_eq!(scenario.actors.values().map(|actor| actor.line).collect::<Vec<_>>(), [2, 4, 5]);
        let [first, second, third] = &scenario.steps[..] else { panic!() };
        let message = br#"{"pay":{"amount":1,"to":"bank/b"}}"#;
        assert_eq!(first.message.as_deref(), Some(&message[..]));
        assert_eq!(first.state, Some((Value::Null, Extent::Whole)));
        assert!(
            matches!(&first.expected, Expected::Handled { sends: Some(sends) } if sends == &json!([{"to": "bank/b"}]))
        );
        assert_eq!(second.message, None);
        assert_eq!(second.state, Some((json!({"balance": 2}), Extent::Part)));
        assert!(matches!(&third.expected, Expected::Violation(text) if text == "no"));
        assert_eq!((third.letters.len(), &third.logs[..]), (1, &["l".to_owned()][..]));
    }

    #[test]
    fn actor_name_is_optional_with_a_single_actor() {
        let scenario = Scenario::parse(Path::new("x"), "steps: [{send: {}}]").unwrap();
        assert_eq!(scenario.steps[0].to, DEFAULT_ACTOR);
    }

    #[test]
    fn an_invalid_scenario_is_rejected_with_its_line_number() {
        let two = "actors: {a: , b: }\n";
        let wide = "9".repeat(40);
        for (text, words) in [
            ("", "end of input"),
            ("steps: [{contains: {}}]", "every state"),
            ("steps: []", "no steps"),
            ("steps: {", "line 1"),
            ("steps:\n- sned: 1", "sned"),
            ("steps:\n\n- to: bob", "line 3: to: \"bob\" is not listed"),
            ("steps:\n- {}", "sends nothing and expects nothing"),
            ("steps:\n- violation: x\n  state: 1", "a step with `send`"),
            ("steps:\n- {send: 1, violation: x, fails: y}", "a step with `send`"),
            ("steps:\n- {send: 1, violation: x, sends: []}", "a step with `send`"),
            ("steps:\n- {send: 1, state: 1, contains: 1}", "not both"),
            ("steps:\n- {send: {a: 1, a: 2}}", "a"),
            ("steps:\n- {send: 9007199254740993}", "line 2: send: number"),
            ("steps:\n- {send: .nan}", "line 2"),
            (
                "steps:\n- {send: 12345678901234567890123}",
                "line 2 column 10: JSON number out of range",
            ),
            (
                "steps:\n- {send: [{a: -9223372036854775809}]}",
                "line 2 column 15: JSON number out of range",
            ),
            (&format!("steps:\n- {{send: [{{a: -{wide}}}]}}"), "loses digits"),
            (&format!("steps:\n- {{contains: {{a: {wide}}}}}"), "line 2: state: number"),
            ("actors: {a: {state: 1e+30}}\nsteps: [{send: 1}]", "state of a: number"),
            ("steps:\n- {contains: 1, logs: [never]}", "need `send`"),
            ("steps:\n- {contains: 1, letters: []}", "need `send`"),
            ("steps:\n- {send: 1, violation: ''}", "a part of the error"),
            ("steps:\n- {send: 1, fails: ''}", "a part of the error"),
            (&format!("steps:\n- {{send: {}}}", "x".repeat(65_535)), "limit of 65536 bytes"),
            (
                &format!("actors: {{a: {{state: {}}}}}\nsteps: [{{send: 1}}]", "x".repeat(524_287)),
                "state of a: 524289 bytes",
            ),
            ("actors: {a b: {}}\nsteps: [{send: 1}]", "not an actor id"),
            ("actors: {a: {from-version: '1'}}\nsteps: [{send: 1}]", "needs `state`"),
            (&format!("{two}steps: [{{send: 1}}]"), "there are several"),
        ] {
            let message = Scenario::parse(Path::new("x"), text).unwrap_err().message;
            assert!(message.contains(words), "{text}: {message}");
        }
    }
}
