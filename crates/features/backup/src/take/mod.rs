//! Takes a consistent backup of a running node's realm state and associated data.

mod chunks;
mod site;

pub(crate) use site::Site;

use crate::{
    archive::{Archive, Backup, Content, Header, Place, Plan, Writer},
    clear, files, recovery, schedule,
    streams::Stream,
};
use althing_capsules::Capsules;
use althing_context::{
    NodeContext,
    container::{is_in_container, volume_of},
};
use althing_outbound::Outbound;
use althing_protocol::{Error, Kind, Result};
use althing_realm::{Freshness, Moment, View, blocking, now_us};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    io::{self, BufWriter, Read, Write},
    path::PathBuf,
    sync::Arc,
    thread,
    time::Duration,
};
use tokio::{runtime::Handle, sync::Semaphore};
use tokio_util::sync::CancellationToken;

/// The capacity of a Linux pipe.
const PIPE_BYTES: usize = 64 << 10;

/// Takes the backups of one node.
pub struct Backups {
    pub(crate) node: NodeContext,
    pub(crate) capsules: Arc<Capsules>,
    pub(crate) outbound: Arc<Outbound>,
    /// The heartbeat webhook's credential name; empty to disable it.
    pub(crate) webhook: String,
    /// The data directory.
    pub(crate) dir: PathBuf,
    reserve_bytes: u64,
    /// Limits the node to one backup at a time.
    turn: Arc<Semaphore>,
}

/// A backup to take.
#[derive(Clone)]
pub struct Request {
    /// The destination.
    pub place: Place,
    /// Whether to include capsule contents.
    pub capsules: bool,
    /// Whether to include the node's and callers' secret keys.
    pub secrets: bool,
    /// Whether the owner accepts a backup in the clear, if the realm has no recovery key.
    pub unencrypted: bool,
    /// Whether this is a scheduled backup, which retention may delete.
    pub scheduled: bool,
    /// How long to retry a bucket request.
    pub retry_time: Duration,
}

/// A backup that was written.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Taken {
    /// The file, folder or bucket that has the backup.
    pub place: String,
    /// The backup.
    pub backup: Backup,
    /// Warnings for the user, for example about lost files.
    pub warnings: Vec<String>,
}

/// A finished backup, and what it lacks.
struct Written {
    backup: Backup,
    gaps: Vec<String>,
    /// The gaps without the names of stored files, because all readers see the same status text.
    public_gaps: Vec<String>,
}

impl Backups {
    /// `dir` is the node's data directory. A backup on the same disk leaves `reserve_bytes` free.
    /// `webhook` names the credential for the heartbeat, or is empty.
    pub fn new(
        node: NodeContext,
        capsules: &Arc<Capsules>,
        outbound: &Arc<Outbound>,
        dir: PathBuf,
        reserve_bytes: u64,
        webhook: &str,
    ) -> Arc<Self> {
        let capsules = Arc::clone(capsules);
        let outbound = Arc::clone(outbound);
        let webhook = webhook.into();
        let turn = Arc::new(Semaphore::new(1));
        Arc::new(Self { node, capsules, outbound, webhook, dir, reserve_bytes, turn })
    }

    /// Takes a backup and records it in the realm. Dropping the future cancels the work and leaves no backup.
    ///
    /// # Errors
    /// If the destination rejects the backup, or required data is on an offline member.
    pub async fn take(self: &Arc<Self>, request: Request) -> Result<Taken> {
        let realm = &self.node.realm;
        if realm.observes() {
            return Err(Error::conflict(
                "backup: an observer cannot take backups; ask a member of the realm",
            ));
        }
        check_outlives_container(&request.place)?;
        let turn = Arc::clone(&self.turn).acquire_owned().await;
        // Continue without a quorum, since that is when a backup matters most.
        let is_fresh = match realm.view(Freshness::Linearizable).await {
            Err(error) if error.kind == Kind::Unavailable && realm.stopped().is_none() => false,
            fresh => fresh.map(|_| true)?,
        };
        // Add recently deleted files to the state. Continue on failure, since a realm that rejects writes needs a
        // backup most.
        if is_fresh && let Err(error) = self.capsules.fill_trash(Freshness::Local).await {
            tracing::warn!(%error, "the newest files in the trash are missing from the backup");
        }
        let place = request.place.clone();
        let stop = CancellationToken::new();
        let _stops_the_work = stop.clone().drop_guard();
        let work = Work { backups: Arc::clone(self), runtime: Handle::current(), stop, request };
        let Written { backup, gaps, public_gaps } = blocking(move || {
            let _until_the_work_ends = turn;
            work.backups.write(&work, is_fresh)
        })
        .await?;
        let mut warnings = gaps;
        if backup.recipient.is_none() {
            warnings.push(
                "the backup is not encrypted, so anybody who gets it can read the whole realm; run `althing key \
                 recovery`, back up to a new place, and delete the old place"
                    .into(),
            );
        }
        if is_fresh && let Err(error) = clear::note(self, &place).await {
            warnings.push(format!("{place}: may hold unencrypted backups: {}", error.message));
        }
        let site = self.site(&place).await?;
        warnings.extend(site.fault().map(|fault| format!("{place}: {fault}")));
        if site == Site::SameDisk {
            warnings.push(format!(
                "{place}: is on the same disk as the data, and would be lost with it; also back up to another \
                 disk or a bucket"
            ));
        }
        if is_fresh
            && let Err(error) = schedule::record(self, &place, site, &backup, &public_gaps).await
        {
            warnings.push(format!("the backup was not recorded in the realm: {}", error.message));
        }
        Ok(Taken { place: place.to_string(), backup, warnings })
    }

    pub(crate) async fn site(&self, place: &Place) -> Result<Site> {
        let place = place.clone();
        let data = self.dir.clone();
        blocking(move || Ok(Site::of(&place, &data))).await
    }

    /// Writes the backup and returns it with a list of missing items. Blocking.
    fn write(&self, work: &Work, is_fresh: bool) -> Result<Written> {
        let realm = &self.node.realm;
        let capsules = &self.capsules;
        let archive =
            Archive::open(&work.request.place)?.retrying(work.request.retry_time, &work.stop);
        // Damage that the check finds is stored anew. The backup itself reports an unreachable destination.
        if !matches!(work.request.place, Place::File(_))
            && let Err(error) = archive.check_part()
            && error.kind == Kind::Invalid
        {
            tracing::warn!(%error, "the last backup is damaged, so the new one does not build on those parts");
        }
        let moment = realm.moment(work.runtime.clone());
        let mut writer = archive.write(self.plan(moment.view(), &work.request)?)?;
        let mut gaps = self.add_files(&mut writer, work.request.secrets)?;
        if !is_fresh {
            gaps.push(format!(
                "no majority of the voters answered, so the backup may lack entries after entry {}",
                moment.view().applied().index
            ));
        }
        work.add_written(&mut writer, &Stream::State, |out| moment.write_state(out))?;
        work.add_written(&mut writer, &Stream::Log, |out| moment.write_log(out))?;
        gaps.extend(self.add_images(&mut writer, &moment)?);
        match capsules.exposed_keys(moment.view()) {
            Ok(Some(keys)) => add(&mut writer, &Stream::Keys, &keys)?,
            Ok(None) => {}
            Err(error) if error.kind == Kind::Conflict => gaps.push(error.message),
            Err(error) => return Err(error),
        }
        let needed =
            work.request.capsules.then(|| capsules.needed(moment.view(), &self.dir)).transpose()?;
        // Release the view before copying chunks, which may take hours, so log compaction and page reuse can continue.
        drop(moment);
        let mut public_gaps = gaps.clone();
        if let Some(needed) = needed
            && let Some(lost_files) = chunks::add(work, &mut writer, &needed)?
        {
            gaps.push(lost_files);
            public_gaps.push(chunks::LOST_UNNAMED.to_owned());
        }
        let list = serde_json::to_vec(&gaps).map_err(|error| Error::internal(error.to_string()))?;
        add(&mut writer, &Stream::Gaps, &list)?;
        writer.set_gaps(gaps.len() as u64);
        Ok(Written { backup: writer.finish()?, gaps, public_gaps })
    }

    fn plan(&self, view: &View, request: &Request) -> Result<Plan> {
        let recipient = recovery::of(&self.node.realm, view)?;
        if recipient.is_none() && !request.unencrypted {
            return Err(Error::conflict(
                "backup: the realm has no recovery key to encrypt it to; make one with `althing key recovery`, or under \
                 Care on the page. For a backup that anybody can read, add --unencrypted, or set backup.unencrypted",
            ));
        }
        let header = Header {
            realm: self.node.realm.id().to_string(),
            time_us: now_us(),
            index: view.applied().index,
            capsules: request.capsules,
            scheduled: request.scheduled,
        };
        Ok(Plan {
            header,
            recipient,
            // The genesis works as a shared secret: it has a random nonce, all members know it, and the realm id does
            // not reveal it.
            secret: blake3::derive_key("althing backup catalog v1", view.genesis()),
            scratch: self.dir.clone(),
            reserve_bytes: self.reserve_bytes,
        })
    }

    fn add_files(&self, writer: &mut Writer, with_secrets: bool) -> Result<Vec<String>> {
        let (paths, mut gaps) = files::list(&self.dir, with_secrets);
        for path in paths {
            match files::read(&self.dir, &path, with_secrets) {
                Ok(bytes) => add(writer, &Stream::File(path), &bytes)?,
                Err(gap) => gaps.push(gap),
            }
        }
        Ok(gaps)
    }

    fn add_images(&self, writer: &mut Writer, moment: &Moment<'_>) -> Result<Vec<String>> {
        let (here, mut needed) = moment.images()?;
        for image in here.union(&needed.clone()) {
            let name = Stream::Image(*image).to_string();
            let version = &image.0[..];
            if !writer.reuse(&name, version)? {
                let Ok(Some(bytes)) = self.node.realm.blobs().get(image) else { continue };
                writer.add(&name, Some(version), Content::Plain, &bytes[..])?;
            }
            needed.remove(image);
        }
        let gap = |image| format!("image {image} is not in the backup; deploy its program again");
        Ok(needed.into_iter().map(gap).collect())
    }
}

fn add(writer: &mut Writer, stream: &Stream, bytes: &[u8]) -> Result<()> {
    writer.add(&stream.to_string(), None, Content::Plain, bytes).map(drop)
}

/// Context for a backup running on a blocking thread.
struct Work {
    backups: Arc<Backups>,
    runtime: Handle,
    stop: CancellationToken,
    request: Request,
}

impl Work {
    fn wait<T>(&self, future: impl Future<Output = Result<T>>) -> Result<T> {
        self.runtime.block_on(self.stop.run_until_cancelled(future)).ok_or_else(stopped)?
    }

    fn check_not_cancelled(&self) -> Result<()> {
        if self.stop.is_cancelled() { Err(stopped()) } else { Ok(()) }
    }

    /// Adds the output of `write` as a stream. Uses a thread and pipe to adapt the writer to a reader.
    fn add_written(
        &self,
        writer: &mut Writer,
        stream: &Stream,
        write: impl FnOnce(&mut dyn Write) -> Result<()> + Send,
    ) -> Result<()> {
        let failed = |error| Error::unavailable(format!("backup of the {stream}: {error}"));
        let (input, output) = io::pipe().map_err(failed)?;
        thread::scope(|scope| {
            let writing = thread::Builder::new().spawn_scoped(scope, move || {
                let mut output = BufWriter::with_capacity(PIPE_BYTES, output);
                write(&mut output).and_then(|()| output.flush().map_err(failed))
            });
            let writing = writing.map_err(failed)?;
            let input = Stoppable { input, stop: &self.stop };
            // Report archive errors first, since the thread would only see a broken pipe.
            writer.add(&stream.to_string(), None, Content::Plain, input)?;
            writing.join().map_err(|_| Error::internal("backup: a thread panicked"))?
        })
    }
}

struct Stoppable<'a> {
    input: io::PipeReader,
    stop: &'a CancellationToken,
}

impl Read for Stoppable<'_> {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        if self.stop.is_cancelled() {
            return Err(io::Error::other(stopped().message));
        }
        self.input.read(bytes)
    }
}

fn stopped() -> Error {
    Error::unavailable("backup: was stopped; start it again")
}

fn check_outlives_container(place: &Place) -> Result<()> {
    let (Place::File(path) | Place::Folder(path)) = place else { return Ok(()) };
    if !is_in_container() || volume_of(path).is_some() {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "backup: {place}: is inside the container, and would be deleted with it; start the container with a folder \
         of the host, like `--mount type=bind,src=/mnt/usb/backups,dst=/backup`, and back up there"
    )))
}
