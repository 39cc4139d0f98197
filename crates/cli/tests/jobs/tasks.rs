//! End-to-end tests for tasks, from installing the package to reading the result.

use althing_harness::House;
use std::fs;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

fn package(name: &str) -> String {
    format!("'{ROOT}/target/tasks/{name}.wasm'")
}

/// Starts a node with a worker that may read and write all paths.
pub(crate) fn with_worker(config: &str) -> House {
    let house =
        House::configured(&format!("[node]\nlabels = {{ name = 'box' }}\n[worker]\n{config}"));
    house.soon("role add worker worker@box", "role worker");
    house.says("grant worker@box sys/get|put");
    house
}

#[test]
fn an_owner_installs_and_removes_a_task() {
    let house = House::new();
    let probe = package("task-probe");
    assert_eq!(house.json(&format!("inspect {probe}"))["kind"], "task");
    house.ends(&format!("deploy {probe}"), 2, "althing job install");
    house.ends(&format!("job install '{ROOT}/target/guests/counter.wasm'"), 2, "is not a task");
    house.ends(&format!("job install {probe} --name a/b"), 2, "is not a valid name");
    house.ends("job install thumbnails", 3, "photo-thumbnails");

    house.says("token new writer --role writer --out writer.token");
    house.ends(&format!("--token-file writer.token job install {probe}"), 4, "/.althing");
    house.says(&format!("job install {probe} --name probe"));
    house.ends("job types probe", 0, "fail_until");
    house.ends("--token-file writer.token job uninstall probe", 4, "/.althing");
    house.says("job uninstall probe");
    house.ends("job uninstall probe", 3, "is not installed");
}

#[test]
fn a_worker_passes_checkpoint_limits_and_grants_to_a_task() {
    let files = tempfile::tempdir().unwrap();
    fs::write(files.path().join("a"), "of this machine").unwrap();
    let house = with_worker(&format!(
        "[worker.task.probe]\nmemory_bytes_max = 8388608\nfolders.files = {:?}",
        files.path()
    ));
    house.says(&format!("job install {} --name probe", package("task-probe")));
    house.says("file cp /.althing/tasks/probe /mine/probe");
    let ends = |work: &str, code, text| {
        house.ends(&format!("job submit {work} --attempts 2 --backoff 1ms --wait"), code, text);
    };
    ends(r#"probe {"steps":3,"fail_until":2}"#, 0, "resumed at 3");
    ends(r#"probe {"end":"eat"}"#, 8, "8388608 bytes");
    ends(r#"probe {"file":"a"}"#, 0, "of this machine");
    ends(r#"/mine/probe {"file":"a"}"#, 8, "not granted");
}

#[test]
fn thumbnails_are_written_to_the_default_path() {
    let house = with_worker("");
    house.says(&format!("job install {}", package("photo-thumbnails")));
    for name in ["turned-6.jpg", "turned-6.png", "turned-6.heic"] {
        let file =
            fs::read(format!("{ROOT}/packages/tasks/photo-thumbnails/tests/pictures/{name}"))
                .unwrap();
        house.put(&format!("/photos/{name}"), file);
        house.says(&format!("job submit photo-thumbnails --input /photos/{name} --wait"));
        house.says(&format!("file get /processed_photos/{name}.jpg {name}"));
        // JPEG frame header: 8 bits, height 64, width 96.
        let upright = [0xff, 0xc0, 0, 17, 8, 0, 64, 0, 96];
        let made = fs::read(house.user.path(name)).unwrap();
        assert!(made.windows(upright.len()).any(|bytes| bytes == upright), "{name}");
    }
    house.put("/photos/list.txt", "tea");
    house.ends("job submit photo-thumbnails --input /photos/list.txt --wait", 8, "is no JPEG");
    let map = "job map photo-thumbnails --over /photos --to /small --ending .txt";
    house.ends(map, 8, "job 5, /photos/list.txt: is no JPEG");
}

#[test]
fn worker_reloads_the_package_when_a_claim_has_another_revision() {
    let house = with_worker("");
    house.says(&format!("job install {} --name probe", package("task-probe")));
    house.job_when(house.submit("probe"), "done");
    house.put("/.althing/tasks/probe", "no package");
    house.job_when(house.submit("probe"), "dead");
}
