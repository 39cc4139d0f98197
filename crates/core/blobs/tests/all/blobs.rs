//! Complete blobs: a read returns the stored bytes or reports the damage.

use althing_blobs::{BlobError, Blobs, Owner};
use althing_protocol::{Error, Hash, Kind, limits};
use std::{
    collections::BTreeSet,
    fs,
    path::PathBuf,
    sync::{Arc, Mutex},
    time::Duration,
};

fn store() -> (tempfile::TempDir, Blobs) {
    let dir = tempfile::tempdir().unwrap();
    let blobs = Blobs::open(dir.path()).unwrap();
    (dir, blobs)
}

fn path(dir: &tempfile::TempDir, hash: &Hash) -> PathBuf {
    let name = hash.to_string();
    dir.path().join("whole").join(&name[..2]).join(name)
}

#[test]
fn a_stored_blob_survives_reopening() {
    let (dir, blobs) = store();
    let hash = blobs.put(b"some bytes").unwrap();
    assert_eq!(blobs.put(b"some bytes").unwrap(), hash);
    drop(blobs);
    let blobs = Blobs::open(dir.path()).unwrap();
    assert_eq!(blobs.get(&hash).unwrap().unwrap(), b"some bytes");
    assert_eq!(blobs.list().unwrap(), [(hash, 10)]);
    assert_eq!(blobs.get(&Hash::of(b"other")).unwrap(), None);
}

#[test]
fn a_flipped_byte_is_reported_and_not_served() {
    let (dir, blobs) = store();
    let hash = blobs.put(&[7; 1000]).unwrap();
    let mut bytes = fs::read(path(&dir, &hash)).unwrap();
    bytes[500] ^= 1;
    fs::write(path(&dir, &hash), &bytes).unwrap();

    let error = blobs.get(&hash).unwrap_err();
    let BlobError::Damaged { hash: named, ref moved_to } = error else { panic!("{error}") };
    assert_eq!(named, hash);
    assert_eq!(fs::read(moved_to).unwrap(), bytes);
    let error = Error::from(error);
    assert_eq!(error.kind, Kind::Unavailable);
    assert!(error.message.contains(&hash.to_string()), "{error}");

    assert_eq!(blobs.get(&hash).unwrap(), None);
    blobs.put(&[7; 1000]).unwrap();
    assert_eq!(blobs.get(&hash).unwrap().unwrap(), [7; 1000]);
}

#[test]
fn a_truncated_or_grown_blob_is_damaged() {
    let (dir, blobs) = store();
    for change in [&b"som"[..], &b"some bytes and more"[..], &b""[..]] {
        let hash = blobs.put(b"some bytes").unwrap();
        fs::write(path(&dir, &hash), change).unwrap();
        assert!(matches!(blobs.get(&hash), Err(BlobError::Damaged { .. })));
    }
}

struct Holder(Mutex<Result<BTreeSet<Hash>, Error>>);

impl Owner for Holder {
    fn held(&self) -> Result<BTreeSet<Hash>, Error> {
        self.0.lock().unwrap().clone()
    }
}

fn holder(blobs: &Blobs, name: &'static str, held: Result<BTreeSet<Hash>, Error>) -> Arc<Holder> {
    let holder = Arc::new(Holder(Mutex::new(held)));
    blobs.add_owner(name, Arc::<Holder>::downgrade(&holder));
    holder
}

#[test]
fn gc_keeps_recent_and_referenced_blobs() {
    let (_dir, blobs) = store();
    let [own, shared, stray] = [b"a", b"b", b"c"].map(|bytes| blobs.put(bytes).unwrap());
    let first = holder(&blobs, "first", Ok([own, shared].into()));
    let _second = holder(&blobs, "second", Ok([shared].into()));
    assert_eq!(blobs.remove_unheld(Duration::from_secs(3600)).unwrap(), []);
    assert_eq!(blobs.remove_unheld(Duration::ZERO).unwrap(), [stray]);
    *first.0.lock().unwrap() = Ok([].into());
    assert_eq!(blobs.remove_unheld(Duration::ZERO).unwrap(), [own]);
    assert_eq!(blobs.list().unwrap(), [(shared, 1)]);
}

#[test]
fn gc_removes_nothing_unless_all_owners_respond() {
    let (_dir, blobs) = store();
    let stray = blobs.put(b"a").unwrap();
    let _first = holder(&blobs, "first", Ok([].into()));
    let second = holder(&blobs, "second", Err(Error::unavailable("it starts")));
    let refusal = || blobs.remove_unheld(Duration::ZERO).unwrap_err().to_string();
    assert!(refusal().contains("owner second: did not list its blobs (it starts)"));
    drop(second);
    assert!(refusal().contains("it has stopped"));
    assert_eq!(blobs.list().unwrap(), [(stray, 1)]);
}

#[test]
fn touch_resets_the_age() {
    let (dir, blobs) = store();
    let [touched, left] = [b"a", b"b"].map(|bytes| blobs.put(bytes).unwrap());
    let long_ago = std::time::SystemTime::now() - Duration::from_secs(7_200);
    for hash in [&touched, &left] {
        fs::File::options()
            .append(true)
            .open(path(&dir, hash))
            .unwrap()
            .set_modified(long_ago)
            .unwrap();
    }
    assert!(blobs.touch(&touched).unwrap());
    assert_eq!(blobs.remove_unheld(Duration::from_secs(3_600)).unwrap(), [left]);
    assert!(!blobs.touch(&left).unwrap(), "it is gone");
    assert_eq!(blobs.get(&touched).unwrap().unwrap(), b"a");
}

#[test]
fn oversized_blob_is_rejected() {
    let (_dir, blobs) = store();
    let error = Error::from(blobs.put(&vec![0; limits::IMAGE_BYTES_MAX + 1]).unwrap_err());
    assert_eq!(error.kind, Kind::Invalid);
}

#[test]
fn unsupported_format_version_is_rejected() {
    let (dir, blobs) = store();
    drop(blobs);
    fs::write(dir.path().join("format"), "althing blobs 2\n").unwrap();
    let error = Blobs::open(dir.path()).unwrap_err();
    assert!(error.to_string().contains("althing blobs 2"), "{error}");
}

#[test]
fn temporary_files_left_by_a_crash_are_removed() {
    let (dir, blobs) = store();
    drop(blobs);
    let leftover = dir.path().join("partial/.tmpAbCdEf");
    fs::write(&leftover, "half").unwrap();
    Blobs::open(dir.path()).unwrap();
    assert!(!leftover.exists());
}
