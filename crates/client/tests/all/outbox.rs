//! The outbox under precisely timed faults, which need a scripted node. The CLI tests cover it with real nodes.

use crate::common::{Fault, REALM, Running, key, options, start};
use althing_client::{
    Client, Keystore, Options,
    outbox::{Destination, Flushed, Outbox, State},
};
use althing_protocol::{Error, Kind, Result, SecretKey};
use serde_json::json;
use std::time::Duration;

struct Phone {
    node: Running,
    keys: Keystore,
    outbox: Outbox,
    _home: tempfile::TempDir,
}

impl Phone {
    /// Creates an outbox with two identical commands. If they shared a sequence number, one would be lost.
    async fn new() -> Self {
        let home = tempfile::tempdir().unwrap();
        let keys = Keystore::open(home.path().join("keys")).unwrap();
        let outbox = Outbox::of(&keys, "phone").unwrap();
        let phone = Self { node: start().await, keys, outbox, _home: home };
        phone.outbox.open_session(&phone.client().await).await.unwrap();
        phone.push(&key());
        phone.push(&key());
        phone
    }

    /// Creates a client with retries disabled.
    async fn client(&self) -> Client {
        let mut options =
            Options { session_file: self.keys.session_file("phone").ok(), ..options() };
        options.retry.total = Duration::ZERO;
        Client::connect_with(&self.node.endpoint, Some(key()), options).await.unwrap()
    }

    fn push(&self, key: &SecretKey) {
        let input = json!({"key": "/a", "value": "1"});
        self.outbox
            .push(key, &Destination::Realm(REALM), "put", "action:kv.put.v1", input)
            .unwrap();
    }

    async fn flush(&self, faults: impl IntoIterator<Item = Fault>) -> Result<Flushed> {
        self.node.fail(faults);
        self.outbox.flush(&self.client().await, &mut |_| {}).await
    }

    fn states(&self) -> Vec<State> {
        self.outbox.list().unwrap().map(|listed| listed.command.unwrap().state()).collect()
    }

    fn effects(&self) -> usize {
        self.node.state().done.len()
    }
}

fn lost() -> Error {
    Error::unavailable("connection: broken")
}

#[tokio::test]
async fn command_is_applied_once_after_a_lost_request_or_response() {
    for fault in [Fault::Refuse(lost()), Fault::DoThenFail(lost())] {
        let phone = Phone::new().await;
        assert_eq!(phone.flush([fault]).await.unwrap_err().kind, Kind::Unavailable);
        assert_eq!(phone.states(), [State::Sent, State::Waiting]);
        assert_eq!(phone.flush([]).await.unwrap().done, 2);
        assert_eq!(phone.effects(), 2);
    }
}

#[tokio::test]
async fn command_is_not_re_signed_when_rejected_after_a_lost_response() {
    let phone = Phone::new().await;
    phone.flush([Fault::DoThenFail(lost())]).await.unwrap_err();
    phone.flush([Fault::Refuse(Error::exhausted("disk: full"))]).await.unwrap_err();
    assert_eq!(phone.states(), [State::Sent, State::Waiting]);
    phone.flush([]).await.unwrap();
    assert_eq!(phone.effects(), 2);
}

#[tokio::test]
async fn a_session_that_closes_during_a_flush_is_replaced() {
    let phone = Phone::new().await;
    assert_eq!(phone.flush([Fault::Nothing, Fault::SessionClosed]).await.unwrap().done, 2);
    assert_eq!(phone.effects(), 2);
}

#[tokio::test]
async fn in_flight_command_is_marked_sent_and_blocks_only_removal() {
    let phone = Phone::new().await;
    let meanwhile = async {
        while phone.effects() == 0 {
            tokio::task::yield_now().await;
        }
        phone.push(&key());
        assert_eq!(phone.states(), [State::Sent, State::Waiting, State::Waiting]);
        assert_eq!(phone.outbox.remove(&[2].into()).unwrap_err().kind, Kind::Conflict);
    };
    tokio::select! {
        ended = phone.flush([Fault::DoThenHang]) => panic!("{ended:?}"),
        () = meanwhile => {}
    }
    phone.flush([]).await.unwrap();
    assert_eq!(phone.effects(), 3);
}

#[tokio::test]
async fn a_key_does_not_re_sign_another_keys_command() {
    let phone = Phone::new().await;
    phone.push(&SecretKey::from_seed(&[2; 32]));
    phone.node.state().sessions.clear();
    assert_eq!(phone.flush([]).await.unwrap_err().kind, Kind::Denied);
    assert_eq!(phone.effects(), 2);
}
