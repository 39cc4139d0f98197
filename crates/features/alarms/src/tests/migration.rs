//! Tests the migration from actors to records, with the program that an earlier release deployed.

use super::*;
use crate::series::migration::{ACTORS, DESCRIPTION, PROGRAM, id};
use crate::series::record::{Change, PREFIX};
use althing_context::records::encode;
use althing_operations::text::encode_base64;
use althing_protocol::{Hash, Kind, SEMANTICS, SecretKey, actor, json::canonical_value};
use althing_realm::Options;
use althing_test_host::refused;
use std::process::Command;

const ARCHIVE: &str = "verify/corpus/releases/34baeae/data.tar.gz";
/// The hash of the program `alarm` in that archive.
const IMAGE: &str = "1aa87d65265b3fa9483a2359b99b0215d2bfba26916e08e5cc57a4baf804e259";

fn released_program() -> Vec<u8> {
    let archive = althing_testing::checkout().join(ARCHIVE);
    let blob = format!("data/realm/blobs/whole/{}/{IMAGE}", &IMAGE[..2]);
    let output = Command::new("tar").arg("-xzOf").arg(archive).arg(blob).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}

/// The grant that earlier releases gave to their realms.
fn actor_grant() -> v1::Grant {
    let method = "spawn|send|request|send_at|send_every|cancel|subscribe|unsubscribe|retry|rollback|stop|remove";
    v1::Grant {
        subject: "role:node".into(),
        program: "*".into(),
        method: method.into(),
        prefix: ACTORS.into(),
        exclusive: true,
        expires_us: 0,
    }
}

impl World {
    /// A realm that is not upgraded, and has the program, and `grants`.
    async fn with_program(grants: Vec<v1::Grant>) -> Self {
        // Compiling the program takes seconds, so all tests share the result.
        let adjust = |options: &mut Options| {
            let cache = options.dir.join("cache");
            if options.dir.exists() && !cache.exists() {
                std::os::unix::fs::symlink(althing_testing::compiled(), cache).unwrap();
            }
        };
        let world =
            Self::on(TestHost { semantics: SEMANTICS - 1, adjust, ..TestHost::new(grants) }).await;
        world.deploy(DESCRIPTION).await;
        world
    }

    /// A realm that is not upgraded, with the actor of the alarm `freezer`.
    async fn with_actor() -> Self {
        let world = Self::with_program([record_grants(), vec![actor_grant()]].concat()).await;
        world.spawn(&world.node.key, "freezer").await;
        world
    }

    async fn deploy(&self, description: &str) {
        let image = released_program();
        let hash = Hash::of(&image).to_string();
        let blob = json!({"hash": hash, "size": image.len(), "offset": 0, "chunk_base64": encode_base64(&image), "chunk_hash": hash});
        self.call("action:blob.put.v1", blob).await.unwrap();
        let manifest = json!({"description": description, "memory_bytes_max": 8 << 20});
        let stage = json!({"program": PROGRAM, "image": hash, "manifest": manifest});
        self.call("action:program.stage.v1", stage).await.unwrap();
        let activate = json!({"program": PROGRAM, "image": hash});
        until("the program runs", async || {
            self.call("action:program.activate.v1", activate.clone()).await.is_ok()
        })
        .await;
    }

    /// Sets an alarm as earlier releases did.
    async fn spawn(&self, author: &SecretKey, name: &str) {
        let receivers = vec!["webhook:pager".into(), "webhook:phone".into()];
        let rule = Rule { name: name.into(), receivers, calm_ms: 1_000, ..rule(0) };
        let set = canonical_value("set", &json!(Change::Set { rule, at_ms: 0 })).unwrap();
        let instructions = vec![actor::spawn(id(name), PROGRAM), actor::request(id(name), set)];
        for outcome in self.realm.submit_as(author, instructions).await.unwrap() {
            outcome.into_output().unwrap();
        }
    }

    async fn actor(&self, name: &str) -> Result<Value> {
        self.call("query:actor.state.v1", json!({"actor": id(name)})).await
    }

    async fn upgrade(&self) {
        self.run(sys::semantics(SEMANTICS, false)).await;
    }

    async fn loses_actor(&self, name: &str) {
        let is_gone = async || self.actor(name).await.is_err_and(|it| it.kind == Kind::NotFound);
        until("the actor is gone", is_gone).await;
    }

    /// Fires the alarm, so that `phone` has its notice and `pager` has not.
    async fn fire_with_pending_notice(&self) {
        self.inbox.down.lock().unwrap().insert("pager");
        self.measure(0.0).await;
        self.shows("/history/0/deliveries/1/state", "sent").await;
    }

    /// Ends the alarm, and checks that both receivers got each notice once.
    async fn clear_and_count_notices(&self) {
        self.inbox.down.lock().unwrap().clear();
        self.measure(-18.0).await;
        assert_eq!(self.inbox.events("pager", 2).await, ["on", "off"]);
        assert_eq!(self.inbox.events("phone", 2).await, ["on", "off"]);
        assert_eq!(self.inbox.of("pager"), self.inbox.of("phone"));
    }
}

#[tokio::test]
async fn until_the_upgrade_the_actor_has_every_change_and_no_record_exists() {
    let world = World::with_actor().await;
    assert_eq!(world.set(json!({"for_seconds": 1})).await.unwrap()["for_seconds"], 1);
    refused(world.set(json!({"name": "new"})).await, Kind::Conflict, "the realm's upgrade");
    world.measure(0.0).await;
    world.shows("/history/0/deliveries/0/state", "sent").await;
    world.measure(-18.0).await;
    assert_eq!(world.inbox.events("phone", 2).await, ["on", "off"]);
    world.shows("/history/0/deliveries/0/state", "sent").await;
    let firing = world.actor("freezer").await.unwrap()["state"]["firings"][0].take();
    assert_eq!(firing["id"], world.inbox.of("phone")[0]["firing"]);
    assert_eq!(firing["off"]["notice"]["deliveries"][0]["fate"], "sent");
    assert_eq!(world.node.keys(PREFIX).await, 0);
}

#[tokio::test]
async fn until_the_upgrade_a_second_removal_deletes_the_actor() {
    let world = World::with_actor().await;
    world.fire_with_pending_notice().await;
    assert_eq!(world.remove().await.unwrap()["owes"], true);
    assert_eq!(world.remove().await.unwrap()["owes"], false);
    assert!(world.actor("freezer").await.is_err());
}

#[tokio::test]
async fn the_upgrade_keeps_the_firing_and_its_pending_notice_and_drops_a_removed_alarm() {
    let world = World::with_actor().await;
    world.spawn(&world.node.key, "removed").await;
    world.call("action:alarm.remove.v1", json!({"name": "removed"})).await.unwrap();
    world.fire_with_pending_notice().await;
    world.upgrade().await;
    world.loses_actor("freezer").await;
    world.loses_actor("removed").await;
    assert_eq!(world.node.keys(PREFIX).await, 1);
    assert_eq!(world.show().await.unwrap()["alarm"]["state"], "on");
    world.clear_and_count_notices().await;
}

#[tokio::test]
async fn a_migration_that_was_cut_short_resumes_after_a_restart() {
    for has_record in [false, true] {
        let world = World::with_actor().await;
        world.fire_with_pending_notice().await;
        world.node.stop(&world.alarms).await;
        world.upgrade().await;
        let alarm = world.alarms.series_alarms.get("freezer", Freshness::Linearizable).await;
        let record =
            sys::put(format!("{PREFIX}freezer"), encode(&alarm.unwrap().unwrap()).unwrap());
        let steps = [actor::stop(id("freezer"))].into_iter().chain(has_record.then_some(record));
        for outcome in world.realm.submit_as(&world.node.key, steps.collect()).await.unwrap() {
            outcome.into_output().unwrap();
        }
        assert_eq!(world.alarms.list(Freshness::Linearizable).await.unwrap().alarms.len(), 1);

        let world = world.reopen().await;
        world.loses_actor("freezer").await;
        world.clear_and_count_notices().await;
    }
}

#[tokio::test]
async fn an_actor_goes_on_until_the_nodes_may_write_records() {
    let world = World::with_program(vec![actor_grant()]).await;
    world.spawn(&world.node.key, "freezer").await;
    world.upgrade().await;
    world.fire_with_pending_notice().await;
    assert_eq!(world.actor("freezer").await.unwrap()["info"]["status"], "running");
    for grant in record_grants() {
        world.run(sys::grant(&grant)).await;
    }
    world.loses_actor("freezer").await;
    world.clear_and_count_notices().await;
}

#[tokio::test]
async fn a_program_that_replaced_the_shipped_one_gets_no_message_and_stays() {
    let world = World::with_actor().await;
    world.deploy("Wakes me up").await;
    let step = world.actor("freezer").await.unwrap()["step"].take();
    refused(world.set(json!({"above": 1})).await, Kind::Conflict, "the realm's upgrade");
    assert_eq!(world.actor("freezer").await.unwrap()["step"], step);

    world.run(actor::spawn("bedroom", PROGRAM)).await;
    world.upgrade().await;
    world.fire_with_pending_notice().await;
    let own = world.call("query:actor.state.v1", json!({"actor": "bedroom"})).await.unwrap();
    assert_eq!(own["info"]["status"], "running");
}

#[tokio::test]
async fn an_actor_that_a_user_could_spawn_is_no_alarm() {
    let world = World::with_program(record_grants()).await;
    world.spawn(&key(FOUNDER), "freezer").await;
    world.upgrade().await;
    world.alarms.series_alarms.migrate().await.unwrap();
    assert!(world.alarms.list(Freshness::Linearizable).await.unwrap().alarms.is_empty());
    assert_eq!(world.actor("freezer").await.unwrap()["info"]["status"], "running");
}
