//! `althing extension list`.

use super::{find, named, problems, web::Addresses};
use crate::{commands::word, prelude::*, shipped};
use althing_extensions::{
    Extension, Granted, Lag, Limits, Placement, VersionShown,
    api::{EXTENSION_LIST, ListInput},
};
use std::slice;

/// Maximum length of author-supplied text in a table cell.
const CELL_CHARS_MAX: usize = 80;

pub(super) async fn all(context: &Context) -> Outcome {
    let remote = context.remote().await?;
    let list = remote.send(EXTENSION_LIST, &ListInput::default()).await?;
    let addresses = Addresses::of(&remote, &list.extensions).await;
    let apps: Vec<_> = list.extensions.iter().filter_map(|it| addresses.line(it)).collect();
    let row = |extension: &Extension| {
        let version = extension.active.as_ref().or(extension.staged.as_ref())?;
        let granted = version.requests.iter().filter(|request| request.granted).count();
        Some(vec![
            extension.name.clone(),
            named(version),
            word(extension.state),
            extension
                .instances
                .iter()
                .map(|it| it.member.to_string())
                .collect::<Vec<_>>()
                .join(" "),
            worst_lag(extension).map(lag).unwrap_or_default(),
            format!("{granted} of {}", version.requests.len()),
            preview(version.description.as_bytes(), CELL_CHARS_MAX),
        ])
    };
    context.out.show(&list, || {
        let shipped = shipped::EXTENSIONS.join(", ");
        let none = format!("no extensions; `althing extension install` can add: {shipped}");
        let titles = ["EXTENSION", "VERSION", "STATE", "MEMBERS", "LAG", "GRANTED", "DESCRIPTION"];
        paragraphs([
            table(&titles, list.extensions.iter().filter_map(row), &none),
            apps.join("\n"),
            list.extensions.iter().flat_map(problems).collect::<Vec<_>>().join("\n"),
        ])
    })
}

pub(super) async fn one(context: &Context, name: &str) -> Outcome {
    let remote = context.remote().await?;
    let extension = find(&remote, name).await?;
    let addresses = Addresses::of(&remote, slice::from_ref(&extension)).await;
    let settings = extension.settings.iter().map(|(key, value)| vec![key.clone(), value.clone()]);
    let news = extension.waits_for.iter().map(|sentence| format!("  {}", printable(sentence)));
    context.out.show(&addresses.document(&extension), || {
        paragraphs([
            facts(&extension),
            addresses.details(&extension),
            instances(&extension),
            versions(&extension),
            table(&["SETTING", "VALUE"], settings, ""),
            requests(&extension),
            grants(&extension),
            problems(&extension).chain(news).collect::<Vec<_>>().join("\n"),
        ])
    })
}

fn paragraphs(texts: impl IntoIterator<Item = String>) -> String {
    texts.into_iter().filter(|text| !text.is_empty()).collect::<Vec<_>>().join("\n\n")
}

fn facts(extension: &Extension) -> String {
    let mut pairs = vec![
        ("extension", extension.name.clone()),
        ("state", word(extension.state)),
        ("key", extension.key.clone()),
    ];
    if let Some(version) = extension.active.as_ref().or(extension.staged.as_ref()) {
        pairs.push(("description", version.description.clone()));
        pairs.push(("notified of", version.events.join(", ")));
        pairs.push(("subscribes to", version.topics.join(", ")));
        pairs.push(("readings", version.readings.join(", ")));
        pairs.push(("schedules", version.schedules.join("; ")));
        let runs_on = match version.http {
            Some(_) => format!("each member for requests, and {} for any events", place(version)),
            None => place(version),
        };
        pairs.push(("runs on", runs_on));
        pairs.extend(limits(version.limits));
    }
    if extension.skipped > 0 {
        let events = counted(extension.skipped, "event");
        let name = &extension.name;
        pairs.push(("skipped", format!("{events}; see `althing extension logs {name}`")));
    }
    if let Some(limit) = extension.instances.iter().find_map(|it| it.flood.as_ref()) {
        pairs.push(("exceeded", limit.clone()));
    }
    pairs.retain(|(_, value)| !value.is_empty());
    fields(&pairs)
}

fn place(version: &VersionShown) -> String {
    let which = if version.single { "one member" } else { "each member" };
    match &version.placement {
        Placement::Leader if version.single => "the leader, under a lease".into(),
        Placement::Leader => "the leader".into(),
        Placement::EveryNode => which.into(),
        Placement::Labels(labels) => {
            let labels = labels.iter().map(|(name, value)| format!("{name}={value}"));
            format!("{which} with {}", Vec::from_iter(labels).join(" and "))
        }
    }
}

fn worst_lag(extension: &Extension) -> Option<Lag> {
    let lags = extension.instances.iter().filter_map(|instance| instance.lag);
    lags.max_by_key(|lag| (lag.events, lag.entries))
}

fn lag(Lag { events, entries, .. }: Lag) -> String {
    match entries {
        0 => counted(events, "event"),
        _ => format!("{}, log {} behind", counted(events, "event"), number(entries)),
    }
}

fn instances(extension: &Extension) -> String {
    Columns::of(extension.instances.iter())
        .column("MEMBER", |it| it.member)
        .column("STATE", |it| format!("{:?}", it.state).to_lowercase())
        .column("LAG", |it| it.lag.map_or_else(|| "unknown".into(), lag))
        .column("OLDEST EVENT", |it| or_blank(it.lag.and_then(|lag| lag.oldest_us).map(time)))
        .column("TROUBLE", |it| preview(or_blank(it.trouble.as_ref()).as_bytes(), CELL_CHARS_MAX))
        .or("")
}

fn limits(limits: Limits) -> [(&'static str, String); 3] {
    let [memory, payload, reply] =
        [limits.memory_bytes_max, limits.payload_bytes_max, limits.reply_bytes_max]
            .map(|bytes| size(bytes.into()));
    let [calls, cpu, wall] = [limits.calls_per_minute, limits.cpu_ms_max, limits.wall_ms_max]
        .map(|count| number(count.into()));
    let calls =
        format!("up to {calls} a minute, with payloads of {payload} and replies of {reply}");
    let event = format!("up to {cpu} ms of CPU time, and {wall} ms of elapsed time");
    [("memory", format!("up to {memory}")), ("calls", calls), ("an event", event)]
}

fn versions(extension: &Extension) -> String {
    let row = |role: &'static str| {
        move |version: &VersionShown| {
            let publisher = version.publisher.as_deref().unwrap_or("not signed");
            vec![named(version), role.to_owned(), publisher.to_owned()]
        }
    };
    let rows = (extension.staged.iter().map(row("waiting")))
        .chain(extension.active.iter().map(row("active")))
        .chain(extension.earlier.iter().map(row("earlier")));
    table(&["VERSION", "IS", "PUBLISHER"], rows, "")
}

/// Formats the requests, numbered as for `althing extension grant NAME --grant N`.
fn requests(extension: &Extension) -> String {
    let version = extension.staged.as_ref().or(extension.active.as_ref());
    Columns::of((1_u32..).zip(version.iter().flat_map(|version| &version.requests)))
        .column("REQUEST", |(number, _)| number)
        .column("GRANTED", |(_, it)| if it.granted { "yes" } else { "no" })
        .column("TO", |(_, it)| it.words.join("; "))
        .column("THE AUTHOR'S REASON", |(_, it)| preview(it.reason.as_bytes(), CELL_CHARS_MAX))
        .or("")
}

pub(super) fn grants(extension: &Extension) -> String {
    let row = |Granted { grant, words }| {
        vec![format!("{}/{}", grant.program, grant.method), grant.prefix, words]
    };
    let none = format!("{}: has no grants", extension.name);
    table(&["GRANT", "PREFIX", "IT MAY"], extension.grants.iter().cloned().map(row), &none)
}
