//! `althing actor describe`.

use super::shown;
use crate::{answer::Answer, context::Context, exit::Outcome};
use althing_node::outputs::actors::Description;
use serde_json::json;

/// Show what messages and states of a program's actors look like
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The description comes from the active version. Programs made with an SDK give JSON schemas.

Examples:
  althing actor describe ledger")]
pub(crate) struct Describe {
    /// The program
    program: String,
}

pub(super) async fn describe(context: &Context, args: Describe) -> Outcome {
    let input = json!({ "program": args.program });
    let output: Answer<Description> =
        context.remote().await?.ask("query:actor.describe.v1", input).await?;
    context.out.show(&output, || match &output.description {
        Some(description) => shown(description),
        None => format!("{}: does not describe its messages and states", args.program),
    })
}
