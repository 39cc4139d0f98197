//! `althing ops`: lists, describes and calls the node's operations.

use super::{outbox, shown};
use crate::{
    prelude::*,
    schema,
    values::{self, Source},
};
use althing_operations::{Descriptor, unknown_operation};
use althing_protocol::limits;
use std::fmt::Write as _;

/// List, describe and call operations: everything that a node can do
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Examples:
  althing ops list
  althing ops describe query:kv.get.v1
  althing ops call query:kv.get.v1 '{\"key\": \"/notes/first\"}'")]
pub(crate) enum Command {
    /// List the operations
    List,
    /// Show the input, the output and the required grant of an operation
    Describe {
        /// Name of the operation
        name: String,
    },
    /// Call an operation with JSON input, and print its JSON output
    Call {
        /// Name of the operation
        name: String,
        #[arg(help = format!("The input as JSON: {}", values::HELP), default_value = "{}")]
        input: Source,
    },
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    match command {
        Command::List => {
            let list = context.remote().await?.client.operations().await?;
            context.out.show(&json!({ "operations": list }), || {
                let row = |it: &Descriptor| vec![it.name.clone(), it.summary.clone()];
                table(&["OPERATION", "DOES"], list.iter().map(row), "no operations")
            })
        }
        Command::Describe { name } => {
            let list = context.remote().await?.client.operations().await?;
            let own = name.replacen(".input.v", ".v", 1);
            let names = list.iter().map(|operation| operation.name.as_str());
            let found = list.iter().find(|operation| operation.name == own);
            let found = found.ok_or_else(|| unknown_operation(&name, names))?;
            context.out.show(found, || describe(found))
        }
        Command::Call { name, input } => {
            call(context, &name, input.read_json(2 * limits::ENVELOPE_BYTES_MAX)?).await
        }
    }
}

/// Runs the operation `name` with the user's own JSON, and prints its output.
pub(super) async fn call(context: &Context, name: &str, input: Value) -> Outcome {
    if context.globals.later {
        return outbox::later::keep(context, name, &input);
    }
    let output = context.remote().await?.call_as_typed(name, input).await?;
    context.out.show(&output, || shown(&output))
}

fn describe(operation: &Descriptor) -> String {
    let mut description =
        format!("{}\n{}\n\nrequires  {}\n", operation.name, operation.summary, operation.grant);
    for (title, schema) in [("input", &operation.input), ("output", &operation.output)] {
        let _ = write!(description, "\n{title}\n{}", properties(schema.inlined().as_value()));
    }
    if let Some(example) = &operation.example {
        let _ = write!(description, "\nexample\n  althing ops call {} '{example}'", operation.name);
    }
    description
}

/// Lists a schema's fields, one per line. A non-object schema is printed as JSON.
fn properties(schema: &Value) -> String {
    let Some(fields) = schema.get("properties").and_then(Value::as_object) else {
        return format!("  {schema}\n");
    };
    let row = |(name, field): (&String, &Value)| {
        let wanted = schema::list(schema, "required").iter().any(|item| item == name);
        let kind = match field.get("type") {
            Some(Value::Array(kinds)) => {
                kinds.iter().filter_map(Value::as_str).collect::<Vec<_>>().join(" or ")
            }
            _ => schema::text(field, "type"),
        };
        let name = if wanted { format!("  {name} (required)") } else { format!("  {name}") };
        vec![name, kind, schema::text(field, "description").replace('\n', " ")]
    };
    table(&["  FIELD", "TYPE", "MEANING"], fields.iter().map(row), "  nothing") + "\n"
}
