//! Files, limits and failures of host commands.

use super::*;

#[test]
fn command_receives_its_files_and_is_isolated_from_the_worker() {
    let config = r#"[worker.commands]
        copy.run = ["cp", "{input}", "{out}/{name}"]
        env = { run = ["env"], environment = { MINE = "1" } }
        mode.run = ["stat", "--format=%a", ".."]
        absent.run = ["no-such-program"]"#;
    let house = equip(House::new(), config);
    let _worker = start(&house, &[]);
    for (name, text) in [("--help $(a) é.txt", "line\n".repeat(200_000)), ("empty", String::new())]
    {
        house.put(&format!("/in/{name}"), &text);
        house.says(&format!("job submit copy --input '/in/{name}' --to /out --wait"));
        assert!(house.says(&format!("file get '/out/{name}' -")) == text, "{name}");
    }
    let env = house.job_when(house.submit("env"), "done");
    let names = env["value"].as_str().unwrap().lines().map(|line| line.split('=').next().unwrap());
    assert_eq!(Vec::from_iter(names), ["HOME", "LANG", "MINE", "PATH", "TMPDIR"]);
    assert_eq!(house.job_when(house.submit("mode"), "done")["value"], "700");
    assert!(!house.says("job types").contains("absent"));
    until("the cleaning", || (directories(&house) == 0).then_some(()));
}

#[test]
fn exceeding_any_limit_fails_the_job_with_a_reason() {
    let config = r#"[worker]
        output_bytes_max = 100000
        [worker.commands]
        large = { run = ["yes"], stdout = "all" }
        several.run = ["sh", "-c", 'cd "$0"; truncate -s 60000 a b; sleep 600', "{out}"]
        many.run = ["sh", "-c", 'cd "$0"; touch $(seq 129)', "{out}"]
        link.run = ["ln", "-s", "HOUSE/worker.toml", "{out}/link"]
        refuse = { run = ["sh", "-c", "echo no photo >&2; exit 3"], permanent_exit_codes = [3] }
        flood = { run = ["yes"], timeout_seconds = 1 }
        spin = { run = ["sh", "-c", "while :; do :; done"], cpu_seconds_max = 1 }
        eat = { run = ["dd", "if=/dev/zero", "of=/dev/null", "bs=64M", "count=1"], memory_bytes_max = 16777216 }
        talk.run = ["seq", "100000"]"#;
    let house = equip(House::new(), config);
    let _worker = start(&house, &["--slots", "4"]);
    let cases = [
        ("large --to /out", "more than 100000 bytes"),
        ("several --to /out", "more than 100000 bytes"),
        ("many --to /out", "more than 128 files"),
        ("link --to /out", "is a link"),
        ("link --unchecked", "--to PATH"),
        ("refuse", "3: no photo"),
        (r#"talk {"a":1} --unchecked"#, "argument a: is unknown"),
        ("flood --attempts 1", "longer than 1 s"),
        ("spin --attempts 1", "cpu_seconds_max"),
        ("eat --attempts 1", "memory"),
    ];
    for (id, reason) in cases.map(|(work, reason)| (house.submit(work), reason)) {
        assert_eq!(dies_with(&house, id, reason)["attempt"], 1);
    }
    let talk = house.job_when(house.submit("talk"), "done");
    let value = talk["value"].as_str().unwrap();
    assert!(value.contains("bytes left out]") && value.ends_with("\n100000"));
}

#[test]
fn per_command_and_per_label_limits_leave_slots_for_other_jobs() {
    let config = format!(
        "[worker]\nlimits.gpu = 1\n{HOLD}jobs_max = 2\n[worker.commands.quick]\nrun = ['true']"
    );
    let house = equip(House::new(), &config);
    let work = ["hold --require gpu=yes", "quick --require gpu=yes", "hold", "hold"];
    let ids = work.map(|work| house.submit(work));
    let _worker = start(&house, &["--slots", "8", "--label", "gpu=yes"]);
    house.job_when(house.submit("quick"), "done");
    let states = ids.map(|id| house.json(&format!("job show {id}"))["state"].clone());
    assert_eq!(states, ["running", "queued", "running", "queued"]);
    house.user.write("gate", "");
    ids.into_iter().for_each(|id| drop(house.job_when(id, "done")));
}

#[test]
fn rejected_result_does_not_fail_other_jobs() {
    let house = equip(House::new(), "[worker]");
    let probe = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/tasks/task-probe.wasm");
    house.says(&format!("job install '{probe}' --name probe"));
    house.says("grant local sys/put --prefix /out/7 --exclusive");
    let ids = [(); 12].map(|()| house.submit(r#"probe {"put":"{id}"} --to /out --attempts 1"#));
    // All attempts wait for one compilation, so their results share envelopes.
    let _worker = start(&house, &["--slots", "12"]);
    dies_with(&house, 7, "lacks a grant for sys/put at /out/7");
    ids.into_iter().filter(|id| *id != 7).for_each(|id| drop(house.job_when(id, "done")));
}

#[test]
fn result_is_deferred_while_capsule_storage_is_full() {
    let house = House::configured(&format!("capsules.reserve_bytes = {}", 1_u64 << 60));
    let house = equip(house, "worker.commands.say = { run = ['seq', '99999'], stdout = 'a' }");
    let _worker = start(&house, &[]);
    let id = house.submit("say --to /out --attempts 1");
    house.soon(&format!("job logs {id}"), "the result is waiting for free space");
    house.job_when(id, "running");
}

#[test]
fn signalling_the_command_process_group_does_not_kill_the_warden() {
    let config = r#"worker.commands.tidy.run = ["sh", "-c", "trap '' TERM; kill 0; echo tidy"]"#;
    let house = equip(House::new(), config);
    let _worker = start(&house, &[]);
    assert!(house.says("job submit tidy --attempts 1 --wait").contains("tidy"));
}
