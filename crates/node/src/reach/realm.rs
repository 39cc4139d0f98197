//! The node's certificates that chain to the realm's authority.
//!
//! A client refuses a whole certificate for one name that its authority may not vouch for. The node's first certificate has
//! such names, like the bare host name. So the names of the home get a second one, and a name of the realm beyond home a third.

use super::own::{Authority, Leaf};
use crate::data_dir;
use althing_address::Names;
use althing_address::certificates::{failed, is_home};
use althing_protocol::Result;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, fs, path::Path};

const FORMAT: u32 = 1;

/// `DATA/tls-realm.toml`. A browser that was told to accept a certificate warns again of a new one, so they are kept.
#[derive(Default, PartialEq, Serialize, Deserialize)]
struct Kept {
    format: u32,
    /// The node's authority, in PEM.
    issuer: String,
    leaves: Vec<Leaf>,
}

/// The certificates for a node with the names `own`, in a realm with the names `realm`.
pub(super) fn leaves(
    path: &Path,
    authority: &Authority,
    own: &[String],
    realm: &Names,
) -> Result<Vec<Leaf>> {
    let text = data_dir::unless_missing(fs::read_to_string(path), "read", path)?;
    // Nobody has installed anything from this file, so one that cannot be read is replaced.
    let kept = text.and_then(|text| toml::from_str::<Kept>(&text).ok());
    let kept = kept.filter(|kept| kept.format == FORMAT && kept.issuer == authority.certificate);
    let kept = kept.unwrap_or_default();

    let at_home = BTreeSet::from_iter(own.iter().chain(realm.all()).filter(|name| is_home(name)));
    let at_home: Vec<_> = at_home.into_iter().cloned().collect();
    let beyond = realm.beyond_home().map(|name| vec![name.clone()]);
    let leaf = |names: Vec<String>| match kept.leaves.iter().find(|leaf| leaf.fits(&names)) {
        Some(leaf) => Ok(leaf.clone()),
        None => authority.issue(&names),
    };
    let leaves = [at_home].into_iter().chain(beyond).map(leaf).collect::<Result<_>>()?;
    let new = Kept { format: FORMAT, issuer: authority.certificate.clone(), leaves };
    if new != kept {
        data_dir::write_private(path, toml::to_string(&new).map_err(failed)?.as_bytes())?;
    }
    Ok(new.leaves)
}
