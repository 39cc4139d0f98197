//! `althing actor describe`.

use super::shown;
use crate::prelude::*;
use althing_node::api::realm::{ACTOR_DESCRIBE, ActorProgramInput};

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
    let input = ActorProgramInput { program: args.program.clone() };
    let output = context.remote().await?.answer(ACTOR_DESCRIBE, &input).await?;
    context.out.show(&output, || match &output.description {
        Some(description) => shown(description),
        None => format!("{}: does not describe its messages and states", args.program),
    })
}
