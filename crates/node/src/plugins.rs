//! Runs this machine's plugins, and records their readings in the realm.

use crate::config::{self, Settings, edit::with_line};
use crate::{data_dir, house, names};
use althing_context::{Duty, Feature, Features, NodeContext, ProblemKinds, Problems, note_error};
use althing_drivers::{Denial, Drivers, Options};
use althing_operations::Operation;
use althing_protocol::{Result, SecretKey};
use althing_readings::{Measurement, Recorder};
use althing_realm::{Realm, blocking};
use futures::future::BoxFuture;
use serde_json::json;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;

/// Capacity of the recorder's queue, in cycles. The recorder buffers readings that the realm does not accept, so it
/// rarely falls behind.
const CYCLES_MAX: usize = 64;
const PERMISSIONS: &str = "config/permission.toml";

/// The plugins feature. On a machine without a board, it only registers the operations.
pub(crate) struct Plugins {
    drivers: Option<Arc<Drivers>>,
    member: u64,
    dir: PathBuf,
    settings: Arc<Settings>,
}

impl Plugins {
    /// Starts the plugins in the data directory `dir`. Their readings are signed with `secret`.
    ///
    /// # Errors
    /// When the folder for compiled plugins cannot be used, or the realm has stopped.
    pub(crate) async fn add(
        features: &mut Features,
        dir: &Path,
        settings: &Settings,
        realm: &Arc<Realm>,
        secret: &SecretKey,
    ) -> Result<Option<Arc<Drivers>>> {
        let options = options(dir, settings, realm, secret).await?;
        let plugins = features.try_add(|node| {
            let drivers = options.map(|options| start(&node, options)).transpose()?;
            Ok(Self::new(drivers, dir, settings, realm))
        })?;
        Ok(plugins.drivers.clone())
    }

    /// Like [`Self::add`], but starts no plugin.
    pub(crate) fn add_idle(
        features: &mut Features,
        dir: &Path,
        settings: &Settings,
        realm: &Realm,
    ) -> Option<Arc<Drivers>> {
        features.add(|_| Self::new(None, dir, settings, realm)).drivers.clone()
    }

    fn new(
        drivers: Option<Arc<Drivers>>,
        dir: &Path,
        settings: &Settings,
        realm: &Realm,
    ) -> Arc<Self> {
        let settings = Arc::new(settings.clone());
        Arc::new(Self { drivers, member: realm.me(), dir: dir.to_owned(), settings })
    }
}

impl Feature for Plugins {
    fn name(&self) -> &'static str {
        "plugins"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        althing_drivers::operations(self.drivers.as_ref())
    }

    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds { ids: &["board@*"], ..ProblemKinds::default() }
    }

    fn problems(&self, _now_us: u64) -> BoxFuture<'_, Result<Problems>> {
        let dir = self.dir.clone();
        let settings = Arc::clone(&self.settings);
        let present = move || Vec::from_iter(house::board::problem(&dir, &settings));
        Box::pin(blocking(move || Ok(Problems { present: present(), ..Problems::default() })))
    }

    /// Reports running the plugins as a duty, because no other machine has this hardware.
    fn duties(&self) -> BoxFuture<'_, Result<Vec<Duty>>> {
        let has_plugins = self.drivers.as_deref().is_some_and(Drivers::has_plugins);
        let duty = has_plugins.then(|| {
            Duty::new(format!("sensors/{}", self.member), "its own sensors and displays stop")
        });
        Box::pin(async { Ok(Vec::from_iter(duty)) })
    }

    /// Waits until the plugins have saved their state.
    fn stop(&self) -> BoxFuture<'_, Result<()>> {
        let drivers = self.drivers.clone();
        Box::pin(blocking(move || {
            drivers.inspect(|drivers| drivers.stop());
            Ok(())
        }))
    }
}

/// Builds the driver options, or returns `None` if this machine does not run plugins.
async fn options(
    dir: &Path,
    settings: &Settings,
    realm: &Arc<Realm>,
    secret: &SecretKey,
) -> Result<Option<Options>> {
    if realm.observes() {
        return Ok(None);
    }
    if let Some(problem) = house::board::problem(dir, settings) {
        tracing::warn!("{} {} `althing plugins` lists them.", problem.reason, problem.remedy);
    }
    // Wait until the member list shows this node's current address and labels to clients.
    realm.announced().await;
    let Some((board, simulated)) = settings.board.open()? else { return Ok(None) };
    // This name permanently prefixes the series, even if the machine is renamed later.
    let wish = names::wish(&settings.node.labels);
    let node = althing_readings::node_name(realm, &secret.public(), &wish).await?;
    Ok(Some(Options {
        dir: data_dir::plugins(dir),
        cache_dir: dir.join("compiled-plugins"),
        node,
        interval: Duration::from_secs(settings.polling.interval_seconds.into()),
        permission_file: dir.join(PERMISSIONS),
        settings: settings.plugins.clone(),
        board,
        board_kind: json!(settings.board.kind).as_str().unwrap_or_default().into(),
        simulated,
    }))
}

fn start(node: &NodeContext, options: Options) -> Result<Arc<Drivers>> {
    let (cycles, measured) = mpsc::channel(CYCLES_MAX);
    let recorder = Recorder::open(Arc::clone(&node.realm), node.key.clone(), options.node.clone());
    let drivers = Drivers::start(options, move |cycle| {
        if cycles.try_send(cycle).is_err() {
            tracing::warn!(
                "readings are arriving faster than they can be recorded; skipping a cycle"
            );
        }
    })?;
    let parts = Arc::new(tokio::sync::Mutex::new((recorder, measured)));
    node.spawn("recording the readings", &parts, async |parts| {
        let (recorder, measured) = &mut *parts.lock().await;
        record(recorder, measured).await;
    });
    Ok(Arc::new(drivers))
}

/// Atomically adds the lines that resolve `denials` to the permissions of the node in `dir`.
pub fn allow_plugin(dir: &Path, denials: &[Denial]) -> Result<()> {
    let path = dir.join(PERMISSIONS);
    let mut text = config::read(&path, true)?;
    for Denial { section, line, .. } in denials {
        text = with_line(&text, section.trim_matches(['[', ']']), line)?;
    }
    data_dir::rewrite(&path, &text)
}

/// Records each cycle's measurements until the plugins stop.
async fn record(recorder: &Recorder, measured: &mut mpsc::Receiver<Vec<Measurement>>) {
    let mut was_told = None;
    let mut refused = Ok(());
    while let Some(cycle) = measured.recv().await {
        // Only buffer if there is a backlog: while the realm is unavailable, each `record` takes seconds and the
        // channel would overflow.
        if !measured.is_empty() {
            refused = refused.and(recorder.add(cycle).await);
            continue;
        }
        let recorded = recorder.record(cycle).await.and(std::mem::replace(&mut refused, Ok(())));
        let told = recorded.inspect_err(note_error).err().map(|error| error.message);
        // Log only changes, because the same error recurs every cycle.
        if told != was_told {
            match &told {
                Some(reason) => {
                    tracing::warn!(reason, "readings are not being recorded properly")
                }
                None => tracing::info!("readings are being recorded again"),
            }
        }
        was_told = told;
    }
}
