//! A test harness that runs plugins on a simulated machine.
#![allow(unreachable_pub, clippy::unwrap_used)]

use althing_board::simulated::Simulated;
use althing_drivers::{Drivers, Options, operations};
use althing_operations::{Authority, Caller, Context, Freshness, RequiredGrant};
use althing_protocol::{Result, SecretKey, v1};
use althing_readings::Measurement;
use futures::future::BoxFuture;
use serde_json::{Value, json};
use std::{
    fs,
    path::{Path, PathBuf},
    sync::{Arc, mpsc},
    time::{Duration, Instant},
};
use tempfile::TempDir;

/// Generous timeout, since compiling the interpreter is slow with a cold cache.
const TIMEOUT: Duration = Duration::from_secs(240);

pub struct Machine {
    pub drivers: Arc<Drivers>,
    pub board: Arc<Simulated>,
    cycles: mpsc::Receiver<Vec<Measurement>>,
    dir: TempDir,
    interval: Duration,
}

struct Everybody;

impl Authority for Everybody {
    fn allow(&self, _: &Caller, _: &RequiredGrant) -> Result<()> {
        Ok(())
    }

    fn submit<'a>(
        &'a self,
        _: &'a Caller,
        _: Vec<v1::Instruction>,
    ) -> BoxFuture<'a, Result<Vec<v1::Outcome>>> {
        unreachable!("nothing here is replicated")
    }
}

fn place(dir: &Path, name: &str) -> PathBuf {
    match name {
        "host.toml" | "permission.toml" => dir.join(name),
        _ => dir.join("plugins").join(name),
    }
}

pub fn checkout() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..")
}

pub const INTERVAL: Duration = Duration::from_millis(200);

/// Returns a Python plugin that runs `first` at startup, then adds `step` to a saved counter on each poll.
pub fn counter(step: u32, first: &str) -> String {
    format!(
        "import time\nfrom althing.plugin import Reading, gpio, leds\nstate = {{'n': 0}}\ndef poll():\n    \
         state['n'] += {step}\n    return [Reading('n', state['n'], '')]\n{first}"
    )
}

pub fn reading<'a>(cycle: &'a [Measurement], plugin: &str, name: &str) -> Option<&'a Measurement> {
    cycle.iter().find(|reading| reading.plugin == plugin && reading.name == name)
}

pub fn value(cycle: &[Measurement], plugin: &str, name: &str) -> Option<f64> {
    reading(cycle, plugin, name)?.value
}

/// Whether `value` is a string containing `words`.
pub fn says(value: &Value, words: &str) -> bool {
    value.as_str().is_some_and(|text| text.contains(words))
}

impl Machine {
    /// Creates a machine with `files` in its plugins folder. `host.toml` (plugin sections without the `plugins.`
    /// prefix) and `permission.toml` go elsewhere.
    pub fn with(files: &[(&str, &str)], interval: Duration) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let interpreter = althing_testing::built("plugins/python");
        let interpreters = dir.path().join("plugins/interpreters");
        fs::create_dir_all(&interpreters).unwrap();
        std::os::unix::fs::symlink(interpreter, interpreters.join("python.wasm")).unwrap();
        files.iter().for_each(|(name, text)| fs::write(place(dir.path(), name), text).unwrap());
        Self::start(dir, interval)
    }

    /// Restarts the plugins with the same files.
    pub fn restart(self) -> Self {
        self.drivers.stop();
        Self::start(self.dir, self.interval)
    }

    fn start(dir: TempDir, interval: Duration) -> Self {
        let board = Arc::new(Simulated::default());
        let host = fs::read_to_string(place(dir.path(), "host.toml")).unwrap_or_default();
        let options = Options {
            dir: dir.path().join("plugins"),
            cache_dir: althing_testing::compiled(),
            permission_file: place(dir.path(), "permission.toml"),
            node: "kitchen".into(),
            interval,
            settings: toml::from_str(&host).unwrap(),
            board: Arc::clone(&board) as _,
            board_kind: "simulated".into(),
            simulated: Some(Arc::clone(&board)),
        };
        let (record, cycles) = mpsc::channel();
        let drivers = Drivers::start(options, move |cycle| {
            let _ = record.send(cycle);
        });
        Self { drivers: Arc::new(drivers.unwrap()), board, cycles, dir, interval }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        place(self.dir.path(), name)
    }

    pub fn write(&self, name: &str, bytes: impl AsRef<[u8]>) {
        fs::write(self.path(name), bytes).unwrap();
    }

    /// Waits for a condition.
    pub fn wait(&self, what: &str, holds: impl Fn() -> bool) {
        let begun = Instant::now();
        while !holds() {
            assert!(begun.elapsed() < TIMEOUT, "{what}: {:#}", self.devices());
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    /// Waits until `field` in the plugin's status contains `words`.
    pub fn hear(&self, name: &str, field: &str, words: &str) {
        self.wait(words, || self.plugin(name)[field].to_string().contains(words));
    }

    /// Discards queued readings, then waits for the next value of a series.
    pub fn fresh(&self, plugin: &str, name: &str) -> f64 {
        self.cycles.try_iter().for_each(drop);
        self.next(plugin, name)
    }

    /// Waits for the next value of a series.
    pub fn next(&self, plugin: &str, name: &str) -> f64 {
        let cycle = self.until(name, |cycle| value(cycle, plugin, name).is_some());
        value(&cycle, plugin, name).unwrap()
    }

    /// The next cycle in which something was measured.
    pub fn cycle(&self) -> Vec<Measurement> {
        let begun = Instant::now();
        loop {
            let cycle = self.cycles.recv_timeout(TIMEOUT).unwrap();
            if !cycle.is_empty() {
                return cycle;
            }
            assert!(begun.elapsed() < TIMEOUT, "nothing is measured: {:#}", self.devices());
        }
    }

    /// Waits for a cycle that matches `fits`.
    pub fn until(&self, what: &str, fits: impl Fn(&[Measurement]) -> bool) -> Vec<Measurement> {
        let begun = Instant::now();
        loop {
            let cycle = self.cycle();
            if fits(&cycle) {
                return cycle;
            }
            assert!(begun.elapsed() < TIMEOUT, "{what}: {cycle:?} {:#}", self.devices());
        }
    }

    /// The output of `query:device.list.v1`.
    pub fn devices(&self) -> Value {
        let name = "anybody".to_owned();
        let caller = Caller { key: SecretKey::from_seed(&[1; 32]).public(), name, device: None };
        let context = Context { caller, read: Freshness::Local, authority: Arc::new(Everybody) };
        let list = &operations(Some(&self.drivers))[0];
        futures::executor::block_on(list.run(context, json!({}))).unwrap()
    }

    pub fn plugin(&self, name: &str) -> Value {
        let devices = self.devices();
        let plugins = devices["plugins"].as_array().unwrap();
        plugins.iter().find(|plugin| plugin["name"] == name).cloned().unwrap_or_default()
    }
}
