//! Tests `althing lock` and its child processes.

use crate::leases::with_growing_ttl;
use althing_harness::{House, Ran, User, until};
use rustix::process::{Pid, Signal, getpgid, kill_process, kill_process_group, test_kill_process};
use std::{
    fs,
    io::{self, BufRead as _, BufReader, Read, Write as _},
    net::{Shutdown, TcpListener, TcpStream},
    os::unix::process::CommandExt as _,
    process::{Child, Command, Stdio},
    thread,
};

/// A script that ignores SIGTERM and spawns an orphan in another session. Prints the guard, shell and orphan PIDs.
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

/// Reads the PIDs that the script prints. Returns `None` if the lease was lost first.
fn pids(lock: &mut Child) -> Option<Vec<Pid>> {
    let line = BufReader::with_capacity(1, lock.stdout.as_mut()?).lines().next()?.unwrap();
    line.split(' ').map(|id| Pid::from_raw(id.parse().ok()?)).collect()
}

fn are_gone(pids: &[Pid]) -> bool {
    pids.iter().all(|pid| test_kill_process(*pid).is_err())
}

/// Waits for `lock` to exit. Keeps stdin open so that the script's `read` does not hit EOF.
fn end(mut lock: Child) -> Ran {
    until("the end of the lock", || lock.try_wait().unwrap());
    lock.wait_with_output().unwrap().into()
}

#[test]
fn lock_forwards_stdio_signals_and_the_exit_code() {
    let house = House::new();
    let ran = house
        .user
        .run_with(&["lock", "a", "--", "sh", "-c", "cat; echo $ALTHING_LEASE >&2; exit 42"], b"in");
    assert_eq!((ran.code, &*ran.out, &*ran.err), (42, "in", "a\n"));
    house.ends("lock a --no-wait -- ./absent", 127, "absent");
    house.ends("lock a --no-wait -- sh -c 'kill -9 $$'", 137, "");
    house.ends("lock a --ttl 10ms -- true", 2, "1 s to 24 h");
    house.ends("lock '' -- true", 2, "is empty");
    house.ends(&format!("lock a --note {} -- true", "n".repeat(239)), 2, "at most 238");
    for signal in [Signal::TERM, Signal::INT, Signal::USR1] {
        // A test runner in the background ignores SIGINT, and its children inherit that.
        let mut command =
            wrapped(&house, "env", &["--default-signal", "althing", "lock", "a", "--", "sh", "-c"]);
        let mut lock = command
            .arg("trap 'exit 7' TERM INT USR1; sleep 600 & echo $!; wait")
            .process_group(0)
            .spawn()
            .unwrap();
        let left_behind = pids(&mut lock).unwrap();
        kill_process(Pid::from_child(&lock), signal).unwrap();
        assert_eq!(end(lock).code, 7);
        assert!(are_gone(&left_behind));
    }
    let mut nohup =
        wrapped(&house, "nohup", &["althing", "lock", "a", "--", "sh", "-c", "kill -HUP $$"]);
    assert!(nohup.output().unwrap().status.success());
    house.ends("leases", 0, "no leases");
}

/// Builds a command for `program` with the user's environment and the `althing` under test on its `PATH`.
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
        let told = line(&mut waiter.stderr);
        assert!(told.contains("(first #") && told.ends_with("; waiting"), "{told}");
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
fn command_is_killed_before_the_next_holder_acquires_the_lock() {
    let house = House::new();
    for (signal, code) in [(Signal::KILL, -1), (Signal::STOP, 5)] {
        with_growing_ttl(|seconds| {
            let mut lock = start(&house, &format!("a --ttl {seconds}s"), STUBBORN);
            let pids = pids(&mut lock)?;
            let group = Pid::from_child(&lock);
            until("the guard leaves the group", || {
                (getpgid(Some(pids[0])) != Ok(group)).then_some(())
            });
            let send = if signal == Signal::STOP { kill_process_group } else { kill_process };
            send(group, signal).unwrap();
            house.says("lock a --ttl 1h --wait 1m -- true");
            let was_in_time = are_gone(&pids[1..]);
            kill_process(group, Signal::CONT).unwrap();
            (end(lock).code == code && was_in_time).then_some(())
        });
    }
}

#[test]
fn killing_the_guard_kills_the_command() {
    let house = House::new();
    let mut lock = start(&house, "a --ttl 1h", STUBBORN);
    let pids = pids(&mut lock).unwrap();
    kill_process(pids[0], Signal::KILL).unwrap();
    house.says("lock a --ttl 1h --wait 1m -- true");
    assert!(are_gone(&pids[1..]));
    assert_eq!(end(lock).code, 137);
}

#[test]
fn renewals_keep_the_command_running_until_the_node_stops_responding() {
    let ran = with_growing_ttl(|seconds| {
        let mut house = House::new();
        let script = "trap 'echo term; exit' TERM; echo $$; read x";
        let mut lock = start(&house, &format!("a --ttl {seconds}s"), script);
        let pids = pids(&mut lock)?;
        let first_end_us = house.json("leases")["leases"][0]["ends_us"].as_u64();
        until("the first term of the lease is over", || {
            (house.json("leases")["now_us"].as_u64() > first_end_us).then_some(())
        });
        let was_kept = !are_gone(&pids);
        house.down();
        Some(end(lock)).filter(|ran| was_kept && ran.out == "term\n")
    });
    assert!(ran.code == 5 && ran.err.contains("was lost"), "{ran:?}");
}

#[test]
fn holder_reconnects_and_detects_the_lost_lease() {
    let mut house = House::new();
    with_growing_ttl(|seconds| {
        // This test waits only for the first renewal, at a fifth of the ttl.
        let mut lock = start(&house, &format!("a --ttl {}s", 5 * seconds), STUBBORN);
        let pids = pids(&mut lock)?;
        house.down();
        house.up(&[]);
        let fence = &house.json("leases")["leases"][0]["fence"];
        house.run(&format!(r#"ops call action:leases.release.v1 {{"name":"a","fence":{fence}}}"#));
        let ran = end(lock);
        assert!(ran.code == 5 && are_gone(&pids), "{ran:?}");
        ran.err.contains("nobody holds").then_some(())
    });
}

#[test]
fn unanswered_release_is_retried_at_the_next_address() {
    let mut house = House::new();
    let mut lock = start(&house, "a --ttl 1h", "echo; cat");
    line(&mut lock.stdout);
    house.down();
    house.up(&[]);
    assert!(lock.wait().unwrap().success());
    house.ends("leases", 0, "no leases");
}

/// Starts a proxy to the node and returns its URL. It drops its first connection instead of forwarding a response that
/// contains a fence.
fn lossy_relay(house: &House) -> String {
    let address = house.url.trim_start_matches("http://").to_owned();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    thread::spawn(move || {
        for (number, mut client) in listener.incoming().flatten().enumerate() {
            let mut node = TcpStream::connect(&address).unwrap();
            let mut from = client.try_clone().unwrap();
            let mut to = node.try_clone().unwrap();
            thread::spawn(move || io::copy(&mut from, &mut to));
            thread::spawn(move || {
                let mut buffer = [0; 4096];
                while let length @ 1.. = node.read(&mut buffer)? {
                    if number == 0 && String::from_utf8_lossy(&buffer[..length]).contains("fence") {
                        break;
                    }
                    client.write_all(&buffer[..length])?;
                }
                client.shutdown(Shutdown::Both)
            });
        }
    });
    url
}

#[test]
fn lock_adopts_only_its_own_lease_after_a_lost_response() {
    let house = House::of(User::new(), &["--set", "http.names=127.0.0.1"]);
    let flags = "a --ttl 1h --no-wait --note same";
    let mut lock = start(&house, &format!("{flags} --url {}", lossy_relay(&house)), "echo $$; cat");
    assert!(pids(&mut lock).is_some(), "{:?}", end(lock));
    // The request was sent again with its idempotency key, and got the first outcome.
    assert_eq!(house.says("log tail").matches("acquired the lease a").count(), 2);
    house.ends(&format!("lock {flags} -- true"), 5, "is held");
    assert!(lock.wait().unwrap().success());
}

#[test]
fn locks_reuse_their_sessions_and_leave_the_saved_session_for_the_command() {
    let house = House::new();
    let input = serde_json::json!({"author": house.says("key show founder").trim()});
    let signed = format!("'{}' --key founder", house.user.binary.display());
    let [first, second] = [(); 2].map(|()| {
        house.says(&format!("--key founder lock a -- {signed} lock b -- {signed} kv put /k 1"));
        house.json(&format!("ops call query:session.list.v1 {input}"))["next_open"]
            .as_u64()
            .unwrap()
    });
    assert_eq!(first, second);
}

#[test]
fn an_inner_lock_keeps_the_fence_of_the_outer_lock() {
    let house = House::new();
    let script = r#"put="althing lock b -- althing kv put /k 1 --lease a"; $put || exit 1
        althing ops call action:leases.release.v1 '{"name":"a","fence":'$ALTHING_FENCE}
        althing ops call action:leases.acquire.v1 '{"name":"a","ttl_us":3600000000}'
        $put 2>&1"#;
    let mut lock =
        wrapped(&house, "althing", &["lock", "a", "--ttl", "1h", "--", "sh", "-c", script]);
    let ran = Ran::from(lock.output().unwrap());
    assert!(ran.code == 5 && ran.out.contains("the lease has the fence"), "{ran:?}");
}
