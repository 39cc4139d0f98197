//! Infers the cause of an error from its text. No other code parses error messages.
//!
//! Outcomes in the log carry no cause, and their texts are frozen. A new cause needs an entry here only if it rejects a
//! signed envelope, because that response has the form of an outcome.

use crate::{Cause, Error, Kind, PublicKey};

const LACKS_GRANT: &str = " lacks a grant for ";
const RESERVED: &str = "; an exclusive grant reserves it for others";
const GRANT_COMMAND: &str = "; who may grant runs: ";
const HOLDS_NO_GRANT: &str = " holds no grant in this realm; who may grant runs";

/// Infers an error's cause from its `kind` and `message`.
pub fn cause(kind: Kind, message: &str) -> Option<Cause> {
    let has = |phrase| message.contains(phrase);
    let begins = |phrase| message.starts_with(phrase);
    let cause = match kind {
        Kind::Denied if has(LACKS_GRANT) && has(GRANT_COMMAND) => denial_cause(message)?,
        Kind::Denied if has(HOLDS_NO_GRANT) => Cause::MissingGrant,
        Kind::Exhausted if has("disk under ") || has("disk of ") => Cause::DiskFull,
        Kind::NotFound if begins("operation \"") => Cause::UnknownOperation,
        Kind::NotFound if method_in(message).is_some() => Cause::UnknownMethod,
        Kind::NotFound if begins("session ") && has(": not open") => Cause::SessionClosed,
        Kind::Invalid if is_unknown_field(message) => Cause::UnknownField,
        Kind::Conflict if begins("member ") && has(": stays until ") => Cause::HandingOver,
        Kind::Conflict if begins("member ") && has(": stays, because ") => Cause::WouldLoseFiles,
        Kind::Conflict if begins("lease ") => Cause::LeaseConflict,
        Kind::Conflict if has(" of session ") && has(": already decided") => Cause::AlreadyDecided,
        Kind::Conflict if has(": waits for the end of the realm's upgrade") => {
            Cause::SemanticsTooOld
        }
        // Guests control their own error text, so it must not be matched against these phrases.
        Kind::GuestFailed | Kind::ContractViolation => return None,
        _ if has("has another history") => Cause::OtherHistory,
        Kind::Denied if has(", and a removed key can never join again") => Cause::Removed,
        _ if has("belongs to no member that this node knows") => Cause::UnknownMember,
        _ if has(": the program althing-models ") => Cause::ModelsProgramMissing,
        _ => return None,
    };
    Some(cause)
}

fn denial_cause(message: &str) -> Option<Cause> {
    let (reason, _) = message.rsplit_once(GRANT_COMMAND)?;
    let (_, grant) = reason.split_once(LACKS_GRANT)?;
    let without_note = grant.strip_suffix(RESERVED);
    let path = without_note.unwrap_or(grant).split_once(" at ").map_or("", |(_, path)| path);
    Some(Cause::of_denial(path.as_bytes(), without_note.is_some()))
}

/// Detects an unknown field from serde's message text, because serde has no typed error for it.
fn is_unknown_field(message: &str) -> bool {
    let reason = message.strip_prefix("input of ").and_then(|rest| rest.split_once(": "));
    reason.is_some_and(|(_, reason)| reason.starts_with("unknown "))
}

fn method_in(message: &str) -> Option<&str> {
    let (method, _) = message.strip_prefix("method ")?.split_once(" of sys: does not exist")?;
    Some(method)
}

/// Extracts the exception from an actor's recorded failure. The SDKs log it and then trap.
pub fn actor_exception(failure: &str) -> Option<&str> {
    let trap = "trapped: unreachable code (a panic or an abort); it logged: ";
    failure.split_once(trap).map(|(_, exception)| exception)
}

/// Extracts the session id from a [`Cause::SessionClosed`] error.
pub fn closed_session(error: &Error) -> Option<u64> {
    let (session, _) = error.message.strip_prefix("session ")?.split_once(' ')?;
    session.parse().ok().filter(|_| error.is(Cause::SessionClosed))
}

/// The missing grant reported by a `denied` error.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct MissingGrant {
    /// Program and method, like `sys/put`.
    pub name: String,
    /// The command that adds the grant, safe to paste into a shell.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
}

/// Extracts the missing grant from `error`, if it is an authorisation failure.
pub fn missing_grant(error: &Error) -> Option<MissingGrant> {
    if !error.cause.is_some_and(Cause::is_lack_of_grant) {
        return None;
    }
    let (reason, command) = error.message.split_once(GRANT_COMMAND)?;
    let (_, grant) = reason.split_once(LACKS_GRANT)?;
    let name = grant.split([' ', ';']).next()?.to_owned();
    // The path is untrusted. If it contains the marker phrase, part of it could be mistaken for the command.
    let command = (!command.contains(GRANT_COMMAND)).then(|| for_shell(command));
    Some(MissingGrant { name, command })
}

/// Makes the command at the end of a denial shell-safe. Its path can be any file name, with escapes like `\'` and
/// `\xc3`. Shells interpret those only in `$'...'`; otherwise `\'` would close the quotes.
fn for_shell(text: &str) -> String {
    let parts = text.strip_suffix('\'').and_then(|text| text.rsplit_once(" --prefix '"));
    match parts.filter(|(_, path)| path.contains('\\')) {
        Some((before, path)) => format!("{before} --prefix $'{}'", path.replace(r"\'", r"\x27")),
        None => text.to_owned(),
    }
}

/// Formats `error` for a terminal, rewording the most common frozen messages.
pub fn for_terminal(error: &Error) -> String {
    let mut text = for_shell(&error.to_string());
    if error.cause.is_some_and(Cause::is_lack_of_grant) {
        text = text.replacen("; who may grant runs", "; to allow it, an owner can run", 1);
    }
    // Some outcomes name commands that have since been renamed.
    text = text.replace("`althing capsule", "`althing file");
    text = text.replace("`althing remove", "`althing program remove");
    // A Python actor can only fail by trapping, which is uninformative, so show its last log line instead.
    if let Some((before, rest)) = text.split_once("handle trapped: unreachable code")
        && let Some((_, reason)) = rest.split_once("; it logged: ")
    {
        return format!("{before}{reason}");
    }
    text
}

/// Returns whether a guest panicked or aborted. Such errors cannot carry a message from the guest.
pub fn is_panic(error: &Error) -> bool {
    error.kind == Kind::GuestFailed && error.message.contains("trapped: unreachable code")
}

/// A readable name for the holder of a key.
#[derive(Clone, Copy, Debug)]
pub enum Holder<'a> {
    /// A token, by name.
    Token(&'a str),
    /// An extension, by name.
    Extension(&'a str),
}

/// Replaces `key` with the name of its `holder` in a denial, including in the suggested command.
pub fn naming_holder(refusal: Error, key: &PublicKey, holder: Holder<'_>) -> Error {
    let subject = format!("key {key}");
    let in_command = format!("key:{key}");
    let message = match holder {
        Holder::Token(name) => refusal
            .message
            .replace(&subject, &format!("token {name}"))
            .replace(&in_command, &format!("key:{name}")),
        Holder::Extension(name) => refusal
            .message
            .replace(&subject, &format!("extension {name}"))
            .replace(&format!("grant {in_command}"), &format!("extension grant {name}")),
    };
    Error { message, ..refusal }
}

/// Replaces `file`, the node's generic word for an upload, with `name` in an error.
pub fn naming_upload(error: Error, name: &str) -> Error {
    match error.message.strip_prefix("file") {
        Some(rest) => error.reworded(format!("{name}{rest}")),
        None => error,
    }
}

#[cfg(test)]
mod tests;
