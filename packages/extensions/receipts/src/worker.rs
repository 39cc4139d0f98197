//! Turns events into steps. A step lists one page of the folder, or updates one file.

use crate::{
    file::{File, Updated},
    ledger::Ledger,
    settings::Settings,
};
use althing_sdk::{
    extension::{ChangeKind, Client, Event, Extension, Kind, Optional as _, Progress, Result},
    warn,
};
use std::collections::BTreeSet;

const FOLDER: &str = "/receipts/";
/// Outside the folder, so that syncing the folder does not pick up the report.
const REPORT: &str = "/reports/receipts/totals.json";
/// File extensions to skip: notes, system files and partial downloads.
const SKIPPED_EXTENSIONS: [&str; 9] =
    ["json", "txt", "md", "csv", "ini", "db", "tmp", "part", "crdownload"];
/// After this many attempts, a file no longer blocks the others.
const TRIES_MAX: u32 = 3;

#[derive(Default)]
pub struct Receipts {
    settings: Settings,
    ledger: Ledger,
    /// The whole folder has been loaded into the ledger.
    is_listed: bool,
    /// Listing cursor: the last path loaded into the ledger.
    after: Option<String>,
    /// Paths to update before the event is done.
    queue: BTreeSet<String>,
    /// Attempts so far for the first path in the queue.
    tries: u32,
    /// The next call redelivers the same event.
    is_in_event: bool,
    /// The report that this instance wrote last.
    report: Vec<u8>,
}

impl Extension for Receipts {
    /// Defers listing until the first event, because the old instance is still writing during a reload.
    fn init(client: &Client) -> Result<Self> {
        Ok(Self { settings: Settings::parse(&client.config().settings)?, ..Self::default() })
    }

    fn on_event(&mut self, client: &Client, event: Event) -> Result<Progress> {
        if !self.is_in_event {
            match event {
                Event::Resync { .. } => *self = Self::init(client)?,
                Event::Entry(change) if change.kind != ChangeKind::Sidecar => {
                    self.queue.extend(Some(change.path).filter(|path| is_receipt(path)));
                }
                _ => return Ok(Progress::Done),
            }
            self.is_in_event = true;
        }
        if self.is_listed {
            self.update_next(client)?
        } else {
            self.list_page(client)?
        }
        if self.is_listed {
            self.write_report(client)?;
        }
        self.is_in_event = !self.is_listed || !self.queue.is_empty();
        Ok(if self.is_in_event { Progress::More } else { Progress::Done })
    }
}

impl Receipts {
    fn list_page(&mut self, client: &Client) -> Result<()> {
        let page = client.list_entries(FOLDER, self.after.as_deref())?;
        for entry in page.entries.iter().filter(|entry| is_receipt(&entry.path)) {
            let file = File { client, settings: &self.settings, entry };
            let summary = file.summary();
            if !summary.as_ref().is_some_and(|summary| file.is_current(summary)) {
                self.queue.insert(entry.path.clone());
            }
            self.ledger.set(&entry.path, summary);
        }
        self.is_listed = page.next.is_none();
        self.after = page.next;
        if self.is_listed {
            self.queue.extend(self.ledger.misjudged());
        }
        Ok(())
    }

    fn update_next(&mut self, client: &Client) -> Result<()> {
        let Some(path) = self.queue.first().cloned() else { return Ok(()) };
        self.tries = (self.tries + 1).min(TRIES_MAX);
        match self.update(client, &path) {
            Ok(Updated { summary, unpacked }) => {
                self.queue.extend(self.ledger.change(&path, summary));
                // An extension gets no events for its own writes.
                self.queue.extend(unpacked.into_iter().filter(|path| is_receipt(path)));
            }
            // The file changed concurrently, or has reached its metadata or sidecar limit.
            Err(error)
                if matches!(error.kind(), Kind::Conflict | Kind::NotFound | Kind::Invalid) =>
            {
                if self.tries < TRIES_MAX {
                    return Ok(());
                }
                warn!("{path}: is passed over until it changes: {error}");
            }
            Err(error) => return Err(error),
        }
        self.queue.remove(&path);
        self.tries = 0;
        Ok(())
    }

    fn update(&self, client: &Client, path: &str) -> Result<Updated> {
        let Some(entry) = &client.get_entry(path).optional()? else {
            return Ok(Updated::default());
        };
        let file = File { client, settings: &self.settings, entry };
        file.update(&self.ledger, self.tries == TRIES_MAX)
    }

    fn write_report(&mut self, client: &Client) -> Result<()> {
        let report = serde_json::to_vec(&self.ledger.totals.report())?;
        if report != self.report {
            client.put_capsule(REPORT, &report)?;
            self.report = report;
        }
        Ok(())
    }
}

/// Unknown file extensions are included, so that a photo in an unsupported format is not silently skipped.
fn is_receipt(path: &str) -> bool {
    let ending = path.rsplit('.').next().unwrap_or_default().to_ascii_lowercase();
    // S3 clients create an empty object with a trailing slash for each folder.
    let is_file = path.starts_with(FOLDER) && !path.ends_with('/');
    is_file && !path.contains("/.") && !SKIPPED_EXTENSIONS.contains(&ending.as_str())
}
