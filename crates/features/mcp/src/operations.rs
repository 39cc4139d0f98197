//! Operations to list a caller's tools and to select which tools are enabled.

use crate::{
    Picks, api,
    names::{self, Catalog},
    picks::{self, KEY, SHOWN_CHARS_MAX},
    reach::Reach,
};
use althing_context::{Concluded, Transaction, access::write_need};
use althing_operations::{
    Context, Descriptor, GrantTemplate, Operation, Registry, RequiredGrant, Requirement,
    text::on_one_line, with,
};
use althing_protocol::{Error, Result, SYS};
use althing_realm::Realm;
use althing_realm::View;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{
    collections::BTreeMap,
    sync::{Arc, OnceLock},
};

/// The node's operations, from which the tools are chosen.
pub struct Listed {
    descriptors: Vec<Arc<Descriptor>>,
    /// Required grants, keyed by operation name.
    requirements: BTreeMap<String, Requirement>,
}

impl From<&Registry> for Listed {
    fn from(registry: &Registry) -> Self {
        let requirement = |operation: &Operation| {
            (operation.descriptor().name.clone(), operation.requirement().clone())
        };
        Self {
            descriptors: registry.shared(),
            requirements: registry.operations().map(requirement).collect(),
        }
    }
}

struct Toolbox {
    realm: Arc<Realm>,
    listed: Arc<OnceLock<Listed>>,
}

/// Returns this crate's operations. The node must set `listed` before serving requests.
pub fn operations(realm: &Arc<Realm>, listed: &Arc<OnceLock<Listed>>) -> Vec<Operation> {
    let toolbox = Arc::new(Toolbox { realm: Arc::clone(realm), listed: Arc::clone(listed) });
    vec![
        Operation::query(
            api::MCP_TOOLS,
            "Lists the tools for assistants that the owner has picked and the caller's grants allow.",
            GrantTemplate::none(),
            |_: &ToolsInput| Ok(None::<RequiredGrant>),
            with(&toolbox, tools),
        )
        .example(json!({"name": "kv_get"})),
        Operation::local_action(
            api::MCP_PICK,
            "Picks the tools that the realm offers to assistants. Replaces the earlier picks.",
            Requirement::new(SYS, "put").at_path(KEY),
            |input: &PickInput| Ok(write_need(KEY, input.sign)),
            with(&toolbox, pick),
        )
        .example(json!({"tools": ["kv_get", "vdfs_*"], "read_only": true})),
    ]
}

/// Which tools to list.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ToolsInput {
    /// Return only this tool, regardless of the caller's grants. Fails with `not-found` if the tool is not picked.
    pub name: Option<String>,
    /// Also list the tools that the owner has not picked.
    #[serde(default)]
    pub all: bool,
}

/// The tools available to the caller.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "McpTools")]
pub struct Tools {
    /// The tools, sorted by name.
    pub tools: Vec<Tool>,
    /// The current tool selection.
    pub picks: Picks,
}

/// An operation exposed as a tool.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "McpTool")]
pub struct Tool {
    /// The name, like `kv_get`.
    pub name: String,
    /// Whether the realm offers the tool.
    pub is_picked: bool,
    /// Whether the tool is read-only.
    pub only_reads: bool,
    /// The operation that the tool calls.
    pub operation: Descriptor,
}

/// The tools to enable.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PickInput {
    /// Tool names. `vdfs_*` matches all names with that prefix. Default: the selection that a new realm starts with.
    pub tools: Option<Vec<String>>,
    /// Of these tools, offer only the read-only ones.
    #[serde(default)]
    pub read_only: bool,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

impl Toolbox {
    fn listed(&self) -> Result<&Listed> {
        self.listed.get().ok_or_else(|| Error::unavailable("this node is starting; try again"))
    }

    fn catalog(&self) -> Result<Catalog<'_>> {
        Ok(names::catalog(&self.listed()?.descriptors))
    }

    /// Lists the caller's tools. Blocks.
    fn tools(&self, context: &Context, view: &View, input: &ToolsInput) -> Result<Tools> {
        let realm = &self.realm;
        let mut catalog = self.catalog()?;
        let picks = Picks::get(realm, view)?;
        catalog.retain(|name, operation| input.all || picks.has(name, operation));
        if let Some(name) = &input.name {
            // Skip the grant check, because the operation's own error reports which grant is missing.
            catalog = [catalog.remove_entry(name).ok_or_else(|| not_offered(name))?].into();
        } else {
            let reach = Reach::of(context, realm)?;
            let requirements = &self.listed()?.requirements;
            catalog.retain(|_, operation| reach.has(&requirements[&operation.name]));
        }
        let tools = catalog.into_iter().map(|(name, operation)| Tool {
            is_picked: picks.has(&name, operation),
            only_reads: picks::only_reads(operation),
            name,
            operation: operation.clone(),
        });
        Ok(Tools { tools: tools.collect(), picks })
    }
}

fn not_offered(name: &str) -> Error {
    Error::not_found(format!(
        "tool {:?}: is not offered; `althing mcp tools --all` shows all tools, and an owner of the realm picks them with `althing mcp pick`",
        on_one_line(name, SHOWN_CHARS_MAX)
    ))
}

async fn tools(toolbox: Arc<Toolbox>, context: Context, input: ToolsInput) -> Result<Tools> {
    let view = toolbox.realm.view(context.read).await?;
    althing_realm::blocking(move || toolbox.tools(&context, &view, &input)).await
}

async fn pick(toolbox: Arc<Toolbox>, context: Context, input: PickInput) -> Result<Concluded> {
    let PickInput { tools, read_only, sign } = input;
    picks::check(tools.as_deref().unwrap_or_default(), &toolbox.catalog()?)?;
    let picks = Picks { tools: tools.unwrap_or_else(|| Picks::default().tools), read_only };
    let change = Transaction::default().put(KEY, json!(picks).to_string().into_bytes());
    change.conclude(&toolbox.realm, &context, sign).await
}
