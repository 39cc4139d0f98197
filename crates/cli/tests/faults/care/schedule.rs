//! Tests scheduled backups with a dead lease holder, an unreachable bucket, a full disk and a realm without leases.

use crate::{
    capsules::{HttpClients as _, noise},
    disks::{MIB, SmallDisk},
};
use althing_harness::{Cluster, Machine};
use althing_testing::until;
use serde_json::{Value, json};
use std::{fs, path::Path};

fn status(machine: &Machine) -> Value {
    machine.http().call("query:backup.status.v1", json!({}))
}

/// Returns the `backup-schedule` problem as text, or an empty string.
fn need(machine: &Machine) -> String {
    let house = machine.http().call("query:house.show.v1", json!({}));
    let mut needs = house["needs"].as_array().unwrap().iter();
    needs.find(|need| need["id"] == "backup-schedule").map(Value::to_string).unwrap_or_default()
}

fn number(machine: &Machine) -> u64 {
    status(machine)["last"]["id"].as_str().map_or(0, |id| id[..6].parse().unwrap())
}

fn count(folder: &Path) -> usize {
    fs::read_dir(folder).map_or(0, Iterator::count)
}

#[tokio::test]
async fn schedule_runs_on_one_member_and_fails_over() {
    let disk = tempfile::tempdir().unwrap();
    let to = disk.path().join("b");
    let manifests = disk.path().join("b/backups");
    let place = format!("backup.to={}", to.display());
    let settings = [&place, "backup.interval=1s", "backup.keep_last=2", "backup.keep_daily=0"];
    let scheduled = || {
        Machine::new(
            &[&settings[..], &["backup.keep_weekly=0", "backup.unencrypted=true"]].concat(),
        )
    };
    let mut cluster = Cluster::on(vec![Machine::new(&[]), scheduled(), scheduled()]).await;
    let bytes = noise(1, 100_000);
    cluster.machines[0].http().put("/photo", &bytes).ok();

    // The first machine can report the backups even though it has no schedule itself.
    let first = number(&cluster.machines[0]);
    until("three more backups", async || number(&cluster.machines[0]) >= first + 3).await;
    assert!(
        cluster.machines[0].http().call("query:house.show.v1", json!({}))["last_backup"]
            .is_object()
    );
    let holder = status(&cluster.machines[0])["last"]["member"].as_u64().unwrap();
    cluster.machines[holder as usize - 1].kill();
    cluster.leader().await;
    let before = number(&cluster.machines[0]);
    until("the other member goes on", async || number(&cluster.machines[0]) > before + 1).await;
    until("retention keeps two", async || count(&manifests) == 2).await;
    let other = &mut cluster.machines[4 - holder as usize];
    other.terminate();

    // The oldest backups were pruned, but the later incremental ones still restore.
    let new = Machine::new(&[]);
    let to = to.to_str().unwrap();
    assert!(new.user.fails(&["restore", to, "--id", "1"]).2.contains("retention has deleted it"));
    let listed = new.user.json(&["backup", to, "--list"]);
    let backups = listed["backups"].as_array().unwrap();
    for backup in backups {
        new.user.says(&["backup", to, "--check", "--id", backup["id"].as_str().unwrap()]);
    }
    let times: Vec<_> =
        backups.iter().map(|it| it["header"]["time_us"].as_u64().unwrap()).collect();
    assert!(times[1] - times[0] >= 1_000_000, "two members have backed up at once: {listed}");
    assert_eq!(new.user.json(&["restore", to, "--dry-run"])["chunks"], 1);
    until("a person is needed", async || need(&cluster.machines[0]).contains("overdue")).await;
}

#[tokio::test]
async fn new_recovery_key_triggers_a_backup_that_replaces_corrupt_packs() {
    let mut node = Machine::new(&[]);
    let to = node.user.path("b");
    let words = node.user.path("words");
    node.user.says(&["init", "--recovery"]);
    node.set(&format!("backup.to={}", to.display()));
    node.start().await;
    until("the first backup", async || status(&node)["schedule"]["last_us"].is_number()).await;
    let pack = fs::read_dir(to.join("packs")).unwrap().next().unwrap().unwrap().path();
    fs::write(&pack, vec![0; fs::read(&pack).unwrap().len()]).unwrap();
    node.user.says(&["key", "recovery", "--replace", "--out", words.to_str().unwrap()]);
    until("a backup for the new words", async || number(&node) == 2).await;
    assert!(pack.with_extension("damaged").exists());
    node.user.says(&[
        "restore",
        to.to_str().unwrap(),
        "--words",
        words.to_str().unwrap(),
        "--dry-run",
    ]);
}

#[tokio::test]
async fn bucket_backups_require_encryption_and_tolerate_outages() {
    let mut server = Machine::new(&[]);
    server.set(&format!("s3.listen={}:9000", server.address));
    server.start().await;
    server.http().put("/safe/note", b"makes the bucket").ok();
    let token = server.user.json(&["token", "new", "node", "--s3", "--role", "writer"]);
    let [access, secret] = ["access_key", "secret_key"].map(|key| token[key].as_str().unwrap());
    let endpoint = format!("http://{}:9000", server.address);
    let mut node =
        Machine::new(&["backup.to=s3://safe/home", "backup.interval=1s", "backup.keep_last=1"]);
    let bucket = [("endpoint", &endpoint[..]), ("access_key", access), ("secret_key", secret)];
    bucket.iter().for_each(|(key, value)| node.set(&format!("backup.{key}=\"{value}\"")));
    node.start().await;
    until("the need names the command", async || need(&node).contains("althing key recovery"))
        .await;

    let words = server.user.path("words");
    let bytes = noise(2, 100_000);
    node.http().put("/photo", &bytes).ok();
    node.user.says(&["key", "recovery", "--out", words.to_str().unwrap()]);
    until("two backups", async || number(&node) >= 2).await;
    server.kill();
    // Ignore case: the kill may interrupt a backup or the pruning, and only one of those messages starts with "Bucket".
    let names_bucket = async || need(&node).to_lowercase().contains("bucket s3://safe/home");
    until("the need names the bucket", names_bucket).await;
    server.start().await;
    let before = number(&node);
    until("the schedule goes on", async || {
        number(&node) > before && status(&node)["schedule"]["trouble"].is_null()
    })
    .await;

    // Two machines that were never told of the bucket take over.
    let mut cluster =
        Cluster { machines: vec![node], key: althing_protocol::SecretKey::from_seed(&[1; 32]) };
    for _ in 0..2 {
        cluster.add(Machine::new(&[])).await;
    }
    let deputy = &cluster.machines[1];
    until("it has the realm keys", async || {
        deputy.user.run(&["doctor"]).out.contains("A schedule writes")
    })
    .await;
    cluster.machines[0].http().put("/after", b"joining").ok();
    cluster.machines[0].kill();
    cluster.leader().await;
    until("a deputy backs up", async || status(&cluster.machines[1])["last"]["member"] != 1).await;
    drop(cluster);

    // A new machine has only environment variables and the recovery words.
    let mut new = Machine::new(&[]);
    let mut restore =
        new.user.command(&["restore", "s3://safe/home", "--words", words.to_str().unwrap()]);
    restore
        .envs(bucket.map(|(key, value)| (format!("ALTHING_BACKUP_{}", key.to_uppercase()), value)));
    let wrong = restore.env("ALTHING_BACKUP_SECRET_KEY", "wrong").output().unwrap();
    assert!(String::from_utf8_lossy(&wrong.stderr).contains("credentials"), "{wrong:?}");
    let restored = restore.env("ALTHING_BACKUP_SECRET_KEY", secret).output().unwrap();
    assert!(restored.status.success(), "{restored:?}");
    new.start().await;
    assert!(new.http().get("/photo").ok() == bytes);
}

#[tokio::test]
async fn a_full_disk_loses_no_backup() {
    let owner = Machine::new(&[]);
    let disk = SmallDisk::of(&owner, 8 * MIB);
    let to = owner.user.path("b");
    let mut node = Machine::new(&[
        &format!("backup.to={}", to.display()),
        "backup.interval=1s",
        "backup.unencrypted=true",
    ]);
    node.start().await;
    until("a backup", async || number(&node) >= 1).await;
    disk.fill(MIB);
    node.http().put("/film", &noise(3, 2 << 20)).ok();
    until("the need names the disk", async || need(&node).contains("disk is full")).await;
    node.user.says(&["backup", to.to_str().unwrap(), "--check"]);
    let before = number(&node);
    disk.empty();
    until("the schedule goes on", async || number(&node) > before).await;
    node.terminate();
    node.set("backup.to=");
    node.start().await;
    until("the schedule has ended", async || status(&node)["schedule"].is_null()).await;
    assert_eq!(need(&node), "");
    node.user.says(&["backup", to.to_str().unwrap(), "--check"]);

    node.terminate();
    node.set("backup.to=backups");
    assert!(node.refuses_to_start().await.contains("not an absolute path"));
    node.set("backup.interval=daily");
    assert!(node.refuses_to_start().await.contains("backup.interval"));
}

#[tokio::test]
async fn an_owner_changes_the_schedule_at_any_machine() {
    let mut cluster = Cluster::of(1).await;
    cluster.add_owner(Machine::new(&[])).await;
    let [first, second] = &mut cluster.machines[..] else { panic!("two machines") };
    let to = first.user.path("b").display().to_string();
    first.user.says(&["key", "recovery"]);
    first.user.says(&["config", "set", "backup.to", &to]);
    until("the first backup", async || status(second)["settings"]["next_us"].is_number()).await;
    let shown = status(second)["settings"].take();
    assert_eq!((&shown["member"], &shown["is_reached_here"]), (&json!(1), &json!(false)));
    assert!(second.user.fails(&["backup"]).2.contains("is on machine 1"));
    second.http().call("action:backup.request.v1", json!({}));
    until("the requested backup", async || number(second) == 2).await;

    let set = |input| second.http().try_call("action:backup.schedule.v1", input);
    set(json!({"to": "nope", "at": "13:00"})).refused(400, "not an absolute path");
    assert_eq!(status(second)["settings"]["at"], "");
    second.user.says(&["config", "set", "backup.at", "04:30"]);
    set(json!({"keep_last": 1, "revision": shown["revision"]})).refused(409, "in the meantime");

    // Its own file still has the old hour.
    first.terminate();
    first.start().await;
    first.user.says(&["config", "set", "backup.keep_last", "5"]);
    let shown = status(first)["settings"].take();
    assert_eq!(
        [&shown["to"], &shown["at"], &shown["keep_last"]],
        [&json!(to), &json!("04:30"), &json!(5)]
    );
    second.http().call("action:backup.unschedule.v1", json!({}));
    until("the schedule has ended", async || status(first)["settings"].is_null()).await;
}
