//! The field `placement` of a policy.

use crate::limits::PLACEMENT_ARGS_BYTES_MAX;
use althing_protocol::{Error, ProgramId, Result};
use schemars::JsonSchema;
use serde::{
    Deserialize, Deserializer, Serialize,
    de::{self, MapAccess, value::MapAccessDeserializer},
};
use std::{collections::BTreeMap, fmt};

/// A placement program and its arguments. May be written as just the name if there are none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Placement {
    /// The program's id. Its active image makes the placement decisions.
    pub program: String,
    /// The program's arguments. Values are kept verbatim as strings.
    #[serde(default)]
    pub args: BTreeMap<String, String>,
}

impl Placement {
    pub(crate) fn check(&self) -> Result<()> {
        ProgramId::new(self.program.clone())
            .map_err(|error| Error::invalid(format!("placement: {}", error.message)))?;
        Self::check_args(&self.args)
    }

    /// Checks the arguments' total size.
    ///
    /// # Errors
    /// `invalid`, with the limit.
    pub fn check_args(args: &BTreeMap<String, String>) -> Result<()> {
        match args.iter().map(|(name, value)| name.len() + value.len()).sum() {
            ..=PLACEMENT_ARGS_BYTES_MAX => Ok(()),
            bytes => Err(Error::invalid(format!(
                "placement.args: have {bytes} bytes; use at most {PLACEMENT_ARGS_BYTES_MAX}"
            ))),
        }
    }
}

// Implemented by hand: an untagged enum would parse `scheme: 3` as a number and omit field names from errors.
impl<'de> Deserialize<'de> for Placement {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(NameOrFields)
    }
}

struct NameOrFields;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Fields {
    program: String,
    #[serde(default)]
    args: BTreeMap<String, String>,
}

impl<'de> de::Visitor<'de> for NameOrFields {
    type Value = Placement;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the name of a placement program, or `program` and `args`")
    }

    fn visit_str<E: de::Error>(self, name: &str) -> Result<Placement, E> {
        Ok(Placement { program: name.to_owned(), args: BTreeMap::new() })
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Placement, A::Error> {
        let Fields { program, args } = Fields::deserialize(MapAccessDeserializer::new(map))?;
        Ok(Placement { program, args })
    }
}
