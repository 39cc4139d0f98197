//! The policy file format.

use crate::{
    Placement, Verification,
    limits::{ARGS_BYTES_MAX, MEMORY_PAGES_MAX, TRANSFORMS_MAX},
};
use althing_protocol::{Error, Result, yaml_words};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize, de::IgnoredAny};
use std::{collections::BTreeMap, path::Path, time::Duration};

/// Maximum length of a transform name.
const NAME_BYTES_MAX: usize = 64;
/// Maximum length of an image URL.
const ADDRESS_BYTES_MAX: usize = 8 << 10;
/// Default trash retention.
pub const TRASH_TIME_DEFAULT: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// How files are stored, and which programs change them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Policy {
    /// The transforms to apply, in order. Each receives the previous one's output.
    pub transform: Vec<Transform>,
    /// How stored chunks are compressed.
    pub compression: Compression,
    /// How stored chunks are encrypted.
    pub encryption: Encryption,
    /// Whether equal chunks are stored once.
    pub dedupe: bool,
    /// Whether each transform needs the signature of a trusted publisher.
    pub require_signature: bool,
    /// The program that decides where files are stored. Without one, up to 3 nodes have copies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub placement: Option<Placement>,
    /// How long a deleted or replaced file stays in the trash, like `7d`, or `off`. Default: `30d`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trash: Option<String>,
    /// Whether the nodes read each PDF and TIFF by themselves, so that a search finds its words. Default: `true`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read_papers: Option<bool>,
}

impl Default for Policy {
    fn default() -> Self {
        Self {
            transform: Vec::new(),
            compression: Compression::default(),
            encryption: Encryption::default(),
            dedupe: true,
            require_signature: false,
            placement: None,
            trash: None,
            read_papers: None,
        }
    }
}

/// How stored chunks are compressed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Compression {
    /// Zstandard, which gives smaller chunks.
    #[default]
    Zstd,
    /// LZ4, which is faster.
    Lz4,
    /// No compression.
    None,
}

/// How stored chunks are encrypted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Encryption {
    /// AES-256-GCM, which is faster on processors with AES instructions.
    #[default]
    #[serde(rename = "aes-256-gcm")]
    Aes256Gcm,
    /// ChaCha20-Poly1305, which is faster on other processors.
    #[serde(rename = "chacha20-poly1305")]
    ChaCha20Poly1305,
    /// No encryption.
    #[serde(rename = "none")]
    None,
}

/// One step in a transform chain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Transform {
    /// The name shown in error messages.
    pub name: String,
    /// The module's location, such as `file://resize.wasm`.
    pub image: String,
    /// When the transform runs.
    #[serde(default)]
    pub trigger: Trigger,
    /// The transform's arguments. Values are kept verbatim as strings, so `007` stays `007`.
    #[serde(default)]
    pub args: BTreeMap<String, String>,
    /// Resource limits.
    #[serde(default)]
    pub resources: Resources,
    /// The image's expected hash and signature.
    #[serde(default)]
    pub verification: Verification,
}

/// When a transform runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Trigger {
    /// Whenever a file is read. Also accepted as `OnRead`.
    #[default]
    #[serde(alias = "OnRead")]
    OnRead,
    /// Once, before the file is stored. Also accepted as `OnWrite`.
    #[serde(alias = "OnWrite")]
    OnWrite,
}

/// Limits of a transform.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Resources {
    /// Memory, in pages of 64 KiB.
    pub max_memory_pages: u32,
    /// Fuel for each call. If absent, only the time limit applies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fuel_limit: Option<u64>,
}

impl Default for Resources {
    fn default() -> Self {
        Self { max_memory_pages: MEMORY_PAGES_MAX, fuel_limit: None }
    }
}

impl Policy {
    /// The names of all fields.
    pub const FIELDS: [&str; 8] = [
        "transform",
        "compression",
        "encryption",
        "dedupe",
        "require_signature",
        "placement",
        "trash",
        "read_papers",
    ];

    /// The fields that `text` names, if [`parse`](Self::parse) accepts it.
    pub fn fields_in(text: &str) -> Vec<&'static str> {
        let named: BTreeMap<String, IgnoredAny> = serde_saphyr::from_str(text).unwrap_or_default();
        Self::FIELDS.into_iter().filter(|field| named.contains_key(*field)).collect()
    }

    /// Reads a policy in YAML or JSON.
    ///
    /// # Errors
    /// `invalid`, with the line and the field.
    pub fn parse(text: &str) -> Result<Self> {
        let policy: Option<Self> = serde_saphyr::from_str(text)
            .map_err(|error| Error::invalid(yaml_words(error).trim_start_matches("error: ")))?;
        // An accidentally empty file must not disable a prefix's transforms.
        let policy = policy.ok_or_else(|| {
            Error::invalid(
                "policy: is empty; for a policy without transforms, write `transform: []`",
            )
        })?;
        policy.check()?;
        Ok(policy)
    }

    /// Validates the policy. [`parse`](Self::parse) already does this.
    ///
    /// # Errors
    /// `invalid`, with the field; `denied` when a required signature is missing.
    pub fn check(&self) -> Result<()> {
        if self.transform.len() > TRANSFORMS_MAX {
            return Err(Error::invalid(format!(
                "transform: there are {}; the limit is {TRANSFORMS_MAX}",
                self.transform.len()
            )));
        }
        for transform in &self.transform {
            transform.check()?;
            if self.require_signature && transform.verification.signature.is_none() {
                return Err(transform.named(Error::denied(
                    "verification.signature: is missing, and the policy says require_signature; \
                     `althing sign IMAGE --key NAME` prints the signature",
                )));
            }
        }
        self.trash_time()?;
        self.placement.as_ref().map_or(Ok(()), Placement::check)
    }

    /// How long a capsule stays in the trash.
    ///
    /// # Errors
    /// `invalid` when the field `trash` is not a duration.
    pub fn trash_time(&self) -> Result<Duration> {
        match self.trash.as_deref() {
            None => Ok(TRASH_TIME_DEFAULT),
            Some(text) if ["off", "no", "false"].contains(&text.to_lowercase().as_str()) => {
                Ok(Duration::ZERO)
            }
            Some(text) => humantime::parse_duration(text).map_err(|error| {
                Error::invalid(format!("trash: {error}; write a time like 12h or 30d, or off"))
            }),
        }
    }
}

impl Transform {
    /// A transform for the module in the file `image`, with these arguments and the maximum resource limits.
    ///
    /// # Errors
    /// `invalid` when there are too many arguments.
    pub fn of(image: &Path, args: &[(String, String)]) -> Result<Self> {
        let stem = image.file_stem().unwrap_or_default().to_string_lossy();
        let name: String = stem.chars().filter(|c| is_plain(*c)).take(NAME_BYTES_MAX).collect();
        let transform = Self {
            name: if name.is_empty() { "image".to_owned() } else { name },
            image: format!("file://{}", image.display()),
            trigger: Trigger::default(),
            args: args.iter().cloned().collect(),
            resources: Resources::default(),
            verification: Verification::default(),
        };
        transform.check()?;
        Ok(transform)
    }

    /// The arguments as the transform receives them: a JSON object of strings.
    pub(crate) fn args_json(&self) -> String {
        serde_json::Value::from_iter(self.args.clone()).to_string()
    }

    pub(crate) fn named(&self, error: Error) -> Error {
        error.at(format!("transform {}", self.name))
    }

    pub(crate) fn check(&self) -> Result<()> {
        let refused =
            |what: &str| Err(Error::invalid(format!("transform {:?}: {what}", self.name)));
        if !(1..=NAME_BYTES_MAX).contains(&self.name.len()) || !self.name.chars().all(is_plain) {
            return refused("name: use 1 to 64 of a-z A-Z 0-9 - _ .");
        }
        if !(1..=ADDRESS_BYTES_MAX).contains(&self.image.len()) {
            return refused(&format!(
                "image: expected 1 to {ADDRESS_BYTES_MAX} bytes, like file://resize.wasm"
            ));
        }
        if self.args_json().len() > ARGS_BYTES_MAX {
            return refused(&format!("args: have more than {ARGS_BYTES_MAX} bytes"));
        }
        if !(1..=MEMORY_PAGES_MAX).contains(&self.resources.max_memory_pages) {
            return refused(&format!(
                "resources.max_memory_pages: expected 1 to {MEMORY_PAGES_MAX} pages of 64 KiB"
            ));
        }
        if self.resources.fuel_limit == Some(0) {
            return refused("resources.fuel_limit: must be at least 1; leave it out for no limit");
        }
        self.verification.check().or_else(|error| refused(&error.message))
    }
}

fn is_plain(c: char) -> bool {
    c.is_ascii_alphanumeric() || "-_.".contains(c)
}
