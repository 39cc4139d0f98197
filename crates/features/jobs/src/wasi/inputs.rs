//! Decides where a command sees each input of its job.
//!
//! Fixed inputs are ordinary inputs of the job, so the realm checks the grants for them. `with` only moves them.

use super::{IN, OUT, TMP};
use althing_protocol::{Error, Result};
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

#[derive(Debug, Default)]
pub(super) struct Inputs {
    /// The realm paths of the inputs that are not fixed. They form stdin, and placeholders refer to them.
    pub(super) main: Vec<String>,
    /// The realm path of every input, by its path in the sandbox.
    pub(super) files: BTreeMap<PathBuf, String>,
}

impl Inputs {
    pub(super) fn of(paths: &[String], with: &BTreeMap<String, String>) -> Result<Self> {
        let is_used = |source: &str| paths.iter().any(|path| below(source, path).is_some());
        if let Some(source) = with.keys().find(|source| !is_used(source)) {
            return Err(Error::invalid(format!(
                "with {source:?}: matches no input of the job; add its files to the inputs"
            )));
        }
        let mut inputs = Self::default();
        for path in paths {
            if !is_plain(path) {
                return Err(Error::invalid(format!(
                    "input {path:?}: is not the path of a file; correct it"
                )));
            }
            match fixed_target(path, with) {
                Some(target) => inputs.add(path, &target)?,
                None => {
                    inputs.add(path, &format!("{IN}{path}"))?;
                    inputs.main.push(path.clone());
                }
            }
        }
        Ok(inputs)
    }

    fn add(&mut self, path: &str, target: &str) -> Result<()> {
        let refused = |why: &str| {
            Error::invalid(format!("input {path:?}: cannot be placed at {target:?}; {why}"))
        };
        if !is_plain(target) || below(OUT, target).is_some() || [IN, TMP].contains(&target) {
            return Err(refused("give the absolute path of a file outside /out"));
        }
        let target = Path::new(target);
        for (taken, other) in &self.files {
            if other != path && (taken.starts_with(target) || target.starts_with(taken)) {
                return Err(refused(&format!("{other:?} is in the way, so move one of them")));
            }
        }
        self.files.insert(target.to_owned(), path.to_owned());
        Ok(())
    }
}

/// Returns where `with` puts the input `path`, if anywhere. The longest match wins.
fn fixed_target(path: &str, with: &BTreeMap<String, String>) -> Option<String> {
    with.iter().rev().find_map(|(source, target)| match below(source, path)? {
        "" => Some(target.clone()),
        rest => Some(format!("{}{rest}", target.trim_end_matches('/'))),
    })
}

/// Returns the rest of `path`, if it is `base` or inside it.
fn below<'a>(base: &str, path: &'a str) -> Option<&'a str> {
    path.strip_prefix(base).filter(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Any client may sign a job, so its paths are not trusted to stay in the sandbox.
fn is_plain(path: &str) -> bool {
    let is_name = |part| !matches!(part, "" | "." | "..");
    path.strip_prefix('/').is_some_and(|rest| rest.split('/').all(is_name))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn inputs(with: Value) -> Result<Inputs> {
        let paths = ["/lib/a", "/lib/b", "/library"].map(String::from);
        Inputs::of(&paths, &serde_json::from_value(with).unwrap())
    }

    #[test]
    fn the_longest_match_places_a_fixed_input() {
        let placed = inputs(json!({ "/lib": "/", "/lib/b": "/etc/b.conf" })).unwrap();
        assert_eq!(placed.main, ["/library"]);
        let files = json!({ "/a": "/lib/a", "/etc/b.conf": "/lib/b", "/in/library": "/library" });
        assert_eq!(json!(placed.files), files);
    }

    #[test]
    fn invalid_placements_are_refused() {
        for (with, words) in [
            (json!({ "/secret": "/a" }), "matches no input"),
            (json!({ "/lib": "/.." }), "absolute path"),
            (json!({ "/lib": "//etc" }), "absolute path"),
            (json!({ "/lib": "share" }), "absolute path"),
            (json!({ "/lib": "/out" }), "outside /out"),
            (json!({ "/lib/a": "/tmp" }), "path of a file"),
            (json!({ "/lib/a": "/in/library" }), "is in the way"),
            (json!({ "/lib/a": "/in/lib" }), "is in the way"),
        ] {
            let error = inputs(with).unwrap_err();
            assert!(error.message.contains(words), "{error}");
        }
    }
}
