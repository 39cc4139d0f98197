//! The input and the output of `query:house.without.v1`.

use super::{Effect, Facts, MemberFacts, outlook};
use althing_operations::text::on_one_line;
use althing_protocol::{Error, Result, limits::NAME_BYTES_MAX};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The machines whose failure to simulate.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WithoutInput {
    /// Machine names or member ids.
    pub machines: Vec<String>,
}

/// The predicted effect of losing some machines. Offline machines are assumed to stay offline.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "HouseOutlook")]
pub struct Outlook {
    /// Member ids of the machines assumed to fail.
    pub members: Vec<u64>,
    /// Names of the machines assumed to fail.
    pub names: Vec<String>,
    /// What would stop or be lost, the worst first. Empty if everything keeps working.
    pub effects: Vec<Effect>,
}

impl Outlook {
    pub(super) fn of(facts: &Facts, input: &WithoutInput) -> Result<Self> {
        if let Some(reason) = facts.stopped.as_ref().or(facts.refusal.as_ref()) {
            return Err(Error::unavailable(format!(
                "this node cannot tell the state of the house ({reason}); try another member"
            )));
        }
        let found = input.machines.iter().map(|wanted| Ok(find(facts, wanted)?.shown.id));
        let absent = found.collect::<Result<BTreeSet<u64>>>()?;
        let names = absent.iter().map(|id| super::problems::name(facts, *id).to_owned()).collect();
        let effects = outlook::without(facts, &absent);
        Ok(Self { members: absent.into_iter().collect(), names, effects })
    }
}

/// Ids take precedence over names, because ids are unique.
fn find<'a>(facts: &'a Facts, wanted: &str) -> Result<&'a MemberFacts> {
    let members = || facts.members.iter();
    let wanted = wanted.trim();
    let by_name = || members().find(|it| it.name.to_lowercase() == wanted.to_lowercase());
    members().find(|it| wanted.parse() == Ok(it.shown.id)).or_else(by_name).ok_or_else(|| {
        let names = Vec::from_iter(members().map(|it| it.name.as_str())).join(", ");
        let wanted = on_one_line(wanted, NAME_BYTES_MAX);
        Error::not_found(format!(
            "machine {wanted}: is not a member; give a member's number, or one of: {names}"
        ))
    })
}
