//! `althing status --watch`: a live full-screen view, or one line per change.

use super::{Report, fetch};
use crate::{commands::up::Signals, prelude::*};
use std::{
    io::{self, IsTerminal as _},
    time::Duration,
};
use tokio::time::{MissedTickBehavior, interval, timeout};

const EVERY: Duration = Duration::from_secs(1);
/// Request timeout, so that a hung node is not displayed as healthy.
const ANSWER_WAIT: Duration = Duration::from_secs(5);

pub(super) async fn run(context: &Context) -> Outcome {
    let mut signals = Signals::new()?;
    let is_dumb = std::env::var_os("TERM").is_some_and(|term| term == "dumb");
    let screen = io::stdout().is_terminal() && !is_dumb && !context.out.json();
    let screen = screen.then(Screen::open).transpose()?;
    tokio::select! {
        ended = watch(context, screen.as_ref()) => ended,
        () = signals.any() => Ok(()),
    }
}

/// Polls and displays the status, continuing across node restarts.
async fn watch(context: &Context, screen: Option<&Screen>) -> Outcome {
    let mut remote = None;
    let mut printed = String::new();
    let mut ticks = interval(EVERY);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let silent =
            |_| Error::unavailable(format!("no answer within {} s", ANSWER_WAIT.as_secs()));
        let latest =
            timeout(ANSWER_WAIT, ask(context, &mut remote)).await.map_err(silent).flatten();
        let (gist, mut document) = match &latest {
            Ok(report) => (gist(report), report.status.json.clone()),
            Err(error) if matches!(error.kind, Kind::Unavailable | Kind::Exhausted) => {
                let gist =
                    format!("The node is not responding: {}", output::printable(&error.message));
                (gist, error.to_json())
            }
            Err(error) => return Err(error.clone().into()),
        };
        match screen {
            Some(screen) => screen.draw(&latest.as_ref().map_or(gist, whole))?,
            None if gist == printed => {}
            None => {
                document["time"] = now().into();
                context.out.item(&document, || format!("{}  {gist}", now()))?;
                printed = gist;
            }
        }
    }
}

/// Fetches a report. Reconnects after a failure, because a restarted node may use a different port.
async fn ask(context: &Context, connection: &mut Option<Remote>) -> Result<Report> {
    let remote = match connection.take() {
        Some(remote) => remote,
        None => context.unflushed_remote().await?,
    };
    let latest = fetch(&remote).await?;
    *connection = Some(remote);
    Ok(latest)
}

/// Returns a short summary without volatile details, for detecting meaningful changes.
fn gist(report: &Report) -> String {
    let member = format!("Member {}.", super::member(&report.status, None));
    match &report.house {
        Some(Ok(house)) if house.reads.is_some() => super::house(house),
        Some(Ok(house)) => format!("{}\n{member}", super::house(house)),
        _ => member,
    }
}

/// Formats the full-screen view. Omits hashes, which change too fast to read, and keys, which never change.
fn whole(report: &Report) -> String {
    let house = report.house.as_ref().and_then(|house| house.as_ref().ok());
    super::overview(&report.status, house, Vec::new())
}

fn now() -> String {
    humantime::format_rfc3339_seconds(std::time::SystemTime::now()).to_string()
}

/// The terminal's alternate screen. Dropping it restores the main screen and the cursor.
struct Screen;

impl Screen {
    fn open() -> Result<Self, Stop> {
        output::print(b"\x1b[?1049h\x1b[?25l").map(|()| Self)
    }

    /// Draws over the previous frame instead of clearing the screen, to avoid flicker.
    fn draw(&self, text: &str) -> Outcome {
        let size = rustix::termios::tcgetwinsize(io::stdout()).ok();
        let size = size.filter(|size| size.ws_col > 1 && size.ws_row > 0);
        let (columns, rows) =
            size.map_or((80, 24), |size| (size.ws_col.into(), size.ws_row.into()));
        let text = format!("{}  Ctrl-C ends the view\n\n{text}", now());
        // Leave the last column empty, or the erase-to-end-of-line sequence would delete its character.
        let lines = fit(&text, columns - 1, rows);
        output::print(format!("\x1b[H{}\x1b[J", lines.join("\x1b[K\r\n")).as_bytes())
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        // Ignore errors: if the terminal is gone, there is nothing to restore.
        let _ = output::print(b"\x1b[?25h\x1b[?1049l");
    }
}

/// Word-wraps `text` to `columns` and truncates it to `rows`.
fn fit(text: &str, columns: usize, rows: usize) -> Vec<&str> {
    let mut lines = Vec::new();
    for mut rest in text.lines() {
        while let Some((limit, _)) = rest.char_indices().nth(columns) {
            let end = rest[..limit].rfind(' ').filter(|at| *at > 0).unwrap_or(limit);
            lines.push(&rest[..end]);
            rest = rest[end..].trim_start();
        }
        lines.push(rest);
    }
    if lines.len() > rows {
        lines.truncate(rows - 1);
        lines.push("…");
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frame_is_wrapped_and_truncated_to_the_terminal_size() {
        assert_eq!(
            fit("one two three\n\nääääääää", 7, 9),
            ["one", "two", "three", "", "äääääää", "ä"]
        );
        assert_eq!(fit("a\nb\nc", 7, 2), ["a", "…"]);
        assert_eq!(fit(" a", 1, 1), ["…"]);
    }
}
