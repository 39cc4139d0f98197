//! Audit search: finds instructions in the log and the grants that authorised them.
//!
//! Author, time and instruction come from the log; the grants used are recorded separately. Each call scans a bounded
//! range and returns a cursor for the next.

mod grants;
#[cfg(test)]
mod tests;

use crate::{
    operations::{
        audit::{AuditInput, AuditPage, AuditRecord},
        page_limit,
    },
    show::{failure, is_upkeep_instruction, outcomes, summary_of},
};
use althing_machine::Granted;
use althing_operations::text;
use althing_protocol::{PublicKey, RequiredGrant, Result, SEMANTICS, is_prefix};
use althing_realm::{Freshness, LogEntry, Realm, blocking};
use grants::grants_named;
use std::{collections::BTreeSet, ops::Range, sync::Arc};

/// Maximum entries and bytes per log read.
const WINDOW_ENTRIES: u64 = 250;
const WINDOW_BYTES: usize = 4 << 20;
const SCANNED_ENTRIES_MAX: u64 = 10_000;
/// A search ends after scanning this many bytes of entries.
const SCANNED_BYTES_MAX: usize = 64 << 20;
/// A page ends once the text of its records reaches this size.
const PAGE_BYTES_MAX: usize = 1 << 20;
/// The highest allowed limit on records per page.
const PAGE_RECORDS_MAX: usize = 1_000;

pub(crate) async fn page(
    realm: Arc<Realm>,
    read: Freshness,
    search: AuditInput,
) -> Result<AuditPage> {
    let key = search.key.as_ref().map(|hex| text::public_key("key", hex)).transpose()?;
    let limit = page_limit(search.limit, PAGE_RECORDS_MAX)?;
    let last = realm.view(read).await?.applied().index;
    let first_kept = realm.first_kept()?;
    let since = search.since.unwrap_or(0);
    let before = search.before.unwrap_or(u64::MAX);
    let left = since.max(first_kept).max(1)..before.min(last + 1);
    let mut scan = Scan { search, key, limit, left, ..Scan::default() };
    let mut window = WINDOW_ENTRIES;
    while !scan.is_over() {
        let Range { start, end } = scan.left;
        let entries = match scan.search.is_backwards() {
            true => realm.entries_before(start..end, &mut window, WINDOW_BYTES).await?,
            false => realm.entries(start, window.min(end - start), WINDOW_BYTES).await?,
        };
        if entries.is_empty() {
            // The commit index can briefly lag the applied index. The next page will include the entry.
            break;
        }
        let realm = Arc::clone(&realm);
        scan = blocking(move || scan.examine(&realm, entries).map(|()| scan)).await?;
    }
    let Scan { search, left, mut records, .. } = scan;
    records.sort_by_key(|record| (record.index, record.position));
    if search.replay == Some(true) {
        add_missing_grants(Arc::clone(&realm), &mut records).await?;
        records.retain(|record| search.may_have_grant(record.grants.as_deref()));
    }
    let grants = grants_named(&realm, &records).await?;
    let next = if search.is_backwards() { left.end } else { left.start };
    let next = (!left.is_empty()).then_some(next);
    Ok(AuditPage { records, grants, next, first_kept, last })
}

/// Replays the log to fill in grants that were not recorded.
async fn add_missing_grants(realm: Arc<Realm>, records: &mut [AuditRecord]) -> Result<()> {
    let missing = records.iter().filter(|record| record.grants.is_none());
    let found = realm.grants_by_replay(missing.map(|record| record.index).collect()).await?;
    for record in records {
        if let Some(granted) = found.get(&record.index) {
            record.grants = Some(grants_at(granted, record.position));
        }
    }
    Ok(())
}

impl AuditInput {
    fn is_backwards(&self) -> bool {
        self.backwards == Some(true)
    }

    /// Applies the grant filter. Unknown grants match, since an audit must include anything it cannot rule out.
    fn may_have_grant(&self, grants: Option<&[u64]>) -> bool {
        self.grant.zip(grants).is_none_or(|(wanted, grants)| grants.contains(&wanted))
    }

    /// Applies the path filter. A call of a program needs no path, so it matches by the program's id.
    fn has_path(&self, needs: &[RequiredGrant]) -> bool {
        self.path.as_ref().is_none_or(|wanted| {
            let is_below = |path: &[u8]| !path.is_empty() && is_prefix(wanted.as_bytes(), path);
            needs.iter().any(|need| need.program == *wanted || is_below(&need.path))
        })
    }
}

/// A search in progress.
#[derive(Default)]
struct Scan {
    search: AuditInput,
    /// The validated key filter from `search`.
    key: Option<PublicKey>,
    limit: usize,
    /// Log indexes still to be scanned.
    left: Range<u64>,
    records: Vec<AuditRecord>,
    record_bytes: usize,
    looked_entries: u64,
    looked_bytes: usize,
}

impl Scan {
    fn is_over(&self) -> bool {
        self.left.is_empty()
            || self.records.len() >= self.limit
            || self.record_bytes >= PAGE_BYTES_MAX
            || self.looked_entries >= SCANNED_ENTRIES_MAX
            || self.looked_bytes >= SCANNED_BYTES_MAX
    }

    /// Scans `entries`, which must be the next ones in `left` in the search direction.
    fn examine(&mut self, realm: &Realm, mut entries: Vec<LogEntry>) -> Result<()> {
        if self.search.is_backwards() {
            entries.reverse();
        }
        for item in entries {
            if self.is_over() {
                break;
            }
            match self.search.is_backwards() {
                true => self.left.end = item.index,
                false => self.left.start = item.index + 1,
            }
            let found = records_of(realm, self, &item)?;
            self.record_bytes += found.iter().map(text_bytes).sum::<usize>();
            self.records.extend(found);
            self.looked_entries += 1;
            self.looked_bytes += item.entry.map_or(0, |bytes| bytes.len());
        }
        Ok(())
    }
}

/// The instructions of one entry that pass the filters.
fn records_of(realm: &Realm, scan: &Scan, item: &LogEntry) -> Result<Vec<AuditRecord>> {
    let search = &scan.search;
    let mut records = Vec::new();
    let Some((timestamp_us, batch)) = item.signed()? else { return Ok(records) };
    let times_us = search.since_us.unwrap_or(0)..search.before_us.unwrap_or(u64::MAX);
    let authors = [batch.author, realm.grants()?.0.person_of(&batch.author)];
    if !times_us.contains(&timestamp_us) || scan.key.is_some_and(|key| !authors.contains(&key)) {
        return Ok(records);
    }
    let granted = realm.noted_grants(item.index)?;
    let mut outcomes = outcomes(item)?;
    for (position, instruction) in (0..).zip(batch.instructions) {
        let outcome = outcomes.next();
        // Skip retries. They are listed under the entry where the instruction first ran.
        let is_retry = outcome.as_ref().is_some_and(|outcome| outcome.index != item.index);
        if is_retry || (search.upkeep != Some(true) && is_upkeep_instruction(&instruction)) {
            continue;
        }
        let grants = granted.as_deref().map(|granted| grants_at(granted, position));
        // The newest semantics includes all earlier methods.
        let needs = realm.machine().needs_of(SEMANTICS, &instruction).unwrap_or_default();
        if !search.may_have_grant(grants.as_deref()) || !search.has_path(&needs) {
            continue;
        }
        records.push(AuditRecord {
            index: item.index,
            position,
            timestamp_us,
            key: batch.author.to_string(),
            failure: outcome.as_ref().and_then(failure).map(|failure| failure.message.clone()),
            summary: summary_of(realm, &instruction, outcome),
            program: instruction.program_id,
            method: instruction.method,
            paths: paths_of(&needs),
            grants,
        });
    }
    Ok(records)
}

fn paths_of(needs: &[RequiredGrant]) -> Vec<String> {
    let paths =
        BTreeSet::from_iter(needs.iter().map(|need| &need.path).filter(|it| !it.is_empty()));
    paths.into_iter().map(|path| String::from_utf8_lossy(path).into()).collect()
}

fn grants_at(granted: &[Granted], position: u32) -> Vec<u64> {
    granted.iter().filter(|one| one.position == position).map(|one| one.grant).collect()
}

fn text_bytes(record: &AuditRecord) -> usize {
    let texts = record.paths.iter().chain(&record.failure).chain([&record.summary]);
    texts.map(String::len).sum()
}
