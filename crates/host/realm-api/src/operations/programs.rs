//! The descriptions, queries and logs of programs.

use super::{
    actors, blocking, catalog, need_sys, page_limit,
    tables::{self, StoredTable},
};
use crate::api;
use althing_operations::{Context, GrantTemplate, Operation, RequiredGrant, text, with};
use althing_protocol::{Error, Hash, Result, v1::image_info::Kind};
use althing_realm::{LoggedLine, Queried, Realm, blocking_with};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::sync::Arc;

pub(super) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    vec![
        Operation::needing(
            api::PROGRAM_DESCRIBE,
            "Describes what a program accepts: calls and queries of a contract, or messages of actors.",
            need_sys("programs"),
            with(realm, describe),
        )
        .example(json!({"program": "counter"})),
        Operation::query(
            api::PROGRAM_QUERY,
            "Runs a query of a program, which changes nothing.",
            GrantTemplate::new("{program}", "{method}"),
            |input: &QueryInput| Ok(RequiredGrant::new(&input.program, &input.method)),
            with(realm, query),
        )
        .example(json!({"program": "counter", "method": "value", "args": {}})),
        Operation::query(
            api::PROGRAM_LOGS,
            "Reads what a program logged on this node since it started.",
            GrantTemplate::new("{program}", "logs"),
            |input: &LogsInput| Ok(RequiredGrant::new(&input.program, "logs")),
            with(realm, logs),
        )
        .example(json!({"program": "counter"})),
    ]
}

/// Identifies a program.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DescribeInput {
    /// The program's id.
    pub program: String,
}

/// A program's self-description.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Description {
    /// The program's id.
    pub program: String,
    /// The active version.
    pub version: String,
    /// `contract`, `actor` or `placement`.
    pub kind: String,
    /// The active version's description of itself, or `null` if it has none. For a contract, an object
    /// with the lists `calls` and `queries`: each method has a `name`, the JSON schema `args`, and
    /// optionally a text `about`. For actors, an object with the JSON schemas `message` and `state`.
    pub description: Option<Value>,
    /// A contract's tables, including those of earlier versions that still have rows.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tables: Vec<StoredTable>,
    /// The log index at which the read was served.
    pub index: u64,
}

async fn describe(
    realm: Arc<Realm>,
    context: Context,
    input: DescribeInput,
) -> Result<Description> {
    let view = realm.view(context.read).await?;
    let program = input.program;
    let index = view.applied().index;
    let state = view.clone();
    let id = program.clone();
    let read = move |it: &Realm| {
        Ok((catalog::find(it.machine(), &state, &id)?, tables::stored(it.machine(), &state, &id)?))
    };
    let (info, tables) = blocking_with(&realm, read).await?;
    // A disabled program has an active image too.
    let image = info.active.ok_or_else(|| {
        Error::not_found(format!("program {program}: staged but not active; activate it"))
    })?;
    let kind = catalog::kind(&image).to_owned();
    let description = match image.kind() {
        Kind::Actor => actors::description(realm, view, program.clone()).await?,
        Kind::Contract | Kind::Placement => {
            let hash = Hash::try_from(image.image.as_slice())?;
            let json = blocking(move || realm.image_description(&hash)).await?;
            json.and_then(|json| serde_json::from_str(&json).ok())
        }
    };
    let version = image.manifest.unwrap_or_default().version;
    Ok(Description { program, version, kind, description, tables, index })
}

/// A contract query to run.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct QueryInput {
    /// The program's id.
    pub program: String,
    /// The query's name.
    pub method: String,
    /// The args, as any JSON. The program gets the JSON text.
    pub args: Option<Value>,
    /// The args, as bytes in base64.
    pub args_base64: Option<String>,
}

/// The result of a contract query.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Answer {
    /// The output, if it is JSON.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, deserialize_with = "althing_operations::present")]
    pub output: Option<Value>,
    /// The output in base64, if it is not JSON.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub output_base64: Option<String>,
    /// Fuel used.
    pub fuel: u64,
    /// The log index at which the query ran.
    pub index: u64,
}

async fn query(realm: Arc<Realm>, context: Context, input: QueryInput) -> Result<Answer> {
    let args = match (input.args, input.args_base64) {
        (Some(_), Some(_)) => {
            return Err(Error::invalid("args: given twice; give args or args_base64, not both"));
        }
        (Some(args), None) => args.to_string().into_bytes(),
        (None, base64) => text::optional_bytes("args", None, base64)?.unwrap_or_default(),
    };
    let view = realm.view(context.read).await?;
    let index = view.applied().index;
    let caller = context.caller.key;
    let runner = Arc::clone(&realm);
    let ask = move |deadline| {
        let method = (input.program.as_str(), input.method.as_str());
        let Queried { output, fuel, .. } = realm.query_as(view, caller, method, &args, deadline)?;
        let output = output?;
        let json = serde_json::from_slice::<Value>(&output).ok();
        let output_base64 = json.is_none().then(|| text::encode_base64(&output));
        Ok(Answer { output: json, output_base64, fuel, index })
    };
    runner.run_guest_async(ask).await
}

/// Selects lines from a program's log.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LogsInput {
    /// The program's id.
    pub program: String,
    /// Only lines with a number above this one.
    #[serde(default)]
    pub after: u64,
    /// Maximum number of lines to return, up to 1,000. Default: 100.
    pub limit: Option<u64>,
}

/// Lines that a guest logged on this node.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Lines {
    /// The lines, oldest first.
    pub lines: Vec<LoggedLine>,
}

async fn logs(realm: Arc<Realm>, _: Context, input: LogsInput) -> Result<Lines> {
    let limit = page_limit(input.limit, 1_000)?;
    Ok(Lines { lines: realm.program_logs(&input.program, input.after, limit) })
}
