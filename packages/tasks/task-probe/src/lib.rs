//! A task scripted by its arguments, for tests and benchmarks. Does nothing by default.

use althing_sdk::{
    info, task,
    task::{Failure, Job, Result, Task},
};
use schemars::JsonSchema;
use serde::Deserialize;
use std::{hint::black_box, io, time::Duration};

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct Probe {
    /// The job's return value.
    value: String,
    /// A message to log.
    log: Option<String>,
    /// Write the attempt number to this key, expanding `{id}` and `{attempt}`.
    put: Option<String>,
    /// Copy each input to a file of the same name.
    copy: bool,
    /// Write this many bytes to the file `fill`, ignoring errors.
    fill: usize,
    /// Keep this many readers of each input open.
    hold: u32,
    /// Return the contents of this file from the granted folder `files`.
    file: Option<String>,
    /// Send `value` to this granted address and return the response.
    ask: Option<String>,
    /// Sleep once, or in each step.
    sleep_ms: u64,
    /// Number of steps to run. Each reports progress and saves a checkpoint.
    steps: u64,
    /// Fail until this attempt number is reached.
    fail_until: u32,
    end: Option<End>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
enum End {
    Loop,
    Eat,
    Trap,
    Refuse,
    Wait,
}

impl Task for Probe {
    fn run(mut self, job: &dyn Job) -> Result<String> {
        if let Some(line) = &self.log {
            info!("{line}");
        }
        self.write(job)?;
        self.use_grants(job)?;
        self.step(job)?;
        if job.attempt() < self.fail_until {
            return Err(Failure::Passing(format!("probe: attempt {} fails", job.attempt())));
        }
        match self.end {
            Some(End::Loop) => loop {
                black_box(());
            },
            Some(End::Eat) => loop {
                black_box(Vec::<u8>::with_capacity(1 << 20)).leak();
            },
            Some(End::Trap) => panic!("probe: traps"),
            Some(End::Refuse) => return Err(Failure::Permanent("probe: refuses".into())),
            Some(End::Wait) => {
                while !job.is_cancelled() {
                    job.sleep(Duration::from_millis(10));
                }
                info!("cancelled");
            }
            None => {}
        }
        Ok(self.value)
    }
}

impl Probe {
    fn write(&self, job: &dyn Job) -> Result<()> {
        if let Some(name) = &self.put {
            let (id, attempt) = (job.id().to_string(), job.attempt().to_string());
            job.put(&name.replace("{id}", &id).replace("{attempt}", &attempt), attempt.as_bytes())?;
        }
        for input in job.inputs() {
            let _held = (0..self.hold).map(|_| job.open(input)).collect::<Result<Vec<_>>>()?;
            if self.copy {
                let name = input.rsplit('/').next().unwrap_or(input);
                io::copy(&mut job.open(input)?, &mut job.create(name)?)?;
            }
        }
        if self.fill > 0 {
            let _ = job.create("fill")?.write_all(&vec![0; self.fill]);
        }
        Ok(())
    }

    fn use_grants(&mut self, job: &dyn Job) -> Result<()> {
        if let Some(path) = &self.file {
            self.value = io::read_to_string(job.open_file("files", path)?)?;
        }
        if let Some(address) = &self.ask {
            let (reader, mut writer) = job.connect(address)?;
            writer.write_all(self.value.as_bytes())?;
            drop(writer);
            self.value = io::read_to_string(reader)?;
        }
        Ok(())
    }

    fn step(&mut self, job: &dyn Job) -> Result<()> {
        let pause = Duration::from_millis(self.sleep_ms);
        if self.steps == 0 {
            job.sleep(pause);
            return Ok(());
        }
        let saved = job.scratch("step").and_then(|bytes| bytes.try_into().ok());
        let saved = saved.map_or(0, u64::from_le_bytes);
        for step in saved + 1..=self.steps {
            job.sleep(pause);
            job.set_scratch("step", Some(&step.to_le_bytes()))?;
            job.checkpoint()?;
            job.progress(step, self.steps, "stepping");
        }
        self.value = format!("resumed at {saved}");
        Ok(())
    }
}

task!(Probe);
