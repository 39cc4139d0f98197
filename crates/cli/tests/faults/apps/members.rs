//! Every member serves an app, with the same data, sessions and webhooks.

use super::Owner;
use althing_harness::{Cluster, until, web::WebClient};
use std::{net::SocketAddr, thread};

const CLIENTS_PER_MEMBER: usize = 4;
const INCREMENTS_PER_CLIENT: usize = 10;

#[tokio::test(flavor = "multi_thread")]
async fn three_members_serve_as_one_and_outlive_their_leader() {
    // An election would fail the requests in flight, so a busy machine must not cause one.
    let mut cluster = Cluster::with(3, &["timings.election_ms=3000"]).await;
    let leader = cluster.leader().await;
    let follower = cluster.follower().await;
    let nodes: Vec<_> = cluster.machines.iter().map(|it| Owner(&it.user).node()).collect();
    let owner = Owner(&cluster.machines[0].user);
    owner.add_person("ann");
    owner.install("shop", "--visitors role:household --hook /count/rings");
    let ann = owner.visit_as("ann", "shop");

    every_write_is_seen_everywhere(&ann, &nodes);
    a_ticket_works_once(&owner, &nodes);
    a_webhook_works_until_it_is_revoked(&owner, &nodes);
    a_revoked_person_is_out_at_once(&owner, &nodes);
    let total = a_contended_counter_is_exact(&ann, &nodes);

    let ann = ann.through(nodes[follower]);
    ann.get("/trap").says(500, "althing extension logs shop");
    owner.finds_in_log("shop", &["GET /trap"]);

    cluster.machines[leader].kill();
    cluster.leader().await;
    until("the app answers again", || (ann.get("/keys/item").status == 200).then_some(()));
    assert_eq!(ann.send("POST /count/shared", "").ok(), (total + 1).to_string());
    cluster.agree().await;
}

/// Runs `work` for all `nodes` at the same time.
fn at_once<T: Send>(nodes: &[SocketAddr], work: impl Fn(SocketAddr) -> T + Sync) -> Vec<T> {
    thread::scope(|scope| {
        let threads: Vec<_> = nodes.iter().map(|node| scope.spawn(|| work(*node))).collect();
        threads.into_iter().map(|thread| thread.join().unwrap()).collect()
    })
}

fn statuses(client: &WebClient, nodes: &[SocketAddr], target: &str) -> Vec<u16> {
    at_once(nodes, |node| client.through(node).get(target).status)
}

fn every_write_is_seen_everywhere(ann: &WebClient, nodes: &[SocketAddr]) {
    for writer in nodes {
        let value = format!("written at {writer}");
        ann.through(*writer).send("PUT /keys/item", &value).ok();
        let read = at_once(nodes, |node| ann.through(node).get("/keys/item").ok());
        assert_eq!(read, [value.as_str(); 3]);
    }
}

fn a_ticket_works_once(owner: &Owner<'_>, nodes: &[SocketAddr]) {
    let ticket = owner.ticket("ann", "shop");
    let redeem = || at_once(nodes, |node| WebClient::of(node).navigate(&ticket).status);
    let mut race = redeem();
    race.sort_unstable();
    assert_eq!(race, [303, 403, 403]);
    assert_eq!(redeem(), [403; 3]);
    for node in nodes {
        WebClient::of(*node).sign_in(&owner.ticket("ann", "shop")).get("/").ok();
    }
}

fn a_webhook_works_until_it_is_revoked(owner: &Owner<'_>, nodes: &[SocketAddr]) {
    let line = format!("POST {}/count/rings", owner.create_hook("shop", "porch"));
    let ring = |node| WebClient::of(node).send(&line, "");
    let counts: Vec<_> = nodes.iter().map(|node| ring(*node).ok()).collect();
    assert_eq!(counts, ["1", "2", "3"]);
    owner.says("app hook revoke shop porch");
    assert_eq!(at_once(nodes, |node| ring(node).status), [404; 3]);
}

fn a_revoked_person_is_out_at_once(owner: &Owner<'_>, nodes: &[SocketAddr]) {
    owner.add_person("ben");
    let ben = owner.visit_as("ben", "shop");
    assert_eq!(statuses(&ben, nodes, "/"), [200; 3]);
    owner.says("token revoke ben");
    assert_eq!(statuses(&ben, nodes, "/"), [403; 3]);
}

/// Each number must be handed out exactly once. Returns the last one.
fn a_contended_counter_is_exact(ann: &WebClient, nodes: &[SocketAddr]) -> usize {
    let increment = |node| ann.through(node).send("POST /count/shared", "").ok().parse().unwrap();
    let client = |node| (0..INCREMENTS_PER_CLIENT).map(|_| increment(node)).collect::<Vec<usize>>();
    let mut counts = at_once(&nodes.repeat(CLIENTS_PER_MEMBER), client).concat();
    counts.sort_unstable();
    assert_eq!(counts, Vec::from_iter(1..=counts.len()));
    counts.len()
}
