//! Remembers the places that hold unencrypted backups, until they are gone.

use crate::{
    Backups,
    archive::{Archive, Place},
    schedule::{LastBackup, Status},
    take::Site,
};
use althing_context::{Problem, Transaction, Wake};
use althing_outbound::stored;
use althing_protocol::{Hash, Kind, Result};
use althing_realm::{Freshness, View, blocking, kv};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{path::PathBuf, sync::Arc, time::Duration};

const PLACES: &str = "/.althing/nodes/backup/clear/";
const LOOK_INTERVAL: Duration = Duration::from_secs(10);

/// A file or folder with backups that anybody can read.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ClearPlace {
    /// Its path.
    pub to: String,
    /// The id of the member on whose machine it is.
    pub member: u64,
}

impl ClearPlace {
    /// Blocks.
    pub(crate) fn all(view: &View) -> Result<Vec<Self>> {
        let stored = kv::below(view, PLACES)?;
        Ok(stored.iter().filter_map(|(_, it)| serde_json::from_slice(&it.value).ok()).collect())
    }

    fn key(&self) -> String {
        format!("{PLACES}{}-{:.16}", self.member, Hash::of(self.to.as_bytes()).to_string())
    }

    pub(crate) fn problem(places: &[Self]) -> Option<Problem> {
        let each = places.iter().map(|it| format!("{} on machine {}", it.to, it.member));
        let each = Vec::from_iter(each).join(", ");
        let reason =
            format!("Anybody who gets {each} can read the whole realm, private folders too.");
        let remedy =
            "Once the realm has a recovery key, back up to a new place, and delete the old place.";
        (!places.is_empty())
            .then(|| Problem::new("backup-clear", "Some backups are not encrypted", reason, remedy))
    }
}

/// Records whether `place` holds unencrypted backups. A bucket never does.
pub(crate) async fn note(backups: &Backups, place: &Place) -> Result<()> {
    // Without its disk, nobody can tell.
    if matches!(place, Place::Bucket { .. }) || backups.site(place).await? == Site::EmptyMountPoint
    {
        return Ok(());
    }
    let own = ClearPlace { to: place.to_string(), member: backups.node.realm.me() };
    let place = place.clone();
    let is_clear = blocking(move || has_clear(&place)).await?;
    let known = backups.node.read(Freshness::Local, ClearPlace::all).await?;
    let change = match (is_clear, known.contains(&own)) {
        (true, false) => Transaction::default().put(&own.key(), stored::encode(&own)?),
        (false, true) => Transaction::default().delete(&own.key()),
        _ => return Ok(()),
    };
    backups.node.commit(change).await
}

/// Keeps the list current: forgets the places that are deleted, and those of machines that have left.
pub(crate) async fn update(backups: Arc<Backups>) -> Result<Wake> {
    let node = &backups.node;
    let members = node.realm.members()?;
    let Status { last, clear, .. } = node.read(Freshness::Local, Status::noted).await?;
    // A release before this record has left only its last backup.
    let is_unnoted = |last: &LastBackup| {
        !last.is_encrypted
            && last.member == node.realm.me()
            && clear.iter().all(|it| it.to != last.to)
    };
    if let Some(last) = last.filter(is_unnoted) {
        note(&backups, &Place::parse(&last.to, &Default::default())?).await?;
    }
    for known in clear {
        if known.member == node.realm.me() {
            // Reading the backups would keep their disk awake.
            let path = PathBuf::from(&known.to);
            let place = Place::Folder(path.clone());
            if blocking(move || Ok(path.try_exists().is_ok_and(|exists| !exists))).await? {
                note(&backups, &place).await?;
            }
        } else if members.iter().all(|it| it.id != known.member || !it.is_current()) {
            node.commit(Transaction::default().delete(&known.key())).await?;
        }
    }
    Ok(Wake::Poll(LOOK_INTERVAL))
}

/// Blocks.
fn has_clear(place: &Place) -> Result<bool> {
    let archive = Archive::open(place)?;
    let ids = match archive.list() {
        Err(error) if error.kind == Kind::NotFound => return Ok(false),
        ids => ids?,
    };
    Ok(ids.iter().any(|id| archive.find(Some(id)).is_ok_and(|it| it.recipient.is_none())))
}
