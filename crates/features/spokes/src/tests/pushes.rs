//! Tests that the hub rejects invalid pushes.

use super::*;
use crate::hub::{HEADS_MAX, SPOKES_MAX};
use crate::letter::Delivery;
use futures::{FutureExt, StreamExt};

pub(super) fn empty(name: &str) -> Push {
    Push { name: name.into(), sent_us: now_us(), run: 1, reports: Vec::new(), delivery: None }
}

pub(super) fn sealed(n: u8, hub: &Machine, push: &Push) -> Vec<u8> {
    letter::seal(&key(n), hub.realm.id(), push).unwrap()
}

pub(super) fn with_parcel(hub: &Machine, to: Mark, parcel: &[u8]) -> Vec<u8> {
    let delivery =
        Some(Delivery { from: None, to, bytes: parcel.len(), hash: letter::hash(parcel) });
    [&sealed(SPOKE, hub, &Push { delivery, ..empty("shed") }), parcel].concat()
}

fn mark() -> Mark {
    Mark { realm: "r".into(), index: 1, time_us: None }
}

/// Starts a hub that has a board and has admitted the spoke `shed`.
async fn hub() -> (Machine, Arc<Spokes>) {
    let hub = Machine::new(HUB).await;
    transfer::claim(&hub.realm, &hub.secret, "hall").await.unwrap();
    hub.admit(SPOKE, "shed").await;
    let at_hub = hub.start(Role::Hub, "hall");
    receive(&at_hub, sealed(SPOKE, &hub, &empty("shed"))).await.unwrap();
    (hub, at_hub)
}

#[tokio::test]
async fn invalid_push_is_rejected_with_a_reason_and_no_log_entry() {
    let (hub, at_hub) = hub().await;
    hub.admit(7, "").await;
    let written = hub.signed_entries().await;
    let at = |sent_us| sealed(SPOKE, &hub, &Push { sent_us, ..empty("shed") });
    let changed = |mut bytes: Vec<u8>| {
        *bytes.last_mut().unwrap() ^= 1;
        bytes
    };
    let seen = at(now_us());
    receive(&at_hub, seen.clone()).await.unwrap();
    let cases: [(&dyn Fn() -> Vec<u8>, &str); 16] = [
        (&|| seen.clone(), "replayed"),
        (&|| at(now_us() - 600_000_000), "old, or replayed"),
        (&|| at(now_us() + 600_000_000), "from the future"),
        (&|| changed(at(now_us())), "signature"),
        (&|| changed(with_parcel(&hub, mark(), &[1])), "changed after"),
        (&|| with_parcel(&hub, mark(), b"rubbish"), "damaged"),
        (&|| [at(now_us()), vec![0]].concat(), "announces 0 bytes"),
        (
            &|| letter::seal(&key(SPOKE), Default::default(), &empty("shed")).unwrap(),
            "another realm",
        ),
        (&|| sealed(8, &hub, &empty("attic")), "althing grant key:"),
        (&|| sealed(SPOKE, &hub, &empty("attic")), "--prefix /readings/attic"),
        (&|| sealed(7, &hub, &empty("shed")), "belongs to the spoke"),
        (&|| sealed(7, &hub, &empty("hall")), "belongs to a member"),
        (&|| sealed(7, &hub, &empty("mqtt-in")), "reserved for MQTT topics"),
        (&|| sealed(HUB, &hub, &empty("attic")), "is a member"),
        (&|| sealed(7, &hub, &empty("a/../hall")), "not a signed message"),
        (&Vec::new, "not a signed message"),
    ];
    for (body, reason) in cases {
        let error = receive(&at_hub, body()).await.unwrap_err();
        assert!(error.message.contains(reason), "{reason}: {error}");
    }
    assert_eq!(hub.signed_entries().await, written);
}

#[tokio::test]
async fn hub_rejects_replayed_pushes_after_a_restart() {
    let (hub, at_hub) = hub().await;
    let push = with_parcel(&hub, mark(), &[1]);
    receive(&at_hub, push.clone()).await.unwrap();
    let error = receive(&hub.start(Role::Hub, "hall"), push).await.unwrap_err();
    assert!(error.message.contains("replayed"), "{error}");
}

#[tokio::test]
async fn hub_does_not_read_unauthorised_or_oversized_payloads() {
    let (hub, at_hub) = hub().await;
    for (n, name, bytes, reason) in
        [(SPOKE, "shed", 2_000_000, "the limit is"), (8, "attic", 9, "grant")]
    {
        let delivery = Some(Delivery { from: None, to: mark(), bytes, hash: String::new() });
        let head = sealed(n, &hub, &Push { delivery, ..empty(name) });
        let rest = stream::repeat_with(|| panic!("the parcel was read"));
        let body = stream::iter([Ok(head)]).chain(rest);
        let error = at_hub.hub().unwrap().receive(body, PATIENCE).await.unwrap_err();
        assert!(error.message.contains(reason), "{error}");
    }
}

#[tokio::test]
async fn stalled_pushes_are_limited_and_time_out() {
    let (hub, at_hub) = hub().await;
    let stall = |start: Vec<u8>| {
        let body = stream::iter([Ok(start)]).chain(stream::pending());
        at_hub.hub().unwrap().receive(body, Duration::from_millis(10)).boxed()
    };
    let error = stall(sealed(SPOKE, &hub, &empty("shed"))).await.unwrap_err();
    assert!(error.message.contains("did not arrive"), "{error}");
    let mut stalled: Vec<_> = (0..HEADS_MAX).map(|_| stall(vec![0])).collect();
    assert!(stalled.iter_mut().all(|push| push.now_or_never().is_none()));
    assert!(stall(vec![0]).await.unwrap_err().message.contains("is already reading"));
    drop(stalled);
    receive(&at_hub, sealed(SPOKE, &hub, &empty("shed"))).await.unwrap();
}

#[tokio::test]
async fn spoke_names_are_limited_even_with_a_broad_grant() {
    let (hub, at_hub) = hub().await;
    hub.admit(7, "").await;
    for n in 1..=SPOKES_MAX {
        // The extra byte fails each push before it writes.
        let body = [sealed(7, &hub, &empty(&format!("m{n}"))), vec![0]].concat();
        let error = receive(&at_hub, body).await.unwrap_err();
        assert_eq!(error.message.contains("is already serving"), n == SPOKES_MAX, "{error}");
    }
}

#[test]
fn tampered_header_is_rejected() {
    let whole = letter::seal(&key(SPOKE), Default::default(), &empty("shed")).unwrap();
    assert!(
        letter::open::<Push>(&whole).is_ok() && letter::open::<letter::Answer>(&whole).is_err()
    );
    for at in 0..whole.len() {
        let mut bytes = whole.clone();
        bytes[at] ^= 1 << (at % 8);
        assert!(
            letter::open::<Push>(&bytes).is_err() && letter::open::<Push>(&whole[..at]).is_err(),
            "{at}"
        );
    }
}

#[test]
fn maximum_size_reports_fit_in_a_header() {
    let reason = Some("𝄞".repeat(200));
    let report = crate::commands::Report { id: u64::MAX, state: CommandState::Failed, reason };
    let push = Push { reports: vec![report; letter::ORDERS_MAX], ..empty("shed") };
    assert!(
        letter::open::<Push>(&letter::seal(&key(SPOKE), Default::default(), &push).unwrap())
            .is_ok()
    );
}
