//! Detects a machine that is set up for sensors but has no board. Storage-only nodes do not need one.

use super::Problem;
use crate::config::{Board, BoardKind, ClusterRole, DASHBOARD, Polling, Settings};
use crate::data_dir;
use std::path::Path;

/// Returns a problem if the node in `dir` needs a board but has none. Reads the plugins folder.
pub(crate) fn problem(dir: &Path, settings: &Settings) -> Option<Problem> {
    let Settings { board, cluster, plugins, polling, .. } = settings;
    if board.kind != BoardKind::None {
        return None;
    }
    // Skip the dashboard section, because it also controls the web UI, which works without a board.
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
