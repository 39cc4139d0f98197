//! Operations on policies.

use super::{of_owner, on_sys, with};
use crate::{
    Capsules, Concluded, Found, Rule, UploadId, WHOLE,
    access::{self, GET_RAW, need, write_need},
    api,
    inherit::Modules,
    path::{self, IMAGES, POLICIES, RESERVED, rooted},
    pin::{self, Pinned},
};
use althing_operations::edit::{Edit, Patch, revision};
use althing_operations::{Context, Nothing, Operation, Requirement};
use althing_protocol::{Error, Result, prefix};
use althing_realm::{Freshness, View, kv};
use althing_transforms::{Policy, Trigger};
use futures::{TryStreamExt, future};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{collections::BTreeMap, sync::Arc};

/// Maximum number of capsules sampled by a policy test.
const SAMPLES_MAX: usize = 10;

pub(super) fn operations(capsules: &Arc<Capsules>) -> Vec<Operation> {
    let example = json!({"prefix": "/videos", "policy": {"compression": "none"}});
    vec![
        Operation::local_action(
            api::POLICY_SET,
            "Changes the named fields of the policy of a prefix, and pins its modules.",
            of_owner(),
            |input: &SetInput| Ok(write_need(RESERVED, input.sign)),
            with(capsules, set),
        )
        .paths(&["prefix"])
        .example(example.clone()),
        Operation::local_action(
            api::POLICY_TEST,
            "Shows the changes that a policy would make. The policy is not set.",
            of_owner(),
            |input: &SetInput| Ok(write_need(RESERVED, input.sign)),
            with(capsules, test),
        )
        .paths(&["prefix"])
        .example(example),
        Operation::local_action(
            api::POLICY_REMOVE,
            "Removes the policy of a prefix.",
            of_owner(),
            |input: &RemoveInput| Ok(write_need(RESERVED, input.sign)),
            with(capsules, remove),
        )
        .paths(&["prefix"])
        .example(json!({"prefix": "/videos"})),
        Operation::query(
            api::POLICY_GET,
            "Returns the policy that applies to a path.",
            on_sys("get").at("path"),
            |input: &GetInput| Ok(need("get", &rooted(&input.path))),
            with(capsules, get),
        )
        .paths(&["path"])
        .example(json!({"path": "/photos/a.jpg"})),
        Operation::query(
            api::POLICY_LIST,
            "Lists all policies.",
            Requirement::from(on_sys("list")).at_path("/.althing/policies"),
            |_: &Nothing| Ok(need("list", POLICIES)),
            with(capsules, list),
        ),
    ]
}

/// A policy for a prefix.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetInput {
    /// The policy applies to this path and everything below it, unless a longer prefix has a policy. A final `/*` means
    /// the
    /// folder; any other star needs a backslash before it.
    pub prefix: String,
    /// The fields to change. A field that no change has named follows the policy above.
    pub policy: Patch<Policy>,
    /// Start afresh, so that all omitted fields follow the policy above.
    #[serde(default)]
    pub replace: bool,
    /// Refuse the change unless the policy at the prefix still has this revision, as `query:policy.get.v1` gives it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    /// Maps each `file://` image in the policy to the name of an upload to `/.althing/images`.
    #[serde(default)]
    pub uploads: BTreeMap<String, String>,
    /// Whether the client signs with its own key.
    #[serde(default)]
    pub sign: bool,
    /// A test reads at most this many capsules. Default and maximum: 10.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub samples_max: Option<usize>,
}

async fn pinned(capsules: &Arc<Capsules>, context: &Context, input: &SetInput) -> Result<Pinned> {
    let revision = input.revision.clone();
    let edit = Edit { patch: input.policy.clone(), replace: input.replace, revision };
    let pinned = capsules.pin(context, &input.prefix, edit, &input.uploads).await;
    for upload in input.uploads.values() {
        capsules.uploads.forget(&UploadId::new(context, IMAGES, upload)?);
    }
    pinned
}

async fn set(capsules: Arc<Capsules>, context: Context, input: SetInput) -> Result<Concluded> {
    let pinned = pinned(&capsules, &context, &input).await?;
    // Process pending deletions first, so that they get the old policy's trash retention.
    capsules.trash.fill(Freshness::Linearizable).await?;
    capsules.conclude(&context, pinned.change, input.sign).await
}

/// The changes that a policy would make.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Trial {
    /// The policy that currently applies at the prefix.
    pub before: Rule,
    /// The policy as it would be set.
    pub after: Rule,
    /// The number of capsules that the policy would apply to.
    pub capsules: u64,
    /// Sample reads of the first ten affected capsules.
    pub samples: Vec<Sample>,
    /// Parts of the policy that have no effect.
    pub notes: Vec<String>,
}

/// A read of one capsule, now and under the new policy.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Sample {
    /// The path.
    pub path: String,
    /// Bytes that a read returns now. Null if the read fails.
    pub before_bytes: Option<u64>,
    /// Bytes that a read would return. Null if the read would fail.
    pub after_bytes: Option<u64>,
    /// The reason why the read would fail.
    pub failure: Option<String>,
}

async fn test(capsules: Arc<Capsules>, context: Context, input: SetInput) -> Result<Trial> {
    let Pinned { rule, on_read, notes, .. } = pinned(&capsules, &context, &input).await?;
    capsules.records.catch_up(Freshness::Local).await?;
    let prefix = rule.prefix.clone();
    let reach = capsules.inspect(Freshness::Local, move |this, view| {
        Ok((Rule::nearest(view, &prefix)?, reach(this, view, &context, &prefix)?))
    });
    let (before, (count, first)) = reach.await?;
    let mut samples = Vec::new();
    for found in first.into_iter().take(input.samples_max.unwrap_or(SAMPLES_MAX)) {
        let before_bytes = capsules.measure(&found).await.ok().map(|measure| measure.size);
        let after = if rule.has(Trigger::OnRead) {
            let original = found.original(&capsules.store, WHOLE);
            let body = capsules.chains.run(&on_read, Trigger::OnRead, original).await?;
            body.try_fold(0, |size, piece| future::ok(size + piece.len() as u64)).await
        } else {
            Ok(found.record.size())
        };
        let after_bytes = after.clone().ok();
        let failure = after.err().map(|error| error.message);
        samples.push(Sample { path: found.path, before_bytes, after_bytes, failure });
    }
    Ok(Trial { before, after: rule, capsules: count, samples, notes })
}

/// Counts the capsules that a policy at `prefix` would affect, and returns the first few that the caller may read.
fn reach(
    capsules: &Capsules,
    view: &View,
    context: &Context,
    prefix: &str,
) -> Result<(u64, Vec<Found>)> {
    let mut count = 0;
    let mut first = Vec::new();
    let paths = Vec::from_iter(capsules.records.index().under(prefix));
    for path in paths.iter().filter(|path| path::has_policy(path)) {
        if Rule::nearest(view, path)?.prefix.len() <= prefix.len() {
            count += 1;
            if first.len() < SAMPLES_MAX
                && ["get", GET_RAW].iter().all(|method| access::may(context, method, path))
            {
                first.extend(capsules.find(view, path)?);
            }
        }
    }
    Ok((count, first))
}

/// The policy to remove.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoveInput {
    /// The prefix for which the policy was set.
    pub prefix: String,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

async fn remove(
    capsules: Arc<Capsules>,
    context: Context,
    input: RemoveInput,
) -> Result<Concluded> {
    let typed = path::prefix(&input.prefix)?;
    capsules.trash.fill(Freshness::Linearizable).await?;
    let change = capsules.inspect(Freshness::Linearizable, move |_, view| {
        // A policy stored under the literal `*` prefix takes precedence over the folder's policy.
        let is_stored = kv::get(view, &Rule::key(&typed))?.is_some();
        let prefix = if is_stored { typed } else { prefix::read(&typed)? };
        match kv::get(view, &Rule::key(&prefix))? {
            Some(_) => Ok((pin::removal(view, &prefix)?, Rule::above(view, &prefix)?, prefix)),
            None => Err(Error::not_found(format!(
                "policy of {prefix}: does not exist; see `althing policy list`"
            ))),
        }
    });
    let (removal, above, prefix) = change.await?;
    let (_, keys) = capsules.keyring.provide().await?;
    let below = capsules.hand_down(&keys, &prefix, &above, &Modules::new()).await?;
    capsules.conclude(&context, removal.and(below), input.sign).await
}

/// The path whose policy to look up.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GetInput {
    /// The path of a capsule or a folder. It need not exist.
    pub path: String,
}

/// The policy that applies to a path.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct PolicyShown {
    /// The policy and its prefix.
    #[serde(flatten)]
    pub rule: Rule,
    /// Identifies this version of the policy, for a later change.
    #[serde(default)]
    pub revision: String,
}

async fn get(capsules: Arc<Capsules>, context: Context, input: GetInput) -> Result<PolicyShown> {
    let path = path::prefix(&input.path)?;
    let rule = capsules.inspect(context.read, move |_, view| Rule::nearest(view, &path)).await?;
    Ok(PolicyShown { revision: revision(&rule.policy), rule })
}

/// All policies.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Policies {
    /// The policies, sorted by prefix.
    pub policies: Vec<Rule>,
}

async fn list(capsules: Arc<Capsules>, context: Context, _: Nothing) -> Result<Policies> {
    let all = capsules.inspect(context.read, |_, view| kv::below(view, &Rule::key("/"))).await?;
    let rule = |(prefix, stored): (String, kv::Stored)| {
        Rule::decode(&Rule::key(&format!("/{prefix}")), &stored.value)
    };
    Ok(Policies { policies: all.into_iter().map(rule).collect::<Result<_>>()? })
}
