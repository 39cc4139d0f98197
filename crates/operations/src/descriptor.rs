//! Operation metadata in the registry.

use crate::{TypeSchema, presets::ON_KEYS};
use althing_protocol::SYS;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::fmt;

/// Whether an operation reads or makes changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum OperationKind {
    /// A read-only operation.
    Query,
    /// Changes the realm if the operation is replicated, otherwise this node.
    Action,
}

/// The grant that an operation requires, for display. A name in braces is a field of the input.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
// The generated clients know the type by this name.
#[schemars(rename = "GrantNeeded")]
pub struct GrantTemplate {
    /// The program, as `sys` or `{program}`; empty when no grant is needed.
    pub program: String,
    /// The method.
    pub method: String,
    /// The field of the input that holds the path.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
}

impl GrantTemplate {
    /// A grant without a path.
    pub fn new(program: impl Into<String>, method: impl Into<String>) -> Self {
        Self { program: program.into(), method: method.into(), path: None }
    }

    /// Requires no grant, because the operation only touches the caller's own data.
    pub fn none() -> Self {
        Self::new("", "")
    }

    /// Splits a `method` like `get, put and delete` or `put at /.althing` into individual method names.
    pub fn methods(&self) -> impl Iterator<Item = &str> {
        let words = self.method.split([' ', ',']).take_while(|word| *word != "at");
        words.filter(|word| !matches!(*word, "" | "and"))
    }

    /// The path in a `method` like `put at /.althing`.
    pub fn fixed_path(&self) -> Option<&str> {
        self.method.split_once(" at ").map(|(_, path)| path)
    }

    /// Sets the input field that holds the grant's path.
    pub fn at(mut self, field: impl Into<String>) -> Self {
        self.path = Some(field.into());
        self
    }
}

impl fmt::Display for GrantTemplate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.program.is_empty() {
            return f.write_str("no grant");
        }
        write!(f, "{}/{}", self.program, self.method)?;
        match &self.path {
            Some(field) => write!(f, " at the path that the input gives ({field})"),
            None => Ok(()),
        }
    }
}

/// The description of an operation.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Descriptor {
    /// The operation's name: `query:` or `action:`, followed by a dotted name and a version.
    pub name: String,
    /// Whether it reads or makes changes.
    pub kind: OperationKind,
    /// Whether the operation is written to the log as instructions.
    pub replicated: bool,
    /// A one-sentence summary.
    pub summary: String,
    /// JSON schema of the input.
    pub input: TypeSchema,
    /// JSON schema of the output.
    pub output: TypeSchema,
    /// The grant that the caller needs.
    pub grant: GrantTemplate,
    /// A valid example input.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub example: Option<Value>,
}

/// The output of the operation that lists all others.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Descriptors {
    /// All operations, by name.
    pub operations: Vec<Descriptor>,
}

impl Descriptors {
    /// Name of the operation that returns this type.
    pub const LIST: &str = crate::api::OPERATION_LIST.name();
}

/// Describes the first of a grant's `methods` that is nearly, but not quite, one that some of `operations` require. Only
/// near matches count, because features check further methods.
pub fn misspelt_method<'a>(
    operations: impl IntoIterator<Item = &'a Descriptor>,
    program: &str,
    methods: &str,
) -> Option<String> {
    if ![SYS, "node"].contains(&program) {
        return None;
    }
    let grants = operations.into_iter().map(|it| &it.grant).filter(|it| it.program == program);
    let known = Vec::from_iter(grants.flat_map(GrantTemplate::methods));
    let is_usual = |method: &str| method == "*" || (program == SYS && ON_KEYS.contains(&method));
    let mut unknown = methods.split('|').filter(|it| !is_usual(it) && !known.contains(it));
    unknown.find_map(|method| {
        let is_near =
            |it: &&&str| strsim::damerau_levenshtein(method, it) == 1 || it.starts_with(method);
        let near = known.iter().find(is_near)?;
        Some(format!("no operation requires {program}/{method}; did you mean {program}/{near}?"))
    })
}
