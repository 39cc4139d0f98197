//! `althing leases`: lists active leases.

use super::names::Names;
use crate::prelude::*;
use althing_node::api::realm::{LEASES_LIST, LeasesListInput};
use althing_operations::sys::ShownLease;

const PAGE_LEASES: u64 = 500;

/// List active leases, with their holders and fences
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// List only names that start with this
    #[arg(default_value = "")]
    prefix: String,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let remote = context.remote().await?;
    let mut leases: Vec<ShownLease> = Vec::new();
    let now_us = loop {
        let after = leases.last().map(|lease| lease.name.clone());
        let input =
            LeasesListInput { prefix: args.prefix.clone(), after, limit: Some(PAGE_LEASES) };
        let page = remote.send(LEASES_LIST, &input).await?;
        leases.extend(page.leases);
        if !page.more {
            break page.now_us;
        }
    };
    let names = Names::of(&remote).await;

    context.out.show(&json!({ "leases": leases, "now_us": now_us }), || {
        let none = match args.prefix.as_str() {
            "" => "no leases".to_owned(),
            prefix => format!("no leases begin with {prefix:?}"),
        };
        Columns::of(leases.iter())
            .column("NAME", |it| &it.name)
            .column("HOLDER", |it| names.or_short(&it.holder))
            .column("FENCE", |it| it.fence)
            .column("ENDS IN", |it| output::duration(it.ends_us.saturating_sub(now_us) / 1_000_000))
            .column("NOTE", |it| &it.note)
            .or(&none)
    })
}
