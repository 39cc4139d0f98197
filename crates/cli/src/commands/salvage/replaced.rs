//! `althing salvage --replaced`: copies from the state that a restore has replaced.

use super::{Args, Copier, Summary, copies};
use crate::{commands::recover::paragraph, prelude::*};
use althing_node::{
    Salvage,
    api::{NODE_SALVAGED, SalvagedInput},
};

pub(super) async fn run(context: &Context, args: &Args) -> Outcome {
    let data = context.data()?;
    let realms = Salvage::replaced(&data)?;
    if realms.is_empty() {
        let text = "This machine keeps no files of a replaced state.";
        return context.out.show(&json!({ "missing": 0 }), || text.to_owned());
    }
    let own = context.own_remote().await?;
    let settle = async |discard| own.send(NODE_SALVAGED, &SalvagedInput { discard }).await;
    if args.discard {
        let text = "The files of the replaced state are given up. The next gc frees their space.";
        return context.out.show(&settle(true).await?, || text.to_owned());
    }
    let remote = context.remote().await?;
    // The owner went back on purpose, so no file of the restored state is replaced.
    let copier = Copier { remote: &remote, args, after: 0 };
    let mut summary = Summary { dry_run: args.dry_run, ..Summary::default() };
    for realm in realms {
        copier.copy_all(Salvage::open_replaced(data.clone(), realm).await?, &mut summary).await?;
    }
    let is_done = args.dry_run || settle(false).await?.missing == 0;
    context.out.show(&summary, || {
        let rest =
            "\n\nThe realm still lacks some of them. Once you can do without those, add --discard.";
        copies(&summary, "of the replaced state")
            + &paragraph("NOT copied", &summary.failures)
            + if is_done { "" } else { rest }
    })?;
    verdict(is_done)
}
