//! A backup's manifest: header, wrapped keys and pack list. Writing it commits the backup.

use super::{
    medium::{Group, Medium, Object},
    pack::{Key, PACK_BYTES_MAX, PackId, Piece, Run},
};
use althing_keys::{unwrap_key, wrap_key};
use althing_protocol::{Error, Hash, PublicKey, Result, SecretKey};
use data_encoding::BASE64;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    time::{Duration, UNIX_EPOCH},
};

/// Maximum manifest size, enough for a backup of about 15 TB.
pub(super) const MANIFEST_BYTES_MAX: u64 = 256 << 20;
/// Start of the first line, followed by the hash of the manifest's body.
const MAGIC: &str = "althing backup 1 ";
/// The end of the year 9999.
const SECONDS_MAX: u64 = 253_402_300_799;

/// Unencrypted backup metadata.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "BackupHeader")]
pub struct Header {
    /// The realm's id.
    pub realm: String,
    /// The start of the backup, in microseconds since the Unix epoch.
    pub time_us: u64,
    /// The index of the last log entry in the backed-up state.
    pub index: u64,
    /// Whether the backup includes file contents.
    pub capsules: bool,
    /// Whether the schedule took the backup. Retention deletes no other backups.
    pub scheduled: bool,
}

/// A backup that was written completely.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Backup {
    /// The backup's id: sequence number, UTC time and four random digits.
    pub id: String,
    /// The backup's realm, time and type.
    pub header: Header,
    /// The public recovery key that the backup is encrypted to. Null if unencrypted.
    pub recipient: Option<String>,
    /// The number of streams.
    pub streams: u64,
    /// The total size of all streams.
    pub bytes: u64,
    /// The bytes that this backup added to the archive.
    pub added_bytes: u64,
    /// The number of items missing from the backup, such as files whose disk was missing. Absent if there are none.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub gaps: u64,
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}

#[derive(Serialize, Deserialize)]
pub(super) struct Manifest {
    pub(super) backup: Backup,
    /// The run that wrote this backup.
    pub(super) run: Run,
    /// The blocks of the catalog, and their wrapped key.
    pub(super) catalog: Vec<Piece>,
    pub(super) catalog_key: String,
    /// The wrapped key of each run whose packs this backup needs.
    pub(super) keys: BTreeMap<Run, String>,
    pub(super) packs: BTreeMap<PackId, Pack>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Pack {
    pub(super) bytes: u64,
    /// Bytes of the pack that this backup references.
    pub(super) used: u64,
    pub(super) hash: String,
}

impl Manifest {
    pub(super) fn load(medium: &dyn Medium, object: &Object) -> Result<Self> {
        let Object { name, bytes } = object;
        let refused =
            |why: &str| Error::invalid(format!("backup {name} in {}: {why}", medium.place()));
        let damaged = || {
            refused(&format!(
                "its manifest backups/{name} is truncated or altered; use another backup, and move that file away"
            ))
        };
        if *bytes > MANIFEST_BYTES_MAX {
            return Err(damaged());
        }
        let bytes = medium.get(Group::Backups, name, 0..*bytes)?;
        let (first, json) =
            str::from_utf8(&bytes).ok().and_then(|it| it.split_once('\n')).ok_or_else(damaged)?;
        let (words, hash) = first.split_at_checked(MAGIC.len()).ok_or_else(damaged)?;
        if hash != Hash::of(json.as_bytes()).to_string() {
            return Err(damaged());
        }
        if words != MAGIC {
            return Err(refused(
                "has a newer format, or its header has been altered; use a newer althing",
            ));
        }
        let manifest = serde_json::from_str::<Self>(json).ok();
        let is_possible = |pack: &Pack| pack.bytes <= PACK_BYTES_MAX as u64;
        let is_sound = |it: &Self| it.backup.id == *name && it.packs.values().all(is_possible);
        manifest.filter(is_sound).ok_or_else(damaged)
    }

    pub(super) fn store(&self, medium: &dyn Medium) -> Result<()> {
        let json = serde_json::to_string(self)
            .map_err(|error| Error::internal(format!("manifest: {error}")))?;
        let text = format!("{MAGIC}{}\n{json}", Hash::of(json.as_bytes()));
        if text.len() as u64 > MANIFEST_BYTES_MAX {
            return Err(Error::exhausted("backup: has too many packs; take it with --no-capsules"));
        }
        medium.put(Group::Backups, &self.backup.id, text.into_bytes())
    }

    /// The context for wrapping the catalog key, which binds the key to this header and catalog.
    pub(super) fn context(&self) -> Vec<u8> {
        // Versions without the `gaps` field must compute the same bytes.
        let backup = Backup { gaps: 0, ..self.backup.clone() };
        serde_json::to_vec(&(&backup, &self.catalog)).unwrap_or_default()
    }

    /// Returns the first pack that is missing from `sizes` or has the wrong size.
    pub(super) fn missing_pack(&self, sizes: &BTreeMap<PackId, u64>) -> Option<&PackId> {
        self.packs.iter().find(|(id, pack)| sizes.get(id) != Some(&pack.bytes)).map(|(id, _)| id)
    }
}

/// Wraps `key` for `recipient`. Without one, stores it in plaintext, so unencrypted backups use the same format.
pub(super) fn wrap(recipient: Option<&PublicKey>, context: &[u8], key: &Key) -> Result<String> {
    let Some(recipient) = recipient else { return Ok(BASE64.encode(&**key)) };
    wrap_key(recipient, context, key)?.ok_or_else(|| {
        Error::invalid(format!(
            "recovery key {recipient}: is not a valid key; run `althing key recovery`"
        ))
    })
}

pub(super) fn unwrap(recipient: Option<&SecretKey>, context: &[u8], wrap: &str) -> Option<Key> {
    match recipient {
        Some(recipient) => unwrap_key(recipient, context, wrap),
        None => BASE64.decode(wrap.as_bytes()).ok()?.try_into().ok().map(Key::new),
    }
}

/// Builds a backup id. The sequence number comes first, so a wrong clock cannot reorder backups.
pub(super) fn new_id(number: u64, time_us: u64, run: Run) -> String {
    let time = UNIX_EPOCH + Duration::from_secs((time_us / 1_000_000).min(SECONDS_MAX));
    let time = humantime::format_rfc3339_seconds(time).to_string().replace(['-', ':'], "");
    format!("{number:06}-{time}-{:04x}", run.0 >> 48)
}

/// Extracts the sequence number, or returns `None` if `id` is malformed.
pub(super) fn number_of(id: &str) -> Option<u64> {
    match id.split('-').collect::<Vec<_>>()[..] {
        [number, time, random] if time.len() == 16 && random.len() == 4 => number.parse().ok(),
        _ => None,
    }
}

/// Lists the manifests, oldest first.
pub(super) fn list(medium: &dyn Medium) -> Result<Vec<Object>> {
    let mut objects = medium.list(Group::Backups)?;
    objects.retain(|object| number_of(&object.name).is_some());
    objects.sort_by_cached_key(|object| (number_of(&object.name), object.name.clone()));
    Ok(objects)
}

pub(super) fn find(medium: &dyn Medium, id: Option<&str>) -> Result<Manifest> {
    let objects = list(medium)?;
    let place = medium.place();
    let is_meant = |name: &str| {
        id.is_none_or(|id| name.eq_ignore_ascii_case(id) || number_of(name) == id.parse().ok())
    };
    if let Some(object) = objects.iter().rfind(|object| is_meant(&object.name)) {
        return Manifest::load(medium, object);
    }
    Err(Error::not_found(match (id, objects.first(), objects.last()) {
        (Some(id), Some(oldest), Some(newest)) => format!(
            "backup {id}: is not in {place}, perhaps because retention has deleted it; the oldest backup \
             there is {}, and the newest is {}",
            oldest.name, newest.name
        ),
        _ => format!("{place}: contains no backups; name the place that `althing backup` wrote to"),
    }))
}
