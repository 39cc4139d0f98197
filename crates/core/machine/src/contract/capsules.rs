//! A contract's access to capsules, and its holds on them.

use super::host::ContractHost;
use crate::{
    Fault, Subject,
    capsules::{CallCapsules, Capsule, Name, holds, mounts, rules, with_value},
};
use althing_protocol::{Error, Hash, RequiredGrant, SYS, capsules::GET_RAW};
use althing_sandbox::{CapsuleInfo, Effort, Holds, HostError, HostResult};

/// Rows that a hold or release is charged for on top of the base price. A first hold or last release touches this many.
const HOLD_ROWS: u64 = 7;

impl From<Fault> for HostError {
    fn from(fault: Fault) -> Self {
        match fault {
            Fault::Outcome(error) => Self::Refused(error),
            Fault::Halt(halt) => halt.into(),
        }
    }
}

impl Holds for ContractHost {
    fn stat(&mut self, name: &str, effort: &mut Effort) -> HostResult<CapsuleInfo> {
        let capsule = self.reach(name, effort)?;
        Ok(info(&capsule, holds::count(&self.work.scope, &self.call.program, &capsule.id)?))
    }

    fn hold(&mut self, name: &str, effort: &mut Effort) -> HostResult<CapsuleInfo> {
        let capsule = self.reach(name, effort)?;
        self.keep(&capsule, effort)
    }

    fn release(&mut self, name: &str, effort: &mut Effort) -> HostResult<()> {
        let Name::Id(id) = Name::parse(name)? else {
            let text = "release: takes no path, because the path may have another capsule by now; \
                        give the id that `hold` gave";
            return Err(Error::invalid(text).into());
        };
        effort.rows += HOLD_ROWS;
        match holds::release(&mut self.work.scope, &self.call.program, &id)? {
            true => Ok(()),
            false => Err(self.not_held(&id).into()),
        }
    }
}

impl ContractHost {
    /// Adds a hold on `capsule`.
    pub(super) fn keep(
        &mut self,
        capsule: &Capsule,
        effort: &mut Effort,
    ) -> HostResult<CapsuleInfo> {
        effort.rows += HOLD_ROWS;
        Ok(info(capsule, holds::hold(&mut self.work.scope, &self.call.program, capsule)?))
    }

    /// Resolves `name` to a capsule that the program may access.
    pub(super) fn reach(&self, name: &str, effort: &mut Effort) -> Result<Capsule, Fault> {
        match Name::parse(name)? {
            Name::Id(id) => self.held(&id, effort),
            Name::Path(path) => self.at_path(path, effort),
        }
    }

    fn held(&self, id: &Hash, effort: &mut Effort) -> Result<Capsule, Fault> {
        let scope = &self.work.scope;
        let is_held = holds::count(scope, &self.call.program, id)? > 0;
        let capsule = if is_held { holds::capsule(scope, id)? } else { None };
        let capsule = capsule.ok_or_else(|| self.not_held(id))?;
        effort.record_bytes += (capsule.path.len() + capsule.record.len()) as u64;
        Ok(capsule)
    }

    fn at_path(&self, path: &str, effort: &mut Effort) -> Result<Capsule, Fault> {
        let mut read = |value: &[u8]| {
            effort.record_bytes += (path.len() + value.len()) as u64;
            Capsule::new(path, value)
        };
        let found = match self.record_for_mount(path) {
            Some(record) => Some(read(record)),
            None => {
                // Check the grant first, so that a refusal does not reveal whether the path exists.
                self.check_grant("get", path)?;
                with_value(&self.work.scope, path, read)?
            }
        };
        let reason = match found {
            Some(Some(capsule)) => return Ok(capsule),
            Some(None) => "the key has a plain value; store files with `althing capsule put`",
            None if mounts::above(&self.work.scope, path.as_bytes())?.is_some() => {
                "lies in a mount, whose files no contract reaches by path; `althing capsule cp` gives \
                 the file a path outside, and copies no bytes"
            }
            None => "does not exist; `althing capsule list` shows the capsules",
        };
        Err(Error::not_found(format!("capsule {path}: {reason}")).into())
    }

    /// The record that `sys/capsules.write` supplies for `path`. Not available to the callees of the mount's program.
    fn record_for_mount(&self, path: &str) -> Option<&[u8]> {
        match self.brought.as_deref()? {
            CallCapsules::Records(records) if self.waiting.is_empty() => Some(records.get(path)?),
            _ => None,
        }
    }

    /// Denies access to the original if the program may only see the output of `on-read` transforms.
    pub(super) fn check_original(&self, path: &str, effort: &mut Effort) -> Result<(), Fault> {
        let rule = rules::find(&self.work.scope, path)?;
        effort.rows += rule.looks;
        effort.parsed_bytes += rule.bytes;
        if !rule.hides_original {
            return Ok(());
        }
        self.check_grant(GET_RAW, path).map_err(|fault| match fault {
            Fault::Outcome(Error { message, .. }) => Error::denied(format!(
                "the policy of the capsule has on-read transforms or cannot be read, and contracts \
                 read only originals: {message}"
            ))
            .into(),
            halt @ Fault::Halt(_) => halt,
        })
    }

    fn check_grant(&self, method: &str, path: &str) -> Result<(), Fault> {
        let table = self.contracts.grants.get(&self.work.scope)?;
        let subject = Subject::Program(&self.call.program);
        let need = RequiredGrant::new(SYS, method);
        Ok(table.allow(subject, &need.at(path), self.context.timestamp_us)?)
    }

    fn not_held(&self, id: &Hash) -> Error {
        Error::not_found(format!(
            "capsule {id}: program {} does not hold it; hold the capsule by its path first",
            self.call.program
        ))
    }
}

fn info(capsule: &Capsule, holds: u64) -> CapsuleInfo {
    CapsuleInfo { id: capsule.id.to_string(), size: capsule.size, holds }
}
