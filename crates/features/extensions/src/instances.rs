//! Where an extension runs and its health, according to the realm's state.

use crate::{
    Lag, Manifest, State,
    http::outage::Outage,
    placement::{Duty, lease_name, suits},
    record::{Progress, Record},
};
use althing_context::lease;
use althing_protocol::{Result, v1};
use althing_realm::View;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An extension on one member.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct InstanceShown {
    /// The id of the member.
    pub member: u64,
    /// The state that the member last reported.
    pub state: State,
    /// If it is failing, the reason.
    pub trouble: Option<String>,
    /// Events that it has skipped since the last reload.
    pub skipped: u64,
    /// The limit that it has exceeded since the last reload, like "30 notices an hour".
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub flood: Option<String>,
    /// How far behind the instance is. Only set by `query:extension.list.v1`, and only if the member responds.
    pub lag: Option<Lag>,
}

/// Returns an extension's overall state and error, and the instances they derive from. Blocks.
pub(crate) fn of(
    view: &View,
    members: &[v1::Member],
    record: &Record,
) -> Result<(State, Option<String>, Vec<InstanceShown>)> {
    let Some(manifest) = record.active.as_ref().map(|active| &active.manifest) else {
        return Ok((State::Waiting, None, Vec::new()));
    };
    let mut outages = Outage::all(view, &manifest.name)?;
    outages
        .retain(|it| it.run == record.run && members.iter().any(|member| member.id == it.member));
    let outage = outages
        .first()
        .map(|it| format!("member {} cannot load the app: {}", it.member, it.reason));
    if record.only_serves() {
        let state = match outage {
            _ if record.is_disabled => State::Disabled,
            Some(_) => State::Failing,
            None => State::Running,
        };
        let serving = |member: &v1::Member| {
            let trouble =
                outages.iter().find(|it| it.member == member.id).map(|it| it.reason.clone());
            let progress = Progress { run: record.run, trouble, ..Progress::default() };
            InstanceShown::of(record, member.id, Some(progress))
        };
        return Ok((state, outage, members.iter().map(serving).collect()));
    }
    let suitable: Vec<_> = members.iter().filter(|it| suits(&manifest.placement, it)).collect();
    let words = words(view, manifest, &suitable)?.into_iter();
    let instances =
        Vec::from_iter(words.map(|(member, word)| InstanceShown::of(record, member, word)));
    let trouble = instances.iter().find_map(|instance| instance.trouble.clone());
    let trouble = trouble.or_else(|| obstacle(&suitable)).or(outage);
    let state = match trouble {
        _ if record.is_disabled => State::Disabled,
        Some(_) => State::Failing,
        None if instances.iter().any(|it| it.state == State::Running) => State::Running,
        None => State::Starting,
    };
    Ok((state, trouble.filter(|_| state == State::Failing), instances))
}

/// The members that run the extension, each with its last progress. Blocks.
fn words(
    view: &View,
    manifest: &Manifest,
    suitable: &[&v1::Member],
) -> Result<Vec<(u64, Option<Progress>)>> {
    let name = &manifest.name;
    let shared = Progress::shared(view, name)?.map(|(_, progress)| progress);
    Ok(match Duty::of(manifest) {
        Duty::Leader => Vec::from_iter(shared.map(|progress| (progress.member, Some(progress)))),
        Duty::Single => {
            let holder = lease::find(view, &lease_name(name))?.map(|lease| lease.holder);
            let holder = suitable.iter().find(|member| Some(&member.key) == holder.as_ref());
            Vec::from_iter(holder.map(|it| (it.id, shared.filter(|word| word.member == it.id))))
        }
        Duty::Each => {
            let mut own = Progress::of_members(view, name)?;
            suitable.iter().map(|it| (it.id, own.remove(&it.id).map(|(_, word)| word))).collect()
        }
    })
}

/// The reason why no member can start the extension.
fn obstacle(suitable: &[&v1::Member]) -> Option<String> {
    suitable.is_empty().then(|| {
        "placement: no member has the labels that the extension requires; add them to node.labels in the \
         configuration of a member"
            .into()
    })
}

impl InstanceShown {
    fn of(record: &Record, member: u64, progress: Option<Progress>) -> Self {
        let progress = progress.filter(|progress| progress.run == record.run);
        let state = match &progress {
            None => State::Starting,
            Some(_) if record.is_disabled => State::Disabled,
            Some(Progress { trouble: None, .. }) => State::Running,
            Some(_) => State::Failing,
        };
        let Progress { trouble, skipped, flood, .. } = progress.unwrap_or_default();
        Self { member, state, trouble, skipped, flood, lag: None }
    }
}
