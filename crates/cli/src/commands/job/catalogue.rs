//! `althing job types`, and validation of job requests against the known types.

use crate::{commands::arguments::compare_args, prelude::*, schema};
use althing_client::shell_word;
use althing_jobs::Usage;
use althing_node::api::JOBS_TYPES;
use althing_operations::jobs::{JobType, JobTypes, JobWork};

/// Minimum similarity for treating a name as a typo.
const LIKENESS_MIN: f64 = 0.7;

pub(super) async fn ask(remote: &Remote) -> Result<Answer<JobTypes>> {
    remote.answer(JOBS_TYPES, &Nothing {}).await
}

/// Rejects misspelt types and requests that no worker of that type accepts. Other unknown types are allowed, because
/// their worker may start later.
pub(super) fn check(types: &[JobType], work: &JobWork) -> Result<()> {
    let name = &work.job_type;
    let named = types.iter().filter(|known| known.name == *name);
    if let Some(verdict) = named.map(|known| compare(known, work)).reduce(Result::or) {
        let remedy = format!("see `althing job types {}`", shell_word(name));
        return verdict
            .map_err(|reason| Error::invalid(format!("{}; {remedy}", printable(&reason))));
    }
    let Some(near) = nearest(types, name).filter(|_| !name.starts_with('/')) else { return Ok(()) };
    Err(Error::not_found(format!(
        "job type {name:?}: is unknown; did you mean {near:?}? If the name is right, add --unchecked"
    )))
}

fn compare(known: &JobType, work: &JobWork) -> Result<(), String> {
    let Some(Value::Object(mut schema)) = known.schema.clone() else { return Ok(()) };
    // Strip our custom keyword, because schemas with unknown keywords are not enforced.
    schema.remove(Usage::KEYWORD);
    compare_args(&schema.into(), &json!({ "args": work.arguments }))
        .map_err(|reason| format!("arguments of {}: {reason}", known.name))?;
    let Some(usage) = usage(known) else { return Ok(()) };
    usage.check(work.inputs.len(), work.places.len()).map_err(|error| error.message)
}

/// Returns the type's declared usage. Only host commands have one.
pub(super) fn usage(known: &JobType) -> Option<Usage> {
    serde_json::from_value(known.schema.as_ref()?.get(Usage::KEYWORD)?.clone()).ok()
}

/// Lists the flags that this job type requires.
fn required_flags(known: &JobType) -> String {
    let Some(usage) = usage(known) else { return String::new() };
    let flags =
        [usage.check(0, 1).is_err().then_some("--input"), usage.needs_place.then_some("--to")];
    flags.into_iter().flatten().collect::<Vec<_>>().join(", ")
}

fn nearest<'a>(types: &'a [JobType], wanted: &str) -> Option<&'a str> {
    let wanted = wanted.to_lowercase();
    let rated = types.iter().map(|known| {
        (strsim::normalized_damerau_levenshtein(&wanted, &known.name), known.name.as_str())
    });
    let near = rated.filter(|(likeness, name)| {
        *likeness >= LIKENESS_MIN || name.split(['-', '_']).any(|part| part == wanted)
    });
    near.max_by(|a, b| a.0.total_cmp(&b.0)).map(|(_, name)| name)
}

pub(super) async fn types(context: &Context, name: Option<&str>) -> Outcome {
    let all = ask(&context.remote().await?).await?;
    let Some(name) = name else { return context.out.show(&all, || listed(&all.types)) };
    let types: Vec<_> = all.types.iter().filter(|known| known.name == name).collect();
    if types.is_empty() {
        let remedy = nearest(&all.types, name).map_or_else(
            || "`althing job types` lists the types".to_owned(),
            |near| format!("did you mean {near:?}?"),
        );
        return Err(Error::not_found(format!("job type {name:?}: is unknown; {remedy}")).into());
    }
    context.out.show(&json!({ "types": types }), || {
        types.into_iter().map(described).collect::<Vec<_>>().join("\n\n")
    })
}

fn listed(types: &[JobType]) -> String {
    Columns::of(types.iter())
        .column("TYPE", |it| &it.name)
        .column("KIND", |it| &it.kind)
        .column("ARGUMENTS", |it| Vec::from_iter(arguments(it).map(|(name, _)| &**name)).join(", "))
        .column("NEEDS", required_flags)
        .column("WORKERS", workers)
        .column("DESCRIPTION", |it| preview(it.description.as_bytes(), 60))
        .or("no job types; `althing job install` adds a task, and a worker offers its commands")
}

fn described(known: &JobType) -> String {
    let mut pairs = vec![
        ("type", known.name.clone()),
        ("kind", known.kind.clone()),
        ("description", known.description.clone()),
        ("needs", required_flags(known)),
        ("inputs", or_blank(usage(known).map(Usage::inputs))),
        ("results go to", or_blank(known.place.as_ref())),
        ("workers", workers(known)),
        ("labels", known.labels.join(", ")),
    ];
    pairs.retain(|(_, value)| !value.is_empty());
    let Some(whole) = &known.schema else { return fields(&pairs) };
    let rows = arguments(known).map(|(name, rule)| {
        let is_required = schema::list(whole, "required").iter().any(|one| one == name);
        let default = if is_required { "(required)".into() } else { or_blank(rule.get("default")) };
        vec![name.clone(), schema::words(rule), default, schema::text(rule, "description")]
    });
    let titles = ["ARGUMENT", "TAKES", "DEFAULT", "DESCRIPTION"];
    format!("{}\n\n{}", fields(&pairs), table(&titles, rows, "no named arguments"))
}

fn arguments(known: &JobType) -> impl Iterator<Item = (&String, &Value)> {
    known.schema.iter().filter_map(|schema| schema["properties"].as_object()).flatten()
}

fn workers(known: &JobType) -> String {
    if known.workers.is_empty() { "none".to_owned() } else { known.workers.join(", ") }
}
