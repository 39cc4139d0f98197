//! Validates output paths and sizes early. The realm also checks them, but only once the job has finished.

use crate::{
    Done,
    limits::{PATH_BYTES_MAX, VALUES_BYTES_MAX},
};
use althing_protocol::{
    Error, Result, is_prefix,
    limits::{JOB_VALUE_BYTES_MAX, TXN_OPS_MAX},
};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub(crate) struct Outputs {
    places: Vec<String>,
    folder: String,
    /// Paths already used by output files and keys.
    paths: BTreeSet<String>,
    keys: BTreeMap<String, Vec<u8>>,
    file_bytes: u64,
    file_bytes_max: u64,
    spoiled: Option<Error>,
}

impl Outputs {
    pub(crate) fn new(places: Vec<String>, folder: String, file_bytes_max: u64) -> Self {
        Self { places, folder, file_bytes_max, ..Self::default() }
    }

    /// Reserves and returns the path for the output `name`. Each path can be reserved only once.
    pub(crate) fn reserve(&mut self, name: &str) -> Result<String> {
        let refused = |fault: &str| Error::invalid(format!("output {name:?}: {fault}"));
        let place = self.places.first();
        let place =
            place.ok_or_else(|| refused("the job has no destination; submit it with --to PATH"))?;
        let path = match (place.trim_end_matches('/'), self.folder.as_str()) {
            _ if name.starts_with('/') => name.to_owned(),
            (place, "") => format!("{place}/{name}"),
            (place, folder) => format!("{place}/{folder}/{name}"),
        };
        let is_odd =
            |part: &str| matches!(part, "" | "." | "..") || part.contains(char::is_control);
        let fault = if path.len() > PATH_BYTES_MAX {
            return Err(Error::invalid(format!(
                "output: its path has more than {PATH_BYTES_MAX} bytes; shorten it"
            )));
        } else if name.strip_prefix('/').unwrap_or(name).split('/').any(is_odd) {
            "has a control character, or a part that is empty, . or ..; choose another name"
        } else if !self.places.iter().any(|place| is_prefix(place.as_bytes(), path.as_bytes())) {
            "is outside the job's destinations; add one with --to PATH"
        } else if self.paths.len() >= TXN_OPS_MAX {
            &format!(
                "a result can have at most {TXN_OPS_MAX} files and keys; divide the work into more jobs"
            )
        } else if !self.paths.insert(path.clone()) {
            "this name is already used in the result; give each output its own name"
        } else {
            return Ok(path);
        };
        Err(refused(fault))
    }

    pub(crate) fn put(&mut self, name: &str, value: Vec<u8>) -> Result<()> {
        if self.keys.values().map(Vec::len).sum::<usize>() + value.len() > VALUES_BYTES_MAX {
            return Err(Error::invalid(format!(
                "keys of the result: have more than {VALUES_BYTES_MAX} bytes; write files instead"
            )));
        }
        let path = self.reserve(name)?;
        self.keys.insert(path, value);
        Ok(())
    }

    /// Charges `bytes` against the output size limit before they are written.
    pub(crate) fn count(&mut self, bytes: usize) -> Result<()> {
        self.file_bytes = self.file_bytes.saturating_add(bytes as u64);
        (self.file_bytes <= self.file_bytes_max).then_some(()).ok_or_else(|| {
            Error::invalid(format!(
                "files of the result: have more than {} bytes; raise the worker's output_bytes_max",
                self.file_bytes_max
            ))
        })
    }

    /// Records a write failure, so that an incomplete file is never committed even if the task ignores the error.
    pub(crate) fn spoil(&mut self, error: &Error) {
        self.spoiled.get_or_insert_with(|| error.clone());
    }

    pub(crate) fn finish(&mut self, value: String) -> Result<Done> {
        if let Some(error) = self.spoiled.take() {
            return Err(error);
        }
        if value.len() > JOB_VALUE_BYTES_MAX {
            return Err(Error::invalid(format!(
                "value of the job: has more than {JOB_VALUE_BYTES_MAX} bytes; write a file instead"
            )));
        }
        Ok(Done { value, keys: std::mem::take(&mut self.keys) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn outputs() -> Outputs {
        Outputs::new(vec!["/out/".into(), "/other".into()], "june".into(), 10)
    }

    #[test]
    fn output_names_must_be_unique_and_within_allowed_paths() {
        let mut outputs = outputs();
        assert_eq!(outputs.reserve("a/b").unwrap(), "/out/june/a/b");
        assert_eq!(outputs.reserve("/other").unwrap(), "/other");
        let long = "a".repeat(PATH_BYTES_MAX);
        for name in ["", "/", "../a", "a/", "a\n", "/others", "/out/../a", "/out/june/a/b", &long] {
            assert!(outputs.reserve(name).is_err(), "{name}");
        }
        assert!(Outputs::default().reserve("a").unwrap_err().message.contains("--to"));
    }

    #[test]
    fn output_limits_are_enforced() {
        let mut outputs = outputs();
        outputs.put("0", vec![0; VALUES_BYTES_MAX]).unwrap();
        assert!(outputs.put("1", vec![0]).is_err());
        assert_eq!(
            (1..1_000).find(|n| outputs.reserve(&n.to_string()).is_err()),
            Some(TXN_OPS_MAX)
        );
        assert!(outputs.count(10).is_ok() && outputs.count(1).is_err());
        assert!(outputs.finish("a".repeat(JOB_VALUE_BYTES_MAX + 1)).is_err());
        assert!(outputs.finish("a".repeat(JOB_VALUE_BYTES_MAX)).is_ok());
    }
}
