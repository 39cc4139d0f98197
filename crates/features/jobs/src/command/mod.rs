//! Host commands: programs of this machine that its owner offers as job types.

mod argument;
mod cgroup;
mod order;
mod process;
mod template;
#[cfg(test)]
mod tests;
mod usage;
mod warden;
mod wardens;

pub use argument::{Argument, ArgumentType};
pub(crate) use template::{Template, file_name, stem};
pub use usage::Usage;
pub(crate) use usage::no_place;
pub use warden::serve_if_helper;

use crate::{
    CommandSettings, Settings,
    attempt::{Attempt, Product},
    blocking, outputs,
    workspace::{OUT, make_private},
};
use althing_protocol::{Result, v1};
use cgroup::Cgroups;
use rustix::fs::{Access, access};
use std::{collections::BTreeMap, env, ffi::OsString, path::PathBuf, sync::Arc};
use wardens::Wardens;

/// The attempt's subdirectory used as working directory, `HOME` and `TMPDIR`.
const SCRATCH: &str = "tmp";

pub(crate) struct Commands {
    pub(crate) offered: BTreeMap<String, Command>,
    /// Diagnostics about the configured programs and their limits.
    pub(crate) notes: Vec<String>,
}

pub(crate) struct Command {
    settings: CommandSettings,
    template: Template,
    program: PathBuf,
    search_path: OsString,
    cgroups: Option<Cgroups>,
    wardens: Arc<Wardens>,
}

impl Commands {
    /// Locates the configured programs. Missing ones are not errors, so the node can still start.
    pub(crate) fn find(all: &Settings) -> Result<Self> {
        let mut offered = BTreeMap::new();
        let mut notes = Vec::new();
        if all.commands.is_empty() {
            return Ok(Self { offered, notes });
        }
        let cgroups = Cgroups::find();
        let wardens = Arc::<Wardens>::default();
        for (name, settings) in all.commands.clone() {
            let template = Template::parse(&settings)?;
            let own_path = settings.environment.get("PATH").map(OsString::from);
            let search_path = own_path.or(env::var_os("PATH")).unwrap_or("/usr/bin:/bin".into());
            let Some(program) = locate(&template.program, &search_path) else {
                notes.push(format!(
                    "command {name} is not offered: the program {:?} is missing or not executable; \
                     install it, and start the worker again",
                    template.program
                ));
                continue;
            };
            notes.push(format!("command {name} runs {}", program.display()));
            let cgroups = cgroups.clone().ok();
            let wardens = Arc::clone(&wardens);
            let command = Command { settings, template, program, search_path, cgroups, wardens };
            offered.insert(name, command);
        }
        notes.push("rlimit limits the memory, CPU time and file size of each process".into());
        notes.push(match cgroups {
            Ok(cgroups) => cgroups.note().into(),
            Err(why) => {
                format!("cannot limit a whole job's memory and processes with a cgroup: {why}")
            }
        });
        Ok(Self { offered, notes })
    }

    pub(crate) fn types(&self) -> impl Iterator<Item = v1::JobType> {
        self.offered.iter().map(|(name, command)| v1::JobType {
            name: name.clone(),
            description: command.settings.description.clone(),
            schema: command.template.schema().to_string(),
        })
    }
}

/// Searches `PATH` for `program`. Skips relative entries, which would resolve inside the job's directory.
fn locate(program: &str, search_path: &OsString) -> Option<PathBuf> {
    let mut places = env::split_paths(search_path).map(|folder| folder.join(program));
    places
        .find(|path| path.is_absolute() && path.is_file() && access(path, Access::EXEC_OK).is_ok())
}

impl Command {
    pub(crate) async fn run(&self, attempt: &Attempt) -> Result<Product> {
        let Attempt { spec, dir, held, .. } = attempt;
        let line = self.template.fill(held.id, spec, dir)?;
        let out = dir.join(OUT);
        make_private(&out)?;
        make_private(&dir.join(SCRATCH))?;
        for (path, file) in spec.inputs.iter().zip(&line.inputs) {
            make_private(file.parent().unwrap_or(dir))?;
            attempt.download(path, file).await?;
        }
        let ended = self.execute(attempt, line).await;
        // Check the output size first, since programs report the file size limit inconsistently.
        attempt.measure_output().await?;
        let value = ended?;
        let spec = spec.clone();
        let files = blocking(move || outputs::collect(&out, &spec)).await?;
        Ok(Product { value, keys: BTreeMap::new(), files })
    }
}
