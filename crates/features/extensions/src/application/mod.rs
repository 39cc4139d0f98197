//! Applications: apps that bring a contract, and maybe tasks.
//!
//! An application is a bundle of the other kinds. Its package is the app's component, with the other parts in a section.
//! They all have the app's versions, and one approval.
//!
//! ```text
//!   parts      the parts in a package
//!   contract   compiles, activates and stops the contract, which has the app's name
//!   tasks      installs the tasks together with the app's record
//! ```

pub(crate) mod contract;
pub(crate) mod parts;
pub(crate) mod tasks;

use crate::{Manifest, Request, fence::NODE};
use althing_protocol::{ACTOR, Error, Result, SYS, grant::APP, v1};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The `[contract]` table of a manifest, which makes an app an application.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(rename = "ApplicationContract")]
pub struct Contract {
    /// The fuel of one call. Default: that of any contract.
    pub fuel_max: u64,
    /// The memory of one call. Default: that of any contract.
    pub memory_bytes_max: u64,
    /// The grants that the contract requests. It need not list the jobs of its own extension and tasks.
    pub grants: Vec<Request>,
}

impl Manifest {
    pub(crate) fn check_application(&self) -> Result<()> {
        if self.contract.is_none() {
            return Ok(());
        }
        if self.http.is_none() {
            return Err(Error::invalid(
                "[contract] is for an application, which has visitors; add [http]",
            ));
        }
        if [SYS, ACTOR, NODE, APP].contains(&self.name.as_str()) {
            return Err(Error::invalid(format!(
                "name {:?} is built into every realm, so no contract can have it; choose another",
                self.name
            )));
        }
        Ok(())
    }

    /// What the realm stores with the contract's image.
    fn of_contract(&self) -> v1::Manifest {
        let Contract { fuel_max, memory_bytes_max, .. } = self.contract.clone().unwrap_or_default();
        let (version, description) = (self.version.clone(), self.description.clone());
        v1::Manifest { version, description, fuel_max, memory_bytes_max }
    }
}
