//! `althing lock` and the processes below it.

use crate::{
    House,
    common::{Ran, until},
};
use rustix::process::{Pid, Signal, kill_process, kill_process_group, test_kill_process};
use std::{
    fs,
    io::{BufRead as _, BufReader, Read, Write as _},
    os::unix::process::CommandExt as _,
    process::{Child, Command, Stdio},
};

/// Ignores SIGTERM, and has an orphan in another session. Prints the ids of guard, shell and orphan.
const STUBBORN: &str =
    r#"trap "" TERM; echo $PPID $$ $(setsid sleep 600 >&- 2>&- & echo $!); read x"#;

/// Runs `script` under a lock, in a process group of its own.
fn start(house: &House, flags: &str, script: &str) -> Child {
    let mut lock = house.command(&format!("lock {flags} -- sh -c"));
    lock.arg(script).stdin(Stdio::piped()).process_group(0).spawn().unwrap()
}

fn line(pipe: &mut Option<impl Read>) -> String {
    BufReader::with_capacity(1, pipe.as_mut().unwrap()).lines().next().unwrap().unwrap()
}

fn pids(lock: &mut Child) -> Vec<Pid> {
    line(&mut lock.stdout)
        .split(' ')
        .map(|id| Pid::from_raw(id.parse().unwrap()).unwrap())
        .collect()
}

fn are_gone(pids: &[Pid]) -> bool {
    pids.iter().all(|pid| test_kill_process(*pid).is_err())
}

/// Stdin stays open, so that no `read` of the script ends by itself.
fn end(mut lock: Child) -> Ran {
    until("the end of the lock", || lock.try_wait().unwrap());
    lock.wait_with_output().unwrap().into()
}

#[test]
fn the_command_has_the_streams_the_signals_and_the_exit_code() {
    let house = House::new();
    let ran = house
        .user
        .run_with(&["lock", "a", "--", "sh", "-c", "cat; echo $ALTHING_LEASE >&2; exit 42"], b"in");
    assert_eq!((ran.code, &*ran.out, &*ran.err), (42, "in", "a\n"));
    house.ends("lock a --no-wait -- ./absent", 127, "absent");
    house.ends("lock a --no-wait -- sh -c 'kill -9 $$'", 137, "");
    house.ends("lock a --ttl 10ms -- true", 2, "1 s to 24 h");
    house.ends("lock '' -- true", 2, "is empty");
    for signal in [Signal::TERM, Signal::INT, Signal::USR1] {
        // A test runner in the background ignores SIGINT, and its children inherit that.
        let mut command =
            wrapped(&house, "env", &["--default-signal", "althing", "lock", "a", "--", "sh", "-c"]);
        let mut lock = command
            .arg("trap 'exit 7' TERM INT USR1; sleep 600 & echo $!; wait")
            .process_group(0)
            .spawn()
            .unwrap();
        let left_behind = pids(&mut lock);
        kill_process(Pid::from_child(&lock), signal).unwrap();
        assert_eq!(end(lock).code, 7);
        assert!(are_gone(&left_behind));
    }
    let mut nohup =
        wrapped(&house, "nohup", &["althing", "lock", "a", "--", "sh", "-c", "kill -HUP $$"]);
    assert!(nohup.output().unwrap().status.success());
    house.ends("leases", 0, "no leases");
}

/// Another program with the user's environment. It finds the `althing` under test.
fn wrapped(house: &House, program: &str, args: &[&str]) -> Command {
    let mut command = Command::new(program);
    let own = house.user.binary.parent().unwrap().display();
    command.env_clear().env("PATH", format!("{own}:{}", std::env::var("PATH").unwrap()));
    command.envs(house.command("").get_envs().filter_map(|(name, value)| Some((name, value?))));
    command.args(args).stdin(Stdio::piped()).stdout(Stdio::piped());
    command
}

#[test]
fn the_command_reads_the_terminal_and_gets_ctrl_c() {
    let house = House::new();
    let lock = r#"exec althing lock a -- sh -c 'trap "exit 7" INT; read x </dev/tty; echo got $x; while :; do sleep 1; done'"#;
    let mut terminal =
        wrapped(&house, "env", &["--default-signal", "script", "-qec", lock, "/dev/null"])
            .spawn()
            .unwrap();
    terminal.stdin.as_ref().unwrap().write_all(b"keys\n").unwrap();
    while !line(&mut terminal.stdout).contains("got keys") {}
    terminal.stdin.as_ref().unwrap().write_all(b"\x03").unwrap();
    assert_eq!(end(terminal).code, 7);
    house.ends("leases", 0, "no leases");
}

#[test]
fn waiters_write_nothing_and_run_one_at_a_time() {
    let house = House::new();
    let mut first = start(&house, "a --ttl 1h --note first", "echo; read x");
    line(&mut first.stdout);
    let script = "mkdir alone && echo $ALTHING_FENCE >>fences && sleep 0.1 && rmdir alone";
    let mut waiters = [(); 3].map(|()| start(&house, "a", script));
    for waiter in &mut waiters {
        assert!(line(&mut waiter.stderr).ends_with("(first); waiting"));
    }
    house.ends("lock a --no-wait -- true", 5, "is held");
    house.ends("lock a --wait 300ms -- true", 5, "is held");
    assert_eq!(house.says("log tail -n 100").matches("the lease a").count(), 1);
    first.wait().unwrap();
    assert_eq!(waiters.map(|waiter| end(waiter).code), [0; 3]);
    let fences = fs::read_to_string(house.user.path("fences")).unwrap();
    let fences: Vec<u64> = fences.lines().map(|fence| fence.parse().unwrap()).collect();
    assert!(fences.len() == 3 && fences.is_sorted_by(|a, b| a < b), "{fences:?}");
}

#[test]
fn a_command_is_gone_before_the_next_holder_comes() {
    let house = House::new();
    let [killed, stopped, unguarded] = ["killed", "stopped", "unguarded"].map(|name| {
        let mut lock = start(&house, &format!("{name} --ttl 8s"), STUBBORN);
        (name, pids(&mut lock), lock)
    });
    let guard = stopped.1[0];
    until("the guard leaves the group", || {
        (rustix::process::getpgid(Some(guard)) == Ok(guard)).then_some(())
    });
    kill_process(Pid::from_child(&killed.2), Signal::KILL).unwrap();
    kill_process_group(Pid::from_child(&stopped.2), Signal::STOP).unwrap();
    kill_process(unguarded.1[0], Signal::KILL).unwrap();
    for ((name, pids, lock), code) in [(unguarded, 137), (stopped, 5), (killed, -1)] {
        house.says(&format!("lock {name} --wait 1m -- true"));
        assert!(are_gone(&pids[1..]), "{name}");
        kill_process(Pid::from_child(&lock), Signal::CONT).unwrap();
        assert_eq!(end(lock).code, code, "{name}");
    }
}

#[test]
fn renewals_keep_the_command_until_the_node_falls_silent() {
    let mut house = House::new();
    let mut lock = start(&house, "a --ttl 8s", "trap 'echo term; exit' TERM; echo $$; read x");
    let pids = pids(&mut lock);
    let first_end_us = house.json("leases")["leases"][0]["ends_us"].as_u64();
    until("the first term of the lease is over", || {
        (house.json("leases")["now_us"].as_u64() > first_end_us).then_some(())
    });
    assert!(!are_gone(&pids));
    house.down();
    let ran = end(lock);
    assert!(ran.code == 5 && ran.out == "term\n" && ran.err.contains("is lost"), "{ran:?}");
}

#[test]
fn a_holder_finds_its_node_again_and_learns_that_the_lease_has_ended() {
    let mut house = House::new();
    let mut lock = start(&house, "a --ttl 25s", STUBBORN);
    let pids = pids(&mut lock);
    house.down();
    house.up(&[]);
    let fence = &house.json("leases")["leases"][0]["fence"];
    house.says(&format!(r#"ops call action:leases.release.v1 {{"name":"a","fence":{fence}}}"#));
    let ran = end(lock);
    assert!(ran.code == 5 && ran.err.contains("nobody holds") && are_gone(&pids), "{ran:?}");
}
