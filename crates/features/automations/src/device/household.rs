//! Lets the household switch a device, by a grant at its command topic.

use super::operations::PUBLISH;
use crate::Automations;
use althing_mqtt::Command;
use althing_operations::{Context, presets::ReadyMade};
use althing_protocol::{Error, RequiredGrant, Result, SYS, sys, v1};
use althing_realm::Freshness;
use std::sync::Arc;

const ROLE: &str = "household";

/// The grants of the realm, as far as they concern the household's switches.
pub(super) struct Household {
    grants: Vec<(u64, v1::Grant)>,
    has_members: bool,
    now_us: u64,
}

impl Household {
    pub(super) async fn read(automations: &Automations, read: Freshness) -> Result<Self> {
        let realm = Arc::clone(&automations.node.realm);
        let grants = automations.node.read(read, move |view| realm.grant_list(view)).await?;
        let (table, now_us) = automations.node.realm.grants()?;
        let has_members = table.with_role(ROLE).iter().any(|(name, _)| *name == ROLE);
        Ok(Self { grants, has_members, now_us })
    }

    pub(super) fn may_switch(&self, command: &Command) -> bool {
        self.grants_for(command).next().is_some()
    }

    /// Returns the instructions after which the household may switch the device or not, as `is_allowed` says.
    ///
    /// # Errors
    /// `denied` if the caller may not issue them, and `conflict` if a wider grant would remain.
    pub(super) async fn plan(
        &self,
        context: &Context,
        command: &Command,
        is_allowed: bool,
    ) -> Result<Vec<v1::Instruction>> {
        if is_allowed == self.may_switch(command) {
            return Ok(Vec::new());
        }
        context
            .allow(&RequiredGrant::new(SYS, if is_allowed { "grant" } else { "revoke" }))
            .await?;
        let own = grant(command);
        if is_allowed {
            let preset = ReadyMade::named(ROLE)
                .and_then(|role| role.on_first_use(&self.grants, self.has_members));
            let preset = preset.into_iter().flat_map(|addition| addition.instructions);
            return Ok(preset.chain([sys::grant(&own)]).collect());
        }
        let revocation = |(id, grant): &(u64, v1::Grant)| {
            if grant.method == own.method && grant.prefix == own.prefix {
                return Ok(sys::revoke(*id));
            }
            Err(Error::conflict(format!(
                "role {ROLE}: may switch this device through a wider grant; `althing revoke {id}` takes that back"
            )))
        };
        self.grants_for(command).map(revocation).collect()
    }

    fn grants_for(&self, command: &Command) -> impl Iterator<Item = &(u64, v1::Grant)> {
        let v1::Grant { subject, prefix, .. } = grant(command);
        let need = RequiredGrant::new(SYS, PUBLISH).at(prefix);
        self.grants.iter().filter(move |(_, it)| {
            it.subject == subject && it.is_live(self.now_us) && it.covers(&need)
        })
    }
}

fn grant(command: &Command) -> v1::Grant {
    v1::Grant {
        subject: format!("role:{ROLE}"),
        program: SYS.into(),
        method: PUBLISH.into(),
        prefix: command.topic.clone().into(),
        ..v1::Grant::default()
    }
}
