//! Carries each change of a machine's `[backup]` section into the house's schedule.
//!
//! Only what has changed in the section counts, so a restart never undoes a change that an owner made elsewhere.

use super::{BucketKeys, Schedule, ScheduleInput, ScheduleSettings, settings::Stored};
use althing_operations::edit::{Edit, Patch, revision};
use althing_protocol::{Result, file_error, if_exists};
use althing_realm::{Freshness, blocking};
use serde::Serialize;
use serde_json::json;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    io::Write as _,
    path::{Path, PathBuf},
};

/// In the data directory: the [`Fingerprints`] of the section as it was last carried over.
const CARRIED: &str = "config/backup-carried.json";
/// What a new bucket needs, whether or not it has changed.
const OF_BUCKET: [&str; 4] = ["endpoint", "region", "access_key", "secret_key"];

/// A hash of the value of each setting.
type Fingerprints = BTreeMap<String, String>;

/// The `[backup]` section of one machine's settings.
#[derive(Clone, Default, PartialEq, Serialize)]
pub struct Section {
    /// Its `member` is this machine.
    #[serde(flatten)]
    pub settings: ScheduleSettings,
    /// The credentials of its bucket.
    #[serde(flatten)]
    pub keys: BucketKeys,
}

impl Section {
    fn fingerprints(&self) -> Fingerprints {
        let fields = json!(self).as_object().cloned().unwrap_or_default();
        // A machine that joins again has another id, which changes no setting.
        let fields = fields.into_iter().filter(|(name, _)| name != "member");
        fields.map(|(name, value)| (name, revision(&value))).collect()
    }

    /// The change that gives the schedule the settings `names` of this section.
    fn input(&self, names: &BTreeSet<&str>) -> ScheduleInput {
        let of_settings = names.iter().copied().filter(|name| !name.ends_with("_key"));
        ScheduleInput {
            edit: Edit::new(Patch::part_of(&self.settings, of_settings), false),
            access_key: names.contains("access_key").then(|| self.keys.access_key.clone()),
            secret_key: names.contains("secret_key").then(|| self.keys.secret_key.clone()),
        }
    }
}

impl Schedule {
    /// Takes note of this machine's new `section`, in which somebody has just set or unset the setting `named`.
    ///
    /// # Errors
    /// If the realm refuses the change. What has changed in the section is tried again later.
    pub async fn configure(&self, section: Section, named: &str) -> Result<()> {
        *self.section.lock() = section;
        self.carry_over(Some(named)).await
    }

    pub(super) async fn carry_over(&self, named: Option<&str>) -> Result<()> {
        let mut carried = self.carried.lock().await;
        let section = self.section.lock().clone();
        if named.is_none() && carried.as_ref() == Some(&section) {
            return Ok(());
        }
        let file = self.backups.dir.join(CARRIED);
        let (before, now) = (load(file.clone()).await?, section.fingerprints());
        let has_changed = |name: &&str| {
            named == Some(*name)
                || before.as_ref().is_some_and(|it| it.get(*name) != now.get(*name))
        };
        let all = now.keys().map(String::as_str);
        let mut changed: BTreeSet<&str> = all.clone().filter(has_changed).collect();
        let names_place = changed.contains("to") || before.is_none();
        let has_place = !section.settings.to.is_empty();
        if !changed.is_empty() || (names_place && has_place) {
            match self.backups.node.read(Freshness::Linearizable, Stored::read).await?.0 {
                None if names_place && has_place => self.set(section.input(&all.collect())).await?,
                None if named == Some("to") => self.end().await?,
                None => {}
                Some(stored) if changed.contains("to") && !has_place => {
                    // Deleting a line that no longer counts does not end the schedule.
                    let was = before.as_ref().and_then(|it| it.get("to"));
                    if named == Some("to") || was == Some(&revision(&stored.settings.to)) {
                        self.end().await?;
                    }
                }
                Some(_) if changed.is_empty() => {}
                Some(_) => {
                    if changed.contains("to") {
                        changed.insert("member");
                        changed.extend(
                            OF_BUCKET.into_iter().filter(|_| section.settings.is_for_bucket()),
                        );
                    }
                    self.set(section.input(&changed)).await?;
                }
            }
        }
        if before.as_ref() != Some(&now) {
            blocking(move || save(&file, &now)).await?;
        }
        *carried = Some(section);
        Ok(())
    }
}

async fn load(file: PathBuf) -> Result<Option<Fingerprints>> {
    blocking(move || {
        let bytes = if_exists(fs::read(&file)).map_err(|error| file_error(&file, &error))?;
        Ok(bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok()))
    })
    .await
}

fn save(file: &Path, fingerprints: &Fingerprints) -> Result<()> {
    let write = || {
        let mut temporary = tempfile::NamedTempFile::new_in(file.with_file_name(""))?;
        temporary.write_all(json!(fingerprints).to_string().as_bytes())?;
        temporary.as_file().sync_data()?;
        temporary.persist(file).map(drop).map_err(|error| error.error)
    };
    write().map_err(|error| file_error(file, &error))
}
