//! Selects the input capsules for `althing job map` and builds their job requests.

use super::{catalogue, follow::Follower};
use crate::{commands::capsule::select::stat, prelude::*};
use althing_capsules::{
    FolderPath,
    api::{CAPSULE_LIST, ListInput},
    limits::PAGE_ITEMS_MAX,
    path::is_reserved,
};
use althing_operations::{
    api::JOBS_CANCEL_MANY,
    jobs::{DispatchInput, IdsInput, JobRefusal, JobWork, ShownJob},
};
use althing_protocol::{jobs::package_path, limits::BATCH_PAYLOADS_MAX};
use std::{
    collections::{HashMap, VecDeque},
    iter,
};

/// One version of a capsule.
pub(super) struct Source {
    pub path: String,
    /// A revision rather than a content hash, because reverting a file also leaves its result stale.
    pub revision: u64,
}

/// Identifies a task's package. Host commands use the default value.
#[derive(Default)]
pub(super) struct Code {
    hash: Option<String>,
    revision: u64,
}

impl Code {
    pub(super) async fn of(out: Output, remote: &Remote, name: &str) -> Result<Self> {
        let types = catalogue::ask(remote).await?.output.types;
        if !name.starts_with('/') && !types.iter().any(|one| one.name == name && one.kind == "task")
        {
            return Ok(Self::default());
        }
        let path = package_path(name);
        let found = none_if(&[Kind::Denied, Kind::NotFound], stat(remote, &path).await)?;
        let code = found.map(|it| Self { hash: it.capsule.hash, revision: it.capsule.revision });
        let code = code.unwrap_or_default();
        if code.hash.is_none() {
            out.note(&format!(
                "map cannot read {path}, so it does not notice new code; after an install, name a \
                 new --group"
            ));
        }
        Ok(code)
    }
}

/// A job template applied to each capsule in a folder.
pub(super) struct Mapping {
    pub group: String,
    work: JobWork,
    code: Code,
    /// The inputs that every job has after its own.
    fixed: Vec<Source>,
    over: FolderPath,
    to: FolderPath,
    /// Hash of all parameters that affect the results, excluding the inputs and the code.
    recipe: String,
}

impl Mapping {
    pub(super) fn new(
        work: JobWork,
        code: Code,
        fixed: Vec<Source>,
        over: &str,
        to: &str,
        group: Option<String>,
    ) -> Result<Self> {
        let over = FolderPath::trimmed(over);
        let to = FolderPath::trimmed(to);
        if over == to {
            return Err(Error::invalid(format!(
                "--to {to}: is the folder of --over, so the next run would treat results as inputs; \
                 name another folder, like {to}results"
            )));
        }
        let recipe = digest(json!([work.job_type, work.arguments, work.requires, *over, *to]));
        let name = work.job_type.rsplit('/').next().unwrap_or_default();
        let group = group.unwrap_or_else(|| format!("{name:.40}-{recipe:.8}"));
        Ok(Self { group, work, code, fixed, over, to, recipe })
    }

    /// Lists the capsules to process, optionally filtered by case-insensitive suffix.
    pub(super) async fn sources(
        &self,
        follower: &Follower<'_>,
        endings: &[String],
    ) -> Result<VecDeque<Source>> {
        let endings: Vec<_> = endings.iter().map(|ending| ending.to_lowercase()).collect();
        let prefix = self.over.to_string();
        let limit = Some(PAGE_ITEMS_MAX);
        let mut input = ListInput { prefix, recursive: true, after: None, limit };
        let mut sources = VecDeque::new();
        loop {
            let page = follower.ask(CAPSULE_LIST, &input).await?.output;
            let taken = page.capsules.into_iter().filter(|one| self.takes(&one.path, &endings));
            sources.extend(taken.map(|one| Source { path: one.path, revision: one.revision }));
            follower.bar.say(&format!("found {}", counted(sources.len() as u64, "file")));
            let Some(next) = page.next else { break };
            input.after = Some(next);
        }
        if sources.is_empty() {
            let such = if endings.is_empty() { "" } else { " with such an ending" };
            return Err(Error::not_found(format!(
                "folder {}: has no files{such}; `althing file list` shows the realm's folders",
                self.over
            )));
        }
        Ok(sources)
    }

    /// Cancels the open jobs for older versions of `sources`, the code or the fixed inputs, which could finish last and
    /// overwrite the new result. Returns the group's other open jobs.
    pub(super) async fn cancel_outdated(
        &self,
        follower: &Follower<'_>,
        sources: &VecDeque<Source>,
    ) -> Result<Vec<u64>> {
        let sources: HashMap<_, _> = sources.iter().map(|one| (&one.path, one)).collect();
        let mut outdated = Vec::new();
        let mut others = Vec::new();
        let shared_revision =
            self.fixed.iter().map(|one| one.revision).fold(self.code.revision, u64::max);
        let sort = |ShownJob { id, state, work, requested, idempotency_key, .. }| {
            let is_newer = |source: &&Source| {
                let has_changed = source.revision.max(shared_revision) > requested
                    || work.inputs.len() != 1 + self.fixed.len();
                has_changed && idempotency_key != Some(self.key(source))
            };
            let is_same_work = (&work.job_type, &work.arguments, &work.places)
                == (&self.work.job_type, &self.work.arguments, &self.work.places);
            match &work.inputs[..] {
                _ if !state.is_open() => {}
                [_, _, ..] if self.fixed.is_empty() => others.push(id),
                [path, ..] if is_same_work && sources.get(path).is_some_and(is_newer) => {
                    outdated.push(id)
                }
                _ => others.push(id),
            }
        };
        follower.each(&self.group, None, sort).await?;
        for ids in outdated.chunks(BATCH_PAYLOADS_MAX) {
            let changed = follower.ask(JOBS_CANCEL_MANY, &IdsInput { ids: ids.into() }).await?;
            // Ignore jobs that finished in the meantime.
            let mut errors = changed.refused.iter().map(JobRefusal::error);
            if let Some(error) = errors.find(|e| !matches!(e.kind, Kind::Conflict | Kind::NotFound))
            {
                return Err(error);
            }
        }
        Ok(others)
    }

    fn takes(&self, path: &str, endings: &[String]) -> bool {
        let is_result = self.over.contains(&self.to) && self.to.contains(path);
        let is_fixed = self.fixed.iter().any(|one| one.path == path);
        // Paths ending in a slash are folder markers created by S3 clients.
        if is_result || is_fixed || is_reserved(path) || path.ends_with('/') {
            return false;
        }
        let path = path.to_lowercase();
        endings.is_empty() || endings.iter().any(|ending| path.ends_with(ending))
    }

    fn key(&self, Source { path, revision }: &Source) -> String {
        let own = json!([self.recipe, self.code.hash, self.group, path, revision]);
        // The realm stores these keys. If their form changed, finished jobs would run again.
        self.fixed.iter().fold(digest(own), |key, one| digest(json!([key, one.path, one.revision])))
    }

    pub(super) fn request(&self, source: &Source) -> DispatchInput {
        let path = &source.path;
        let below = path.strip_prefix(&*self.over).and_then(|rest| rest.rsplit_once('/'));
        let folder = below.map(|(folder, _)| folder.to_owned());
        let inputs = iter::once(source).chain(&self.fixed).map(|one| one.path.clone()).collect();
        DispatchInput {
            work: JobWork { inputs, folder, ..self.work.clone() },
            idempotency_key: Some(self.key(source)),
            group: Some(self.group.clone()),
            ..DispatchInput::default()
        }
    }
}

/// Computes a 128-bit hash that is independent of field order.
fn digest(mut value: Value) -> String {
    value.sort_all_objects();
    blake3::hash(value.to_string().as_bytes()).to_hex()[..32].to_owned()
}
