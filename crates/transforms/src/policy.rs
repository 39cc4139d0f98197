//! A policy, as its author writes it.

use crate::limits::{ARGS_BYTES_MAX, MEMORY_PAGES_MAX, TRANSFORMS_MAX};
use althing_protocol::{Error, Result};
use serde::Deserialize;
use std::{collections::BTreeMap, path::Path};

/// Bytes of a transform's name.
const NAME_BYTES_MAX: usize = 64;

/// Programs that change files.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Policy {
    /// The programs in their order: each gets the output of the one before it.
    #[serde(default)]
    pub transform: Vec<Transform>,
}

/// One program of a chain.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Transform {
    /// Its name in errors.
    pub name: String,
    /// Where its module is, like `file://resize.wasm`.
    pub image: String,
    /// When it runs.
    #[serde(default)]
    pub trigger: Trigger,
    /// Its arguments.
    #[serde(default)]
    pub args: BTreeMap<String, Argument>,
    /// Its limits.
    #[serde(default)]
    pub resources: Resources,
    /// Its module must have these hashes.
    #[serde(default)]
    pub verification: Verification,
}

/// When a transform runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Trigger {
    /// Whenever a file is read.
    #[default]
    OnRead,
    /// Once, before the file is kept.
    OnWrite,
}

/// An argument. Its author need not know that the transform gets all of them as texts.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(untagged)]
pub enum Argument {
    /// `"1920"`
    Text(String),
    /// `1920`
    Integer(i64),
    /// `0.5`
    Decimal(f64),
    /// `true`
    Truth(bool),
}

impl Argument {
    pub(crate) fn text(&self) -> String {
        match self {
            Self::Text(text) => text.clone(),
            Self::Integer(number) => number.to_string(),
            Self::Decimal(number) => number.to_string(),
            Self::Truth(truth) => truth.to_string(),
        }
    }
}

/// Limits of a transform.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Resources {
    /// Memory, in pages of 64 KiB.
    pub max_memory_pages: u32,
    /// Fuel for each call; none is as much as a call can use in its time.
    pub fuel_limit: Option<u64>,
}

impl Default for Resources {
    fn default() -> Self {
        Self { max_memory_pages: MEMORY_PAGES_MAX, fuel_limit: None }
    }
}

/// The hashes that a module must have.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Verification {
    /// SHA-256 of the module, in hexadecimal.
    #[serde(default)]
    pub sha256: Option<String>,
}

impl Policy {
    /// Reads a policy in YAML or JSON.
    ///
    /// # Errors
    /// `invalid`, with the line and the field.
    pub fn parse(text: &str) -> Result<Self> {
        let policy: Self =
            serde_saphyr::from_str(text).map_err(|error| Error::invalid(error.to_string()))?;
        if policy.transform.len() > TRANSFORMS_MAX {
            return Err(Error::invalid(format!(
                "transform: there are {}; {TRANSFORMS_MAX} are the most",
                policy.transform.len()
            )));
        }
        for transform in &policy.transform {
            transform.check()?;
        }
        Ok(policy)
    }
}

impl Transform {
    /// The module in the file `image` with these arguments, and all that a transform may use.
    ///
    /// # Errors
    /// `invalid` when there are too many arguments.
    pub fn of(image: &Path, args: &[(String, String)]) -> Result<Self> {
        let stem = image.file_stem().unwrap_or_default().to_string_lossy();
        let name: String = stem.chars().filter(|c| is_plain(*c)).take(NAME_BYTES_MAX).collect();
        let args = args.iter().map(|(name, value)| (name.clone(), Argument::Text(value.clone())));
        let transform = Self {
            name: if name.is_empty() { "image".to_owned() } else { name },
            image: format!("file://{}", image.display()),
            trigger: Trigger::default(),
            args: args.collect(),
            resources: Resources::default(),
            verification: Verification::default(),
        };
        transform.check()?;
        Ok(transform)
    }

    /// The arguments as the transform gets them: a JSON object of texts.
    pub(crate) fn args(&self) -> Vec<u8> {
        let args: serde_json::Map<_, _> =
            self.args.iter().map(|(name, value)| (name.clone(), value.text().into())).collect();
        serde_json::Value::from(args).to_string().into_bytes()
    }

    fn check(&self) -> Result<()> {
        let refused =
            |what: &str| Err(Error::invalid(format!("transform {:?}: {what}", self.name)));
        if self.name.is_empty()
            || self.name.len() > NAME_BYTES_MAX
            || !self.name.chars().all(is_plain)
        {
            return refused("name: use 1 to 64 of a-z A-Z 0-9 - _ .");
        }
        if self.args().len() > ARGS_BYTES_MAX {
            return refused(&format!("args: have more than {ARGS_BYTES_MAX} bytes"));
        }
        if !(1..=MEMORY_PAGES_MAX).contains(&self.resources.max_memory_pages) {
            return refused(&format!(
                "resources.max_memory_pages: wants 1 to {MEMORY_PAGES_MAX} pages of 64 KiB"
            ));
        }
        if self.resources.fuel_limit == Some(0) {
            return refused("resources.fuel_limit: wants 1 or more; leave it out for no limit");
        }
        let is_hash =
            |text: &String| text.len() == 64 && text.bytes().all(|b| b.is_ascii_hexdigit());
        if !self.verification.sha256.as_ref().is_none_or(is_hash) {
            return refused("verification.sha256: wants 64 hexadecimal digits");
        }
        Ok(())
    }
}

fn is_plain(c: char) -> bool {
    c.is_ascii_alphanumeric() || "-_.".contains(c)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    const RESIZE: &str = r#"
transform:
  - name: resize_1080p
    image: capsule://wasm-registry/resize.wasm
    trigger: on-read
    args:
      width: "1920"
      height: 1080
    resources:
      max_memory_pages: 16
      fuel_limit: 10000000
    verification:
      sha256: "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"
"#;

    #[test]
    fn a_policy_says_what_runs_with_what() {
        let policy = Policy::parse(RESIZE).unwrap();
        let [resize] = &policy.transform[..] else { unreachable!("there is one") };
        assert_eq!(resize.trigger, Trigger::OnRead);
        assert_eq!(resize.args(), br#"{"height":"1080","width":"1920"}"#);
        assert_eq!(resize.resources.max_memory_pages, 16);
        let least = Policy::parse("transform: [{name: a, image: 'file://a.wasm'}]").unwrap();
        assert_eq!(least.transform[0].resources, Resources::default());
    }

    #[test]
    fn what_is_wrong_is_named() {
        for (right, wrong, named) in [
            ("max_memory_pages", "max_memory", "max_memory"),
            ("fuel_limit: 10000000", "fuel_limit: 0", "resources.fuel_limit"),
            ("max_memory_pages: 16", "max_memory_pages: 5000", "resources.max_memory_pages"),
            ("on-read", "on-delete", "on-delete"),
            ("9f86", "zf86", "verification.sha256"),
            ("resize_1080p", "a/b", "name"),
        ] {
            let error = Policy::parse(&RESIZE.replace(right, wrong)).unwrap_err();
            assert!(error.message.contains(named), "{named}: {error}");
        }
    }
}
