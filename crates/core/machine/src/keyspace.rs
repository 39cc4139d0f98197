//! The machine's internal keyspaces under `sys`. Program ids cannot contain a dot, so no program can access them. The
//! formats are described in `docs/internals/stored-formats.md`.

use althing_protocol::{Error, Result, SYS};
use althing_state::Key;
use prost::Message;

/// author ‖ session (8 bytes, big-endian) -> `SessionState`.
pub(crate) const SESSION: &str = "sys.session";
/// author ‖ session ‖ slot (2 bytes, big-endian) -> `Decided`.
pub(crate) const DECIDED: &str = "sys.decided";
/// id (8 bytes, big-endian) -> `Grant`.
pub(crate) const GRANT: &str = "sys.grant";
/// role ‖ 0 ‖ key -> nothing.
pub(crate) const ROLE: &str = "sys.role";
/// key -> `Device`.
pub(crate) const DEVICE: &str = "sys.device";
/// id (8 bytes, big-endian) -> `Member`. Nothing is ever deleted here.
pub(crate) const MEMBER: &str = "sys.member";
/// public key of the invitation -> `Invite`.
pub(crate) const INVITE: &str = "sys.invite";
/// program id -> `ProgramInfo`.
pub(crate) const PROGRAM: &str = "sys.program";
/// program id -> `versions::History`.
pub(crate) const DATA_VERSIONS: &str = "sys.versions";
/// name -> a value whose format depends on the name.
pub(crate) const META: &str = "sys.meta";

/// A key in the key-value store of `sys`.
pub(crate) fn kv(key: &[u8]) -> Key {
    Key::new(SYS, key)
}

/// Decodes a record of the state. The machine wrote the record, so a failure is `internal`.
pub(crate) fn stored<M: Message + Default>(what: &str, bytes: &[u8]) -> Result<M> {
    M::decode(bytes).map_err(|e| Error::internal(format!("{what} in the state: {e}")))
}
