//! A machine that is meant to measure, and has no board. A node that only keeps files needs none.

use super::Problem;
use crate::config::{Board, BoardKind, ClusterRole, DASHBOARD, Polling, Settings};
use crate::data_dir;
use std::path::Path;

/// The problem, if any, of the node in the data directory `dir`. Reads the folder of plugins.
pub(crate) fn problem(dir: &Path, settings: &Settings) -> Option<Problem> {
    let Settings { board, cluster, plugins, polling, .. } = settings;
    if board.kind != BoardKind::None {
        return None;
    }
    // The dashboard's section also switches the node's page, which needs no board.
    let section = plugins.iter().find(|(name, it)| it.is_enabled() && *name != DASHBOARD);
    let effect = althing_drivers::first_enabled(&data_dir::plugins(dir), plugins)
        .map(|name| format!("the plugin {name} does not run"))
        .or((cluster.role == ClusterRole::Spoke).then(|| "this spoke measures nothing".into()))
        .or(section.map(|(name, _)| format!("[plugins.{name}] has no effect")))
        .or((*polling != Polling::default()).then(|| "[polling] has no effect".into()))
        .or((*board != Board::default()).then(|| "the rest of [board] has no effect".into()))?;
    let reason = format!("Its board.kind is \"none\", so {effect}.");
    let remedy = "Write kind = \"linux\" under [board] in its configuration, or \"machine\" if it has no \
                  sensors. Restart the node, and install any missing plugins.";
    Some(
        Problem::new("board", "This machine has no board", reason, remedy)
            .command("althing plugins"),
    )
}
