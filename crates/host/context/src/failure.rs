//! Errors that carry their remedy as data.

use althing_protocol::Error;

/// An error, and the command that fixes it.
///
/// A [`Problem`](crate::Problem) offers the command for copying. The message may quote a remote server, so the command
/// must never be parsed out of it. Convert to [`Error`] only where text is all that is needed.
#[derive(Clone, Debug)]
pub struct Failure {
    /// What went wrong, without the command.
    pub error: Error,
    /// The shell command that fixes it, if there is one.
    pub command: Option<String>,
}

impl Failure {
    /// Creates a failure whose remedy is to run `command`.
    pub fn fixed_by(error: Error, command: impl Into<String>) -> Self {
        Self { error, command: Some(command.into()) }
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self { error, command: None }
    }
}

impl From<Failure> for Error {
    fn from(Failure { error, command }: Failure) -> Self {
        match command {
            Some(command) => error.reworded(format!("{}; run `{command}`", error.message)),
            None => error,
        }
    }
}
