//! Tells a contract which person calls.

use super::host::ContractHost;
use crate::{Halt, capsules::with_value};
use althing_protocol::{PublicKey, json, people::TITLES};
use althing_sandbox::{Caller, Person};

/// A longer record is none that a node has written.
const TITLE_RECORD_BYTES_MAX: usize = 1 << 10;

impl ContractHost {
    fn calling_key(&self) -> Option<PublicKey> {
        match self.call.caller {
            Caller::Key(key) => Some(PublicKey(key)),
            Caller::Program(_) => None,
        }
    }

    pub(super) fn calling_person(&self) -> Result<Option<Person>, Halt> {
        let Some(key) = self.calling_key() else { return Ok(None) };
        let grants = self.contracts.grants.get(&self.work.scope)?;
        let id = grants.token_name(&key).map_or_else(|| format!("key:{key}"), str::to_owned);
        let title = with_value(&self.work.scope, &format!("{TITLES}{key}"), title_in)?.flatten();
        Ok(Some(Person { name: title.unwrap_or_else(|| id.clone()), id }))
    }

    pub(super) fn caller_has_role(&self, role: &str) -> Result<bool, Halt> {
        let grants = self.contracts.grants.get(&self.work.scope)?;
        Ok(self.calling_key().is_some_and(|key| grants.has_role(&key, role)))
    }
}

fn title_in(record: &[u8]) -> Option<String> {
    let record =
        (record.len() <= TITLE_RECORD_BYTES_MAX).then(|| json::parse("title", record))?.ok()?;
    Some(record.get("title")?.as_str()?.to_owned())
}
