//! An operation's descriptor and handler.

use crate::{
    Context, Descriptor, Effect, GrantCheck, GrantTemplate, Op, OperationKind, Paths, Polls,
    RequiredGrant, Requirement, Terms, TypeSchema,
};
use althing_protocol::{Error, Kind, Result, idempotency::Once, json::Shape, limits, v1};
use futures::future::BoxFuture;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, de::DeserializeOwned};
use serde_json::Value;
use std::{fmt, sync::Arc};

/// Room for the fields around the free-form JSON of an input.
const SURROUNDING_BYTES_MAX: usize = 4 << 10;

type Direct = Box<dyn Fn(Context, Value) -> BoxFuture<'static, Result<Value>> + Send + Sync>;
type GrantForInput = Box<dyn Fn(Value) -> Result<Option<RequiredGrant>> + Send + Sync>;
type Plan = Box<dyn Fn(Value) -> Result<Vec<v1::Instruction>> + Send + Sync>;
type Render = Box<dyn Fn(&[v1::Outcome]) -> Result<Value> + Send + Sync>;

enum Body {
    Direct(Direct, GrantForInput),
    Replicated { plan: Plan, render: Render, renders_failures: bool },
}

/// A named function that the node offers.
pub struct Operation {
    pub(crate) descriptor: Arc<Descriptor>,
    requirement: Requirement,
    terms: Terms,
    /// The limit on the free-form JSON in an input.
    json_bytes_max: usize,
    body: Body,
}

impl Operation {
    /// Creates a query. `need` returns the grant that an input requires, which is checked before `run`. If the grant
    /// depends on the state, `need` returns `None` and `run` must check it.
    pub fn query<I, N, O, F>(
        name: impl Into<Op<I, O>>,
        summary: &str,
        grant: impl Into<Requirement>,
        need: impl Fn(&I) -> Result<N> + Send + Sync + 'static,
        run: impl Fn(Context, I) -> F + Send + Sync + 'static,
    ) -> Self
    where
        I: DeserializeOwned + JsonSchema + Send + 'static,
        O: Serialize + JsonSchema + 'static,
        N: Into<Option<RequiredGrant>>,
        F: Future<Output = Result<O>> + Send + 'static,
    {
        let name = name.into().name();
        let requirement = grant.into();
        let descriptor =
            describe::<I, O>(name, OperationKind::Query, false, summary, (&requirement).into());
        let run = Arc::new(run);
        let need = Arc::new(need);
        let only_need = Arc::clone(&need);
        let needs: GrantForInput =
            Box::new(move |input| Ok(only_need(&decode(name, input)?)?.into()));
        // Always check the grant before calling `run`.
        let direct: Direct = Box::new(move |context, input| {
            let asked =
                decode::<I>(name, input).and_then(|input| Ok((need(&input)?.into(), input)));
            let run = Arc::clone(&run);
            Box::pin(async move {
                let (need, input) = asked?;
                if let Some(need) = &need {
                    context.allow(need).await?;
                }
                encode(&run(context, input).await?)
            })
        });
        let body = Body::Direct(direct, needs);
        let terms = Terms::new(GrantCheck::BeforeAnswer);
        Self { descriptor, requirement, terms, json_bytes_max: limits::INSTRUCTION_BYTES_MAX, body }
    }

    /// Creates an action that affects only this node, never the realm. `need` works as in [`Self::query`].
    pub fn local_action<I, N, O, F>(
        name: impl Into<Op<I, O>>,
        summary: &str,
        grant: impl Into<Requirement>,
        need: impl Fn(&I) -> Result<N> + Send + Sync + 'static,
        run: impl Fn(Context, I) -> F + Send + Sync + 'static,
    ) -> Self
    where
        I: DeserializeOwned + JsonSchema + Send + 'static,
        O: Serialize + JsonSchema + 'static,
        N: Into<Option<RequiredGrant>>,
        F: Future<Output = Result<O>> + Send + 'static,
    {
        let mut action = Self::query::<I, N, O, F>(name, summary, grant, need, run);
        Arc::make_mut(&mut action.descriptor).kind = OperationKind::Action;
        action.terms.check = GrantCheck::AfterCatchingUp;
        action
    }

    /// Creates a query or local action, depending on the prefix of `name`, that requires the same grant for every
    /// input.
    pub fn needing<I, O, F>(
        name: impl Into<Op<I, O>>,
        summary: &str,
        need: RequiredGrant,
        run: impl Fn(Context, I) -> F + Send + Sync + 'static,
    ) -> Self
    where
        I: DeserializeOwned + JsonSchema + Send + 'static,
        O: Serialize + JsonSchema + 'static,
        F: Future<Output = Result<O>> + Send + 'static,
    {
        let op: Op<I, O> = name.into();
        let mut grant = Requirement::new(&need.program, &need.method);
        if !need.path.is_empty() {
            grant = grant.at_path(&need.path.escape_ascii().to_string());
        }
        let need = move |_: &I| Ok(need.clone());
        match op.name().starts_with("action:") {
            true => Self::local_action::<I, RequiredGrant, O, F>(op, summary, grant, need, run),
            false => Self::query::<I, RequiredGrant, O, F>(op, summary, grant, need, run),
        }
    }

    /// Creates a replicated action. `plan` turns the input into instructions, and `render` turns their outcomes into
    /// the output. `render` only sees successes.
    pub fn action<I, O>(
        name: impl Into<Op<I, O>>,
        summary: &str,
        grant: impl Into<Requirement>,
        plan: impl Fn(I) -> Result<Vec<v1::Instruction>> + Send + Sync + 'static,
        render: impl Fn(&[v1::Outcome]) -> Result<O> + Send + Sync + 'static,
    ) -> Self
    where
        I: DeserializeOwned + JsonSchema + 'static,
        O: Serialize + JsonSchema + 'static,
    {
        let name = name.into().name();
        let requirement = grant.into();
        let descriptor =
            describe::<I, O>(name, OperationKind::Action, true, summary, (&requirement).into());
        let plan: Plan = Box::new(move |input| plan(decode(name, input)?));
        let render: Render = Box::new(move |outcomes| encode(&render(outcomes)?));
        Self {
            json_bytes_max: limits::INSTRUCTION_BYTES_MAX,
            descriptor,
            requirement,
            terms: Terms::new(GrantCheck::Once),
            body: Body::Replicated { plan, render, renders_failures: false },
        }
    }

    /// Makes `render` receive failures too.
    pub(crate) fn rendering_failures(mut self) -> Self {
        if let Body::Replicated { renders_failures, .. } = &mut self.body {
            *renders_failures = true;
        }
        self
    }

    /// Adds a valid example input to the descriptor.
    pub fn example(mut self, input: Value) -> Self {
        Arc::make_mut(&mut self.descriptor).example = Some(input);
        self
    }

    /// Declares the fields that hold paths of files.
    pub fn paths(mut self, paths: impl Into<Paths>) -> Self {
        self.terms.paths = Some(paths.into());
        self
    }

    /// Declares that a local action works without a majority, because it looks after this machine, saves its data, or
    /// carries part of an upload. See [`GrantCheck::Once`] for what it must not do.
    pub fn works_alone(mut self) -> Self {
        self.terms.check = GrantCheck::Once;
        self
    }

    /// Declares that only the caller `local` may run the operation, whatever the grants say. Others get `remedy`.
    pub fn only_for_local(mut self, remedy: &'static str) -> Self {
        Arc::make_mut(&mut self.descriptor).summary.push_str(" Only for the caller local.");
        self.terms.remedy_unless_local = Some(remedy);
        self
    }

    /// Declares that the operation is a long poll.
    pub fn polls(mut self, polls: Polls) -> Self {
        self.terms.polls = Some(polls);
        self
    }

    /// Declares that another machine can get in through the operation.
    pub fn admits_machine(mut self) -> Self {
        self.terms.admits_machine = true;
        self
    }

    /// Declares what the operation changes that the node must look after.
    pub fn effect(mut self, effect: Effect) -> Self {
        self.terms.effect = Some(effect);
        self
    }

    /// Declares that the JSON in an input has at most `bytes`, which is less than an instruction holds.
    pub(crate) fn json_within(self, bytes: usize) -> Self {
        Self { json_bytes_max: bytes, ..self }
    }

    /// Refuses an input that has too many values to be valid, before they are built.
    ///
    /// # Errors
    /// `invalid`, naming the limit.
    pub fn check_shape(&self, input: Shape) -> Result<()> {
        if input.bytes_min() <= self.json_bytes_max + SURROUNDING_BYTES_MAX {
            return Ok(());
        }
        Err(Error::invalid(format!(
            "{}: its input has more values than fit into the limit of {} bytes; send less",
            self.descriptor.name, self.json_bytes_max
        )))
    }

    /// The operation's metadata.
    pub fn descriptor(&self) -> &Descriptor {
        &self.descriptor
    }

    /// What the operation has declared.
    pub fn terms(&self) -> &Terms {
        &self.terms
    }

    /// Returns the grants that the operation requires.
    pub fn requirement(&self) -> &Requirement {
        &self.requirement
    }

    /// Returns the grant that a query or local action requires for `input`. Fails if `input` is invalid.
    pub fn need(&self, input: Value) -> Result<Option<RequiredGrant>> {
        if let Body::Direct(_, need) = &self.body { need(input) } else { Ok(None) }
    }

    /// The instructions of a replicated action; empty for any other operation.
    ///
    /// # Errors
    /// `invalid` if the input does not match the schema or an instruction exceeds a limit.
    pub fn plan(&self, input: Value) -> Result<Vec<v1::Instruction>> {
        let Body::Replicated { plan, .. } = &self.body else { return Ok(Vec::new()) };
        let instructions = plan(input)?;
        let count = instructions.len();
        if count == 0 || count > limits::BATCH_PAYLOADS_MAX {
            return Err(Error::invalid(format!(
                "{}: produces {count} instructions, expected 1 to {}; split the input",
                self.descriptor.name,
                limits::BATCH_PAYLOADS_MAX
            )));
        }
        instructions.iter().try_for_each(v1::Instruction::check)?;
        Ok(instructions)
    }

    /// Builds a replicated action's output from the outcomes of its instructions.
    ///
    /// # Errors
    /// The first failure among the outcomes, with its position if there are several.
    pub fn render(&self, outcomes: &[v1::Outcome]) -> Result<Value> {
        let name = &self.descriptor.name;
        let Body::Replicated { render, renders_failures, .. } = &self.body else {
            return Err(Error::internal(format!("{name}: has no instructions to render")));
        };
        if outcomes.is_empty() {
            return Err(Error::internal(format!("{name}: the realm returned no outcome")));
        }
        match first_failure(outcomes) {
            Some(error) if !renders_failures => Err(error),
            _ => render(outcomes),
        }
    }

    /// Runs the operation in `context`.
    ///
    /// # Errors
    /// Invalid input, a missing grant, or the operation's own errors.
    pub async fn run(&self, context: Context, input: Value) -> Result<Value> {
        self.run_once(context, input, None).await
    }

    /// Like [`run`](Self::run). With `once`, a replicated action takes effect once, however often it is run.
    ///
    /// # Errors
    /// Also `invalid` for a local action with `once`, since its caller would rely on that in vain.
    pub async fn run_once(
        &self,
        context: Context,
        input: Value,
        once: Option<Once>,
    ) -> Result<Value> {
        let Descriptor { name, kind, replicated, .. } = &*self.descriptor;
        if once.is_some() && *kind == OperationKind::Action && !replicated {
            return Err(Error::invalid(format!(
                "{name}: takes no idempotency key, because it is not replicated as one request; send it \
                 without, and read the state before you send it again"
            )));
        }
        if let Some(remedy) = self.terms.remedy_unless_local
            && !context.authority.is_local(&context.caller)
        {
            return Err(Error::denied(format!(
                "{name}: only the caller local may do this; {remedy}"
            )));
        }
        let work = |context| async move {
            match &self.body {
                Body::Direct(run, _) => run(context, input).await,
                Body::Replicated { .. } => self.replicate(context, input, once).await,
            }
        };
        context.admit(self.terms.check, work).await
    }

    async fn replicate(&self, context: Context, input: Value, once: Option<Once>) -> Result<Value> {
        let mut instructions = self.plan(input)?;
        if let Some(once) = once {
            once.mark(&mut instructions);
        }
        let count = instructions.len();
        let outcomes = context.authority.submit(&context.caller, instructions).await?;
        if outcomes.len() != count {
            return Err(Error::internal(format!(
                "{}: expected {count} outcomes, got {}",
                self.descriptor.name,
                outcomes.len()
            )));
        }
        self.render(&outcomes)
    }
}

/// The input or output of an operation that has no fields.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(description = "")]
pub struct Nothing {}

/// Binds `feature` as the first argument of the handler `run`.
pub fn with<T, I, O, F, R>(
    feature: &Arc<T>,
    run: R,
) -> impl Fn(Context, I) -> BoxFuture<'static, Result<O>> + use<T, I, O, F, R>
where
    R: Fn(Arc<T>, Context, I) -> F,
    F: Future<Output = Result<O>> + Send + 'static,
{
    let feature = Arc::clone(feature);
    move |context, input| Box::pin(run(Arc::clone(&feature), context, input))
}

impl fmt::Debug for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Operation {}", self.descriptor.name)
    }
}

fn describe<I: JsonSchema, O: JsonSchema>(
    name: &str,
    kind: OperationKind,
    replicated: bool,
    summary: &str,
    grant: GrantTemplate,
) -> Arc<Descriptor> {
    Arc::new(Descriptor {
        name: name.to_owned(),
        kind,
        replicated,
        summary: summary.to_owned(),
        input: TypeSchema::of_input::<I>(),
        output: TypeSchema::of_output::<O>(),
        grant,
        example: None,
    })
}

/// Missing input is treated as an empty object. Arrays are rejected, because fields are named, not positional.
fn decode<I: DeserializeOwned>(name: &str, input: Value) -> Result<I> {
    let refused = |reason: &dyn fmt::Display| {
        let message = format!("input of {name}: {reason}; see `althing ops describe {name}`");
        // serde reports an unknown field only in the error text.
        Error::received(Kind::Invalid, message, None)
    };
    let input = match input {
        Value::Null => Value::Object(serde_json::Map::new()),
        Value::Object(_) => input,
        _ => return Err(refused(&"expected a JSON object")),
    };
    serde_json::from_value(input).map_err(|e| refused(&e))
}

/// Deserialises an optional JSON field, for `deserialize_with`. Preserves a guest's explicit `null`, which serde would
/// treat as absent.
///
/// # Errors
/// The errors of `deserializer`.
pub fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(deserializer).map(Some)
}

fn encode(output: &impl Serialize) -> Result<Value> {
    serde_json::to_value(output).map_err(|e| Error::internal(format!("output: {e}")))
}

/// Returns the first failure in `outcomes`. An entry's instructions are independent, so it does not undo the others.
fn first_failure(outcomes: &[v1::Outcome]) -> Option<Error> {
    let (position, index, failure) =
        outcomes.iter().enumerate().find_map(|(at, outcome)| match &outcome.result {
            Some(v1::outcome::Result::Failure(failure)) => Some((at + 1, outcome.index, failure)),
            _ => None,
        })?;
    let error = Error::from(failure);
    if outcomes.len() == 1 {
        return Some(error);
    }
    let message = format!(
        "instruction {position} of {} in entry {index}: {}; this does not undo the others, \
         see `althing log show {index}`",
        outcomes.len(),
        error.message
    );
    Some(Error { message, ..error })
}
