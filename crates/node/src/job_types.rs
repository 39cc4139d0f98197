//! The catalogue of job types: the host commands that workers offer, and the installed tasks.

use crate::api;
use althing_capsules::Capsules;
use althing_operations::{
    Context, Nothing, Operation, RequiredGrant,
    jobs::{JobType, JobTypes},
    with,
};
use althing_protocol::{Result, SYS, jobs, v1};
use althing_realm::{View, blocking, kv};
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::ControlFlow,
    sync::Arc,
};

/// Maximum number of entries listed. Applies separately to host commands and tasks.
const LISTED_MAX: usize = 1_024;

/// Each worker's offer, and whether that worker is offline.
type Offers = [(v1::JobOffer, bool)];

pub(crate) fn operation(capsules: &Arc<Capsules>) -> Operation {
    Operation::needing(
        api::JOBS_TYPES,
        "Lists the job types, with the schemas of their arguments and the labels of their workers.",
        RequiredGrant::new(SYS, jobs::READ),
        with(capsules, types),
    )
}

async fn types(capsules: Arc<Capsules>, context: Context, _: Nothing) -> Result<JobTypes> {
    let view = capsules.realm().view(context.read).await?;
    let offers = capsules.realm().job_offers(view.clone()).await?;
    blocking(move || {
        let mut types = commands(&offers);
        types.extend(tasks(&capsules, &context, &view, &offers)?);
        types.sort_by_cached_key(|one| (one.name.clone(), one.workers.is_empty()));
        Ok(JobTypes { types })
    })
    .await
}

fn commands(offers: &Offers) -> Vec<JobType> {
    let mut alike = BTreeMap::<_, Vec<_>>::new();
    for (offer, is_away) in offers {
        for v1::JobType { name, description, schema } in &offer.types {
            alike
                .entry((name, description, schema))
                .or_default()
                .extend((!is_away).then_some(offer));
        }
    }
    let listed = alike.into_iter().take(LISTED_MAX);
    listed.map(|((name, about, schema), by)| listing("command", name, about, schema, &by)).collect()
}

/// Lists the installed tasks from their package metadata, without reading any chunks.
fn tasks(
    capsules: &Capsules,
    context: &Context,
    view: &View,
    offers: &Offers,
) -> Result<Vec<JobType>> {
    let folder = format!("{}/", jobs::TASKS);
    let mut tasks = Vec::new();
    kv::each(view, &folder, None, |key, _| {
        let path = String::from_utf8_lossy(&key);
        let name = &path[folder.len()..];
        if !name.contains('/')
            && let Some(package) = capsules.find(view, &path)?
        {
            let metadata = package.show(context).metadata;
            let field = |name| metadata.get(name).map_or("", String::as_str);
            // A worker's host command shadows a task of the same name.
            let runs = |offer: &&v1::JobOffer| {
                offer.runs_tasks && offer.types.iter().all(|command| command.name != name)
            };
            let present = offers.iter().filter(|(_, is_away)| !is_away).map(|(offer, _)| offer);
            let by = Vec::from_iter(present.filter(runs));
            let task = listing("task", name, field("description"), field("schema"), &by);
            tasks.push(JobType { place: metadata.get("place").cloned(), ..task });
        }
        Ok(if tasks.len() < LISTED_MAX {
            ControlFlow::Continue(())
        } else {
            ControlFlow::Break(())
        })
    })?;
    Ok(tasks)
}

fn listing(kind: &str, name: &str, about: &str, schema: &str, by: &[&v1::JobOffer]) -> JobType {
    let labels = by.iter().flat_map(|offer| &offer.labels);
    let labels: BTreeSet<_> =
        labels.map(|label| format!("{}={}", label.name, label.value)).collect();
    let workers: BTreeSet<_> = by.iter().map(|offer| offer.name.clone()).collect();
    JobType {
        name: name.into(),
        kind: kind.into(),
        description: about.into(),
        schema: serde_json::from_str(schema).ok(),
        place: None,
        workers: workers.into_iter().collect(),
        labels: labels.into_iter().collect(),
    }
}
