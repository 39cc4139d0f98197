//! Collects the input lines that contain a search string.

use althing_sdk::{
    info, task,
    task::{Job, Result, Task},
};
use schemars::JsonSchema;
use serde::Deserialize;
use std::io::{BufRead, BufReader, BufWriter, Write};

/// The arguments. `althing job types` shows their comments.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Search {
    /// The text to look for.
    #[schemars(length(min = 1))]
    text: String,
}

impl Task for Search {
    fn run(self, job: &dyn Job) -> Result<String> {
        let mut found = 0;
        for (done, input) in (1..).zip(job.inputs()) {
            info!("reading {input}");
            let name = input.rsplit('/').next().unwrap_or(input);
            let mut output = BufWriter::new(job.create(name)?);
            for line in BufReader::new(job.open(input)?).lines() {
                let line = line?;
                if line.contains(&self.text) {
                    writeln!(output, "{line}")?;
                    found += 1;
                }
            }
            output.flush()?;
            job.progress(done, job.inputs().len() as u64, input);
        }
        Ok(format!("{found} found"))
    }
}

task!(Search);

#[cfg(test)]
mod tests {
    use super::*;
    use althing_sdk::task::{Failure, testing::MockJob};

    #[test]
    fn keeps_only_matching_lines() {
        let mut job = MockJob::default().with_input("/notes/a", "tea\nmilk\n");
        let done = job.run::<Search>(r#"{"text": "mil"}"#).unwrap();
        assert_eq!(done.outputs["a"], b"milk\n");
        assert_eq!(done.value, "1 found");
    }

    #[test]
    fn binary_input_fails_permanently() {
        let mut job = MockJob::default().with_input("/notes/a", [0xff]);
        let failure = job.run::<Search>(r#"{"text": "a"}"#).unwrap_err();
        assert!(matches!(failure, Failure::Permanent(_)));
    }
}
