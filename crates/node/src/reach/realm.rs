//! The node's certificates that chain to the realm's authority.
//!
//! Clients reject a certificate if any of its names violates the CA's name constraints. The node's main certificate has
//! such names, like the bare host name. So home network names get a second certificate, and a public realm name gets a
//! third.
//!
//! Each host of an app has a certificate of its own. Installing an app therefore changes no other certificate, and
//! browsers never share an HTTP/2 connection between an app and the page or another app.

use super::own::{Leaf, Own};
use crate::data_dir;
use althing_address::Directory;
use althing_address::certificates::{failed, is_home};
use althing_protocol::Result;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, fs, path::Path};

const FORMAT: u32 = 1;
/// Limit on the stored certificates that no app uses.
const UNUSED_MAX: usize = 256;

/// `DATA/tls-realm.toml`. Certificates are persisted because a browser exception does not carry over to a new
/// certificate.
#[derive(Default, PartialEq, Serialize, Deserialize)]
struct Kept {
    format: u32,
    /// The node's authority, in PEM.
    issuer: String,
    leaves: Vec<Leaf>,
    /// Includes unused ones, because a node that has just started does not know its apps yet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    apps: Vec<Leaf>,
}

/// Loads or issues the certificates for the node's names `own` and the names in `directory`. Without a trusted time
/// `now_s`, new ones get the dates of the `main` certificate.
pub(super) fn leaves(
    path: &Path,
    main: &Own,
    own: &[String],
    directory: &Directory,
    now_s: Option<u64>,
) -> Result<Vec<Leaf>> {
    let authority = &main.authority;
    let text = data_dir::unless_missing(fs::read_to_string(path), "read", path)?;
    // Users never install these certificates, so an unreadable file can simply be replaced.
    let kept = text.and_then(|text| toml::from_str::<Kept>(&text).ok());
    let kept = kept.filter(|kept| kept.format == FORMAT && kept.issuer == authority.certificate);
    let kept = kept.unwrap_or_default();

    let realm = &directory.names;
    let at_home = BTreeSet::from_iter(own.iter().chain(realm.all()).filter(|name| is_home(name)));
    let at_home: Vec<_> = at_home.into_iter().cloned().collect();
    let beyond = realm.beyond_home().map(|name| vec![name.clone()]);
    let stored = || kept.leaves.iter().chain(&kept.apps);
    let leaf = |names: Vec<String>| match stored().find(|leaf| leaf.fits(&names, now_s)) {
        Some(leaf) => Ok(leaf.clone()),
        None => authority.issue(&names, now_s.unwrap_or(main.issued_s())),
    };
    let leaves = [at_home].into_iter().chain(beyond).map(leaf).collect::<Result<_>>()?;

    let hosts = directory.app_hosts();
    let of_apps: Vec<_> =
        hosts.iter().map(|host| leaf(vec![host.clone()])).collect::<Result<_>>()?;
    let unused = kept.apps.iter().filter(|old| of_apps.iter().all(|new| new.names != old.names));
    let apps = of_apps.iter().chain(unused.take(UNUSED_MAX)).cloned().collect();

    let new = Kept { format: FORMAT, issuer: authority.certificate.clone(), leaves, apps };
    if new != kept {
        data_dir::write_private(path, toml::to_string(&new).map_err(failed)?.as_bytes())?;
    }
    Ok([new.leaves, of_apps].concat())
}
