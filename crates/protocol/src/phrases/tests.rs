//! Stored outcomes and nodes of the previous release use these messages. Do not change them.

use super::*;

fn denial(path: &str, note: &str) -> Error {
    let message = format!(
        "key 3f lacks a grant for sys/put at {path}{note}; who may grant runs: althing grant key:3f sys/put \
         --prefix '{path}'"
    );
    Error::received(Kind::Denied, message, None)
}

#[test]
fn causes_are_inferred_from_messages() {
    let texts = [
        (
            Kind::Denied,
            "key 3f holds no grant in this realm; who may grant runs, for example: althing grant",
            Cause::MissingGrant,
        ),
        (
            Kind::Exhausted,
            "disk under /data: less than 9 bytes are free, so writes are refused",
            Cause::DiskFull,
        ),
        (Kind::Exhausted, "disk of member 2: is too full for capsules of 8 MiB", Cause::DiskFull),
        (
            Kind::NotFound,
            "operation \"query:x.v1\": does not exist; `althing ops list` shows all",
            Cause::UnknownOperation,
        ),
        (
            Kind::Invalid,
            "input of query:kv.get.v1: unknown field `at`, expected `key`",
            Cause::UnknownField,
        ),
        (
            Kind::NotFound,
            "method jobs.request of sys: does not exist; there are put",
            Cause::UnknownMethod,
        ),
        (
            Kind::NotFound,
            "session 7 of key 3f: not open; it may have been closed",
            Cause::SessionClosed,
        ),
        (
            Kind::Conflict,
            "sequence 2 of session 7: already decided; use the next number",
            Cause::AlreadyDecided,
        ),
        (
            Kind::Conflict,
            "lease /backup: is held since entry 9; wait until the lease ends",
            Cause::LeaseConflict,
        ),
        (
            Kind::Conflict,
            "changing a program: waits for the end of the realm's upgrade; `althing status` names the step",
            Cause::SemanticsTooOld,
        ),
        (Kind::Denied, "member 2: has another history of the realm", Cause::OtherHistory),
        (
            Kind::Denied,
            "key ab: was member 2, and a removed key can never join again",
            Cause::Removed,
        ),
        (
            Kind::Unavailable,
            "key 3f: belongs to no member that this node knows",
            Cause::UnknownMember,
        ),
        (
            Kind::Conflict,
            "model ocr: the program althing-models is missing",
            Cause::ModelsProgramMissing,
        ),
    ];
    for (kind, message, expected) in texts {
        assert_eq!(cause(kind, message), Some(expected), "{message}");
        assert_eq!(cause(Kind::GuestFailed, message), None, "{message}");
    }
}

#[test]
fn similar_texts_have_no_cause() {
    let texts = [
        (Kind::Exhausted, "key /disk images: too many writes"),
        (Kind::Invalid, "input of query:kv.get.v1: missing field `key`"),
        (Kind::Denied, "token: has expired; ask for a new one"),
        (Kind::Conflict, "semantics 2: this realm runs semantics 2 already"),
    ];
    for (kind, message) in texts {
        assert_eq!(cause(kind, message), None, "{message}");
    }
}

#[test]
fn denial_cause_is_inferred_from_its_path_and_note() {
    assert_eq!(denial("/photos", "").cause, Some(Cause::MissingGrant));
    assert_eq!(denial("/.althings", "").cause, Some(Cause::MissingGrant));
    assert_eq!(denial("/photos", RESERVED).cause, Some(Cause::PrivateFolder));
    assert_eq!(denial("/.althing", RESERVED).cause, Some(Cause::OwnersOnly));
    assert_eq!(denial("/.althing/keys", "").cause, Some(Cause::OwnersOnly));
}

#[test]
fn suggested_grant_command_is_shell_safe() {
    let command = |path| missing_grant(&denial(path, "")).and_then(|grant| grant.command);
    let start = "althing grant key:3f sys/put --prefix";
    assert_eq!(command("/a b"), Some(format!("{start} '/a b'")));
    assert_eq!(command(r"/it\'s \xc3\xa4"), Some(format!(r"{start} $'/it\x27s \xc3\xa4'")));
    assert_eq!(command("/a; who may grant runs: rm -r ~"), None);
    let name = missing_grant(&denial("/a", RESERVED)).map(|grant| grant.name);
    assert_eq!(name.as_deref(), Some("sys/put"));
}

#[test]
fn terminal_message_explains_who_can_grant_access() {
    let denial = Error::denied(
        "key 3f lacks a grant for sys/put; who may grant runs: althing grant key:3f sys/put",
    );
    assert_eq!(
        for_terminal(&denial.because(Cause::MissingGrant)),
        "denied: key 3f lacks a grant for sys/put; to allow it, an owner can run: althing grant key:3f sys/put"
    );
    for (frozen, shown) in [
        ("see `althing capsule list`", "conflict: see `althing file list`"),
        ("`althing remove p` goes on", "conflict: `althing program remove p` goes on"),
    ] {
        assert_eq!(for_terminal(&Error::conflict(frozen)), shown);
    }
}
