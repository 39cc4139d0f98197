//! The keys of camera records. Names may be private, so they are hashed.

use crate::path::composed;
use althing_keys::Keys;

/// The prefix of all keys.
pub(super) const ROOT: &str = "/.althing/nodes/camera/";

/// Returns the key segment for `text`, which is the same in every Unicode form and after a key rotation.
pub(super) fn segment(keys: &Keys, text: &str) -> String {
    keys.hash("camera", composed(text).as_bytes()).to_string()[..32].to_owned()
}
