//! Resolves a manifest's operations to grants, and describes grants for display.
//!
//! The owner approves grants, not operations, because one grant allows more operations than a manifest lists.

mod house;
mod outside;

pub(crate) use house::DEMAND;

use crate::{
    Manifest, Request,
    fence::{self, NODE},
    letter::Interests,
    limits::PERMITS_MAX,
    topic, uploads_folder,
};
use althing_capsules::path::{self, SCRATCH};
use althing_operations::{Operation, Registry, Requirement, Scope, text::steers};
use althing_outbound::http::place;
use althing_protocol::{
    ACTOR, Error, ProgramId, RequiredGrant, Result, SYS, is_prefix, jobs, limits::METHOD_BYTES_MAX,
    prefix, v1,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// A grant without its subject.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Permit {
    /// The program, like `sys`.
    pub program: String,
    /// The method, like `put`. Separate several with `|`.
    pub method: String,
    /// The grant applies at this path and below it. Default: everywhere.
    #[serde(default)]
    pub prefix: String,
    /// Whether the grant is for the application's contract, rather than for its extension.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub for_contract: bool,
}

/// A manifest's permission request, resolved to grants.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct GrantRequest {
    pub(crate) reason: String,
    pub(crate) permits: BTreeSet<Permit>,
}

impl Permit {
    fn new(program: &str, method: &str, prefix: &str) -> Self {
        Self {
            program: program.into(),
            method: method.into(),
            prefix: prefix.into(),
            for_contract: false,
        }
    }

    fn for_jobs() -> Self {
        Self::new(SYS, jobs::CLAIM, "")
    }

    pub(crate) fn of(grant: &v1::Grant) -> Self {
        let permit =
            Self::new(&grant.program, &grant.method, &String::from_utf8_lossy(&grant.prefix));
        Self { for_contract: grant.subject.starts_with("program:"), ..permit }
    }

    fn of_need(need: &RequiredGrant) -> Self {
        Self::new(&need.program, &need.method, &String::from_utf8_lossy(&need.path))
    }

    pub(crate) fn need(&self) -> RequiredGrant {
        RequiredGrant::new(&self.program, &self.method).at(self.prefix.as_str())
    }

    pub(crate) fn covers(&self, need: &RequiredGrant) -> bool {
        let reaches = |need: &RequiredGrant| is_prefix(self.prefix.as_bytes(), &need.path);
        (self.program == "*" || self.program == need.program)
            && self.method.split('|').any(|method| method == "*" || method == need.method)
            && (reaches(need) || place::wider(need).iter().any(reaches))
    }

    /// Whether this gives its holder all that `other` gives the same holder.
    pub(crate) fn includes(&self, other: &Self) -> bool {
        self.for_contract == other.for_contract && self.covers(&other.need())
    }

    /// Splits this into one permit per method, so each can be revoked separately. OCR and mail parsing also get upload
    /// access, for large files.
    pub(crate) fn singles(&self) -> Vec<Self> {
        let singles =
            self.method.split('|').map(|method| Self::new(&self.program, method, &self.prefix));
        let reads_files =
            ["ocr", "mail_parse"].iter().any(|it| self.covers(&RequiredGrant::new(NODE, *it)));
        let uploads = reads_files.then(|| Self::new(SYS, "seal", SCRATCH));
        singles.chain(uploads).map(|it| Self { for_contract: self.for_contract, ..it }).collect()
    }

    /// Rejects a single-method permit that is unusable or could mislead the owner.
    pub(crate) fn check(&self) -> Result<()> {
        let methods = "The methods for the tree are get, list, put and delete";
        // Only the node uses this one, for the job types of the manifest.
        if *self == Self::for_jobs() {
            return Ok(());
        }
        fence::check(&self.need())
            .map_err(|it| Error::invalid(format!("{}. {methods}", it.message)))?;
        ProgramId::new(&self.program)?;
        let is_method = (1..=METHOD_BYTES_MAX).contains(&self.method.len())
            && self.method.bytes().all(|byte| byte.is_ascii_graphic());
        if !is_method || self.prefix.contains(steers) {
            return Err(Error::invalid(format!(
                "grant {:?} at {:?}: is malformed; use a method like put and a path like /notes",
                self.method, self.prefix
            )));
        }
        outside::check_place(self)
    }

    /// The verb and object that describe this permit.
    fn phrase(&self) -> (&str, String) {
        if let Some(phrase) = outside::phrase(self).or_else(|| house::phrase(self)) {
            return phrase;
        }
        let Self { program, method, prefix, .. } = self;
        let place = match prefix.as_str() {
            "" | "/" => "in the whole realm".to_owned(),
            _ => format!("under {prefix}"),
        };
        let everything = format!("everything {place}");
        let originals = format!("originals {place}, bypassing their transforms");
        match (program.as_str(), method.as_str()) {
            (SYS, "get") => ("read", everything),
            (SYS, "put") => ("write", everything),
            (SYS, "list" | "delete") => (method, everything),
            (SYS, "get_raw") => ("read", originals),
            (SYS, "put_raw") => ("write", originals),
            (SYS, "seal") if prefix == SCRATCH => {
                ("send", "large files to the node's readers".into())
            }
            (SYS, "log_read") => ("read", "the whole log, with every key and value".into()),
            (SYS, "status") => ("see", "the state of the machines".into()),
            (SYS, "programs") => ("see", "the programs and extensions".into()),
            (SYS, "members" | "grants" | "sessions") => {
                ("see", format!("the {method} of the realm"))
            }
            (SYS, jobs::REQUEST) => match prefix.chars().next() {
                None => (
                    "start",
                    "jobs of every type, which may write and delete in the whole realm".into(),
                ),
                Some('/') => ("let", format!("its jobs write and delete {place}")),
                Some(_) => ("start", format!("jobs of the type {prefix}")),
            },
            (SYS, jobs::READ) => ("see", "all jobs, with their arguments, answers and logs".into()),
            (SYS, jobs::CLAIM) => ("run", "the jobs of the types that its manifest lists".into()),
            (SYS, jobs::CANCEL) => ("cancel", "its own jobs".into()),
            (SYS, jobs::RETRY) => ("retry", "its own jobs".into()),
            (NODE, "ocr") => ("use", "text recognition (OCR)".into()),
            (NODE, "operation_list") => ("see", "the list of operations".into()),
            (ACTOR, _) => ("use", format!("{method} on actors {place}")),
            (_, "events") => ("hear", format!("all events of the program {program}")),
            (_, "*") => ("use", format!("every method of {program} {place}")),
            _ => ("use", format!("{program}/{method} {place}")),
        }
    }
}

/// Describes the permits, like "read and write everything under /notes".
pub(crate) fn words<'a>(permits: impl IntoIterator<Item = &'a Permit>) -> Vec<String> {
    let (of_contract, own): (Vec<_>, Vec<_>) = permits.into_iter().partition(|it| it.for_contract);
    let of_contract = deeds(of_contract).into_iter().map(|deed| format!("let its contract {deed}"));
    deeds(own).into_iter().chain(of_contract).collect()
}

fn deeds(permits: Vec<&Permit>) -> Vec<String> {
    let mut by_object: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
    let (requests, others): (Vec<_>, Vec<_>) =
        permits.into_iter().partition(|it| outside::is_request(it));
    for (deed, object) in others.into_iter().map(Permit::phrase) {
        by_object.entry(object).or_default().insert(deed);
    }
    let sentence = |(mut object, deeds): (String, BTreeSet<&str>)| {
        // Listing reveals more than names.
        if deeds.contains("list") && !deeds.contains("read") {
            object += ", and see plain values and metadata there";
        }
        format!("{} {object}", listed(deeds))
    };
    let others = by_object.into_iter().map(sentence);
    outside::words_for_requests(&requests).into_iter().chain(others).collect()
}

/// Joins words in the form `a, b and c`.
fn listed(words: impl IntoIterator<Item = impl Into<String>>) -> String {
    let mut words: Vec<String> = words.into_iter().map(Into::into).collect();
    let last = words.pop().unwrap_or_default();
    if words.is_empty() { last } else { format!("{} and {last}", words.join(", ")) }
}

fn of_request(request: &Request, name: &str, registry: &Registry) -> Result<GrantRequest> {
    let types = request.job_types.iter().try_for_each(|name| fence::check_job_type(name));
    types.map_err(|error| Error::invalid(format!("manifest: {}", error.message)))?;
    let path = request.path.as_deref().map(prefix::read).transpose();
    let request = &Request { path: path.map_err(|it| it.at("manifest"))?, ..request.clone() };
    let mut permits = BTreeSet::new();
    for pattern in &request.operations {
        permits.extend(of_pattern(pattern, request, name, registry).map_err(|error| {
            Error::invalid(format!("manifest: grants for {pattern:?}: {}", error.message))
        })?);
    }
    outside::check_is_used(request, &permits)?;
    Ok(GrantRequest { reason: request.reason.clone(), permits })
}

/// The requests of an application's contract, including that for the jobs of its extension and of its `tasks`.
fn of_contract(
    manifest: &Manifest,
    tasks: &[String],
    registry: &Registry,
) -> Result<Vec<GrantRequest>> {
    let Some(contract) = &manifest.contract else { return Ok(Vec::new()) };
    let listed =
        contract.grants.iter().map(|request| of_request(request, &manifest.name, registry));
    let mut all = listed.collect::<Result<Vec<_>>>()?;
    let own_jobs =
        manifest.jobs.iter().chain(tasks).map(|name| Permit::new(SYS, jobs::REQUEST, name));
    all.push(GrantRequest { reason: "To start its own jobs.".into(), permits: own_jobs.collect() });
    all.retain(|request| !request.permits.is_empty());
    for request in &mut all {
        request.permits =
            request.permits.iter().map(|it| Permit { for_contract: true, ..it.clone() }).collect();
    }
    Ok(all)
}

/// Resolves all requests of `manifest`, including the grants for its events. `tasks` are those of its package.
pub(crate) fn resolve(
    manifest: &Manifest,
    tasks: &[String],
    registry: &Registry,
) -> Result<Vec<GrantRequest>> {
    let listed =
        manifest.grants.iter().map(|request| of_request(request, &manifest.name, registry));
    let mut all = listed.collect::<Result<Vec<_>>>()?;
    let topics = manifest.topics.iter().try_for_each(|name| topic::check_subscription(name));
    topics.map_err(|error| error.at("manifest"))?;
    let of_paths = manifest.events.iter().map(|path| (Permit::new(SYS, "list", path), "changes"));
    let of_topics = manifest
        .topics
        .iter()
        .map(|name| (Permit::of_need(&topic::subscribe_need(name)), "events"));
    let readings = Interests::of(manifest).readings;
    let of_readings = readings.iter().map(|key| (Permit::new(SYS, "list", key), "readings"));
    for (permit, news) in of_paths.chain(of_topics).chain(of_readings) {
        if !all.iter().flat_map(|asked| &asked.permits).any(|asked| asked.covers(&permit.need())) {
            permit.check()?;
            all.push(GrantRequest {
                reason: format!("To hear of {news}."),
                permits: [permit].into(),
            });
        }
    }
    if !manifest.jobs.is_empty() {
        all.push(GrantRequest {
            reason: "To run jobs.".into(),
            permits: [Permit::for_jobs()].into(),
        });
    }
    if manifest.http.as_ref().is_some_and(|http| http.uploads) {
        let folder = uploads_folder(&manifest.name);
        let permits = ["get", "put"].map(|method| Permit::new(SYS, method, &folder)).into();
        all.push(GrantRequest {
            reason: "To keep and show what its visitors upload.".into(),
            permits,
        });
    }
    all.extend(of_contract(manifest, tasks, registry)?);
    if all.iter().map(|asked| asked.permits.len()).sum::<usize>() > PERMITS_MAX {
        return Err(Error::invalid(format!(
            "manifest: adds up to more than {PERMITS_MAX} grants; ask for fewer"
        )));
    }
    Ok(all)
}

/// Resolves an operation pattern to permits. Skips operations that cannot be granted, unless none would remain.
fn of_pattern(
    pattern: &str,
    request: &Request,
    name: &str,
    registry: &Registry,
) -> Result<Vec<Permit>> {
    let Some(start) = pattern.strip_suffix('*') else {
        return of_operation(registry.resolve(pattern)?, request, name);
    };
    let matching =
        registry.operations().filter(|operation| operation.descriptor().name.starts_with(start));
    // Wildcards in manifests that predate jobs must not gain job permissions.
    let means_jobs = start.contains(":jobs") || !request.job_types.is_empty();
    let matching =
        matching.filter(|operation| means_jobs || !operation.descriptor().name.contains(":jobs."));
    let of_meant = |operation: &Operation| match of_operation(operation, request, name) {
        Ok(permits) if !outside::is_meant(start, &operation.descriptor().name, &permits) => None,
        result => Some(result),
    };
    let results: Vec<_> = matching.filter_map(of_meant).collect();
    if results.iter().any(Result::is_ok) {
        return Ok(results.into_iter().flatten().flatten().collect());
    }
    let unknown =
        || Err(Error::invalid("no operation has this name; `althing ops list` lists them"));
    results.into_iter().next().unwrap_or_else(unknown)
}

fn of_operation(operation: &Operation, request: &Request, name: &str) -> Result<Vec<Permit>> {
    let permits = outside::of(operation, request, name)
        .or_else(|| house::of(operation, request))
        .unwrap_or_else(|| of_grant(operation.requirement(), request))?;
    permits.iter().try_for_each(Permit::check).map(|()| permits)
}

fn lacks(line: &str) -> Error {
    Error::invalid(format!("the request is incomplete; add a line like {line}"))
}

/// Returns the permits for dispatching jobs: one per job type and result path.
fn of_dispatch(request: &Request) -> Result<Vec<Permit>> {
    if request.job_types.is_empty() {
        return Err(lacks("job_types = [\"photo-thumbnails\"]"));
    }
    let place = request.path.as_deref().map(|place| path::rooted(place.trim_end_matches('/')));
    let prefixes = request.job_types.iter().chain(&place);
    Ok(prefixes.map(|prefix| Permit::new(SYS, jobs::REQUEST, prefix)).collect())
}

fn of_grant(grant: &Requirement, request: &Request) -> Result<Vec<Permit>> {
    if grant.methods == [jobs::REQUEST] {
        return of_dispatch(request);
    }
    let program = match grant.program.as_str() {
        "{program}" => request.program.as_deref().ok_or_else(|| lacks("program = \"counter\""))?,
        program => program,
    };
    let mut permits = Vec::new();
    for method in grant.methods.iter().map(String::as_str) {
        let method =
            if method == "{method}" { request.method.as_deref().unwrap_or("*") } else { method };
        let is_on_tree = program == SYS
            && (matches!(grant.scope, Scope::Input(_)) || matches!(method, "get" | "put"));
        // Keep a reserved path, so that `fence` rejects the request. Otherwise use the manifest's path.
        let reserved = grant.scope.sample_path().filter(|fixed| fixed.starts_with(path::RESERVED));
        let prefix = match (reserved, request.path.as_deref()) {
            (Some(fixed), _) => fixed,
            (_, Some(path)) if is_on_tree => path::rooted(path),
            (_, None) if is_on_tree => return Err(lacks("path = \"/notes\"")),
            (_, Some(actor)) if program == ACTOR => actor.to_owned(),
            _ => String::new(),
        };
        permits.extend(Permit::new(program, method, &prefix).singles());
    }
    Ok(permits)
}
