//! `althing audit`: which key did what, when, under which grant.

use super::{grant, names::Names};
use crate::{prelude::*, values};
use althing_node::{
    api::realm::{AUDIT_LIST, AuditInput, LOG_LIST, LogListInput},
    outputs::audit::{AuditGrant, AuditRecord},
};
use althing_protocol::{PublicKey, SYS};
use serde::Serialize;
use std::{
    collections::BTreeMap,
    str::FromStr,
    time::{Duration, UNIX_EPOCH},
};

/// Records per request.
const PAGE_RECORDS: usize = 1_000;
/// Soft limit on records in a [`Listing`], checked after each page.
const LISTING_RECORDS_MAX: usize = 1_000;

/// Show which key did what, when, and under which grant
#[derive(Debug, clap::Args)]
#[command(after_help = "\
WHEN is the index of an entry (1200), a time ago (90m, 2d), or a time in UTC (2030-12-24T18:00:00Z).

Examples:
  althing audit
  althing audit --by phone --since 2d
  althing audit --path /photos -n 100
  althing audit --grant 4352 --since 1 --json")]
pub(crate) struct Args {
    /// Only instructions of this key: a name (of your keystore, a token or a machine), or HEX
    #[arg(long, value_name = "KEY")]
    by: Option<String>,
    /// Only instructions for this path, or a path below it
    #[arg(long, value_name = "PATH")]
    path: Option<String>,
    /// Only instructions that ran under this grant, even if it is now revoked
    #[arg(long, value_name = "ID")]
    grant: Option<u64>,
    /// Show everything since this point, instead of the last instructions
    #[arg(long, value_name = "WHEN")]
    since: Option<When>,
    /// Only instructions before this point
    #[arg(long, value_name = "WHEN")]
    before: Option<When>,
    /// Number of recent instructions to show
    #[arg(short = 'n', long, default_value_t = 20, value_name = "COUNT", conflicts_with = "since")]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=100_000))]
    lines: u32,
    /// Include sessions, reports of members and workers, renewals and readings
    #[arg(long)]
    upkeep: bool,
    /// Replay the log to find grants that this node has not recorded; may be slow
    #[arg(long)]
    replay: bool,
}

/// A log position given by the user.
#[derive(Clone, Copy, Debug, PartialEq)]
enum When {
    Entry(u64),
    Ago(Duration),
    /// An absolute time, measured from the Unix epoch.
    At(Duration),
}

impl FromStr for When {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        // A time without a zone is refused, because the user may mean local time.
        let at = || humantime::parse_rfc3339(text).ok()?.duration_since(UNIX_EPOCH).ok();
        let entry = text.parse().ok().map(Self::Entry);
        let ago = || values::duration(text).ok().map(Self::Ago);
        entry.or_else(ago).or_else(|| at().map(Self::At)).ok_or(
            "expected an entry like 1200, a time ago like 2d, or a time in UTC like \
             2030-12-24T18:00:00Z",
        )
    }
}

impl When {
    /// Converts `when` to either an entry index or a timestamp in microseconds.
    async fn resolve(when: Option<Self>, remote: &Remote) -> Result<(Option<u64>, Option<u64>)> {
        let us = |time: Duration| u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
        Ok(match when {
            None => (None, None),
            Some(Self::Entry(index)) => (Some(index), None),
            Some(Self::At(at)) => (None, Some(us(at))),
            Some(Self::Ago(ago)) => {
                let now_us = values::from_now_us(remote, Duration::ZERO).await?.unwrap_or(0);
                (None, Some(now_us.saturating_sub(us(ago))))
            }
        })
    }
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let remote =
        if args.replay { context.patient_remote().await? } else { context.remote().await? };
    let names = Names::of(&remote).await;
    let key = match &args.by {
        Some(name) => Some(names.printed_key(&remote, name).await?),
        None => None,
    };
    let mut input = AuditInput {
        key: key.map(|key| key.to_string()),
        path: args.path,
        grant: args.grant,
        upkeep: Some(args.upkeep),
        replay: Some(args.replay),
        ..Default::default()
    };
    (input.since, input.since_us) = When::resolve(args.since, &remote).await?;
    (input.before, input.before_us) = When::resolve(args.before, &remote).await?;
    // `unknown` counts records for which the node has no grant information.
    let mut printed = 0;
    let mut unknown = 0;
    let mut print = |records: &[AuditRecord], grants: &BTreeMap<u64, AuditGrant>| -> Outcome {
        for record in records {
            if printed == 0 {
                context.out.say(titles())?;
            }
            // Inline the grants so that each JSON line is self-contained.
            let under: Vec<_> = grant_ids(record).filter_map(|id| grants.get(id)).collect();
            let mut item = json!(record);
            item["under"] = json!(under);
            context.out.item(&item, || line(record, &names))?;
            printed += 1;
            unknown += u64::from(record.grants.is_none());
        }
        Ok(())
    };
    let mut pages = Pages::new(&remote, input, args.since.is_none());
    if args.since.is_some() {
        while let Some(records) = pages.next(PAGE_RECORDS).await? {
            print(&records, &pages.grants)?;
        }
    } else {
        let records = pages.last(args.lines as usize).await?;
        print(&records, &pages.grants)?;
    }
    context.out.say(match printed {
        0 => NOTHING.to_owned(),
        _ => legend(pages.grants.values(), &names),
    })?;
    if unknown > 0 {
        context.out.note(&format!(
            "this node has no record of the grants of {}; to find them, add --replay",
            counted(unknown, "instruction")
        ));
    }
    let reaches_back = args.since.is_some() || printed < u64::from(args.lines);
    if let Some(gap) = gap(pages.first_kept, pages.since).filter(|_| reaches_back) {
        context.out.note(&gap);
    }
    Ok(())
}

/// A paginated search.
struct Pages<'a> {
    remote: &'a Remote,
    /// The next request, or `None` after the last page.
    input: Option<AuditInput>,
    /// The first entry that the user asked for.
    since: u64,
    first_kept: u64,
    /// Grants referenced by the pages fetched so far.
    grants: BTreeMap<u64, AuditGrant>,
}

impl<'a> Pages<'a> {
    fn new(remote: &'a Remote, mut input: AuditInput, is_backwards: bool) -> Self {
        input.backwards = Some(is_backwards);
        let since = input.since.unwrap_or(0);
        Self { remote, input: Some(input), since, first_kept: 0, grants: BTreeMap::new() }
    }

    async fn next(&mut self, limit: usize) -> Result<Option<Vec<AuditRecord>>> {
        let Some(mut input) = self.input.take() else { return Ok(None) };
        input.limit = Some(limit as u64);
        let mut page = self.remote.send(AUDIT_LIST, &input).await?;
        name_receivers(self.remote, &mut page.records).await?;
        self.first_kept = page.first_kept;
        self.grants.extend(page.grants.into_iter().map(|named| (named.grant.id, named)));
        if let Some(next) = page.next {
            // Pin the upper bound so that the search terminates even if the log keeps growing.
            input.before.get_or_insert(page.last + 1);
            let end =
                if input.backwards == Some(true) { &mut input.before } else { &mut input.since };
            *end = Some(next);
            self.input = Some(input);
        }
        Ok(Some(page.records))
    }

    /// Returns the last `count` records of a reverse search, oldest first.
    async fn last(&mut self, count: usize) -> Result<Vec<AuditRecord>> {
        let mut records = Vec::new();
        while records.len() < count
            && let Some(page) = self.next(count - records.len()).await?
        {
            records.extend(page.into_iter().rev());
        }
        records.truncate(count);
        records.reverse();
        self.keep_grants_of(&records);
        Ok(records)
    }

    fn keep_grants_of(&mut self, records: &[AuditRecord]) {
        self.grants
            .retain(|id, _| records.iter().any(|record| grant_ids(record).any(|own| own == id)));
    }
}

fn changes_rights(record: &AuditRecord) -> bool {
    record.program == SYS && matches!(&*record.method, "grant" | "role_add" | "role_remove")
}

/// Replaces the placeholder "a key" in summaries with the key that received the grant or role.
async fn name_receivers(remote: &Remote, records: &mut [AuditRecord]) -> Result<()> {
    for of_entry in records.chunk_by_mut(|a, b| a.index == b.index) {
        let Some(first) = of_entry.iter().find(|record| changes_rights(record)) else { continue };
        let input = LogListInput { from: Some(first.index), limit: Some(1), ..Default::default() };
        let page = remote.send(LOG_LIST, &input).await?;
        for record in of_entry.iter_mut().filter(|record| changes_rights(record)) {
            let key = || {
                let instruction =
                    page.entries.first()?.instructions.get(record.position as usize)?;
                let args = instruction.args.as_ref()?;
                args["key"].as_str().or_else(|| args["subject"].as_str()?.strip_prefix("key:"))
            };
            if let Some((key, (before, after))) = key().zip(record.summary.rsplit_once(" a key")) {
                record.summary = format!("{before} key:{key}{after}");
            }
        }
    }
    Ok(())
}

fn grant_ids(record: &AuditRecord) -> impl Iterator<Item = &u64> {
    record.grants.iter().flatten()
}

/// The changes that one key made.
#[derive(Debug, Serialize)]
pub(super) struct Listing {
    pub(super) records: Vec<AuditRecord>,
    grants: Vec<AuditGrant>,
    since: u64,
    first_kept: u64,
    /// If the listing is truncated, the entry at which `althing audit --since` continues.
    next: Option<u64>,
    #[serde(skip)]
    key: PublicKey,
}

/// Lists successful instructions by `key`, starting at entry `since`. Includes readings but not sessions.
pub(super) async fn changes_of(remote: &Remote, key: &PublicKey, since: u64) -> Result<Listing> {
    let input = AuditInput {
        key: Some(key.to_string()),
        since: Some(since),
        upkeep: Some(true),
        ..Default::default()
    };
    let mut pages = Pages::new(remote, input, false);
    let mut records = Vec::new();
    let is_change = |record: &AuditRecord| {
        let is_session = record.program == SYS && record.method.starts_with("session_");
        record.failure.is_none() && !is_session
    };
    while records.len() < LISTING_RECORDS_MAX
        && let Some(page) = pages.next(PAGE_RECORDS).await?
    {
        records.extend(page.into_iter().filter(is_change));
    }
    pages.keep_grants_of(&records);
    let next = pages.input.and_then(|input| input.since);
    let grants = pages.grants.into_values().collect();
    Ok(Listing { records, grants, since, first_kept: pages.first_kept, next, key: *key })
}

impl Listing {
    /// Formats the listing as text.
    pub(super) fn text(&self, names: &Names) -> String {
        let mut lines = vec![if self.records.is_empty() { NOTHING.to_owned() } else { titles() }];
        lines.extend(self.records.iter().map(|record| line(record, names)));
        lines.extend((!self.grants.is_empty()).then(|| legend(&self.grants, names)));
        lines.extend(gap(self.first_kept, self.since));
        lines.extend(self.next.map(|next| {
            format!("there may be more: althing audit --by {} --since {next} --upkeep", self.key)
        }));
        lines.join("\n")
    }
}

const NOTHING: &str = "no instructions were found";

/// Formats a row with fixed column widths, because output starts before all pages are fetched.
fn row([entry, time, key, grant, did]: [&str; 5]) -> String {
    format!("{entry:>8}  {time:24}  {:12}  {grant:>9}  {}", printable(key), printable(did))
}

fn titles() -> String {
    row(["ENTRY", "TIME", "KEY", "GRANT", "DID"])
}

fn line(record: &AuditRecord, names: &Names) -> String {
    let grants = match record.grants.as_deref() {
        None => "?".to_owned(),
        Some([]) => "-".to_owned(),
        Some(ids) => ids.iter().map(u64::to_string).collect::<Vec<_>>().join(","),
    };
    let did = did(record, names);
    let index = record.index.to_string();
    let time = output::time(record.timestamp_us);
    row([&index, &time, &names.or_short(&record.key), &grants, &did])
}

/// Formats a record's summary, resolving key names and appending any missing path or error.
fn did(record: &AuditRecord, names: &Names) -> String {
    let mut did = record.summary.clone();
    if changes_rights(record) {
        did = did.split(' ').map(|word| grant::named(names, word)).collect::<Vec<_>>().join(" ");
    }
    if let [first, rest @ ..] = record.paths.as_slice()
        && record.method.ends_with("txn")
        && !did.contains(first)
    {
        let more = if rest.is_empty() { "" } else { ", ..." };
        did = format!("{did}: {}{more}", output::preview(first.as_bytes(), 80));
    }
    match &record.failure {
        None => did,
        Some(why) => format!("{did}  ({})", output::preview(why.as_bytes(), 60)),
    }
}

/// Formats the legend: a blank line, then one line per grant.
fn legend<'a>(grants: impl IntoIterator<Item = &'a AuditGrant>, names: &Names) -> String {
    let line = |AuditGrant { grant, revoked }: &AuditGrant| {
        let prefix = grant::prefix(grant).unwrap_or_default();
        let at = if prefix.is_empty() { "" } else { " at " };
        let text = format!(
            "grant {}: {}/{}{at}{} to {}{}",
            grant.id,
            grant.program,
            grant.method,
            String::from_utf8_lossy(&prefix),
            grant::named(names, &grant.subject),
            if *revoked { ", revoked" } else { "" },
        );
        format!("\n{}", printable(&text))
    };
    grants.into_iter().map(line).collect()
}

/// Returns a warning if the node's log no longer reaches back to `since`.
fn gap(first_kept: u64, since: u64) -> Option<String> {
    (first_kept > since.max(1)).then(|| {
        format!("this node's log begins at entry {first_kept}; earlier instructions are not listed")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_entry_indexes_relative_times_and_utc_times() {
        assert_eq!("0".parse(), Ok(When::Entry(0)));
        assert_eq!("90m".parse(), Ok(When::Ago(Duration::from_secs(5_400))));
        assert_eq!("1970-01-02T00:00:00Z".parse(), Ok(When::At(Duration::from_secs(86_400))));
        for unclear in ["", "-1", "yesterday", "2030-12-24", "2030-12-24T18:00:00"] {
            assert!(unclear.parse::<When>().is_err(), "{unclear}");
        }
    }
}
