//! The contract and the tasks in an application's package.

use crate::{fence, record::decode, record::encode, section};
use althing_protocol::{Error, ProgramId, Result, limits::IMAGE_BYTES_MAX};
use std::collections::BTreeMap;

const SECTION: &str = "althing:parts@1";
const CONTRACT: &str = "contract";
/// Followed by the task's name.
const TASK: &str = "task/";
const TASK_METADATA: &str = "task-metadata/";
const TASKS_MAX: usize = 16;

/// What an application has besides its app.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Parts {
    /// The contract's component. Empty in the package of a plain extension.
    pub contract: Vec<u8>,
    /// The tasks, by job type.
    pub tasks: BTreeMap<String, Task>,
}

/// A task, as `althing job install` would store it.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Task {
    /// Its component.
    pub image: Vec<u8>,
    /// Its description and schema, for the list of job types.
    pub metadata: BTreeMap<String, String>,
}

impl Parts {
    /// Packs the parts into the app's `component`.
    ///
    /// # Errors
    /// `invalid` if the package would be too large.
    pub fn attach(&self, mut component: Vec<u8>) -> Result<Vec<u8>> {
        let mut contents = vec![(CONTRACT.to_owned(), self.contract.clone())];
        for (name, Task { image, metadata }) in &self.tasks {
            contents.push((format!("{TASK}{name}"), image.clone()));
            contents.push((format!("{TASK_METADATA}{name}"), encode(metadata)));
        }
        let contents = contents.iter().map(|(name, content)| (name.as_str(), content.as_slice()));
        section::replace(&mut component, SECTION, contents)?;
        if component.len() > IMAGE_BYTES_MAX {
            return Err(Error::invalid(format!(
                "the application's parts are larger than {} MiB together; make a task a project of its own",
                IMAGE_BYTES_MAX >> 20
            )));
        }
        Ok(component)
    }

    /// Takes the parts out of a package.
    pub(crate) fn detach(package: &mut Vec<u8>) -> Result<Self> {
        let mut parts = Self::default();
        section::take(package, SECTION, |name, content| {
            if let Some(task) = name.strip_prefix(TASK) {
                parts.task(task)?.image = content.to_vec();
            } else if let Some(task) = name.strip_prefix(TASK_METADATA) {
                parts.task(task)?.metadata = decode("the metadata of a task", content)?;
            } else if name == CONTRACT {
                parts.contract = content.to_vec();
            }
            Ok(())
        })?;
        Ok(parts)
    }

    fn task(&mut self, name: &str) -> Result<&mut Task> {
        fence::check_job_type(ProgramId::new(name)?.as_str())?;
        if self.tasks.len() >= TASKS_MAX && !self.tasks.contains_key(name) {
            return Err(Error::invalid(format!(
                "an application may have {TASKS_MAX} tasks; leave some out"
            )));
        }
        Ok(self.tasks.entry(name.to_owned()).or_default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parts_come_out_as_they_went_in() {
        let app = wat::parse_str("(component)").unwrap();
        let task =
            Task { image: b"task".into(), metadata: [("schema".into(), "{}".into())].into() };
        let parts = Parts { contract: b"contract".into(), tasks: [("resize".into(), task)].into() };
        let mut package = parts.attach(app.clone()).unwrap();
        assert_eq!(Parts::detach(&mut package).unwrap(), parts);
        assert_eq!(package, app);

        let astray = Parts { tasks: [("../keys".into(), Task::default())].into(), ..parts };
        assert!(Parts::detach(&mut astray.attach(app).unwrap()).is_err());
    }
}
