//! Keeps the series of a rule in step with its wildcards, so that `*/leak` includes a sensor that is added later.

use crate::Automations;
use crate::automation::Automation;
use crate::rule::{SERIES_MAX, When};
use crate::wiring::series_of;
use althing_context::Wake;
use althing_mqtt::{InputKind, Inputs, NODE, input_of};
use althing_protocol::Result;
use althing_realm::{Freshness, Realm, View};
use std::{collections::BTreeMap, sync::Arc, time::Duration};

const NEXT_ROUND: Wake = Wake::OnChange(Duration::from_millis(500));

/// The series that match a pattern, with their units.
pub(crate) type Matches = BTreeMap<String, String>;

/// Finds the series that match `pattern` and are `wanted`, up to one more than a rule can have. Blocks.
pub(crate) fn find(
    view: &View,
    inputs: &Inputs,
    pattern: &str,
    wanted: impl Fn(&str) -> bool,
) -> Result<Matches> {
    let mut found = Matches::new();
    let is_match = |series: &str| matches(pattern, series) && wanted(series);
    for (name, input) in inputs {
        if found.len() <= SERIES_MAX && is_match(&series_of(name)) {
            found.insert(series_of(name), input.unit.clone());
        }
    }
    if is_of_mqtt(pattern) {
        return Ok(found);
    }
    let mut others = Vec::new();
    althing_readings::each_series(view, |series| {
        let name = series.to_string();
        if found.len() + others.len() <= SERIES_MAX && !is_of_mqtt(&name) && is_match(&name) {
            others.push(series);
        }
    })?;
    for series in others {
        found.extend(althing_readings::reading(view, &series)?.map(|it| (it.series, it.unit)));
    }
    Ok(found)
}

/// Stores each rule whose wildcards now match other series. Runs on the leader.
pub(crate) async fn follow(automations: Arc<Automations>) -> Result<Wake> {
    let mut rules = automations.records.all(Freshness::Local).await?;
    rules.retain(|_, automation| !automation.patterns.is_empty());
    if rules.is_empty() {
        return Ok(NEXT_ROUND);
    }
    let realm = Arc::clone(&automations.node.realm);
    let expand = move |view: &View| {
        let inputs = althing_mqtt::inputs(view)?;
        let mut changed = Vec::new();
        for (name, old) in rules {
            let new = old.expanded(&realm, view, &inputs)?;
            changed.extend((new != old).then_some((name, old, new)));
        }
        Ok(changed)
    };
    for (name, old, new) in automations.node.read(Freshness::Local, expand).await? {
        // If this loses, the change that won starts another round.
        automations.records.swap(&name, &old, &new).await?;
    }
    Ok(NEXT_ROUND)
}

impl Automation {
    /// Returns this automation with the matching series that its author may read and its limit suits, and without
    /// the matching inputs that were removed. Blocks.
    pub(crate) fn expanded(&self, realm: &Realm, view: &View, inputs: &Inputs) -> Result<Self> {
        let author = realm.grantee(&self.author.key.parse()?)?;
        let may_read = |series: &str| author.is_shown(&althing_readings::need(series));
        let is_button =
            |series: &str| input_of(inputs, series).is_some_and(|it| it.kind == InputKind::Button);
        let mut new = self.clone();
        if self.rule.trigger_series().iter().any(|series| is_button(series)) {
            return Ok(new);
        }
        for pattern in &self.patterns {
            let wanted = |series: &str| may_read(series) && !is_button(series);
            for (series, unit) in find(view, inputs, pattern, wanted)? {
                new.include(series, &unit);
            }
        }
        for series in self.rule.trigger_series() {
            let is_matched = self.patterns.iter().any(|pattern| matches(pattern, series));
            if is_matched && is_of_mqtt(series) && input_of(inputs, series).is_none() {
                new.exclude(series);
            }
        }
        Ok(new)
    }

    fn include(&mut self, series: String, unit: &str) {
        let watched = self.rule.trigger_series();
        let Some(first) = watched.first().filter(|_| !watched.contains(&&series)) else { return };
        let common = self.units.of(first).to_owned();
        self.rule.also_series.push(series.clone());
        if althing_readings::convert(0.0, unit, &common).is_some() && self.rule.check().is_ok() {
            self.units.0.insert(series, common);
        } else {
            self.rule.also_series.pop();
        }
    }

    /// The last series stays, so that the rule is reported as silent.
    fn exclude(&mut self, series: &String) {
        let others = &mut self.rule.also_series;
        others.retain(|other| other != series);
        if let When::Limit { series: first, .. } = &mut self.rule.when
            && first == series
            && !others.is_empty()
        {
            *first = others.remove(0);
        }
        if !self.rule.all_series().contains(&series) {
            self.units.0.remove(series);
            self.state.memory.seen_us.remove(series);
        }
    }
}

fn is_of_mqtt(series: &str) -> bool {
    series.split('/').next() == Some(NODE)
}

/// Matches `series` against `pattern`, whose three segments may each contain one `*`.
pub(crate) fn matches(pattern: &str, series: &str) -> bool {
    let fits = |(wanted, part): (&str, &str)| match wanted.split_once('*') {
        Some((start, end)) => part.strip_prefix(start).is_some_and(|rest| rest.ends_with(end)),
        None => wanted == part,
    };
    pattern.split('/').count() == 3 && pattern.split('/').zip(series.split('/')).all(fits)
}
