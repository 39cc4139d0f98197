//! Read-only operations for inspecting placement decisions.

use super::{on_sys, with};
use crate::{
    CapsuleFacts, Capsules, Decision, Facts, Found, Labels, Layout, NodeFacts, Selection,
    access::{self, need},
    api,
    maintenance::LayoutOverride,
    path::{has_policy, rooted},
    placement::{Decisions, Draw, Placed, Recorded},
};
use althing_chunks::layout::Form;
use althing_operations::{Context, Operation};
use althing_protocol::{Error, Hash, Result};
use althing_transforms::Placement;
use futures::{StreamExt, stream};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{collections::BTreeMap, sync::Arc};

/// Maximum chunks per capsule that `explain` locates.
const CHUNKS_MAX: usize = 4_096;
/// Maximum members that `explain` queries concurrently.
const QUESTIONS_MAX: usize = 8;

/// This permission is required because placement inputs expose every member's labels.
const MEMBERS: &str = "members";

pub(super) fn operations(capsules: &Arc<Capsules>) -> Vec<Operation> {
    vec![
        Operation::query(
            api::CAPSULE_EXPLAIN,
            "Explains where a file is stored and why, and runs the decision again. Also requires sys/members.",
            on_sys("get").at("path"),
            |input: &ExplainInput| Ok(need("get", &rooted(&input.path))),
            with(capsules, explain),
        ).paths(&["path"])
        .example(json!({"path": "/photos/a.jpg"})),
        Operation::needing(
            api::PLACEMENT_TEST,
            "Runs an uploaded placement program on a page of files. Also requires sys/list and sys/members.",
            need("stage", ""),
            with(capsules, test),
        ).paths(&["prefix"])
        .example(json!({"image": "ab".repeat(32), "prefix": "/photos/"})),
    ]
}

/// One run of a placement program.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Run {
    /// The id of the program.
    pub program: String,
    /// The program's active image, or null if it had none.
    pub image: Option<String>,
    /// The program's output, or null if it produced none.
    pub decision: Option<Decision>,
    /// The selected members, or null if default placement applies.
    pub layout: Option<Layout>,
    /// Why placement fell back to the default.
    pub warning: Option<String>,
    /// The program's input. Null if it was too large to record or the caller may not see it.
    pub facts: Option<Facts>,
}

impl From<Placed> for Run {
    fn from(placed: Placed) -> Self {
        let Placed { program, image, decision, layout, warning, facts, .. } = placed;
        let facts = facts.as_ref().and_then(Recorded::open);
        let layout = layout.filter(|_| warning.is_none());
        Self { program, image, decision, layout, warning, facts }
    }
}

/// The capsule whose placement to explain.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ExplainInput {
    /// The capsule's path or UUID.
    pub path: String,
}

/// Where a capsule is stored, and why.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Explanation {
    /// The path.
    pub path: String,
    /// The members that should store the chunks.
    pub layout: Layout,
    /// False while chunks are still being moved to the layout's members.
    pub is_settled: bool,
    /// The recorded placement run. Null if no program placed this capsule.
    pub decided: Option<Run>,
    /// A replay of the recorded run with the same image and input. Null if no program placed this capsule.
    pub again: Option<Again>,
    /// What the active program would decide now. Null if the policy has no placement program.
    pub now: Option<Run>,
    /// The number of chunks checked, up to 4,096. Null if the chunk list is lost.
    pub chunks: Option<u64>,
    /// The members that store any of the checked chunks or did not respond.
    pub members: Vec<Keeper>,
}

/// The result of running a recorded decision again.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Again {
    /// Whether the replay matched the recorded decision. Null if the image could not run.
    pub is_same: Option<bool>,
    /// The replay's decision, if it succeeded.
    pub decision: Option<Decision>,
    /// The error, if the replay failed.
    pub failure: Option<String>,
}

/// The chunks of one capsule on one member.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Keeper {
    /// The id of the member.
    pub member: u64,
    /// The number of chunks in each form, like `copy` or `shard 1 of 2+1`. Null if the member is not responding.
    pub forms: Option<BTreeMap<String, u64>>,
}

async fn explain(
    capsules: Arc<Capsules>,
    context: Context,
    input: ExplainInput,
) -> Result<Explanation> {
    context.allow(&need(MEMBERS, "")).await?;
    let path = capsules.locate(&context, &input.path).await?;
    let found = capsules.open(&context, &path, false).await?;
    let (chunks, members) = keepers(&capsules, &found).await?;
    let reads = capsules.maintenance.reads.of_all_members(&capsules.store).await;
    let reads = reads.get(&found.record.details.id).copied();
    let explained = capsules.inspect(context.read, move |this, view| {
        let row = LayoutOverride::in_force(&this.keyring, view, &found.record)?;
        let chosen = row.layout().cloned();
        let is_settled = row.is_settled();
        let now = found.rule.policy.placement.as_ref().map(|Placement { program, args }| {
            let facts = facts(&found, reads, this.records.nodes(view)?, args.clone());
            let draw = row.draw(found.record.details.id);
            let image = this.decisions.placement_image(view, program);
            Result::<Run>::Ok(this.decisions.place(program, image, &facts, draw).into())
        });
        let now = now.transpose()?;
        let decided = row
            .placed
            .filter(Placed::has_program)
            .map(|placed| shown(placed.into(), &found, &context));
        Ok(Explanation {
            path: found.path,
            layout: this.records.fleet(view)?.resolve(chosen.as_ref()),
            is_settled,
            again: decided.as_ref().map(|run| again(&this.decisions, run)),
            decided,
            now,
            chunks,
            members,
        })
    });
    explained.await
}

fn facts(found: &Found, reads: Option<u32>, nodes: Vec<NodeFacts>, args: Labels) -> Facts {
    Facts { capsule: CapsuleFacts::of(&found.path, &found.record, reads.unwrap_or(0)), nodes, args }
}

/// Redacts `run` for the caller. Copies inherit their source's record, so the inputs and warning could leak the source
/// path or removed metadata.
fn shown(run: Run, found: &Found, context: &Context) -> Run {
    let is_known = |Facts { capsule, .. }: &Facts| {
        let metadata = &found.record.details.metadata;
        access::may(context, "get", &capsule.path)
            && capsule.labels.iter().all(|(name, value)| metadata.get(name) == Some(value))
    };
    if run.facts.as_ref().is_some_and(is_known) || access::may(context, "grant", "") {
        return run;
    }
    let warning = run.warning.map(|_| "the owner of the realm can see the reason".to_owned());
    Run { facts: None, warning, ..run }
}

/// Replays a recorded placement run and compares the decisions. Blocks.
fn again(decisions: &Decisions, run: &Run) -> Again {
    let answer = match (&run.image, &run.facts) {
        (None, _) => Err(Error::not_found("no image ran")),
        (_, None) => Err(Error::not_found(
            "the facts were too large for the record, or the caller may not see them",
        )),
        (Some(image), Some(facts)) => {
            image.parse().and_then(|image| decisions.ask_image(&image, facts))
        }
    };
    let is_same = answer.as_ref().ok().and_then(|answer| match (answer, &run.decision) {
        // There is no recorded decision to compare with if the image was missing at the time.
        (Ok(_), None) => None,
        (answer, recorded) => Some(answer.as_ref().ok() == recorded.as_ref()),
    });
    let answer = answer.flatten().map_err(|error| error.message);
    Again { is_same, failure: answer.as_ref().err().cloned(), decision: answer.ok() }
}

/// Queries all members for the copies and shards they store. Unlike `verify`, this does not read the data.
async fn keepers(capsules: &Arc<Capsules>, found: &Found) -> Result<(Option<u64>, Vec<Keeper>)> {
    let store = &capsules.store;
    let mut names = Vec::new();
    for link in &found.record.links {
        if names.len() < CHUNKS_MAX {
            let Ok(Some(leaves)) = store.leaves(*link).await else { return Ok((None, Vec::new())) };
            names.extend(leaves.iter().map(|leaf| leaf.name));
        }
    }
    names.truncate(CHUNKS_MAX);
    let mut members = store.placement()?.members;
    let names = &names;
    members.sort_unstable();
    let ask = |member| async move {
        Keeper { member, forms: store.forms_at(member, names).await.ok().map(count) }
    };
    let mut all: Vec<_> = stream::iter(members).map(ask).buffered(QUESTIONS_MAX).collect().await;
    all.retain(|keeper| keeper.forms.as_ref().is_none_or(|forms| !forms.is_empty()));
    Ok((Some(names.len() as u64), all))
}

fn count(forms: Vec<Vec<Form>>) -> BTreeMap<String, u64> {
    let mut counts = BTreeMap::new();
    for form in forms.into_iter().flatten() {
        let name = match form {
            Form::Copy => "copy".to_owned(),
            Form::Shard { stripe, index } => {
                format!("shard {} of {}+{}", u16::from(index) + 1, stripe.data, stripe.parity)
            }
        };
        *counts.entry(name).or_default() += 1;
    }
    counts
}

/// A placement program and the capsules to test it on.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TestInput {
    /// BLAKE3 of a placement program that was uploaded to this node.
    pub image: String,
    /// Only paths that begin with this text. For a folder, end it with a slash. Default: `/`.
    #[serde(default)]
    pub prefix: String,
    /// The program's arguments. Default: those in each capsule's policy.
    pub args: Option<Labels>,
    /// The `next` value of the previous page.
    pub after: Option<String>,
    /// The maximum number of files to return, up to 1,000. Default: 100.
    pub limit: Option<usize>,
}

/// The decisions for a page of capsules.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Forecasts {
    /// The capsules, sorted by path.
    pub capsules: Vec<Forecast>,
    /// The `after` value for the next page, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// The decision that a program would make for one capsule.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Forecast {
    /// The path.
    pub path: String,
    /// The size of the original, in bytes.
    pub size: u64,
    /// The current layout.
    pub before: Layout,
    /// The layout that a put would get, retaining current members where possible.
    pub after: Layout,
    /// The program's output, or null if it produced none.
    pub decision: Option<Decision>,
    /// Why placement would fall back to the default.
    pub warning: Option<String>,
}

async fn test(capsules: Arc<Capsules>, context: Context, input: TestInput) -> Result<Forecasts> {
    context.allow(&need(MEMBERS, "")).await?;
    let TestInput { image, prefix, args, after, limit } = input;
    let image = image.parse::<Hash>()?;
    let limit = Selection::limit(limit)?;
    Placement::check_args(args.as_ref().unwrap_or(&Labels::new()))?;
    let selection = Selection { prefix, after, limit, ..Selection::default() };
    let listing = capsules.list(&context, selection).await?;
    let reads = capsules.maintenance.reads.of_all_members(&capsules.store).await;
    let forecasts = capsules.inspect(context.read, move |this, view| {
        // A bad image is the caller's error, not a warning for each capsule.
        this.decisions.placement_program(&image)?;
        let nodes = this.records.nodes(view)?;
        let rooms = this.records.rooms(view)?;
        let mut all = Vec::new();
        for found in listing.capsules.iter().filter(|found| has_policy(&found.path)) {
            let own = || Some(found.rule.policy.placement.as_ref()?.args.clone());
            let args = args.clone().or_else(own).unwrap_or_default();
            let reads = reads.get(&found.record.details.id).copied();
            let facts = facts(found, reads, nodes.clone(), args);
            let row = LayoutOverride::in_force(&this.keyring, view, &found.record)?;
            let before = rooms.fleet.resolve(row.layout());
            let draw = Draw { old: Some(&before), ..row.draw(found.record.details.id) };
            let answer = this.decisions.ask_image(&image, &facts)?.map_err(|error| error.message);
            let after = answer.clone().and_then(|decision| draw.layout(&decision, &facts));
            all.push(Forecast {
                path: found.path.clone(),
                size: found.record.size(),
                before,
                decision: answer.ok(),
                warning: after.as_ref().err().cloned(),
                after: after.unwrap_or_else(|_| {
                    rooms.fleet.resolve(rooms.fallback(&row, &found.record).as_ref())
                }),
            });
        }
        Ok(Forecasts { capsules: all, next: listing.next })
    });
    forecasts.await
}
