//! Downloads inputs, and uploads outputs as capsules.
//!
//! Both go through files, so a transfer can restart on another node without rerunning the job.

use super::{Attempt, Product};
use crate::{
    blocking,
    link::{ask, within},
    workspace::disk_error,
};
use althing_client::{Bytes, Client, Upload};
use althing_operations::{Freshness, Op, text::decode_base64};
use althing_protocol::{Cause, Kind, Result, v1};
use futures::{Stream, stream};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::json;
use std::{fs::File, os::unix::fs::FileExt as _, path::Path, sync::Arc, time::Duration};
use tokio::io::AsyncWriteExt as _;

/// If no node serves a transfer for this long, the attempt fails.
const OUTAGE_MAX: Duration = Duration::from_secs(60);
/// Upload attempts while the realm is out of space. The delays double from 1 s, and total 17 minutes.
const NO_SPACE_ATTEMPTS: u32 = 10;
const PIECE_BYTES: u64 = 256 << 10;

/// A node's promise to keep the chunks of an output until its record is in the log.
pub(super) struct Ticket {
    node: Arc<Client>,
    ticket: String,
    path: String,
}

/// A local copy of the `action:capsule.put.v1` output type, which is defined in a layer above `realm`.
#[derive(Deserialize)]
struct Sealed {
    unsigned: Unsigned,
}

#[derive(Deserialize)]
struct Unsigned {
    txn: Txn,
    ticket: String,
}

#[derive(Deserialize)]
struct Txn {
    success: Vec<Step>,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Step {
    Put { key: String, value_base64: String },
}

impl Attempt {
    /// Requires the serving node to have applied the claim, and therefore the job's inputs.
    fn freshness(&self) -> Freshness {
        Freshness::AtLeast(self.held.fence)
    }

    pub(crate) async fn query<I: Serialize, O: DeserializeOwned>(
        &self,
        query: Op<I, O>,
        input: &I,
    ) -> Result<O> {
        let request = |client| ask(client, query, input, self.freshness());
        self.unless_halted(self.worker.link.persist(OUTAGE_MAX, request)).await
    }

    /// Writes the capsule at `path` into the file `to`.
    pub(crate) async fn download(&self, path: &str, to: &Path) -> Result<()> {
        let request = |client: Arc<Client>| async move {
            let mut file = tokio::fs::File::create(to).await.map_err(disk_error)?;
            let mut download = client.download(path, false, None, self.freshness()).await?;
            self.worker.workspace.check_room_for(download.length().unwrap_or(0))?;
            while let Some(piece) = download.next().await? {
                file.write_all(&piece).await.map_err(disk_error)?;
            }
            file.flush().await.map_err(disk_error)
        };
        let done = self.unless_halted(self.worker.link.persist(OUTAGE_MAX, request)).await;
        done.map_err(|error| error.at(format!("reading {path}")))
    }

    /// Uploads the product's files. Returns a completion whose transaction writes their records and the output keys.
    pub(super) async fn seal(&self, product: Product) -> Result<v1::JobComplete> {
        let Product { value, mut keys, files } = product;
        let length = |file: &File| file.metadata().map(|it| it.len()).map_err(disk_error);
        let sizes: Vec<u64> = files.values().map(length).collect::<Result<_>>()?;
        self.check_output(sizes.iter().copied().fold(0, u64::saturating_add))?;
        for ((path, file), size) in files.into_iter().zip(sizes) {
            let txn = self.store(&Upload::new(&path, false), &Arc::new(file), size).await;
            let txn = txn.map_err(|error| error.at(format!("writing {path}")))?;
            for Step::Put { key, value_base64 } in txn.success {
                keys.insert(key, decode_base64("record", &value_base64)?);
            }
        }
        let success: Vec<_> =
            keys.into_iter().map(|(key, value)| v1::Op::put(key, value)).collect();
        let txn = (!success.is_empty()).then(|| v1::Txn { success, ..Default::default() });
        Ok(v1::JobComplete { value, txn, ..Default::default() })
    }

    /// Uploads one file, retrying while the realm is full. Nodes reject uploads long before claims, so failing fast
    /// would exhaust every queued job's attempts.
    async fn store(&self, upload: &Upload, file: &Arc<File>, size: u64) -> Result<Txn> {
        let request = |client| self.upload(client, upload, file, size);
        for round in 0..NO_SPACE_ATTEMPTS {
            match self.worker.link.persist(OUTAGE_MAX, request).await {
                Err(full) if full.is(Cause::DiskFull) => {
                    let line = format!("the result is waiting for free space: {}\n", full.message);
                    self.news.lock().log.push(line.as_bytes());
                    tokio::time::sleep(Duration::from_secs(1 << round)).await;
                }
                decided => return decided,
            }
        }
        self.worker.link.persist(OUTAGE_MAX, request).await
    }

    async fn upload(
        &self,
        node: Arc<Client>,
        upload: &Upload,
        file: &Arc<File>,
        size: u64,
    ) -> Result<Txn> {
        node.append(upload, 0, |offset| pieces(Arc::clone(file), offset, size)).await?;
        let path = upload.path.clone();
        let input = json!({ "path": path, "upload": upload.name, "size": size, "sign": true });
        let sealed =
            ask(Arc::clone(&node), "action:capsule.put.v1".into(), &input, self.freshness()).await;
        let Sealed { unsigned } = sealed.map_err(|error| match error.kind {
            // The node restarted, or the policy changed. Uploading again fixes both.
            Kind::Conflict => error.retry_after_ms(0),
            _ => error,
        })?;
        self.tickets.lock().push(Ticket { node, ticket: unsigned.ticket, path });
        Ok(unsigned.txn)
    }

    /// Releases the tickets even after a failure, because a node has a limited number.
    pub(super) async fn confirm(&self, is_done: bool) {
        let tickets = std::mem::take(&mut *self.tickets.lock());
        for Ticket { node, ticket, path } in tickets {
            let input = json!({ "ticket": ticket });
            let call = node.call("action:capsule.confirm.v1", input, Freshness::Local);
            if within(self.worker.link.patience, call).await.is_err() && is_done {
                tracing::warn!(
                    job = self.held.id,
                    ?path,
                    "the node did not confirm that it stored this output; read the file to check it"
                );
            }
        }
    }
}

fn pieces(file: Arc<File>, from: u64, size: u64) -> impl Stream<Item = Result<Bytes>> {
    stream::try_unfold(from, move |offset| {
        let file = Arc::clone(&file);
        blocking(move || {
            let length = size.saturating_sub(offset).min(PIECE_BYTES);
            let mut piece = vec![0; length as usize];
            file.read_exact_at(&mut piece, offset).map_err(disk_error)?;
            Ok((length > 0).then(|| (piece.into(), offset + length)))
        })
    })
}
