//! Hands the fields of a policy down to the policies below it that do not name them.

use crate::{Capsules, Change, Rule, pin, record::Record};
use althing_keys::Keys;
use althing_operations::edit::{Edit, Patch};
use althing_protocol::{Result, is_prefix};
use althing_realm::{Freshness, View, kv};
use althing_transforms::Policy;
use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
};

/// The records of pinned modules, by their SHA-256.
pub(crate) type Modules = HashMap<String, Record>;

impl Rule {
    /// Returns the rule at `prefix` after `edit`. Its own transforms are not pinned yet. Blocks.
    pub(crate) fn edited(view: &View, prefix: &str, edit: &Edit<Policy>) -> Result<Self> {
        let subject = format!("policy of {prefix}");
        // An unreadable rule can still be replaced.
        let current = Self::nearest(view, prefix)
            .map(Some)
            .or_else(|e| if edit.replace { Ok(None) } else { Err(e) })?;
        edit.check_revision(&subject, current.as_ref().map(|rule| &rule.policy))?;
        let stored = current.filter(|rule| rule.prefix == prefix && !edit.replace);
        let mut inherits = match &stored {
            Some(stored) => stored.inherits.clone(),
            None => Policy::FIELDS.map(str::to_owned).into(),
        };
        inherits.retain(|field| !edit.patch.names(field));
        let policy = edit.patch.over(&subject, stored.as_ref().map(|rule| &rule.policy))?;
        Self { prefix: prefix.into(), policy, inherits, ..Self::default() }
            .under(&Self::above(view, prefix)?)
    }

    /// The stored rules at and below `prefix` whose own prefix `is_wanted`. Blocks.
    pub(crate) fn within(
        view: &View,
        prefix: &str,
        is_wanted: impl Fn(&str) -> bool,
    ) -> Result<BTreeMap<String, Self>> {
        let mut rules = BTreeMap::new();
        for (rest, stored) in kv::below(view, &Self::key(prefix))? {
            let own = format!("{prefix}{rest}");
            if is_prefix(prefix.as_bytes(), own.as_bytes()) && is_wanted(&own) {
                let rule = Self::decode(&Self::key(&own), &stored.value)?;
                rules.insert(own, rule);
            }
        }
        Ok(rules)
    }

    pub(crate) fn inherits_transforms(&self) -> bool {
        self.inherits.contains("transform")
    }

    /// Returns this rule with the fields that it inherits from `parent`.
    pub(crate) fn under(mut self, parent: &Self) -> Result<Self> {
        let subject = format!("policy of {}", self.prefix);
        let inherited = Patch::part_of(&parent.policy, self.inherits.iter().map(String::as_str));
        self.policy = inherited.over(&subject, Some(&self.policy))?;
        if self.inherits_transforms() {
            self.publishers.clone_from(&parent.publishers);
            self.seekable = parent.seekable;
        }
        self.policy.check().map_err(|error| error.at(subject))?;
        Ok(self)
    }
}

impl Capsules {
    /// Returns the change that updates the rules below `prefix` once `top` applies there. `modules` has the records of
    /// `top` that are not stored yet.
    pub(crate) async fn hand_down(
        self: &Arc<Self>,
        keys: &Keys,
        prefix: &str,
        top: &Rule,
        modules: &Modules,
    ) -> Result<Change> {
        let (prefix, top) = (prefix.to_owned(), top.clone());
        let heirs = self.inspect(Freshness::Linearizable, move |_, view| {
            heirs(view, &top, Rule::within(view, &prefix, |below| below != prefix)?)
        });
        self.store_heirs(keys, heirs.await?, modules).await
    }

    /// Returns the change that stores `heirs`, each with its own records of its modules.
    pub(crate) async fn store_heirs(
        self: &Arc<Self>,
        keys: &Keys,
        heirs: Vec<Heir>,
        modules: &Modules,
    ) -> Result<Change> {
        let mut change = Change::default();
        for Heir { rule, giver, removal } in heirs {
            change = change.and(removal).put(&Rule::key(&rule.prefix), rule.encode());
            for transform in &rule.policy.transform {
                let new = transform.verification.sha256.as_ref().and_then(|hash| modules.get(hash));
                let record = match new {
                    Some(record) => record.clone(),
                    None => {
                        let (record, guard) = self.pinned_module(&giver.image(transform)).await?;
                        change = change.and(guard);
                        record
                    }
                };
                let path = rule.image(transform);
                change = change.put(&path, record.seal(keys, &path)?);
            }
        }
        Ok(change)
    }
}

/// A rule whose prefix or inherited fields change.
pub(crate) struct Heir {
    pub(crate) rule: Rule,
    /// The rule that has the modules of its transforms.
    giver: Rule,
    /// Removes the rule as it is stored.
    removal: Change,
}

/// Finds which of `rules` change if each stands at its key, and `top` applies above them all. Blocks.
pub(crate) fn heirs(view: &View, top: &Rule, rules: BTreeMap<String, Rule>) -> Result<Vec<Heir>> {
    let mut heirs = Vec::new();
    // Each rule with the giver of its transforms. Keys are sorted, so a parent comes before its children.
    let mut seen: Vec<(Rule, Rule)> = Vec::new();
    for (below, old) in rules {
        let above = seen.iter().rfind(|(it, _)| is_prefix(it.prefix.as_bytes(), below.as_bytes()));
        let (parent, giver) = above.map_or((top, top), |(parent, giver)| (parent, giver));
        let rule = Rule { prefix: below.clone(), ..old.clone() }.under(parent)?;
        let giver = if rule.inherits_transforms() { giver.clone() } else { old.clone() };
        if rule != old {
            let removal = pin::removal(view, &below)?;
            heirs.push(Heir { rule: rule.clone(), giver: giver.clone(), removal });
        }
        seen.push((rule, giver));
    }
    Ok(heirs)
}
