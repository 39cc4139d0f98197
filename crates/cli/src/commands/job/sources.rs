//! The capsules that `althing job map` works on, and the request for each of them.

use super::follow::Follower;
use crate::{commands::capsule::select::folder, output::counted};
use althing_capsules::{
    limits::PAGE_ITEMS_MAX, operations::capsule::CapsulePage, path::is_reserved,
};
use althing_operations::jobs::{DispatchInput, JobRefusal, JobWork, JobsChanged, ShownJob};
use althing_protocol::{Error, Kind, Result, limits::BATCH_PAYLOADS_MAX};
use serde_json::{Value, json};
use std::collections::{HashMap, VecDeque};

/// One version of a capsule.
pub(super) struct Source {
    pub path: String,
    /// A hash would not do: if a file changes and changes back, its result is out of date.
    revision: u64,
}

/// The same work for each capsule of a folder.
pub(super) struct Mapping {
    pub group: String,
    work: JobWork,
    /// Both folders end with a slash.
    over: String,
    to: String,
    /// The hash of everything that decides the results, without the inputs.
    recipe: String,
}

impl Mapping {
    pub(super) fn new(work: JobWork, over: &str, to: &str, group: Option<String>) -> Result<Self> {
        let (over, to) = (folder(over.trim_end_matches('/')), folder(to.trim_end_matches('/')));
        if over == to {
            return Err(Error::invalid(format!(
                "--to {to}: is the folder of --over, so the next run would take results for inputs; \
                 name another folder, like {to}results"
            )));
        }
        let recipe = digest(json!([work.job_type, work.arguments, work.requires, over, to]));
        let name = work.job_type.rsplit('/').next().unwrap_or_default();
        let group = group.unwrap_or_else(|| format!("{name:.40}-{recipe:.8}"));
        Ok(Self { group, work, over, to, recipe })
    }

    /// The capsules to work on. With `endings`, only the capsules whose names end so, in any case.
    pub(super) async fn sources(
        &self,
        follower: &Follower<'_>,
        endings: &[String],
    ) -> Result<VecDeque<Source>> {
        let endings = Vec::from_iter(endings.iter().map(|ending| ending.to_lowercase()));
        let mut input = json!({ "prefix": self.over, "recursive": true, "limit": PAGE_ITEMS_MAX });
        let mut sources = VecDeque::new();
        loop {
            let page: CapsulePage = follower.ask("query:capsule.list.v1", input.clone()).await?;
            let taken = page.capsules.into_iter().filter(|one| self.takes(&one.path, &endings));
            sources.extend(taken.map(|one| Source { path: one.path, revision: one.revision }));
            follower.bar.say(&format!("found {}", counted(sources.len() as u64, "capsule")));
            let Some(next) = page.next else { break };
            input["after"] = next.into();
        }
        if sources.is_empty() {
            let such = if endings.is_empty() { "" } else { " with such an ending" };
            return Err(Error::not_found(format!(
                "folder {}: has no capsules{such}; `althing capsule list` shows the realm's folders",
                self.over
            )));
        }
        Ok(sources)
    }

    /// Cancels the open jobs for former versions of `sources`: such a job could end last, and
    /// overwrite the new result. Gives the other open jobs of the group.
    pub(super) async fn cancel_outdated(
        &self,
        follower: &Follower<'_>,
        sources: &VecDeque<Source>,
    ) -> Result<Vec<u64>> {
        let revisions: HashMap<_, _> =
            sources.iter().map(|one| (&one.path, one.revision)).collect();
        let (mut outdated, mut others) = (Vec::new(), Vec::new());
        let sort = |ShownJob { id, state, work, requested, .. }| {
            let is_same_work = (&work.job_type, &work.arguments, &work.places)
                == (&self.work.job_type, &self.work.arguments, &self.work.places);
            match &work.inputs[..] {
                _ if !state.is_open() => {}
                [path] if is_same_work && revisions.get(path) > Some(&requested) => {
                    outdated.push(id)
                }
                _ => others.push(id),
            }
        };
        follower.each(&self.group, None, sort).await?;
        for ids in outdated.chunks(BATCH_PAYLOADS_MAX) {
            let JobsChanged { refused, .. } =
                follower.ask("action:jobs.cancel_many.v1", json!({ "ids": ids })).await?;
            // A job that has ended meanwhile does no harm.
            let mut errors = refused.iter().map(JobRefusal::error);
            if let Some(error) = errors.find(|e| !matches!(e.kind, Kind::Conflict | Kind::NotFound))
            {
                return Err(error);
            }
        }
        Ok(others)
    }

    fn takes(&self, path: &str, endings: &[String]) -> bool {
        let is_result = self.to.starts_with(&self.over) && path.starts_with(&self.to);
        // Clients of S3 mark a folder by an empty capsule whose path ends with a slash.
        if is_result || is_reserved(path) || path.ends_with('/') {
            return false;
        }
        let path = path.to_lowercase();
        endings.is_empty() || endings.iter().any(|ending| path.ends_with(ending))
    }

    pub(super) fn request(&self, Source { path, revision }: &Source) -> DispatchInput {
        let below = path.strip_prefix(&self.over).and_then(|rest| rest.rsplit_once('/'));
        let folder = below.map(|(folder, _)| folder.to_owned());
        DispatchInput {
            work: JobWork { inputs: vec![path.clone()], folder, ..self.work.clone() },
            idempotency_key: Some(digest(json!([self.recipe, self.group, path, revision]))),
            group: Some(self.group.clone()),
            ..DispatchInput::default()
        }
    }
}

/// 128 bits, whatever the order of the fields.
fn digest(mut value: Value) -> String {
    value.sort_all_objects();
    blake3::hash(value.to_string().as_bytes()).to_hex()[..32].to_owned()
}
