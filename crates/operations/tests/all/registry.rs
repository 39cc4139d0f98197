//! Tests name resolution and the order of checks in the registry.

use althing_operations::{
    Authority, Caller, Context, Freshness, GrantTemplate, Operation, Registry, RegistryError,
    RequiredGrant, sys,
};
use althing_protocol::{Error, Kind, PublicKey, Result, v1};
use futures::{executor::block_on, future::BoxFuture};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};

/// A fake authority that records requests and returns preset results.
#[derive(Default)]
struct FakeAuthority {
    asked: Mutex<Vec<RequiredGrant>>,
    ran: Mutex<u32>,
    refusal: Option<Error>,
    /// The freshness at which the grant becomes visible.
    granted: Option<Freshness>,
    reached: Mutex<Option<Freshness>>,
    outcomes: Vec<v1::Outcome>,
    /// Whether the grant ends as soon as the operation runs.
    is_revoked_meanwhile: bool,
    /// Whether the token has ended, which the node learns when it catches up.
    has_token_ended: bool,
    is_local: bool,
}

impl Authority for FakeAuthority {
    fn allow(&self, _: &Caller, need: &RequiredGrant) -> Result<()> {
        self.asked.lock().unwrap().push(need.clone());
        if self.is_revoked_meanwhile && *self.ran.lock().unwrap() > 0 {
            return Err(Error::denied("revoked"));
        }
        let is_granted = self.granted.is_some() && self.granted == *self.reached.lock().unwrap();
        self.refusal.clone().filter(|_| !is_granted).map_or(Ok(()), Err)
    }

    fn check_caller(&self, _: &Caller) -> Result<()> {
        let is_known = self.has_token_ended && self.reached.lock().unwrap().is_some();
        if is_known { Err(Error::denied("token ended")) } else { Ok(()) }
    }

    fn is_local(&self, _: &Caller) -> bool {
        self.is_local
    }

    fn reach(&self, read: Freshness) -> BoxFuture<'_, Result<()>> {
        *self.reached.lock().unwrap() = Some(read);
        Box::pin(async { Ok(()) })
    }

    fn submit<'a>(
        &'a self,
        _: &'a Caller,
        _: Vec<v1::Instruction>,
    ) -> BoxFuture<'a, Result<Vec<v1::Outcome>>> {
        Box::pin(async { Ok(self.outcomes.clone()) })
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Input {
    key: String,
}

#[derive(Deserialize, JsonSchema)]
struct Careless {
    #[allow(dead_code)]
    key: String,
}

#[derive(Serialize, JsonSchema)]
struct Output {
    length: usize,
}

fn grant() -> GrantTemplate {
    GrantTemplate::new("sys", "get").at("key")
}

fn need(input: &Input) -> Result<RequiredGrant> {
    Ok(RequiredGrant::new("sys", "get").at(input.key.as_str()))
}

fn get(name: &'static str, door: &Arc<FakeAuthority>) -> Operation {
    let door = Arc::clone(door);
    Operation::query(name, "Measures a key.", grant(), need, move |_, input: Input| {
        *door.ran.lock().unwrap() += 1;
        async move { Ok(Output { length: input.key.len() }) }
    })
}

fn set(name: &'static str) -> Operation {
    let plan = |input: Input| {
        let put = |text: &str| v1::Instruction::new("counter", "put", text.into());
        Ok(input.key.split(',').map(put).collect())
    };
    let render = |outcomes: &[v1::Outcome]| Ok(Output { length: outcomes.len() });
    Operation::action(name, "Writes a key.", grant(), plan, render)
}

fn run(door: &Arc<FakeAuthority>, operation: Operation, name: &str, input: Value) -> Result<Value> {
    read(door, operation, name, input, Freshness::Local)
}

fn read(
    door: &Arc<FakeAuthority>,
    operation: Operation,
    name: &str,
    input: Value,
    read: Freshness,
) -> Result<Value> {
    let registry = Registry::new(vec![operation]).unwrap();
    let caller = Caller::new(PublicKey::default(), "test");
    let authority: Arc<dyn Authority> = Arc::<FakeAuthority>::clone(door);
    let context = Context { caller, read, authority };
    block_on(registry.dispatch(context, name, input))
}

fn outcome(error: Option<Error>) -> v1::Outcome {
    let result = match error {
        None => v1::outcome::Result::Output(Vec::new()),
        Some(error) => v1::outcome::Result::Failure((&error).into()),
    };
    v1::Outcome { index: 7, result: Some(result), ..v1::Outcome::default() }
}

#[test]
fn a_duplicate_name_fails() {
    let door = Arc::default();
    let twice = vec![get("query:kv.get.v1", &door), get("query:kv.get.v1", &door)];
    let error = Registry::new(twice).unwrap_err();
    assert_eq!(error, RegistryError::Duplicate("query:kv.get.v1".into()));
    let versions = vec![get("query:kv.get.v1", &door), get("query:kv.get.v2", &door)];
    assert_eq!(Registry::new(versions).unwrap().list().count(), 2);
}

#[test]
fn registering_a_wrong_kind_or_alias_name_fails() {
    let door = Arc::default();
    for operation in [
        get("action:kv.get.v1", &door),
        get("kv.get", &door),
        set("query:kv.set.v1"),
        set("action:kv.set.input.v1"),
    ] {
        let name = operation.descriptor().name.clone();
        assert_eq!(Registry::new(vec![operation]).unwrap_err(), RegistryError::Name(name));
    }
}

#[test]
fn input_type_must_deny_unknown_fields() {
    let run = |_, input: Careless| async move { Ok(Output { length: input.key.len() }) };
    let need = |_: &Careless| Ok(RequiredGrant::new("sys", "get"));
    let careless = Operation::query("query:kv.get.v1", "Careless.", grant(), need, run);
    let error = Registry::new(vec![careless]).unwrap_err();
    assert_eq!(error, RegistryError::UnknownFields("query:kv.get.v1".into()));
}

#[test]
fn the_grant_is_checked_before_anything_runs() {
    let refusal = Some(Error::denied("sys/get at /a: no grant"));
    let door = Arc::new(FakeAuthority { refusal: refusal.clone(), ..FakeAuthority::default() });
    let name = "query:kv.get.v1";
    let answer = run(&door, get(name, &door), name, json!({"key": "/a"}));
    assert_eq!(answer.err(), refusal);
    assert_eq!(*door.asked.lock().unwrap(), [RequiredGrant::new("sys", "get").at("/a")]);
    assert_eq!(*door.ran.lock().unwrap(), 0);

    let door = Arc::default();
    let answer = run(&door, get(name, &door), name, json!({"key": "/a"}));
    assert_eq!(answer, Ok(json!({"length": 2})));
    assert_eq!(*door.ran.lock().unwrap(), 1);
}

#[test]
fn a_query_withholds_its_answer_if_the_grant_ends_while_it_runs() {
    let door = Arc::new(FakeAuthority { is_revoked_meanwhile: true, ..FakeAuthority::default() });
    let name = "query:kv.get.v1";
    let answer = run(&door, get(name, &door), name, json!({"key": "/a"}));
    assert_eq!(answer, Err(Error::denied("revoked")));
    assert_eq!(*door.ran.lock().unwrap(), 1);
}

#[test]
fn a_lagging_node_catches_up_to_the_read_freshness_before_denying() {
    let name = "query:kv.get.v1";
    let refusal = Some(Error::denied("sys/get at /a: no grant"));
    for (granted, asked_for, is_let_in) in [
        (Some(Freshness::AtLeast(7)), Freshness::AtLeast(7), true),
        (Some(Freshness::Linearizable), Freshness::Linearizable, true),
        (Some(Freshness::Linearizable), Freshness::Local, false),
        (None, Freshness::Linearizable, false),
    ] {
        let door = Arc::new(FakeAuthority {
            refusal: refusal.clone(),
            granted,
            ..FakeAuthority::default()
        });
        let answer = read(&door, get(name, &door), name, json!({"key": "/a"}), asked_for);
        assert_eq!(answer.is_ok(), is_let_in, "{granted:?} {asked_for:?}");
        assert_eq!(*door.ran.lock().unwrap(), u32::from(is_let_in));
    }
}

#[test]
fn local_action_requires_its_grant() {
    let refusal = Some(Error::denied("sys/get at /a: no grant"));
    let door = Arc::new(FakeAuthority { refusal: refusal.clone(), ..FakeAuthority::default() });
    let never = |_, input: Input| async move {
        assert!(input.key.is_empty(), "ran without a grant");
        Ok(Output { length: 0 })
    };
    let action = Operation::local_action("action:blob.put.v1", "Uploads.", grant(), need, never);
    assert!(!action.descriptor().replicated);
    let answer = run(&door, action, "action:blob.put.v1", json!({"key": "/a"}));
    assert_eq!(answer.err(), refusal);
}

const ACT: &str = "action:node.act.v1";

fn act() -> Operation {
    let run = |_, input: Input| async move { Ok(Output { length: input.key.len() }) };
    Operation::local_action(ACT, "Acts.", grant(), need, run)
}

#[test]
fn a_local_action_first_learns_of_revocations_unless_it_works_alone_or_for_local() {
    let door = |is_local| {
        Arc::new(FakeAuthority { has_token_ended: true, is_local, ..FakeAuthority::default() })
    };
    let input = || json!({"key": "/a"});
    assert_eq!(run(&door(false), act(), ACT, input()), Err(Error::denied("token ended")));
    assert_eq!(run(&door(false), act().works_alone(), ACT, input()), Ok(json!({"length": 2})));
    assert_eq!(run(&door(true), act(), ACT, input()), Ok(json!({"length": 2})));
}

#[test]
fn no_grant_opens_an_operation_that_is_only_for_local() {
    let answer = |is_local| {
        let door = Arc::new(FakeAuthority { is_local, ..FakeAuthority::default() });
        run(&door, act().only_for_local("go there"), ACT, json!({"key": "/a"}))
    };
    let refusal = format!("{ACT}: only the caller local may do this; go there");
    assert_eq!(answer(false), Err(Error::denied(refusal)));
    assert_eq!(answer(true), Ok(json!({"length": 2})));
}

#[test]
fn a_declared_path_must_be_a_field_of_the_input() {
    assert!(Registry::new(vec![act().paths(&["key"])]).is_ok());
    let error = Registry::new(vec![act().paths(&["key", "to.path"])]).unwrap_err();
    assert_eq!(error, RegistryError::UnknownPath(ACT.into(), "to"));
}

#[test]
fn an_alias_resolves_to_its_operation() {
    let door =
        Arc::new(FakeAuthority { outcomes: vec![outcome(None)], ..FakeAuthority::default() });
    let answer = run(&door, set("action:kv.set.v1"), "action:kv.set.input.v1", json!({"key": "a"}));
    assert_eq!(answer, Ok(json!({"length": 1})));
    let registry = Registry::new(vec![set("action:kv.set.v1")]).unwrap();
    let resolved = registry.resolve("action:kv.set.input.v1").unwrap();
    assert_eq!(resolved.descriptor().name, "action:kv.set.v1");
}

#[test]
fn an_unknown_name_gets_suggestions() {
    let registry = Registry::new(sys::actions()).unwrap();
    let error = registry.resolve("action:kv.putt.v1").unwrap_err();
    assert_eq!(error.kind, Kind::NotFound);
    assert!(error.message.contains("did you mean action:kv.put.v1"), "{error}");
    assert!(registry.resolve("kv.delete").unwrap_err().message.contains("action:kv.delete.v1"));
    let error = registry.resolve(&"x".repeat(1 << 20)).unwrap_err();
    assert!(error.message.len() < 300 && !error.message.contains("did you mean"), "{error}");
    assert!(registry.resolve("action:kv.putt.input.v1").unwrap_err().message.contains("kv.put.v1"));
}

#[test]
fn error_identifies_the_unknown_field() {
    let name = "query:kv.get.v1";
    for (input, says) in [
        (json!({"key": "a", "kye": "b"}), "kye"),
        (json!({}), "key"),
        (json!(null), "key"),
        (json!({"key": 7}), "string"),
        (json!(["a"]), "object"),
        (json!("a"), "object"),
    ] {
        let door = Arc::default();
        let error = run(&door, get(name, &door), name, input).unwrap_err();
        assert_eq!(error.kind, Kind::Invalid);
        assert!(error.message.contains(says) && error.message.contains(name), "{error}");
        assert!(door.asked.lock().unwrap().is_empty());
    }
}

#[test]
fn a_failed_outcome_is_returned_as_the_error() {
    let conflict = Error::conflict("key a: changed; read it again").retry_after_ms(5);
    let outcomes = vec![outcome(Some(conflict.clone()))];
    let door = Arc::new(FakeAuthority { outcomes, ..FakeAuthority::default() });
    let name = "action:kv.set.v1";
    assert_eq!(run(&door, set(name), name, json!({"key": "a"})), Err(conflict.clone()));

    let outcomes = vec![outcome(None), outcome(Some(conflict)), outcome(None)];
    let door = Arc::new(FakeAuthority { outcomes, ..FakeAuthority::default() });
    let error = run(&door, set(name), name, json!({"key": "a,b,c"})).unwrap_err();
    assert_eq!((error.kind, error.retry_after_ms), (Kind::Conflict, Some(5)));
    assert!(error.message.starts_with("instruction 2 of 3 in entry 7: key a: changed"), "{error}");
}

#[test]
fn missing_outcomes_are_an_internal_error() {
    let name = "action:kv.set.v1";
    for outcomes in [vec![], vec![outcome(None)], vec![outcome(None); 3]] {
        let door = Arc::new(FakeAuthority { outcomes, ..FakeAuthority::default() });
        let error = run(&door, set(name), name, json!({"key": "a,b"})).unwrap_err();
        assert_eq!(error.kind, Kind::Internal);
    }
}

#[test]
fn too_many_instructions_are_refused() {
    let name = "action:kv.set.v1";
    let error = run(&Arc::default(), set(name), name, json!({"key": ",".repeat(256)})).unwrap_err();
    assert_eq!(error.kind, Kind::Invalid);
    assert!(error.message.contains("257"), "{error}");
}

#[test]
fn freshness_as_json_and_as_text() {
    for (json, text, read) in [
        (json!("linearizable"), "linearizable", Freshness::Linearizable),
        (json!("local"), "local", Freshness::Local),
        (json!({"at-least": 7}), "at-least=7", Freshness::AtLeast(7)),
    ] {
        assert_eq!(serde_json::from_value::<Freshness>(json.clone()).unwrap(), read);
        assert_eq!(serde_json::to_value(read).unwrap(), json);
        assert_eq!(text.parse(), Ok(read));
        assert_eq!(read.to_string(), text);
    }
    for bad in ["", "fresh", "at-least", "at-least=", "at-least=x", "local=1"] {
        assert!(bad.parse::<Freshness>().is_err(), "{bad}");
    }
}

#[test]
fn grant_template_shows_its_path_field() {
    let grant = GrantTemplate::new("sys", "put").at("path");
    assert_eq!(grant.to_string(), "sys/put at the path that the input gives (path)");
}
