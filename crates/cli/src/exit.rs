//! Exit codes and error reporting.

use althing_protocol::{Error, Kind, phrases};
use std::{fmt::Write as _, io, process::ExitCode};

/// The table of exit codes, as `--help` shows it.
pub(crate) const HELP: &str = "\
Exit codes:
  0  done                 4  denied       8  guest-failed
  1  the answer is no     5  conflict     9  unavailable
  2  invalid              6  exhausted   10  internal
  3  not-found            7  contract-violation";

/// The reason why a command exited early.
#[derive(Debug)]
pub(crate) enum Stop {
    /// An error to print to stderr.
    Failed(Error),
    /// The command has printed a negative result, such as a failed verification or a declined prompt.
    Refuted,
    /// The child process of `althing lock` exited with this code.
    Code(u8),
    /// Stdout was closed by its reader.
    PipeClosed,
    /// The command was queued in the outbox, and the user has been told.
    Deferred,
}

/// The result of a command.
pub(crate) type Outcome = Result<(), Stop>;

impl From<Error> for Stop {
    fn from(error: Error) -> Self {
        Self::Failed(error)
    }
}

impl Stop {
    /// Converts an error from writing to stdout.
    pub(crate) fn of_stdout(error: &io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::BrokenPipe => Self::PipeClosed,
            _ => Self::Failed(Error::unavailable(format!("stdout: {error}"))),
        }
    }
}

/// Converts an already printed yes/no result into an exit status.
pub(crate) fn verdict(is_yes: bool) -> Outcome {
    if is_yes { Ok(()) } else { Err(Stop::Refuted) }
}

/// Maps an error kind to its exit code.
pub(crate) fn code(kind: Kind) -> u8 {
    match kind {
        Kind::Invalid => 2,
        Kind::NotFound => 3,
        Kind::Denied => 4,
        Kind::Conflict => 5,
        Kind::Exhausted => 6,
        Kind::ContractViolation => 7,
        Kind::GuestFailed => 8,
        Kind::Unavailable => 9,
        Kind::Internal => 10,
    }
}

/// Prints any error to stderr, and returns the exit code.
pub(crate) fn finish(outcome: Outcome, json: bool) -> ExitCode {
    match outcome {
        Ok(()) | Err(Stop::PipeClosed | Stop::Deferred) => ExitCode::SUCCESS,
        Err(Stop::Code(code)) => ExitCode::from(code),
        Err(Stop::Refuted) => ExitCode::from(1),
        Err(Stop::Failed(error)) => {
            eprintln!("{}", if json { error.to_json().to_string() } else { text(&error) });
            ExitCode::from(code(error.kind))
        }
    }
}

/// Formats an error for the terminal.
pub(crate) fn text(error: &Error) -> String {
    let mut text = phrases::for_terminal(error);
    if let Some(ms) = error.retry_after_ms {
        let _ = write!(text, "\ntry again in {ms} ms");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use std::collections::BTreeSet;

    #[test]
    fn every_error_kind_has_a_unique_exit_code_listed_in_help() {
        let codes: BTreeSet<u8> = Kind::ALL.into_iter().map(code).collect();
        assert_eq!(codes.len(), Kind::ALL.len());
        assert!(!codes.contains(&0) && !codes.contains(&1));
        let words: Vec<&str> = HELP.split_whitespace().collect();
        for kind in Kind::ALL {
            let number = code(kind).to_string();
            assert!(
                words.windows(2).any(|w| w == [number.as_str(), kind.name()]),
                "help does not say that {kind} is {number}"
            );
        }
    }

    #[test]
    fn the_path_in_a_denial_is_shell_quoted() {
        let shown = |message| text(&Error::denied(message));
        assert_eq!(shown("grant --prefix '/a b'"), "denied: grant --prefix '/a b'");
        assert_eq!(shown(r"grant --prefix '/it\'s'"), r"denied: grant --prefix $'/it\x27s'");
    }

    #[test]
    fn a_trap_is_shown_with_the_actors_log() {
        let trap = "box: handle trapped: unreachable code (a panic or an abort); it logged: ";
        let error = Error::new(Kind::GuestFailed, format!("{trap}TypeError: no such operand"));
        assert_eq!(text(&error), "guest-failed: box: TypeError: no such operand");
    }

    #[test]
    fn error_shows_kind_message_and_retry_delay() {
        let error = Error::exhausted("queue: full; wait").retry_after_ms(5);
        assert_eq!(text(&error), "exhausted: queue: full; wait\ntry again in 5 ms");
        assert_eq!(
            error.to_json(),
            json!({"error": {"kind": "exhausted", "message": "queue: full; wait", "retry_after_ms": 5}})
        );
    }
}
