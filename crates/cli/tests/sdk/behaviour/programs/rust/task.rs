mod probes;

use althing_sdk::{
    task,
    task::{Job, Result, Task},
};
use schemars::JsonSchema;
use serde::Deserialize;
use std::io::{BufRead as _, BufReader};

#[derive(Deserialize, JsonSchema)]
struct Probes {
    probe: String,
}

impl Task for Probes {
    fn run(self, job: &dyn Job) -> Result<String> {
        let input = BufReader::new(job.open(&job.inputs()[0])?);
        Ok(probes::play(&self.probe, || input.lines().map(|line| line.unwrap()).collect()))
    }
}

task!(Probes);
