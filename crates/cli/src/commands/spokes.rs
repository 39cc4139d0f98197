//! `althing spokes`.

use crate::prelude::*;
use althing_node::{
    api::spokes::SPOKE_LIST,
    outputs::spokes::{Link, LinkState, SpokeList, SpokeShown},
};

pub(crate) async fn run(context: &Context) -> Outcome {
    let remote = context.remote().await?;
    let standing = remote.answer(SPOKE_LIST, &Nothing {}).await?;
    context.out.show(&standing, || shown(&standing))
}

fn shown(standing: &SpokeList) -> String {
    let mut pairs = vec![("key", standing.key.clone())];
    pairs.extend(standing.hub.iter().flat_map(of_hub));
    let mut parts = vec![fields(&pairs)];
    if standing.hub.is_none() || !standing.spokes.is_empty() {
        let row = |spoke: &SpokeShown| {
            vec![spoke.name.clone(), output::time(spoke.heard_us), spoke.key.clone()]
        };
        let none = match standing.is_hub {
            true => "no spoke is admitted yet",
            false => {
                "no spokes; cluster.role = \"hub\" in the configuration lets this node accept spokes"
            }
        };
        parts.push(table(&["SPOKE", "HEARD", "KEY"], standing.spokes.iter().map(row), none));
    }
    parts.extend(standing.refused.iter().map(|it| format!("refused: {}", printable(&it.reason))));
    parts.join("\n\n")
}

fn of_hub(link: &Link) -> Vec<(&'static str, String)> {
    let state = match link.state {
        LinkState::Starting => "the hub has not answered yet",
        LinkState::Delivering => "the hub is receiving the missing readings",
        LinkState::Delivered => "the hub has all readings",
        LinkState::Away => "the hub is offline",
        LinkState::Refused => "the hub is not receiving readings",
    };
    let mut pairs = vec![("name", link.name.clone()), ("hub", link.url.clone())];
    pairs.extend([("state", state.to_owned()), ("since", output::time(link.since_us))]);
    pairs.extend(link.reason.clone().map(|reason| ("reason", reason)));
    pairs
}
