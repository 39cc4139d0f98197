//! The flags of a job that runs a WASI command. Each one sets an argument of the job.

use super::sources::Source;
use crate::{
    commands::capsule::select::{Selected, select},
    prelude::*,
    values,
};
use althing_capsules::FilePath;
use althing_operations::jobs::{JobType, JobWork};
use althing_protocol::limits::JOB_INPUTS_MAX;
use serde_json::Map;
use std::{collections::BTreeMap, path::Path};

#[derive(Debug, clap::Args)]
pub(super) struct WasiFlags {
    /// An environment variable of a WASI command; may be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = values::pair("NAME=VALUE, like LANG=C"))]
    env: Vec<(String, String)>,
    /// The exit codes of a WASI command that mean success, like 0,1 [default: 0]
    #[arg(long, value_name = "CODES", value_delimiter = ',')]
    success_codes: Vec<u8>,
    /// If a WASI command fails, log the end of its stdout even if it was meant for a file
    #[arg(long)]
    log_stdout: bool,
    /// A fixed file or folder that a WASI command sees at AT, or under /in; may be repeated
    #[arg(long, value_name = "PATH[=AT]", value_parser = FixedInput::parse)]
    with: Vec<FixedInput>,
}

#[derive(Clone, Debug)]
struct FixedInput {
    /// A file or folder in the realm.
    path: String,
    /// Where the command sees it.
    target: String,
}

impl FixedInput {
    fn parse(text: &str) -> Result<Self, String> {
        let (path, target) = text.rsplit_once('=').unwrap_or((text, ""));
        let path = FilePath::parse(path.trim_end_matches('/')).map_err(|error| error.message)?;
        let path = String::from(path);
        let target = if target.is_empty() { format!("/in{path}") } else { target.to_owned() };
        Ok(Self { path, target })
    }

    async fn files(&self, remote: &Remote) -> Result<Vec<Source>> {
        let mut items = match select(remote, &self.path).await? {
            Selected::One(file) => vec![file],
            Selected::Folder(_, files) => files,
        };
        // Paths ending in a slash are folder markers created by S3 clients.
        items.retain(|item| !item.path.ends_with('/'));
        Ok(items.into_iter().map(|it| Source { path: it.path, revision: it.revision }).collect())
    }
}

/// Whether `input` came into `work` through `--with`.
pub(super) fn is_fixed_input(work: &JobWork, input: &str) -> bool {
    let fixed = work.arguments.get("with").and_then(Value::as_object);
    fixed.into_iter().flat_map(Map::keys).any(|path| Path::new(input).starts_with(path))
}

impl WasiFlags {
    pub(super) fn has_fixed_inputs(&self) -> bool {
        !self.with.is_empty()
    }

    /// Returns the job's arguments for the flags that were given.
    pub(super) fn arguments(&self) -> Map<String, Value> {
        let mut arguments = Map::new();
        if !self.env.is_empty() {
            arguments.insert("env".into(), self.env.iter().cloned().collect());
        }
        if !self.success_codes.is_empty() {
            arguments.insert("success_codes".into(), json!(self.success_codes));
        }
        if self.log_stdout {
            arguments.insert("log_stdout".into(), true.into());
        }
        if !self.with.is_empty() {
            let targets = self.with.iter().map(|fixed| (&fixed.path, fixed.target.as_str()));
            arguments.insert("with".into(), targets.collect());
        }
        arguments
    }

    /// Refuses flags that `known` does not declare, because a task with an open schema would ignore them.
    pub(super) fn check(&self, known: &JobType) -> Result<()> {
        let Some(schema) = &known.schema else { return Ok(()) };
        match self.arguments().keys().find(|name| schema["properties"].get(name).is_none()) {
            None => Ok(()),
            Some(name) => Err(Error::invalid(format!(
                "--{}: is only for WASI commands; if {} is one, an older version installed it, so \
                 run `althing job install` again",
                name.replace('_', "-"),
                known.name
            ))),
        }
    }

    /// Appends the files of `--with` to the inputs of `work`, and returns them.
    pub(super) async fn add_inputs(
        &self,
        remote: &Remote,
        work: &mut JobWork,
    ) -> Result<Vec<Source>> {
        let mut files = BTreeMap::new();
        for fixed in &self.with {
            let flag = format!("--with {}", fixed.path);
            let is_covered = |input: &&String| Path::new(input).starts_with(&fixed.path);
            if let Some(input) = work.inputs.iter().find(is_covered) {
                return Err(Error::invalid(format!(
                    "{flag}: includes the input {input}; name only the other files"
                )));
            }
            let found = fixed.files(remote).await.map_err(|error| error.at(&flag))?;
            files.extend(found.into_iter().map(|file| (file.path.clone(), file)));
            if work.inputs.len() + files.len() > JOB_INPUTS_MAX {
                return Err(Error::invalid(format!(
                    "{flag}: gives the job more than {JOB_INPUTS_MAX} inputs; name only the files \
                     that the command needs"
                )));
            }
        }
        work.inputs.extend(files.keys().cloned());
        Ok(files.into_values().collect())
    }
}
