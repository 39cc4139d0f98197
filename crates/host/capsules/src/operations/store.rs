//! Operations that fan out to every member's chunk store.

use super::{on_sys, with};
use crate::{
    Capsules, Checked, Collected, Drained, Health, Report,
    access::{may, need},
    api, path,
};
use althing_chunks::wire::Question;
use althing_operations::{Context, Nothing, Operation, RequiredGrant, Requirement};
use althing_protocol::{Result, SYS};
use althing_realm::Freshness;
use futures::{FutureExt, future::BoxFuture};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{collections::BTreeSet, sync::Arc, time::Duration};
use tokio::time::timeout;

/// The program name in grants for node-local actions.
const NODE: &str = "node";
/// Timeout for status reports. Short, so that an offline member does not stall the web UI.
const REPORT_WAIT: Duration = Duration::from_secs(3);

pub(super) fn operations(capsules: &Arc<Capsules>) -> Vec<Operation> {
    vec![
        Operation::needing(
            api::CAPSULE_STATUS,
            "Reports which members store files, and how complete their copies are.",
            need("status", ""),
            with(capsules, status),
        ),
        Operation::needing(
            api::CAPSULE_HEALTH,
            "Reports whether all files are intact, which ones are not, and the progress of repairs.",
            need("status", ""),
            with(capsules, health),
        ),
        Operation::local_action(
            api::CAPSULE_DRAIN,
            "Moves the data of a member to other members, for as long as it is called once a minute.",
            Requirement::new(NODE, "leave").remark("or sys/member_remove for another member"),
            |input: &DrainInput| match input.member {
                None => Ok(RequiredGrant::new(NODE, "leave")),
                Some(_) => Ok(RequiredGrant::new(SYS, "member_remove")),
            },
            with(capsules, drain),
        ),
        Operation::local_action(
            api::CAPSULE_VERIFY,
            "Makes every keeper read its chunks and replace damaged ones from other members.",
            on_sys("verify").at("prefix"),
            |input: &VerifyInput| Ok(need("verify", &path::rooted(&input.prefix))),
            with(capsules, verify),
        )
        .paths(&["prefix"]),
        Operation::needing(
            api::CAPSULE_GC,
            "Makes every member delete the chunks that are not used by any file or saved snapshot.",
            need("gc", ""),
            with(capsules, collect),
        ),
    ]
}

/// The responses of all members that support capsules.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "{T}Answers")]
pub struct Answers<T> {
    /// The responses, sorted by member id.
    pub members: Vec<Answer<T>>,
}

/// One member's response or error.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "{T}Answer")]
pub struct Answer<T> {
    /// The member's id.
    pub member: u64,
    /// The response, or null on error.
    pub answer: Option<T>,
    /// The error, if the request failed.
    pub error: Option<String>,
}

/// Sends a request to all members, including this node even if its label is not yet published.
async fn ask_all<T: DeserializeOwned>(
    capsules: &Capsules,
    question: Question,
    wait: Duration,
    own: BoxFuture<'_, Result<T>>,
) -> Result<Answers<T>> {
    capsules.keyring.check_is_member()?;
    let mut members = BTreeSet::from_iter(capsules.store.placement()?.members);
    members.insert(capsules.realm.me());
    let waits = members.into_iter().map(|member| (member, wait)).collect();
    let answers = capsules.store.ask_within(waits, question, own).await;
    let members = answers.into_iter().map(|(member, answer)| match answer {
        Ok(answer) => Answer { member, answer: Some(answer), error: None },
        Err(error) => Answer { member, answer: None, error: Some(error.message) },
    });
    Ok(Answers { members: members.collect() })
}

async fn status(capsules: Arc<Capsules>, context: Context, _: Nothing) -> Result<Answers<Report>> {
    // Best effort: stale trash statistics are better than no report from an unhealthy realm.
    let _ = timeout(REPORT_WAIT, capsules.trash.fill(Freshness::Local)).await;
    let index = capsules.realm.view(context.read).await?.applied().index;
    ask_all(&capsules, Question::Report { index }, REPORT_WAIT, capsules.report_at(index).boxed())
        .await
}

async fn health(capsules: Arc<Capsules>, context: Context, _: Nothing) -> Result<Health> {
    let has_names = may_name_files(&capsules, &context, context.read).await;
    let mut health = capsules.health(context.read).await?;
    hide_paths(&mut health, |path| has_names && may(&context, "get", path));
    Ok(health)
}

/// Whether a report may have paths at all. Until the trash has caught up, the old versions of a file that was just
/// hidden go by their old name, which only readers of the log may learn.
async fn may_name_files(capsules: &Capsules, context: &Context, read: Freshness) -> bool {
    let caught_up = timeout(REPORT_WAIT, capsules.trash.catch_up(read)).await;
    matches!(caught_up, Ok(Ok(()))) || may(context, "log_read", "")
}

fn hide_paths(health: &mut Health, is_shown: impl Fn(&str) -> bool) {
    for affected in [&mut health.degraded, &mut health.being_repaired, &mut health.lost] {
        affected.paths.retain(|path| is_shown(path));
    }
    for warning in health.warnings.iter_mut().filter(|it| !is_shown(&it.path)) {
        warning.path.clear();
    }
}

/// The member to drain before it is removed.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DrainInput {
    /// The member's id. Default: this node.
    pub member: Option<u64>,
}

async fn drain(capsules: Arc<Capsules>, context: Context, input: DrainInput) -> Result<Drained> {
    capsules.keyring.check_is_member()?;
    let member = input.member.unwrap_or_else(|| capsules.realm.me());
    capsules.records.mark_leaving(member).await?;
    let has_names = may_name_files(&capsules, &context, Freshness::Linearizable).await;
    let mut drained =
        capsules.maintenance.survey_members(Freshness::Linearizable, Some(member)).await?;
    hide_paths(&mut drained.health, |path| has_names && may(&context, "get", path));
    Ok(drained)
}

/// The capsules to check.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct VerifyInput {
    /// A capsule or a folder. Default: all capsules.
    #[serde(default)]
    pub prefix: String,
}

async fn verify(
    capsules: Arc<Capsules>,
    context: Context,
    input: VerifyInput,
) -> Result<Answers<Checked>> {
    let prefix = path::prefix(&input.prefix)?;
    let has_names = may_name_files(&capsules, &context, Freshness::Linearizable).await;
    let own = capsules.maintenance.repair.verify(&prefix, None).boxed();
    let question = Question::Verify { prefix: prefix.clone() };
    let mut answers = ask_all(&capsules, question, Duration::MAX, own).await?;
    let privacy = capsules.realm.privacy()?;
    // Callers who can read the log already see every path, and owners need the paths to restore files from a backup.
    let is_known =
        |path: &String| !privacy.is_closed(&context, path) || may(&context, "log_read", "");
    for checked in answers.members.iter_mut().filter_map(|member| member.answer.as_mut()) {
        checked.damaged_paths.retain(|path| has_names && is_known(path));
    }
    Ok(answers)
}

async fn collect(capsules: Arc<Capsules>, _: Context, _: Nothing) -> Result<Answers<Collected>> {
    let own = capsules.maintenance.collector.collect().boxed();
    let mut answers = ask_all(&capsules, Question::Collect, Duration::MAX, own).await?;
    // Skipped members collect their own garbage when they come back online.
    let fleet = capsules.inspect(Freshness::Local, |this, view| this.records.fleet(view)).await?;
    let silent = capsules.realm.silences().await?;
    answers
        .members
        .retain(|it| !(fleet.may_pass_over(it.member) && silent.contains_key(&it.member)));
    Ok(answers)
}
