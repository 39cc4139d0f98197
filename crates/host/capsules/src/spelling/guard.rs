//! Rejects writes that would escape a folder's protection by spelling its name differently.

use super::{
    is_resolvable,
    names::{Keys, Names, respell},
    near_miss::NearMiss,
    non_ascii_path, used,
};
use crate::{
    Capsules, Rule, need,
    path::{self, POLICIES, composed},
    records::Records,
};
use althing_protocol::{Cause, Error, PublicKey, Result, SYS, decode, is_prefix, v1};
use althing_realm::{Freshness, Realm, View, access::Privacy, kv};
use std::{slice, sync::Arc};

const REMEDY: &str =
    "use the folder's own spelling; if both exist, `althing file twins` shows how to merge them";

/// Checks the destination of a file. Blocks.
pub(crate) fn check_file(records: &Records, view: &View, path: &str) -> Result<()> {
    if !is_resolvable(path) {
        return Ok(());
    }
    let privacy = records.realm.privacy()?;
    check_reservations(&privacy, path)?;
    check_policy(view, path)?;
    check_is_resolved(records, view, path)
}

/// Checks that `path` is no near miss of a private folder of `writer`. Blocks.
pub(crate) fn check_is_meant(
    realm: &Realm,
    view: &View,
    writer: &PublicKey,
    path: &str,
) -> Result<()> {
    NearMiss::of(realm, &realm.privacy()?, writer, path)
        .map_or(Ok(()), |miss| miss.check(realm, view))
}

/// Whether any key can be rejected. If not, a signed envelope need not be decoded for that.
pub fn may_reject_keys(privacy: &Privacy) -> bool {
    reserves_non_ascii(privacy) || privacy.folders().next().is_some()
}

fn reserves_non_ascii(privacy: &Privacy) -> bool {
    privacy.exclusive_grants().any(|grant| non_ascii_path(grant).is_some())
}

/// Checks the keys that `instructions` write. They cannot be respelled, because a client may have signed them.
///
/// # Errors
/// `denied` for a key in another spelling of a reserved folder.
pub fn check_keys(realm: &Realm, instructions: &[v1::Instruction]) -> Result<()> {
    let privacy = realm.privacy()?;
    if !reserves_non_ascii(&privacy) {
        return Ok(());
    }
    // The sidecars of a file that is already there reveal nothing new.
    let mut keys =
        written(realm, instructions).filter(|it| !it.is_ascii() && !path::is_reserved(it));
    keys.try_for_each(|key| check_reservations(&privacy, &key))
}

/// Whether [`Capsules::check_spelling`] must read the state to judge the keys that `author` writes.
pub fn may_miss_private_folder(
    realm: &Realm,
    author: &PublicKey,
    instructions: &[v1::Instruction],
) -> Result<bool> {
    Ok(!near_misses(realm, author, instructions)?.is_empty())
}

fn near_misses(
    realm: &Realm,
    author: &PublicKey,
    instructions: &[v1::Instruction],
) -> Result<Vec<NearMiss>> {
    let privacy = realm.privacy()?;
    if privacy.folders().next().is_none() {
        return Ok(Vec::new());
    }
    Ok(written(realm, instructions)
        .filter_map(|key| NearMiss::of(realm, &privacy, author, &key))
        .collect())
}

/// The keys that `instructions` put.
fn written(realm: &Realm, instructions: &[v1::Instruction]) -> impl Iterator<Item = String> {
    let of_sys = instructions.iter().filter(|it| it.program_id == SYS);
    // The realm rejects a malformed instruction itself.
    let needs = of_sys.flat_map(|it| realm.needs_of(slice::from_ref(it)).unwrap_or_default());
    needs
        .filter(|need| need.method == "put")
        .map(|need| String::from_utf8_lossy(&need.path).into_owned())
}

impl Capsules {
    /// Checks the keys that `instructions` write, and the paths that they reserve.
    ///
    /// # Errors
    /// As [`check_keys`]; `denied` for a key that narrowly misses a private folder of `author`; `conflict` for an exclusive
    /// grant that would miss its folder.
    pub async fn check_spelling(
        self: &Arc<Self>,
        author: &PublicKey,
        instructions: &[v1::Instruction],
    ) -> Result<()> {
        check_keys(&self.realm, instructions)?;
        let misses = near_misses(&self.realm, author, instructions)?;
        let grants = instructions.iter().filter(|it| it.program_id == SYS && it.method == "grant");
        let grants = grants.filter_map(|it| decode::<v1::Grant>("grant", &it.args).ok());
        let exclusive = grants.filter(|grant| grant.exclusive);
        let paths =
            Vec::from_iter(exclusive.filter_map(|it| Some(non_ascii_path(&it)?.to_owned())));
        if (misses.is_empty() && paths.is_empty()) || self.realm.observes() {
            return Ok(());
        }
        let author = *author;
        let checked = self.inspect(Freshness::Linearizable, move |this, view| {
            misses.iter().try_for_each(|miss| miss.check(&this.realm, view))?;
            paths.iter().try_for_each(|path| {
                this.realm.allow(&author, &need("grant", ""))?;
                check_is_resolved(&this.records, view, path)
            })
        });
        checked.await
    }
}

fn check_reservations(privacy: &Privacy, path: &str) -> Result<()> {
    let normal = composed(path);
    let is_exact = |folder: &str| is_prefix(folder.as_bytes(), path.as_bytes());
    for method in ["get", "list", "put"] {
        let innermost = privacy
            .exclusive_grants()
            .filter(|grant| grant.is_for(SYS, method))
            .filter_map(non_ascii_path)
            .filter(|folder| is_prefix(composed(folder).as_bytes(), normal.as_bytes()))
            .max_by_key(|folder| (composed(folder).len(), is_exact(folder)));
        if innermost.is_some_and(|folder| !is_exact(folder)) {
            let message = format!(
                "path {path}: names a private or reserved folder in another Unicode form; its holders can {REMEDY}"
            );
            return Err(Error::denied(message).because(Cause::PrivateFolder));
        }
    }
    Ok(())
}

fn check_policy(view: &View, path: &str) -> Result<()> {
    let policies = Keys { view, base: POLICIES };
    for prefix in path::prefixes(path).take_while(|prefix| !prefix.is_ascii()) {
        if kv::get(view, &Rule::key(prefix))?.is_some() {
            break;
        }
        for other in policies.spellings("", prefix)? {
            if kv::get(view, &Rule::key(&other))?.is_some() {
                return Err(Error::conflict(format!(
                    "path {path}: would miss the policy of {other}, which is in another Unicode form; {REMEDY}"
                )));
            }
        }
    }
    Ok(())
}

fn check_is_resolved(records: &Records, view: &View, path: &str) -> Result<()> {
    let stored = respell(path, &[&used(records, view)?])?;
    if stored == path {
        return Ok(());
    }
    Err(Error::conflict(format!(
        "path {path:?}: is stored in another Unicode form, as {stored:?}; use that spelling, also in grants"
    )))
}
