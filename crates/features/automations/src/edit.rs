//! Turns a change of some fields into a whole rule.

use crate::Automations;
use crate::device::settings::DeviceSetInput;
use crate::operations::visibility_filter;
use crate::rule::{AutomationRule, When};
use crate::wiring::House;
use althing_context::words::quoted;
use althing_operations::{Context, edit::Edit};
use althing_protocol::{Error, Result};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

/// A new rule, or a change of a stored one. Within `when` too, omitted fields keep their values.
#[derive(Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields)]
pub struct RuleEdit {
    /// 1 to 64 characters from `a-z 0-9 - _`.
    pub name: String,
    /// The fields of the rule.
    #[serde(flatten)]
    pub edit: Edit<AutomationRule>,
}

/// A change of a rule, and the safe states that it needs.
#[derive(Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields)]
pub struct SetInput {
    /// The change.
    #[serde(flatten)]
    pub rule: RuleEdit,
    /// Settings for the rule's devices that have no safe state yet. They are stored only together with the rule.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub devices: Vec<DeviceSetInput>,
}

impl SetInput {
    /// Changes nothing but the author: the rule `name` goes on with the caller's rights.
    pub fn adoption(name: String) -> Self {
        Self { rule: RuleEdit { name, edit: Edit::default() }, devices: Vec::new() }
    }
}

impl RuleEdit {
    /// Returns the rule after this change, without checking it.
    pub(crate) fn apply(
        self,
        automations: &Automations,
        context: &Context,
        house: &House,
    ) -> Result<AutomationRule> {
        let Self { name, mut edit } = self;
        let subject = format!("automation {}", quoted(&name));
        let stored = house.rules.get(&name);
        let is_visible = visibility_filter(automations, context)?;
        if !edit.replace && stored.is_some_and(|stored| !is_visible(stored)) {
            return Err(Error::denied(format!(
                "{subject}: uses a series or a private path that you may not read; give its whole rule with --replace"
            )));
        }
        let stored = stored.map(|stored| &stored.rule);
        let base = stored.filter(|_| !edit.replace).map(|stored| &stored.when);
        let when = edit.patch.get("when").and_then(Value::as_object).map(|it| trigger(it, base));
        if base.is_none() && !(when.is_some() && edit.patch.names("on")) {
            edit.check_revision(&subject, stored)?;
            return Err(Error::invalid(format!(
                "{subject}: is incomplete; a new rule needs a trigger (--series, --at or --need) and an action (--on)"
            )));
        }
        edit.patch = edit.patch.with("name", Some(name)).with("when", when);
        edit.apply(subject, stored)
    }
}

/// Completes the `named` fields of a trigger from `base`, as far as they are of the same kind.
fn trigger(named: &Map<String, Value>, base: Option<&When>) -> Value {
    let base = json!(base);
    let names_any = |fields: &[&str]| fields.iter().any(|field| named.contains_key(*field));
    let kind = match named.get("kind").and_then(Value::as_str) {
        Some(kind) => kind,
        None if names_any(&["at", "until"]) => "time",
        None if names_any(&["above", "below", "release"]) || base["kind"] == "limit" => "limit",
        None => "change",
    };
    let reverses = [["above", "below"], ["below", "above"]]
        .iter()
        .any(|[new, old]| named.get(*new).is_some_and(Value::is_number) && base[old].is_number());
    let mut fields = Map::new();
    if base["kind"] == kind && !reverses {
        fields.extend(base.as_object().cloned().unwrap_or_default());
    } else if matches!(kind, "limit" | "change") && base["series"].is_string() {
        fields.insert("series".into(), base["series"].clone());
    }
    fields.extend(named.clone());
    fields.insert("kind".into(), kind.into());
    fields.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trigger_keeps_the_fields_that_still_fit() {
        let limit = |series: &str, above, below, release| When::Limit {
            series: series.into(),
            above,
            below,
            release,
        };
        let stored = limit("room", None, Some(19.0), Some(21.0));
        for (named, expected) in [
            (json!({"below": 18}), limit("room", None, Some(18.0), Some(21.0))),
            (json!({"series": "hall"}), limit("hall", None, Some(19.0), Some(21.0))),
            (json!({"release": null}), limit("room", None, Some(19.0), None)),
            (json!({"above": 30}), limit("room", Some(30.0), None, None)),
            (json!({"kind": "change"}), When::Change { series: "room".into() }),
            (json!({"at": "06:00"}), When::Time { at: "06:00".into(), until: None }),
        ] {
            let whole = trigger(named.as_object().unwrap(), Some(&stored));
            assert_eq!(serde_json::from_value::<When>(whole).unwrap(), expected, "{named}");
        }
    }
}
