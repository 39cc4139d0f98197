//! `althing mcp`: exposes operations as MCP tools for AI assistants.

use crate::prelude::*;
use althing_mcp::{
    Server,
    api::{MCP_PICK, MCP_TOOLS, PickInput, Tool, Tools, ToolsInput},
};
use futures::future::BoxFuture;

/// Offer operations to an assistant, as tools of the Model Context Protocol (MCP)
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Without a command, serves MCP on standard input and output. The assistant has the grants of the
token, so give it a token of its own. Each node also serves MCP at /mcp.

Examples:
  althing token new assistant --grant 'sys/get|list' --prefix /notes --out assistant.token
  althing --token-file assistant.token mcp tools
  althing --token-file assistant.token mcp
  althing mcp pick kv_get 'vdfs_*' --read-only")]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// List the tools that an assistant with your token gets
    Tools {
        /// Also list the tools that the owner has not picked
        #[arg(long)]
        all: bool,
    },
    /// Pick the tools that the realm offers; replaces the earlier picks
    #[command(group = clap::ArgGroup::new("picks").required(true))]
    Pick {
        /// Names like kv_get, or patterns like 'vdfs_*' and '*'
        #[arg(value_name = "TOOL", group = "picks")]
        tools: Vec<String>,
        /// Reset to the default tools
        #[arg(long, group = "picks")]
        default: bool,
        /// Offer no tool
        #[arg(long, group = "picks")]
        none: bool,
        /// Of the picked tools, offer only the read-only ones
        #[arg(long)]
        read_only: bool,
    },
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    match args.command {
        None => Ok(serve(context).await?),
        Some(Command::Tools { all }) => {
            let listed =
                context.remote().await?.answer(MCP_TOOLS, &ToolsInput { name: None, all }).await?;
            context.out.show(&listed, || shown(&listed))
        }
        Some(Command::Pick { tools, default, none, read_only }) => {
            let input = PickInput { tools: (!default).then_some(tools), read_only, sign: false };
            let index = context.remote().await?.transact(MCP_PICK, &input).await?;
            context.out.show(&json!({ "index": index }), || match none {
                true => "tools: none are offered now".to_owned(),
                false => "tools: picked; `althing mcp tools` shows them".to_owned(),
            })
        }
    }
}

async fn serve(context: &Context) -> Result<()> {
    if context.globals.key.is_some() {
        return Err(Error::invalid(
            "--key: an assistant acts with the grants of a token; leave the key out, and use --token-file",
        ));
    }
    // The assistant has its own timeout, and cancels slow calls.
    let remote = context.patient_remote().await?;
    if !Server::new(remote).serve_stdio().await? {
        context.out.note(
            "standard input: ended before a client began; MCP is JSON in UTF-8, with a newline after each message",
        );
    }
    Ok(())
}

impl althing_mcp::Node for Remote {
    fn call<'a>(&'a self, operation: &'a str, input: Value) -> BoxFuture<'a, Result<Value>> {
        Box::pin(Self::call(self, operation, input))
    }
}

fn shown(Tools { tools, picks }: &Tools) -> String {
    let row = |Tool { name, is_picked, only_reads, operation }: &Tool| {
        let kind = if *only_reads { "reads" } else { "changes" };
        let kind = if *is_picked { kind.to_owned() } else { format!("{kind}, not picked") };
        vec![name.clone(), kind, operation.summary.clone()]
    };
    let empty = "no tools: the grants of this token allow none of the picked tools";
    let picked = if picks.tools.is_empty() { "none".to_owned() } else { picks.tools.join(" ") };
    let only = if picks.read_only { " (only the read-only ones)" } else { "" };
    let tools = table(&["TOOL", "KIND", "DOES"], tools.iter().map(row), empty);
    format!("{tools}\n\nPicked: {picked}{only}")
}
