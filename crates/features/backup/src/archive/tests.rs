mod bucket;
mod fuzz;
mod restore;
mod server;

use super::*;
use althing_protocol::{Hash, Kind};
use rand::{Rng, SeedableRng, rngs::StdRng};
use std::{
    fs, io,
    net::TcpListener,
    path::{Path, PathBuf},
};
use tempfile::TempDir;

const MIB: usize = 1 << 20;
const HOUR_US: u64 = 3_600_000_000;
const NEWEST_ONLY: Retention = Retention { last: 1, daily: 0, weekly: 0 };

struct Store {
    dir: TempDir,
    archive: Archive,
}

fn recovery() -> SecretKey {
    SecretKey::from_seed(&[7; 32])
}

fn noise(seed: u64, bytes: usize) -> Vec<u8> {
    let mut noise = vec![0; bytes];
    StdRng::seed_from_u64(seed).fill_bytes(&mut noise);
    noise
}

fn flip(path: &Path, at: usize) {
    let mut bytes = fs::read(path).unwrap();
    bytes[at] ^= 1;
    fs::write(path, bytes).unwrap();
}

fn refusal<T>(result: Result<T>) -> String {
    result.err().unwrap().to_string()
}

impl Store {
    /// Creates a temporary archive. A trailing slash in `name` selects a folder.
    fn at(name: &str) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let place = Place::parse(&format!("{}/{name}", dir.path().display()), &S3::default());
        Self { dir, archive: Archive::open(&place.unwrap()).unwrap() }
    }

    fn plan(&self) -> Plan {
        let header = Header { realm: "home".into(), scheduled: true, ..Header::default() };
        let recipient = Some(recovery().public());
        let scratch = self.dir.path().into();
        Plan { header, recipient, secret: [1; 32], scratch, reserve_bytes: 0 }
    }

    fn begin(&self, plan: Plan, streams: &[&[u8]]) -> Writer {
        let mut writer = self.archive.write(plan).unwrap();
        for bytes in streams {
            writer.add("a telling name", None, Content::Plain, *bytes).unwrap();
        }
        writer
    }

    fn take(&self, streams: &[&[u8]]) -> Backup {
        self.begin(self.plan(), streams).finish().unwrap()
    }

    fn open(&self, id: Option<&str>, key: Option<&SecretKey>) -> Result<Vec<Vec<u8>>> {
        let mut reader = self.archive.read(&self.archive.find(id)?, key)?;
        let mut streams = Vec::new();
        while reader.next_stream()?.is_some() {
            streams.push(reader.bytes(64 * MIB)?);
        }
        Ok(streams)
    }

    fn gives(&self, backup: &Backup, streams: &[&[u8]]) {
        self.archive.check(backup).unwrap();
        assert!(self.open(Some(&backup.id), Some(&recovery())).unwrap() == streams);
    }

    fn check(&self) -> Result<u64> {
        self.archive.check(&self.archive.find(None)?)
    }

    fn files(&self, folder: &str) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.dir.path().join(folder)).unwrap();
        entries.map(|entry| entry.unwrap().path()).collect()
    }

    fn pack_bytes(&self) -> usize {
        self.files("b/packs").iter().map(|path| path.metadata().unwrap().len() as usize).sum()
    }
}

#[test]
fn streams_round_trip_through_a_file_and_a_folder() {
    let large = noise(1, 9 * MIB + 1);
    let text = "on and on ".repeat(200_000);
    for store in [Store::at("b"), Store::at("b/")] {
        let streams = [&large[..], b"", text.as_bytes(), &large[..MIB], b"x"];
        let backup = store.take(&streams);
        assert!(backup.added_bytes < 10 * MIB as u64, "{backup:?}");
        store.gives(&backup, &streams);
        assert_eq!(store.files("").len(), 1);
    }
}

#[test]
fn backup_needs_its_recovery_key_and_a_new_key_reuses_no_data() {
    let store = Store::at("b/");
    let secret = noise(1, 999);
    let other = SecretKey::from_seed(&[8; 32]);
    let first = store.take(&[&secret]);
    for path in [store.files("b/packs"), store.files("b/backups")].concat() {
        let stored = fs::read(path).unwrap();
        assert!(!stored.windows(7).any(|it| it == b"telling" || it == &secret[..7]));
    }
    assert!(refusal(store.open(None, None)).contains("give the words"));
    assert!(refusal(store.open(None, Some(&other))).contains("but these words"));
    for key in [Some(&other), None] {
        let plan = Plan { recipient: key.map(SecretKey::public), ..store.plan() };
        assert!(store.begin(plan, &[&secret]).finish().unwrap().added_bytes > 999);
        assert_eq!(store.open(None, key).unwrap(), [&secret[..]]);
    }
    store.gives(&first, &[&secret]);
}

#[test]
fn an_increment_stores_only_the_change_and_outlives_its_base() {
    let store = Store::at("b/");
    let old = noise(1, 4 * MIB);
    let first = store.take(&[&old]);
    let new = [&old[..MIB], b"an insertion", &old[MIB..]].concat();
    let second = store.take(&[&new]);
    assert!(second.added_bytes < MIB as u64 / 2, "{second:?}");
    assert_eq!(store.archive.retain(&NEWEST_ONLY).unwrap(), [&first.id[..]]);
    store.gives(&second, &[&new]);
    assert!(refusal(store.archive.find(Some("1"))).contains("retention has deleted it"));
    assert_eq!(store.archive.find(Some("2")).unwrap(), second);

    // Once a pack is mostly garbage, its live pieces are rewritten and it is deleted.
    store.take(&[&old[..MIB]]);
    let fourth = store.take(&[&old[..MIB]]);
    store.archive.retain(&NEWEST_ONLY).unwrap();
    store.gives(&fourth, &[&old[..MIB]]);
    assert!(store.pack_bytes() < 2 * MIB);
}

#[test]
fn a_known_version_is_not_reread_even_after_a_backup_without_capsules() {
    // The names fill several blocks of the catalog, and the tables grow.
    const STREAMS: u64 = 1_200;
    let store = Store::at("b/");
    let reused = |version: &[u8]| {
        let mut plan = store.plan();
        plan.header.capsules = true;
        let mut writer = store.begin(plan, &[]);
        let mut reused = 0;
        for number in 0..STREAMS {
            let name = format!("{number:2000}");
            match writer.reuse(&name, version).unwrap() {
                true => reused += 1,
                false => {
                    drop(writer.add(&name, Some(version), Content::Sealed, &noise(number, 99)[..]))
                }
            }
        }
        writer.finish().map(|_| reused).unwrap()
    };
    assert_eq!(reused(b""), 0);
    store.take(&[b"state"]);
    assert_eq!(reused(b""), STREAMS);
    let all: Vec<_> = (0..STREAMS).map(|number| noise(number, 99)).collect();
    assert!(store.open(None, Some(&recovery())).unwrap() == all);
    assert_eq!(reused(b"another"), 0);
}

#[test]
fn truncated_or_modified_backup_file_is_rejected() {
    let store = Store::at("b");
    store.take(&[b"some bytes"]);
    let path = store.dir.path().join("b");
    let whole = fs::read(&path).unwrap();
    // A step of 7 hits every field, since the shortest is 8 bytes.
    for at in (0..whole.len()).step_by(7) {
        let mut altered = whole.clone();
        altered[at] ^= 1;
        for bytes in [&altered[..], &whole[..at]] {
            fs::write(&path, bytes).unwrap();
            assert_eq!(store.check().unwrap_err().kind, Kind::Invalid, "byte {at}");
            assert!(store.open(None, Some(&recovery())).is_err(), "byte {at}");
        }
    }
    assert!(refusal(store.archive.write(store.plan())).contains("the file exists"));
}

#[test]
fn damaged_pack_is_reported_and_replaced_by_the_next_backup() {
    let store = Store::at("b/");
    let bytes = noise(1, 9_999);
    store.take(&[&bytes]);
    let pack = store.files("b/packs").remove(0);
    let mut altered = fs::read(&pack).unwrap();
    altered[5] ^= 1;
    let is_named = |fault: &str| {
        let named = format!("packs/{} {fault}", pack.file_name().unwrap().display());
        assert!(refusal(store.check()).contains(&named));
        assert!(refusal(store.open(None, Some(&recovery()))).contains(&named));
    };
    store.take(&[&bytes]);
    fs::write(&pack, &altered).unwrap();
    is_named("has been altered");
    fs::write(&pack, &altered[..99]).unwrap();
    is_named("is truncated");
    fs::remove_file(&pack).unwrap();
    is_named("is missing");
    store.gives(&store.take(&[&bytes]), &[&bytes]);
}

#[test]
fn packs_found_corrupt_by_any_read_are_not_reused() {
    let reads: [fn(&Store) -> bool; 3] = [
        |store| store.check().is_ok(),
        |store| store.archive.check_part().is_ok(),
        |store| store.open(None, Some(&recovery())).is_ok(),
    ];
    for is_whole in reads {
        let store = Store::at("b/");
        let bytes = noise(1, 9_999);
        let first = store.take(&[&bytes]);
        flip(&store.files("b/packs")[0], 5);
        assert!(!is_whole(&store) && store.archive.is_damaged(&first.id).unwrap());
        store.gives(&store.take(&[&bytes]), &[&bytes]);
        assert_eq!(store.archive.retain(&NEWEST_ONLY).unwrap(), [first.id]);
        assert_eq!(store.files("b/packs").len(), 1, "the mark goes with its pack");
    }
}

#[test]
fn a_backup_with_gaps_does_not_evict_a_complete_one() {
    let store = Store::at("b/");
    let video = noise(1, 99_999);
    let take = |streams: &[&[u8]], gaps| {
        let mut plan = store.plan();
        plan.header.capsules = true;
        let mut writer = store.begin(plan, streams);
        writer.set_gaps(gaps);
        let backup = writer.finish().unwrap();
        store.archive.retain(&NEWEST_ONLY).unwrap();
        backup
    };
    let complete = take(&[&video], 0);
    take(&[b"state"], 1);
    let newest = take(&[b"state"], 1);
    assert_eq!(store.archive.list().unwrap(), [&complete.id[..], &newest.id]);
    assert_eq!(store.archive.find(None).unwrap().gaps, 1);
    store.gives(&complete, &[&video]);
    store.gives(&newest, &[b"state"]);

    let healed = take(&[&video], 0);
    assert!(healed.added_bytes < 999, "the video is not stored again: {healed:?}");
    assert_eq!(store.archive.list().unwrap(), [healed.id]);
}

#[test]
fn a_backup_with_gaps_does_not_evict_one_with_only_a_damaged_pack() {
    let store = Store::at("b/");
    let damaged = store.take(&[&noise(1, 9_999)]);
    flip(&store.files("b/packs")[0], 5);
    assert!(store.check().is_err());
    let mut writer = store.begin(store.plan(), &[b"state"]);
    writer.set_gaps(1);
    let with_gaps = writer.finish().unwrap();
    store.archive.retain(&NEWEST_ONLY).unwrap();
    assert_eq!(store.archive.list().unwrap(), [damaged.id, with_gaps.id]);
}

#[test]
fn a_backup_without_capsules_does_not_evict_one_with_capsules() {
    let store = Store::at("b/");
    let ids = [true, true, false, false].map(|capsules| {
        let mut plan = store.plan();
        plan.header.capsules = capsules;
        store.begin(plan, &[b"state"]).finish().unwrap().id
    });
    assert_eq!(store.archive.retain(&NEWEST_ONLY).unwrap(), [&ids[0][..], &ids[2]]);
}

#[test]
fn stream_in_a_corrupt_catalog_block_is_not_reported_as_absent() {
    let store = Store::at("b/");
    let picker = store.archive.pick(&store.take(&[b"keys"]), Some(&recovery())).unwrap();
    assert!(picker.find("another name").unwrap().is_none());
    flip(&store.files("b/packs")[0], store.pack_bytes() - 1);
    assert!(refusal(picker.find("a telling name")).contains("has been altered"));
}

#[test]
fn corruption_does_not_affect_other_streams() {
    let streams = [noise(1, 999), noise(2, 999), noise(3, 999)];
    for (store, folder) in [(Store::at("b"), ""), (Store::at("b/"), "b/packs")] {
        let mut writer = store.begin(store.plan(), &[]);
        for (name, bytes) in ["a", "b", "c"].into_iter().zip(&streams) {
            writer.add(name, None, Content::Sealed, &bytes[..]).unwrap();
        }
        let backup = writer.finish().unwrap();
        flip(&store.files(folder)[0], 1_500);
        let whole = [Some(streams[0].clone()), None, Some(streams[2].clone())];

        let mut reader = store.archive.read(&backup, Some(&recovery())).unwrap();
        let mut read = Vec::new();
        while reader.next_stream().unwrap().is_some() {
            read.push(reader.bytes(MIB).ok());
            reader.skip().unwrap();
        }
        assert!(read == whole);
        let picker = store.archive.pick(&backup, Some(&recovery())).unwrap();
        let found = picker.locate(|_| true).unwrap();
        assert!(["a", "b", "c"].map(|name| picker.bytes(&found[name], MIB).ok()) == whole);
    }
}

#[test]
fn corrupt_manifest_blocks_retention_but_not_new_backups() {
    let store = Store::at("b/");
    store.take(&[b"one"]);
    fs::write(&store.files("b/backups")[0], "althing backup 1 ").unwrap();
    assert!(refusal(store.check()).contains("truncated or altered"));
    store.gives(&store.take(&[b"two"]), &[b"two"]);
    assert!(refusal(store.archive.retain(&NEWEST_ONLY)).contains("move that file away"));
    assert_eq!(store.files("b/packs").len(), 2);
}

#[test]
fn tampered_header_is_rejected_despite_a_valid_hash() {
    let store = Store::at("b/");
    store.take(&[b"one"]);
    let path = store.files("b/backups").remove(0);
    let json = fs::read_to_string(&path).unwrap().lines().nth(1).unwrap().replace("home", "away");
    fs::write(path, format!("althing backup 1 {}\n{json}", Hash::of(json.as_bytes()))).unwrap();
    assert!(refusal(store.open(None, Some(&recovery()))).contains("has been altered"));
}

#[test]
fn an_archive_belongs_to_one_realm() {
    let store = Store::at("b/");
    let backup = store.take(&[b"ours"]);
    let mut plan = store.plan();
    plan.header.realm = "away".into();
    assert!(refusal(store.archive.write(plan)).contains("another realm, home"));
    assert!(store.files("b/running").is_empty());
    store.gives(&backup, &[b"ours"]);
}

#[test]
fn retention_keeps_packs_shared_by_a_running_backup() {
    let store = Store::at("b/");
    let bytes = noise(1, 9_999);
    store.take(&[&bytes]);
    let running = store.begin(store.plan(), &[&bytes]);
    store.take(&[b"other"]);
    assert_eq!(store.archive.retain(&NEWEST_ONLY).unwrap().len(), 1);
    store.gives(&running.finish().unwrap(), &[&bytes]);

    store.take(&[&bytes]);
    let robbed = store.begin(store.plan(), &[&bytes]);
    store.files("b/packs").iter().for_each(|pack| fs::remove_file(pack).unwrap());
    assert!(refusal(robbed.finish()).contains("during the backup"));
}

#[test]
fn an_interrupted_backup_is_cleaned_up_by_itself_or_the_next_one() {
    let store = Store::at("b/");
    let mut writer = store.begin(store.plan(), &[]);
    writer.add("large", None, Content::Sealed, &noise(1, 9 * MIB)[..]).unwrap();
    let unreadable = fs::File::open(store.dir.path()).unwrap();
    assert!(
        refusal(writer.add("state", None, Content::Plain, unreadable)).contains("cannot be read")
    );
    assert!(refusal(writer.finish()).contains("an earlier part failed"));
    assert!(["b/packs", "b/backups", "b/running"].iter().all(|it| store.files(it).is_empty()));

    // Simulate a killed process's unlocked marker and pack, plus an unrelated file.
    for name in ["running/00000000000000aa", "packs/00000000000000aa-000000", "packs/notes.txt"] {
        fs::write(store.dir.path().join("b").join(name), "remains").unwrap();
    }
    store.gives(&store.take(&[b"next"]), &[b"next"]);
    assert_eq!((store.files("b/running").len(), store.files("b/packs").len()), (0, 2));

    let store = Store::at("b");
    fs::write(store.dir.path().join(".b.althing-partial"), noise(1, 9_999)).unwrap();
    let writer = store.begin(store.plan(), &[b"next"]);
    assert!(refusal(store.archive.write(store.plan())).contains("another backup is writing"));
    store.gives(&writer.finish().unwrap(), &[b"next"]);
    assert_eq!(store.files("").len(), 1);
}

#[test]
fn backup_respects_the_free_space_reserve() {
    for (store, folder) in [(Store::at("b"), ""), (Store::at("b/"), "b/packs")] {
        let writer = store.archive.write(Plan { reserve_bytes: u64::MAX, ..store.plan() });
        let error = writer.and_then(Writer::finish).unwrap_err();
        assert!(error.kind == Kind::Exhausted && error.message.contains("disk is full"), "{error}");
        assert!(store.files(folder).is_empty());
    }
}

#[test]
fn names_and_parts_have_limits() {
    let store = Store::at("b");
    let mut writer = store.begin(store.plan(), &[b"four"]);
    let mut add = |bytes| writer.add(&"n".repeat(bytes), None, Content::Plain, io::empty());
    assert!(add(catalog::NAME_BYTES_MAX).is_ok() && add(catalog::NAME_BYTES_MAX + 1).is_err());
    let mut reader = store.archive.read(&writer.finish().unwrap(), Some(&recovery())).unwrap();
    reader.next_stream().unwrap();
    assert!(refusal(reader.bytes(3)).contains("more than 3 bytes"));

    let store = Store::at("b/");
    store.take(&[]);
    let manifest = fs::File::options().write(true).open(&store.files("b/backups")[0]).unwrap();
    manifest.set_len(manifest::MANIFEST_BYTES_MAX + 1).unwrap();
    assert!(refusal(store.check()).contains("truncated or altered"));
}

#[test]
fn a_bucket_needs_endpoint_credentials_and_encryption_and_may_be_unreachable() {
    let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let access_key = "a".into();
    let secret_key = "hidden".into();
    let s3 = S3 { endpoint: format!("http://{port}"), access_key, secret_key, ..S3::default() };
    let refused = |text, s3: &S3| refusal(Place::parse(text, s3));
    assert!(refused("s3://b", &S3::default()).contains("backup.endpoint"));
    assert!(
        refused("s3://b", &S3 { secret_key: String::new(), ..s3.clone() }).contains("credentials")
    );
    assert!(
        refused("s3://", &s3).contains("is missing") && refused("ftp://b", &s3).contains("ftp://")
    );
    let archive = Archive::open(&Place::parse("S3://b/home/", &s3).unwrap()).unwrap();
    let store = Store::at("b");
    let plain = archive.write(Plan { recipient: None, ..store.plan() });
    assert!(refusal(plain).contains("althing key recovery"));
    let away = refusal(archive.write(store.plan()));
    assert!(
        away.starts_with("unavailable: bucket s3://b/home: ") && !away.contains("hidden"),
        "{away}"
    );
}

#[test]
fn retention_counts_backups_and_keeps_manual_ones() {
    let kept = |hours: &[u64], retention: Retention| {
        let backup = |hour: &u64| {
            let header =
                Header { time_us: hour * HOUR_US, scheduled: *hour != 5, ..Header::default() };
            Backup { id: hour.to_string(), header, ..Backup::default() }
        };
        let expired = retention.expired(&hours.iter().map(backup).collect::<Vec<_>>());
        hours
            .iter()
            .copied()
            .filter(|hour| !expired.contains(&hour.to_string()))
            .collect::<Vec<_>>()
    };
    let hourly: Vec<u64> = (0..20 * 24).collect();
    // Hours 96, 264 and 432 fall on Monday at 00:00.
    assert_eq!(
        kept(&hourly, Retention { last: 2, daily: 2, weekly: 3 }),
        [5, 263, 431, 455, 478, 479]
    );
    assert_eq!(kept(&hourly, Retention { last: 0, daily: 0, weekly: 0 }), [5, 479]);
    // A clock that was a year ahead wastes one slot.
    assert_eq!(
        kept(&[0, 24, 48, 8_760, 72], Retention { last: 1, daily: 4, weekly: 0 }),
        [24, 48, 8_760, 72]
    );
}
