//! Tests transient bucket failures and interrupted backups.

use super::{
    server::{CUT, Server},
    *,
};
use parking_lot::Mutex;

/// One more than the four attempts that the S3 library makes itself.
const FAILURES: usize = 5;

fn bucket() -> (Store, Arc<Mutex<Server>>) {
    let (server, endpoint) = Server::start();
    let s3 = S3 { endpoint, access_key: "a".into(), secret_key: "s".into(), ..S3::default() };
    let archive = Archive::open(&Place::parse("s3://b", &s3).unwrap()).unwrap();
    (Store { dir: tempfile::tempdir().unwrap(), archive }, server)
}

/// The next `count` requests with `words` in their first line fail.
fn fail(server: &Mutex<Server>, words: &'static str, status: u16, count: usize) {
    let mut left = std::iter::repeat_n(status, count);
    server.lock().fault = Some(Box::new(move |line| line.contains(words).then(|| left.next())?));
}

fn count(server: &Mutex<Server>, words: &str) -> usize {
    server.lock().objects.keys().filter(|key| key.contains(words)).count()
}

fn with_capsules(store: &Store, bytes: &[u8]) -> Result<Backup> {
    let mut plan = store.plan();
    plan.header.capsules = true;
    let mut writer = store.archive.write(plan)?;
    writer.add("film", None, Content::Sealed, bytes)?;
    writer.finish()
}

#[test]
fn puts_lists_and_gets_survive_a_transient_fault() {
    let (store, server) = bucket();
    fail(&server, "PUT /b/packs", 503, FAILURES);
    let backup = store.take(&[b"bytes"]);
    for (words, status) in [("prefix=", 429), ("GET /b/packs", CUT)] {
        fail(&server, words, status, FAILURES);
        store.gives(&backup, &[b"bytes"]);
    }
}

#[test]
fn retries_end_on_rejection_wrong_address_stop_or_timeout() {
    let ((store, server), stop) = (bucket(), CancellationToken::new());
    let ends = |status, time| {
        fail(&server, "", status, FAILURES);
        store.archive.clone().retrying(time, &stop).list().is_err()
    };
    assert!(ends(403, RETRY_TIME) && ends(CUT, RETRY_TIME) && ends(503, Duration::ZERO));
    stop.cancel();
    assert!(ends(503, RETRY_TIME));
}

#[test]
fn backup_resumes_after_a_failed_or_killed_run() {
    let film = noise(1, 16 * MIB);
    for is_killed in [false, true] {
        let (store, server) = bucket();
        // A killed run cannot clean up, not even its marker.
        let fails =
            move |line: &str| line.contains("-000002 ") || is_killed && line.starts_with("POST");
        server.lock().fault = Some(Box::new(move |line| fails(line).then_some(403)));
        assert!(with_capsules(&store, &film).is_err());
        server.lock().fault = None;
        store.take(&[b"no capsules"]);
        store.archive.retain(&NEWEST_ONLY).unwrap();

        let backup = with_capsules(&store, &film).unwrap();
        assert!(backup.added_bytes < 3 * MIB as u64, "{backup:?}");
        store.archive.retain(&NEWEST_ONLY).unwrap();
        store.gives(&backup, &[&film]);
        assert_eq!(count(&server, index::SUFFIX), 0);
    }
}

#[test]
fn leftover_packs_are_bounded_and_not_reused_with_another_key() {
    let (store, server) = bucket();
    for run in 0..index::RUNS_MAX + 5 {
        let objects =
            ["", index::SUFFIX].map(|end| (format!("packs/{run:016x}-000000{end}"), vec![1]));
        server.lock().objects.extend(objects);
    }
    fail(&server, "PUT /b/backups", 403, 1);
    let recipient = Some(SecretKey::from_seed(&[8; 32]).public());
    assert!(store.begin(Plan { recipient, ..store.plan() }, &[b"bytes"]).finish().is_err());
    assert_eq!(count(&server, "packs/"), 2 * (index::RUNS_MAX + 1));
    server.lock().objects.retain(|key, _| !key.starts_with("packs/00000000"));
    store.gives(&store.take(&[b"bytes"]), &[b"bytes"]);
    assert_eq!(count(&server, "packs/"), 1);
}
