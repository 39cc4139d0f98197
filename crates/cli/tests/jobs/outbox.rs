//! `--later` and `althing outbox`.

use althing_client::{
    Client, Endpoint, Keystore, Options,
    outbox::{Destination, Outbox, Report},
};
use althing_harness::House;
use althing_protocol::{sys, v1};
use data_encoding::BASE64;
use serde_json::json;
use std::{fs, path::PathBuf};

const FLUSH: &str = "--key phone outbox flush";

/// Starts a node and creates the key `phone` with an open session.
fn house() -> House {
    let house = House::new();
    house.says("key new phone");
    house.says("grant key:phone sys/put|get|delete --prefix /n");
    house.says("--key phone kv put /n 0");
    house
}

fn later(house: &House, line: &str) {
    house.ends(&format!("--key phone --later {line}"), 0, "is waiting in the outbox of phone");
}

/// Queues commands that increment `/n` from 0 to `count`. The realm rejects any that is duplicated, reordered or
/// follows a gap.
fn count_to(house: &House, count: u64) {
    let keys = keys(house);
    let to = Destination::Realm(realm(house).parse().unwrap());
    let outbox = Outbox::of(&keys, "phone").unwrap();
    let key = keys.load("phone").unwrap();
    for n in 1..=count {
        let value = n.to_string();
        let old = (n - 1).to_string();
        let input = json!({"key": "/n", "value": value, "expected": {"value": old}});
        outbox.push(&key, &to, "count", "action:kv.cas.v1", input).unwrap();
    }
}

fn keys(house: &House) -> Keystore {
    Keystore::open(house.user.path("config/althing/keys")).unwrap()
}

fn realm(house: &House) -> String {
    fs::read_to_string(house.user.path("data/realm/id")).unwrap().lines().nth(1).unwrap().into()
}

fn file(house: &House, id: u64) -> PathBuf {
    house.user.path(&format!("config/althing/keys/phone.outbox/{id}.{}", realm(house)))
}

fn states(house: &House) -> Vec<String> {
    let list = house.json("--key phone outbox list");
    let commands = list["commands"].as_array().unwrap().iter();
    commands.map(|command| command["state"].as_str().unwrap().to_owned()).collect()
}

fn sessions(house: &House) -> Vec<u64> {
    let input = json!({"author": house.says("key show phone").trim()});
    let list = house.json(&format!("ops call query:session.list.v1 {input}"));
    list["sessions"].as_array().unwrap().iter().map(|it| it["session"].as_u64().unwrap()).collect()
}

/// Connects with the `phone` key without flushing its outbox.
async fn client(house: &House, has_the_session: bool) -> Client {
    let keys = keys(house);
    let node = Endpoint::discover(&house.user.path("data")).unwrap();
    let session_file = keys.session_file("phone").ok().filter(|_| has_the_session);
    let options = Options { session_file, ..Options::default() };
    Client::connect_with(&node, keys.load("phone").ok(), options).await.unwrap()
}

/// Flushes command 1, then restores its file to simulate a crash before the response.
async fn flush_without_answer(house: &House, client: &Client) {
    let outbox = Outbox::of(&keys(house), "phone").unwrap();
    let path = file(house, 1);
    let mut marked = Vec::new();
    outbox.flush(client, &mut |_: Report<'_>| marked = fs::read(&path).unwrap()).await.unwrap();
    fs::write(path, marked).unwrap();
    assert_eq!(states(house), ["sent"]);
}

#[test]
fn commands_queue_offline_and_run_in_order_before_an_online_command() {
    let mut house = house();
    house.down();
    later(&house, "kv put /n 1 --if-value 0");
    later(&house, "kv put /n 'a mistake'");
    later(&house, r#"kv txn {"success":[{"put":{"key":"/n/gone","value":"x"}}]}"#);
    later(&house, "kv del /n/gone");
    house.ends("--key phone outbox list", 0, "  kv put /n 'a mistake'\n");
    house.ends("--key phone outbox drop 1 9", 3, "command 9");
    house.says("--key phone outbox drop 2");
    house.ends(FLUSH, 9, "unavailable");
    assert_eq!(states(&house), ["waiting"; 3]);
    house.up(&[]);
    let ran = house.run("--key phone kv put /n 2 --if-value 1");
    assert!(ran.out.starts_with("changed") && ran.err.contains(r#""existed":true"#), "{ran:?}");
    house.ends(FLUSH, 0, "sent 0 commands; the outbox is empty");
    assert_eq!(sessions(&house).len(), 1);
}

#[test]
fn rejected_later_flag_has_no_side_effects() {
    let house = house();
    for line in [
        "key new other",
        "kv get /n",
        "kv del --prefix /n --yes",
        "kv del /n --dry-run",
        "outbox flush",
        "ops call action:snapshot.save.v1",
    ] {
        house.ends(&format!("--key phone --later {line}"), 2, "leave out --later");
    }
    house.ends("--later kv put /n 1", 2, "--key NAME");
    house.ends("--key other outbox list", 3, "does not exist");
    house.says("key new other");
    house.ends("--key other --later kv put /n 1", 3, "`althing --key other outbox flush`");
    assert!(states(&house).is_empty());
    assert_eq!(house.says("kv get /n"), "0");
}

#[test]
fn calls_messages_and_jobs_can_be_queued() {
    let house = house();
    house.says("grant key:phone */*");
    later(&house, "job submit resize");
    later(&house, "call counter increment");
    for line in ["spawn a p", "send a 1", "request a 1", "stop a", "cancel a t"] {
        later(&house, &format!("actor {line}"));
    }
    let ran = house.run(FLUSH);
    assert!(
        ran.out.contains("1  accepted  job submit") && ran.err.contains("command 2 "),
        "{ran:?}"
    );
    house.ends("job list", 0, "resize");
    house.ends("--key phone outbox drop --all", 2, "--yes");
    house.ends("--key phone outbox drop --all --yes", 0, "dropped 6 commands");
    house.ends("--key phone --later job submit resize --after 1", 0, "not of a command");
}

#[test]
fn a_refused_command_blocks_later_ones() {
    let house = house();
    later(&house, "kv put /other x");
    later(&house, "kv put /n 2 --if-value 1");
    later(&house, "kv put /n 3");
    for line in [FLUSH, FLUSH, "--key phone kv put /n 9"] {
        house.ends(line, 4, "command 1 (kv put /other x) was refused");
    }
    house.says("grant key:phone sys/put --prefix /other");
    // The first command was rejected at intake. The second fails when it is applied.
    house.ends(FLUSH, 5, "command 2 ");
    assert_eq!(states(&house), ["refused", "waiting"]);
    house.says("kv put /n 1 --if-value 0");
    house.ends(FLUSH, 0, "sent 2 commands");
    assert_eq!(house.says("kv get /n"), "3");
}

#[test]
fn partially_applied_command_is_not_repeated() {
    let house = house();
    let shown = |it: v1::Instruction| json!({"program": "sys", "method": it.method, "args_base64": BASE64.encode(&it.args)});
    let instructions = [sys::put("/n", "1"), sys::session_close(1)].map(shown);
    let input = json!({ "instructions": instructions });
    later(&house, &format!("ops call action:instruction.submit.v1 {input}"));
    house.ends(FLUSH, 3, "only in part");
    house.says("kv put /n 2 --if-value 1");
    house.ends(FLUSH, 3, "only in part");
    assert_eq!(house.says("kv get /n"), "2");
}

#[tokio::test]
async fn after_session_close_unsent_commands_run_and_a_sent_one_is_reported() {
    let house = house();
    count_to(&house, 1);
    flush_without_answer(&house, &client(&house, true).await).await;
    later(&house, "kv put /n 2 --if-value 1");
    let close = sessions(&house).into_iter().map(sys::session_close).collect();
    client(&house, false).await.submit(close).await.unwrap();
    house.ends(FLUSH, 1, "1  unknown  count");
    house.ends("--key phone kv put /n 3 --if-value 2", 0, "1  unknown  count");
    assert_eq!(states(&house), ["unknown"]);
    house.ends("--key phone outbox drop 1", 0, "may have taken effect");
}

#[tokio::test]
async fn outcome_evicted_from_the_session_window_is_unknown() {
    let house = house();
    count_to(&house, 1);
    let client = client(&house, true).await;
    flush_without_answer(&house, &client).await;
    for _ in 0..4 {
        client.submit(vec![sys::put("/n", "0"); 256]).await.unwrap();
    }
    house.ends(FLUSH, 1, "1  unknown  count");
    assert_eq!(house.says("kv get /n"), "0");
}

#[test]
fn killed_or_concurrent_flushes_run_each_command_once() {
    let house = house();
    count_to(&house, 150);
    for _ in 0..10 {
        // Dropping the process handle sends SIGKILL.
        house.user.start_for_people(&["--key", "phone", "outbox", "flush"]).text();
    }
    let adds = (0..4).map(|n| format!("--key phone --later kv put /n/{n} x --if-absent"));
    std::thread::scope(|scope| {
        for line in adds.chain([FLUSH; 3].map(String::from)) {
            let house = &house;
            scope.spawn(move || house.says(&line));
        }
    });
    assert_eq!(house.says("--key phone kv get /n"), "150");
    assert_eq!(house.json("kv list /n/")["items"].as_array().unwrap().len(), 4);
}

#[test]
fn long_running_command_does_not_block_the_outbox() {
    let house = house();
    let mut watch = house.user.start(&["--key", "phone", "kv", "watch", "/n", "--from", "1"]);
    assert_eq!(watch.line()["value"], "0");
    later(&house, "kv put /n 1");
    house.ends(FLUSH, 0, "sent 1 command;");
    assert_eq!(watch.line()["value"], "1");
}

#[test]
fn each_realm_gets_only_its_own_commands() {
    let house = house();
    let office = House::new();
    office.says(&format!("grant key:{} sys/put", house.says("key show phone").trim()));
    let token = office.user.path("data/callers/local.token");
    let there = format!("--url {} --token-file '{}'", office.url, token.display());
    later(&house, "kv put /n home");
    house.ends(&format!("{there} --key phone --later kv put /n office"), 3, "has no session");
    house.ends(&format!("{there} {FLUSH}"), 0, "keeps 1 command for other realms");
    later(&house, &format!("{there} kv put /n office"));
    later(&house, "kv put /n 'home again' --if-value home");
    assert_eq!(house.says(&format!("{there} --key phone kv get /n")), "office");
    assert_eq!(house.says("--key phone kv get /n"), "home again");
}

#[test]
fn corruption_affects_only_the_corrupt_command() {
    let house = house();
    count_to(&house, 2);
    let bytes = fs::read(file(&house, 2)).unwrap();
    fs::write(file(&house, 2), &bytes[..bytes.len() - 1]).unwrap();
    // A crash during a write leaves a file `*.new`.
    for name in ["head", "tail.new", "front.new"] {
        fs::write(file(&house, 2).with_file_name(name), [0xff; 4096]).unwrap();
    }
    later(&house, "kv put /n 3 --if-value 1");
    house.ends(FLUSH, 2, "outbox drop 2");
    assert_eq!(states(&house), ["damaged", "waiting"]);
    house.says("--key phone outbox drop 2");
    assert_eq!(house.says("--key phone kv get /n"), "3");
}

#[test]
fn the_list_escapes_control_characters_and_its_advice_can_be_pasted() {
    let house = house();
    house.user.says(&["--key", "phone", "--later", "kv", "put", "/it's", "\x1b[2J"]);
    house.ends(FLUSH, 4, r"--prefix $'/it\x27s'");
    let list = house.says("--key phone outbox list");
    assert!(list.contains(r"--prefix $'/it\x27s'") && !list.contains('\x1b'), "{list}");
}
