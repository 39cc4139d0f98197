//! The progress spinner that `up` shows during builds.

use crate::output::bar_style;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressFinish};
use std::time::Duration;

const TICK: Duration = Duration::from_millis(200);

/// Creates a spinner on stdout that is cleared on drop. Hidden unless stdout is a terminal.
pub(super) fn line(text: String) -> ProgressBar {
    let line = ProgressBar::with_draw_target(None, ProgressDrawTarget::stdout())
        .with_style(bar_style("{spinner} {elapsed:>3} {wide_msg}"))
        .with_finish(ProgressFinish::AndClear)
        .with_message(text);
    line.enable_steady_tick(TICK);
    line
}
