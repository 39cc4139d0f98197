//! Operations on trusted transform publishers.

use super::{of_owner, on_sys, with};
use crate::{
    Capsules, Change, Concluded,
    access::{need, write_need},
    api,
    path::{PUBLISHERS, RESERVED},
    pin::trusted_keys,
};
use althing_operations::{Context, Nothing, Operation, Requirement, text};
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, kv};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

const NAME_BYTES_MAX: usize = 128;

pub(super) fn operations(capsules: &Arc<Capsules>) -> Vec<Operation> {
    vec![
        Operation::local_action(
            api::TRUST_ADD,
            "Trusts a publisher of transforms.",
            of_owner(),
            |input: &AddInput| Ok(write_need(RESERVED, input.sign)),
            with(capsules, add),
        ).example(json!({"key": "ab".repeat(32), "name": "workshop"})),
        Operation::local_action(
            api::TRUST_REMOVE,
            "Stops trusting a publisher. Policies with a signature from this publisher stop running.",
            of_owner(),
            |input: &RemoveInput| Ok(write_need(RESERVED, input.sign)),
            with(capsules, remove),
        ).example(json!({"key": "ab".repeat(32)})),
        Operation::query(
            api::TRUST_LIST,
            "Lists the trusted publishers.",
            Requirement::from(on_sys("list")).at_path("/.althing/publishers"),
            |_: &Nothing| Ok(need("list", PUBLISHERS)),
            with(capsules, list),
        ),
    ]
}

/// A publisher to trust.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AddInput {
    /// The publisher's public key, in hexadecimal.
    pub key: String,
    /// A display name.
    #[serde(default)]
    pub name: String,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

async fn add(capsules: Arc<Capsules>, context: Context, input: AddInput) -> Result<Concluded> {
    let key = text::public_key("key", &input.key)?;
    if input.name.len() > NAME_BYTES_MAX {
        return Err(Error::invalid(format!(
            "name: is too long; use at most {NAME_BYTES_MAX} bytes"
        )));
    }
    let change = Change::default().put(&format!("{PUBLISHERS}{key}"), input.name.into());
    capsules.conclude(&context, change, input.sign).await
}

/// The publisher to stop trusting.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoveInput {
    /// The publisher's public key, in hexadecimal.
    pub key: String,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

async fn remove(
    capsules: Arc<Capsules>,
    context: Context,
    input: RemoveInput,
) -> Result<Concluded> {
    let key = text::public_key("key", &input.key)?;
    if !capsules
        .inspect(Freshness::Linearizable, |_, view| trusted_keys(view))
        .await?
        .contains(&key)
    {
        return Err(Error::not_found(format!(
            "publisher {key}: is not trusted; see `althing trust list`"
        )));
    }
    let change = Change::default().delete(&format!("{PUBLISHERS}{key}"));
    capsules.conclude(&context, change, input.sign).await
}

/// All trusted publishers.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Trusted {
    /// The publishers, sorted by key.
    pub publishers: Vec<Publisher>,
}

/// A trusted publisher.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Publisher {
    /// The public key, in hexadecimal.
    pub key: String,
    /// The display name. It may be empty.
    pub name: String,
}

async fn list(capsules: Arc<Capsules>, context: Context, _: Nothing) -> Result<Trusted> {
    let all = capsules.inspect(context.read, |_, view| kv::below(view, PUBLISHERS)).await?;
    let publisher = |(key, stored): (_, kv::Stored)| Publisher {
        key,
        name: String::from_utf8_lossy(&stored.value).into(),
    };
    Ok(Trusted { publishers: all.into_iter().map(publisher).collect() })
}
