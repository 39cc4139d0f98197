//! `althing job map`.

use crate::queue::working;
use althing_harness::{House, Ran};

#[test]
fn second_run_processes_only_new_and_changed_files() {
    let house = working();
    for (path, text) in
        [("a.txt", "good 1"), ("x y/ü/a.TXT", "good 2"), ("outer.txt", "bad"), ("b.md", "")]
    {
        house.put(&format!("/in/{path}"), text);
    }
    house.put("/inner/a.txt", "bad");
    let map = "job map sift --over /in --to /in/out --ending .txt --attempts 1";
    house.ends(map, 8, "3 inputs, 3 new jobs: 2 done, 1 failed, 0 left");
    assert_eq!(house.says("file get '/in/out/x y/ü/a.TXT' -"), "good 2\n");
    house.ends(map, 8, "/in/outer.txt: ");
    // The dead job for the file's previous version remains in the group but is ignored.
    for text in ["good 3\n", "good 4\n", "good 3\n"] {
        house.put("/in/outer.txt", text);
        house.ends(map, 0, "3 inputs, 1 new job: 3 done, 0 failed, 0 left");
        assert_eq!(house.says("file get /in/out/outer.txt -"), text);
    }
    house.ends("job map sift --over in/ --to /in/out/ --ending TXT", 0, "0 new jobs: 3 done");
    house.ends(&format!("{map} --group again"), 0, "3 new jobs: 3 done");
    house.ends("job map sift --over /in --to in/", 2, "treat results as inputs");
    house.ends("job map sift --over /none --to /out", 3, "has no files");
}

#[test]
fn map_cancels_outdated_jobs_and_does_not_wait_for_unrelated_ones() {
    let house = working();
    fill(&house, 2);
    house.says("job pause");
    let map = "job map sift --over /in --to /out --group g";
    house.says(&format!("{map} --no-wait"));
    house.submit("sift --input /in/0 --to /elsewhere --group g --in 1h");
    house.put("/in/0", "good again");
    house.ends(&format!("{map} --no-wait"), 0, "1 new job: 0 done, 0 failed, 2 left");
    house.says("job resume");
    house.ends(map, 0, "2 done, 0 failed, 0 left");
    let states = [1, 2, 3, 4].map(|id| house.json(&format!("job show {id}"))["state"].clone());
    assert_eq!(states, ["cancelled", "done", "delayed", "done"]);
}

fn fill(house: &House, files: usize) {
    (0..files).for_each(|n| house.user.write(&format!("in/{n}"), "good"));
    house.says("file put in /");
}

#[test]
fn map_waits_when_the_queue_is_full_and_resumes_after_a_kill() {
    let house = working();
    fill(&house, 8);
    house.says("job rules --queue-jobs 3");
    house.says("job pause");
    let map = || house.command("job map sift --over /in --to /out").spawn().unwrap();
    let mut first = map();
    house.soon("job show 3", "queued");
    first.kill().unwrap();
    first.wait().unwrap();
    let second = map();
    house.says("job resume");
    let ran = Ran::from(second.wait_with_output().unwrap());
    assert!(ran.code == 0 && ran.out.contains("8 done, 0 failed, 0 left"), "{ran:?}");
    assert!(ran.err.contains("waiting for room"), "{ran:?}");
    assert_eq!(house.json("job list")["jobs"].as_array().unwrap().len(), 8);
    assert_eq!(house.json("file list /out")["capsules"].as_array().unwrap().len(), 8);
}

#[test]
fn requests_over_the_envelope_limit_are_split() {
    let house = House::new();
    fill(&house, 260);
    house.user.write("large.json", &format!(r#"{{"text": "{}"}}"#, "x".repeat(17_000)));
    let map = "job map sift @large.json --over /in --to /out --group g --no-wait";
    house.ends(map, 0, "260 new jobs: 0 done, 0 failed, 260 left");
    house.ends("job cancel --group g", 0, "cancelled 260 jobs");
}

#[test]
fn jobs_are_replaced_only_when_the_task_code_changes() {
    let house = House::new();
    fill(&house, 1);
    let map = "job map sieve --over /in --to /out --no-wait";
    for (code, jobs) in [("first", "1 new job"), ("first", "0 new jobs"), ("second", "1 new job")] {
        house.put("/.althing/tasks/sieve", code);
        house.ends(map, 0, &format!("{jobs}: 0 done, 0 failed, 1 left"));
    }
    assert_eq!(house.json("job show 1")["state"], "cancelled");
    house.says("token new guest --role submitter --out guest");
    house.says("grant guest sys/get|list --prefix /in");
    house.ends(&format!("--token-file guest {map} --group g"), 0, "does not notice new code");
}
