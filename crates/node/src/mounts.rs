//! Refuses a mount over a folder that has files or keys, since it would hide them.

use althing_protocol::{Error, PublicKey, Result, SYS, capsules::MOUNTS, v1};
use althing_realm::{Freshness, Realm, blocking, kv};
use memchr::memmem;
use std::slice;

/// # Errors
/// `conflict` if `instructions` would mount a program on such a folder.
pub(crate) async fn check(
    realm: &Realm,
    author: &PublicKey,
    instructions: &[v1::Instruction],
) -> Result<()> {
    let suspects = instructions.iter().filter(|it| it.program_id == SYS && names_mount(&it.args));
    // The realm rejects a malformed instruction itself.
    let needs = suspects.flat_map(|it| realm.needs_of(slice::from_ref(it)).unwrap_or_default());
    let puts = Vec::from_iter(needs.filter(|need| need.method == "put"));
    for need in puts {
        let key = String::from_utf8_lossy(&need.path).into_owned();
        let Some(name) = key.strip_prefix(MOUNTS).filter(|_| !realm.observes()) else { continue };
        let folder = format!("/{name}/");
        let view = realm.view(Freshness::Linearizable).await?;
        realm.allow(author, &need)?;
        let check = move || {
            let is_new = kv::get(&view, &key)?.is_none();
            if is_new && kv::first(&view, &folder, folder.as_bytes())?.is_some() {
                return Err(Error::conflict(format!(
                    "folder {folder}: has files or keys, which a mount would hide; move them away first, with \
                     `althing file mv` for files"
                )));
            }
            Ok(())
        };
        blocking(check).await?;
    }
    Ok(())
}

/// Whether `bytes` may write the key of a mount. This rules out nearly everything without decoding it.
fn names_mount(bytes: &[u8]) -> bool {
    memmem::find(bytes, MOUNTS.as_bytes()).is_some()
}
