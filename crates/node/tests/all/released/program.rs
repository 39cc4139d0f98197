//! A user's program, written against 5662a800. If it stops compiling, fix the crates and leave this file alone.
//!
//! Its literals and patterns name every field, and its bindings spell out their types. cargo-semver-checks covers all
//! public types, but does not notice that the type of a field, a parameter or a result has changed.

use crate::common::TestNode;
use althing_client::{Client, Endpoint, Options, RetryPolicy, Token};
use althing_operations::{
    Freshness,
    api::{JOBS_POLL, KV_PUT},
    jobs::{JobHeld, PollInput, Polled},
    sys::{PutInput, PutOutput},
};
use althing_protocol::{Cause, Error, Kind, Result, SecretKey, sys, v1};
use serde_json::{Value, json};
use std::{collections::BTreeMap, path::Path, time::Duration};

async fn connect(data: &Path, key: SecretKey) -> Result<Client> {
    let Endpoint { url, token, .. } = Endpoint::discover(data)?;
    let token: Token = token;
    let retry = RetryPolicy {
        wait_first: Duration::from_millis(10),
        wait_max: Duration::from_secs(1),
        total: Duration::from_secs(60),
    };
    let options = Options {
        connect_timeout: Duration::from_secs(60),
        answer_timeout: Duration::from_secs(60),
        retry,
        session_file: None,
    };
    Client::connect_with(&Endpoint::new(&url, token), Some(key), options).await
}

async fn write_and_read(client: &Client) -> Result<()> {
    let input = PutInput {
        key: Some(String::from("/typed")),
        key_base64: None,
        value: Some(String::from("tea")),
        value_base64: None,
        lease: None::<String>,
        fence: None::<u64>,
        bind: None::<bool>,
    };
    let _: PutOutput = client.send(KV_PUT, &input, Freshness::Linearizable).await?;
    let instruction: v1::Instruction = sys::put("/signed", "tea");
    let _: Vec<v1::Outcome> = client.submit(vec![instruction]).await?;
    for key in ["/typed", "/signed"] {
        let found: Value =
            client.call("query:kv.get.v1", json!({"key": key}), Freshness::Linearizable).await?;
        assert_eq!(found["value"], "tea");
    }
    Ok(())
}

async fn poll_as_a_new_worker(client: &Client) -> Result<()> {
    let input = PollInput {
        worker: String::from("desk"),
        key: None::<String>,
        jobs_max: 1_u32,
        room: BTreeMap::<String, u32>::new(),
        has_suspect: false,
        held: Vec::<JobHeld>::new(),
        seen: 0_u64,
        wait_ms: 0_u64,
        job: None::<u64>,
    };
    let Polled { has_work, over, needs_offer, has_other_worker, index } =
        client.send(JOBS_POLL, &input, Freshness::Local).await?;
    assert!(needs_offer && !has_work && !has_other_worker && index > 0_u64);
    assert_eq!(over, Vec::<u64>::new());
    Ok(())
}

#[tokio::test]
async fn a_program_written_against_the_release_compiles_and_runs() -> Result<()> {
    let node = TestNode::start().await;
    let client = connect(&node.dir(), crate::common::founder()).await?;
    write_and_read(&client).await?;
    poll_as_a_new_worker(&client).await?;

    let error = Error {
        kind: Kind::Invalid,
        message: String::from("no tea"),
        retry_after_ms: None::<u64>,
        cause: None::<Cause>,
    };
    assert_eq!(error, Error::invalid("no tea"));
    Ok(())
}
