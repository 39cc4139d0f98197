//! Client and server for transferring copies and shards between nodes. Local requests bypass the network.

use crate::{
    Part, Store,
    layout::Form,
    read::note_streamed,
    store::{BATCH_BYTES, BATCHES_MAX},
    wire::{Line, Request, of_member},
    workers::compute,
};
use althing_protocol::{Error, Hash, Result};
use bytes::Bytes;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::sync::Arc;
use tokio::{sync::Semaphore, time::Instant};

/// Maximum bytes in flight to one member.
const LANE_BYTES_MAX: usize = BATCHES_MAX * BATCH_BYTES;
/// Maximum batches in flight to one member, regardless of size.
const LANE_BATCHES_MAX: usize = 32;
/// Maximum chunks per request, so that a slow disk or bucket can respond before the stall timeout.
const ASKED_MAX: usize = 64;

/// What one member asks another about copies and shards.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum PartRequest {
    /// Report which of these parts are missing, then receive, store and flush them.
    Keep(Vec<Part>),
    /// Send the part, or an empty frame if it is missing. The receiver verifies it.
    Fetch(Part),
    /// Report which copies and shards of each chunk are stored.
    Forms(Vec<String>),
    /// Read this part back, and report its size if it is intact.
    Check(Part),
    /// Report the free bytes.
    Room,
}

impl Store {
    /// Handles a request from another member.
    pub async fn serve(&self, line: &mut Line, request: PartRequest) -> Result<()> {
        match request {
            PartRequest::Keep(parts) => self.serve_keep(line, parts).await,
            PartRequest::Fetch(part) => {
                let bytes = self.local_chunks.read_unchecked(part).await?.unwrap_or_default();
                note_streamed(&bytes);
                line.send(bytes.into()).await
            }
            PartRequest::Forms(names) => {
                let names = names.iter().map(|name| name.parse()).collect::<Result<_>>()?;
                line.say(&self.local_chunks.forms(names).await?).await
            }
            PartRequest::Check(part) => line.say(&self.local_chunks.read_back(part).await?).await,
            PartRequest::Room => line.say(&self.local_chunks.room_bytes().await?).await,
        }
    }

    /// Queues `parts` for durable storage on `member`. Cancellation drops a queued send, but not one in progress.
    pub(crate) async fn send_in_turn(
        self: Arc<Self>,
        member: u64,
        parts: Vec<(Part, Bytes)>,
    ) -> Result<()> {
        let new_lane = || Arc::new(Semaphore::new(LANE_BYTES_MAX));
        let lane = Arc::clone(self.lanes.lock().entry(member).or_insert_with(new_lane));
        let bytes: usize = parts.iter().map(|(_, bytes)| bytes.len()).sum();
        let cost = bytes.clamp(LANE_BYTES_MAX / LANE_BATCHES_MAX, BATCH_BYTES);
        let place = lane.acquire_many_owned(cost as u32).await;
        let this = Arc::clone(&self);
        let send = async move {
            let _place = place;
            let sent = match member == this.realm.me() {
                true => this.keep_new(parts).await,
                false => this.send(member, parts).await.map_err(of_member(member)),
            };
            this.pulses.note(member, &sent);
            sent.inspect(|()| this.pulses.send_advanced(member))
        };
        self.tasks.spawn(send).await
    }

    async fn send(&self, member: u64, parts: Vec<(Part, Bytes)>) -> Result<()> {
        let request = PartRequest::Keep(parts.iter().map(|(part, _)| *part).collect());
        let mut line = self.ask(member, &Request::Parts(request)).await?;
        let lacking: Vec<Part> = line.hear().await?;
        for (_, bytes) in parts.into_iter().filter(|(part, _)| lacking.contains(part)) {
            self.pulses.send_advanced(member);
            line.send(bytes).await?;
        }
        self.pulses.send_advanced(member);
        line.hear().await
    }

    async fn serve_keep(&self, line: &mut Line, parts: Vec<Part>) -> Result<()> {
        let _claim = self.arrivals.claim(parts.clone()).await;
        let lacking = self.missing_or_corrupt(parts).await;
        line.say(&lacking).await?;
        let mut parts = Vec::new();
        let mut sum = 0;
        for part in lacking {
            let damaged = || Error::unavailable(format!("{part}: arrived damaged; try again"));
            let bytes = receive(line, part).await?.ok_or_else(damaged)?;
            sum += bytes.len();
            if sum > LANE_BYTES_MAX {
                return Err(Error::invalid(format!(
                    "batch of chunks: has more than {LANE_BYTES_MAX} bytes"
                )));
            }
            parts.push((part, bytes));
        }
        self.keep(parts).await?;
        line.say(&()).await
    }

    /// Returns the missing or corrupt parts. Existing files are verified, so that a put never relies on a corrupt one.
    async fn missing_or_corrupt(&self, parts: Vec<Part>) -> Vec<Part> {
        let missing = self.local_chunks.lacking(parts.clone()).await.unwrap_or_default();
        let mut lacking = Vec::new();
        for part in parts {
            if missing.contains(&part) || !matches!(self.local_chunks.read(part).await, Ok(Some(_)))
            {
                lacking.push(part);
            }
        }
        lacking
    }

    async fn keep_new(&self, mut parts: Vec<(Part, Bytes)>) -> Result<()> {
        let lacking = self.missing_or_corrupt(parts.iter().map(|(part, _)| *part).collect()).await;
        parts.retain(|(part, _)| lacking.contains(part));
        self.keep(parts).await
    }

    pub(crate) async fn keep(&self, parts: Vec<(Part, Bytes)>) -> Result<()> {
        let sum = parts.iter().map(|(_, bytes)| bytes.len() as u64).sum();
        self.local_chunks.put(parts).await.map(|()| self.counters.stored_bytes.add(sum))
    }

    /// Fetches and verifies a part from `member`. Returns `None` if it has no intact one.
    pub(crate) async fn fetch_at(&self, member: u64, part: Part) -> Result<Option<Bytes>> {
        let begun = Instant::now();
        let request = Request::Parts(PartRequest::Fetch(part));
        let fetched = async { receive(&mut self.ask(member, &request).await?, part).await }.await;
        self.pulses.note(member, &fetched);
        if matches!(fetched, Ok(Some(_))) {
            self.pulses.fetched(member, begun.elapsed());
        }
        fetched.map_err(of_member(member))
    }

    /// Queries which copies and shards of `names` are stored on `member`, without verifying them.
    pub async fn forms_at(&self, member: u64, names: &[Hash]) -> Result<Vec<Vec<Form>>> {
        if member == self.realm.me() {
            return self.local_chunks.forms(names.to_vec()).await;
        }
        let mut all = Vec::new();
        for names in names.chunks(ASKED_MAX) {
            let request = PartRequest::Forms(names.iter().map(Hash::to_string).collect());
            let forms: Vec<_> = self.answer_of(member, request).await?;
            if forms.len() != names.len() {
                return Err(of_member(member)(Error::invalid(
                    "answer about chunks: has the wrong length",
                )));
            }
            all.extend(forms);
        }
        Ok(all)
    }

    /// Verifies `part` on `member`'s storage. Returns its size if it is intact.
    pub async fn check_at(&self, member: u64, part: Part) -> Result<Option<u64>> {
        if member == self.realm.me() {
            return self.local_chunks.read_back(part).await;
        }
        self.answer_of(member, PartRequest::Check(part)).await
    }

    async fn answer_of<T: DeserializeOwned>(&self, member: u64, request: PartRequest) -> Result<T> {
        let answer = async { self.ask(member, &Request::Parts(request)).await?.hear().await }.await;
        self.pulses.note(member, &answer);
        answer.map_err(of_member(member))
    }
}

/// Reads the next frame and returns it if it verifies as `part`.
async fn receive(line: &mut Line, part: Part) -> Result<Option<Bytes>> {
    let bytes = line.frame().await?;
    compute(bytes.len(), move || Ok(part.is(&bytes).then_some(bytes))).await
}
