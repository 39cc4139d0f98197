//! Tests that locks hold across members and restarts, within their holders' rights.

use super::device::{Device, EXCLUSIVE};
use althing_harness::{Cluster, House, until};
use std::thread;

const DISCOVERY: &str = "<propfind xmlns='DAV:'><prop><lockdiscovery/></prop></propfind>";

#[test]
fn a_lock_survives_a_restart_and_opens_only_for_its_holder() {
    let mut house = House::new();
    house.put("/docs/a", "old");
    let [ann, ben] = ["ann", "ben"].map(|person| Device::of(&house.user, person));
    let token = ann.lock("/docs/a");
    house.down();
    house.up(&[]);
    let [ann, ben] = [ann, ben].map(|device| device.at(&house.user));

    for request in ["PUT /docs/a", "DELETE /docs/", "MOVE /docs/a /docs/b"] {
        assert_eq!(ben.send(request, &[], "").status, 423, "{request}");
    }
    let listing = ben.send("PROPFIND /docs/", &["Depth: 1"], DISCOVERY).body;
    assert!(listing.contains("somebody"), "{listing}");
    assert!(!listing.contains(token.trim_matches(['<', '>'])), "{listing}");
    let condition = format!("If: ({token})");
    assert_eq!(ben.send("PUT /docs/a", &[&condition], "").status, 412);
    assert_eq!(ben.send("UNLOCK /docs/a", &[&format!("Lock-Token: {token}")], "").status, 409);

    ann.does("PUT /docs/a", &[&condition], "Ann's");
    let refreshed = ann.does("LOCK /docs/a", &[&condition, "Timeout: Infinite"], "");
    assert!(refreshed.body.contains("Second-600"), "{}", refreshed.body);
    ann.does("LOCK /docs/a", &[&condition, "Timeout: Second-1"], "");
    until("the lock ends", || (ben.send("PUT /docs/a", &[], "").status == 204).then_some(()));
    assert_eq!(ann.send("PUT /docs/a", &[&condition], "").status, 412);
}

#[test]
fn locks_do_not_cross_the_border_of_a_private_folder() {
    let house = House::new();
    house.put("/home/notes", "shared");
    house.put("/home/ann/diary", "private");
    let [ann, ben] = ["ann", "ben"].map(|person| Device::of(&house.user, person));
    house.says("private add /home/ann ann");
    let token = ann.lock("/home/ann/diary");
    for path in ["/home/ann/diary", "/home/ann/missing"] {
        assert_eq!(ben.send(&format!("LOCK {path}"), &[], EXCLUSIVE).status, 403);
    }
    ben.lock("/home/");
    ann.does("PUT /home/ann/diary", &[&format!("If: ({token})")], "more");
    assert_eq!(ann.send("PUT /home/notes", &[], "").status, 423);
    house.says("token revoke ben");
    ann.does("PUT /home/notes", &[], "free again");
}

#[tokio::test(flavor = "multi_thread")]
async fn members_grant_one_lock_and_share_the_steps_of_a_save() {
    let mut cluster = Cluster::of(2).await;
    let here = Device::of(&cluster.machines[0].user, "ann");
    let there = here.at(&cluster.machines[1].user);
    here.does("PUT /a.doc", &[], "old");
    cluster.agree().await;
    until("both members serve", || (there.send("GET /a.doc", &[], "").status == 200).then_some(()));
    for _ in 0..5 {
        let mut replies = thread::scope(|scope| {
            let asking = [&here, &there]
                .map(|device| scope.spawn(move || device.send("LOCK /a.doc", &[], EXCLUSIVE)));
            asking.map(|thread| thread.join().unwrap())
        });
        replies.sort_by_key(|reply| reply.status);
        assert_eq!([replies[0].status, replies[1].status], [200, 423]);
        there.unlock("/a.doc", &replies[0].header("lock-token"));
    }

    let id = || cluster.machines[0].user.json(&["entry", "show", "/a.doc"])["id"].clone();
    let before = id();
    there.does("PUT /~WRD0000.tmp", &[], "new");
    here.does("MOVE /a.doc /~WRL0001.tmp", &[], "");
    there.does("MOVE /~WRD0000.tmp /a.doc", &[], "");
    assert_eq!(id(), before);
}
