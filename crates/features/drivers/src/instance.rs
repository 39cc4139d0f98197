//! A running plugin. Each call blocks until it returns or the plugin's deadline passes.

use crate::{
    instance_host::InstanceHost,
    lights::Colours,
    limits,
    loader::Version,
    world::{Measured, Reading, exports::althing::driver as exports},
};
use althing_plugins::{Bounds, Ended, Guest, Level, Line, Run, limits::LINES_MAX, now_us};
use exports::{
    display::GuestIndices as Display,
    driver::GuestIndices as Driver,
    interpreter::{GuestIndices as Interpreter, Kind},
    memory::GuestIndices as Memory,
    page::GuestIndices as Page,
};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

/// A call's return value, side effects and cost.
pub(crate) struct CallOutput<T> {
    pub(crate) answer: T,
    pub(crate) lights: Colours,
    pub(crate) is_simulated: bool,
    pub(crate) memory_bytes: usize,
    pub(crate) took: Duration,
}

/// None if the plugin lacks the export. After an error, the instance is unusable.
pub(crate) type CallResult<T> = Option<Result<CallOutput<T>, Ended>>;

/// A running plugin.
pub(crate) struct Instance {
    pub(crate) version: Arc<Version>,
    guest: Guest<InstanceHost>,
    driver: Option<Driver>,
    display: Option<Display>,
    page: Option<Page>,
    memory: Option<Memory>,
    /// The world that a Python program declares. Components need not declare one.
    pub(crate) world: Option<String>,
}

impl Instance {
    pub(crate) fn start(version: &Arc<Version>) -> Result<Self, String> {
        let Version { plan, program, source, reach, .. } = &**version;
        let mut bounds = Bounds::default();
        if let Some(bytes) = plan.settings.memory_bytes_max {
            bounds.memory_bytes_max = usize::try_from(bytes).unwrap_or(bounds.memory_bytes_max);
        }
        let instance_host = InstanceHost::new(Arc::clone(version));
        let guest = Guest::start(bounds, &reach.name, program, &reach.lines, instance_host);
        let linked = program.linked();
        let mut instance = Self {
            version: Arc::clone(version),
            guest: guest.map_err(|error| error.message)?,
            driver: Driver::new(linked).ok(),
            display: Display::new(linked).ok(),
            page: Page::new(linked).ok(),
            memory: Memory::new(linked).ok(),
            world: None,
        };
        // Make an empty call to confirm instantiation before the old instance is replaced.
        instance.guest.call(limits::START_MAX, |_, _| Ok(())).map_err(|ended| ended.to_string())?;
        if let Some(source) = source {
            instance.interpret(source.clone())?;
        }
        if instance.kinds().is_empty() {
            let reason = "is not a plugin: it exports none of driver, display and page; a sensor exports \
                          `poll` in althing:driver/driver; see docs/if-you-come-from.md";
            return Err(reason.into());
        }
        Ok(instance)
    }

    /// Runs a program in the interpreter, and restricts the instance to the program's world and kinds.
    fn interpret(&mut self, source: String) -> Result<(), String> {
        let interpreter = Interpreter::new(self.version.program.linked())
            .map_err(|error| format!("the interpreter is not valid: {error:#}"))?;
        let loaded = self.guest.call(limits::START_MAX, move |store, instance| {
            let interpreter = interpreter.load(&mut *store, instance)?;
            let loaded = interpreter.call_load(&mut *store, &source);
            let instance_host = &mut store.data_mut().data;
            if let Err(flood) = count_calls(instance_host) {
                return Ok(Err(flood));
            }
            Ok(loaded?
                .and_then(|program| instance_host.limit_to(&program.world_name).map(|()| program)))
        });
        let program = loaded.map_err(|ended| ended.to_string())??;
        let has = |kind| program.kinds.contains(&kind);
        self.driver = self.driver.take().filter(|_| has(Kind::Driver));
        self.display = self.display.take().filter(|_| has(Kind::Display));
        self.page = self.page.take().filter(|_| has(Kind::Page));
        self.world = Some(program.world_name);
        Ok(())
    }

    /// The plugin kinds that it implements.
    pub(crate) fn kinds(&self) -> Vec<&'static str> {
        let mut kinds = Vec::new();
        if self.driver.is_some() {
            kinds.push("driver");
        }
        if self.display.is_some() {
            kinds.push("display");
        }
        if self.page.is_some() {
            kinds.push("page");
        }
        kinds
    }

    pub(crate) fn is_display(&self) -> bool {
        self.display.is_some()
    }

    pub(crate) fn poll(&self) -> CallResult<Vec<Reading>> {
        let driver = self.driver.clone()?;
        let done =
            self.call(move |store, instance| driver.load(&mut *store, instance)?.call_poll(store));
        Some(done.and_then(|done| {
            let count = done.answer.len();
            let max = limits::READINGS_MAX;
            if count > max {
                return Err(Ended::Failed(format!(
                    "returned {count} readings at once, and the limit is {max}"
                )));
            }
            Ok(done)
        }))
    }

    pub(crate) fn update(&self, readings: Vec<Measured>) -> CallResult<()> {
        let display = self.display.clone()?;
        Some(self.call(move |store, instance| {
            display.load(&mut *store, instance)?.call_update(store, &readings)
        }))
    }

    pub(crate) fn render(&self, json: String) -> CallResult<String> {
        let page = self.page.clone()?;
        Some(self.call(move |store, instance| {
            page.load(&mut *store, instance)?.call_render(store, &json)
        }))
    }

    /// Calls the plugin's `save` export to get its state.
    pub(crate) fn save(&self) -> CallResult<String> {
        let memory = self.memory.clone()?;
        Some(self.call(move |store, instance| memory.load(&mut *store, instance)?.call_save(store)))
    }

    /// Restores state saved by an earlier instance.
    pub(crate) fn restore(&self, saved: String) -> CallResult<()> {
        let memory = self.memory.clone()?;
        Some(self.call(move |store, instance| {
            memory.load(&mut *store, instance)?.call_restore(store, &saved)
        }))
    }

    fn call<R: Send + 'static>(
        &self,
        run: impl Run<InstanceHost, R>,
    ) -> Result<CallOutput<R>, Ended> {
        let begun_us = now_us();
        let own = self.version.plan.settings.call_ms_max.map(Duration::from_millis);
        let done = self.guest.call(own.unwrap_or(limits::CALL_MAX), move |store, instance| {
            let begun = Instant::now();
            let answer = run(&mut *store, instance);
            let took = begun.elapsed();
            let state = store.data_mut();
            if let Err(flood) = count_calls(&mut state.data) {
                return Ok(Err(flood));
            }
            Ok(Ok(CallOutput {
                answer: answer?,
                lights: std::mem::take(&mut state.data.lights),
                is_simulated: std::mem::take(&mut state.data.is_simulated),
                memory_bytes: state.memory_bytes(),
                took,
            }))
        });
        let said = self.said_since(begun_us);
        match done {
            Err(Ended::Failed(reason)) => {
                Err(Ended::Failed(last_logged_error(&said).unwrap_or(reason)))
            }
            _ if said.len() == LINES_MAX => Err(Ended::Failed(format!(
                "flooded its log with {LINES_MAX} lines or more in one call"
            ))),
            done => done?.map_err(Ended::Failed),
        }
    }

    fn said_since(&self, begun_us: u64) -> Vec<Line> {
        let lines = &self.version.reach.lines;
        // If the clock was set back, older lines have times in the future.
        let is_new = |line: &Line| (begun_us..=now_us()).contains(&line.time_us);
        if !lines.last(1).iter().any(is_new) {
            return Vec::new();
        }
        lines.last(LINES_MAX).into_iter().filter(is_new).collect()
    }
}

/// Resets the board request counter. Fails if the last call exceeded the limit.
fn count_calls(instance_host: &mut InstanceHost) -> Result<(), String> {
    let max = limits::BOARD_CALLS_MAX;
    if std::mem::take(&mut instance_host.calls) > max {
        return Err(format!("flooded the board with more than {max} requests in one call"));
    }
    Ok(())
}

/// Returns the guest's last error or warning. It is more useful than the engine's error, since SDKs log failures and
/// Python prints a traceback to stderr.
fn last_logged_error(said: &[Line]) -> Option<String> {
    let last = |level| said.iter().rev().take(limits::LAST_WORDS).find(|line| line.level == level);
    last(Level::Error).or_else(|| last(Level::Warn)).map(|line| line.text.clone())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Options, drivers::Shared, folder::File, plan::Plan, reach::Reach};
    use althing_board::simulated::Simulated;
    use std::{env, path::Path};

    const SOURCE: &str = "from althing.plugin import Reading\ndef poll():\n    return \
         [Reading('temperature', 21.5, '\u{b0}C')]";

    fn version(dir: &Path) -> Arc<Version> {
        let interpreter = althing_testing::built("plugins/python");
        let options = Options {
            dir: dir.into(),
            cache_dir: althing_testing::compiled(),
            permission_file: dir.join("permission.toml"),
            node: "kitchen".into(),
            interval: Duration::from_secs(1),
            settings: Default::default(),
            board: Arc::new(Simulated::default()),
            board_kind: "simulated".into(),
            simulated: None,
        };
        let shared = Arc::new(Shared::new(options, std::sync::mpsc::channel().0).unwrap());
        std::fs::write(dir.join("a.py"), SOURCE).unwrap();
        let plan = Plan {
            file: File::at(dir.join("a.py")).unwrap(),
            interpreter: File::at(interpreter),
            settings: Default::default(),
            foreign_bus: None,
        };
        let reach = Arc::new(Reach::new("a", &shared, &Arc::default(), None));
        Arc::new(shared.loader.load(plan, reach).unwrap())
    }

    /// Set `ALTHING_POLLS=1000000` for a long run.
    #[test]
    fn memory_does_not_grow_across_polls() {
        let polls = env::var("ALTHING_POLLS").map_or(3_000, |polls| polls.parse::<u64>().unwrap());
        let version = version(tempfile::tempdir().unwrap().path());
        let start = || Instance::start(&version).unwrap();
        let mut instance = start();
        let poll = |instance: &Instance| instance.poll().unwrap().unwrap();
        let first = poll(&instance).memory_bytes;
        let begun = Instant::now();
        for number in 0..polls {
            if number % limits::POLLS_MAX == limits::POLLS_MAX - 1 {
                instance = start();
            }
            let grown = poll(&instance).memory_bytes - first;
            assert!(grown <= 1 << 20, "{grown} bytes more after {number} polls");
        }
        println!("{polls} polls, {:?} each", begun.elapsed() / u32::try_from(polls).unwrap());
    }
}
