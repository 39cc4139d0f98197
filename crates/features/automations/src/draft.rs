//! Normalises and validates submitted rules, so all interfaces produce the same automation.

use crate::automation::{Author, Automation, State, Units};
use crate::operations::{SEE, visibility_filter};
use crate::rule::{AutomationRule, Limits, When};
use crate::times::{Place, Schedule};
use crate::wiring::{House, Wiring, series_of};
use crate::{Automations, patterns};
use althing_alarms::series;
use althing_context::{records::NAME_BYTES_MAX, words::quoted, zone::Zone};
use althing_operations::{Context, RequiredGrant, text::on_one_line};
use althing_protocol::{Error, Kind, Result, SYS};
use althing_realm::{Freshness, View, blocking};
use std::collections::{BTreeMap, BTreeSet};

/// Builds an automation that has no state yet. The caller must be allowed to read what `rule` watches.
pub(crate) async fn automation(
    automations: &Automations,
    context: &Context,
    house: &House,
    mut rule: AutomationRule,
) -> Result<Automation> {
    rule.check()?;
    let draft = Draft { automations, context, house };
    let patterns = draft.patterns(&rule);
    draft.resolve_series(&mut rule).await?;
    rule.place = draft.place(&rule)?;
    rule.days.sort();
    rule.days.dedup();
    rule.check()?;
    let zone_name =
        rule.zone.clone().filter(|_| !rule.times_of_day().is_empty() || !rule.days.is_empty());
    let zone = blocking(move || Zone::of_caller(zone_name.as_deref().unwrap_or("UTC"))).await?.rule;
    Schedule::check_zone(&zone)?;
    if rule.watches_problems() {
        context.allow(&RequiredGrant::new(SYS, SEE)).await?;
    }
    let mut automation = Automation {
        units: draft.units(&rule).await?,
        switches: house.rules.get(&rule.name).map(|old| old.switches.clone()).unwrap_or_default(),
        rule,
        author: Author {
            key: context.caller.key.to_string(),
            name: on_one_line(&context.caller.name, NAME_BYTES_MAX),
        },
        zone,
        patterns,
        granted_paths: Vec::new(),
        is_paused: false,
        state: State::default(),
    };
    house.wiring.connect(&mut automation);
    check_wiring(&automation, &house.wiring)?;
    Ok(automation)
}

fn check_wiring(automation: &Automation, wiring: &Wiring) -> Result<()> {
    let rule = &automation.rule;
    if wiring.watches_button(automation) && rule.for_seconds > 0 {
        return Err(rule.invalid(
            "a press of a button is a single moment, so it cannot have a delay; remove it",
        ));
    }
    if wiring.watches_button(automation) && (rule.crossing || !rule.also_series.is_empty()) {
        return Err(rule.invalid(
            "a press is a single moment; give each button its own rule, without `crossing`",
        ));
    }
    for (series, Limits { above, below }) in rule.limits() {
        if wiring.kind_of(series).is_some_and(|kind| !kind.can_meet(above, below)) {
            return Err(rule.invalid(&format!(
                "{series} is only ever on or off, so its limit is never passed; write `--is on` or `--is off`"
            )));
        }
    }
    for turns_on in [true, false] {
        for it in
            rule.actions_for(turns_on).into_iter().filter_map(|action| automation.switching(action))
        {
            if automation.position_of(it.switch, turns_on) != Some(it.position) {
                return Err(rule.invalid(&format!(
                    "switches {} on and off at once; remove one of these actions",
                    it.switch
                )));
            }
        }
    }
    Ok(())
}

struct Draft<'a> {
    automations: &'a Automations,
    context: &'a Context,
    house: &'a House,
}

impl Draft<'_> {
    /// Returns the rule's wildcard patterns, preserving them when an existing rule is saved again.
    fn patterns(&self, rule: &AutomationRule) -> Vec<String> {
        match self.house.rules.get(&rule.name) {
            Some(old) if old.rule.trigger_series() == rule.trigger_series() => old.patterns.clone(),
            _ => rule
                .trigger_series()
                .iter()
                .filter(|it| it.contains('*'))
                .map(|it| Self::whole_name(it))
                .collect(),
        }
    }

    /// Expands short names and wildcards to full series names.
    async fn resolve_series(&self, rule: &mut AutomationRule) -> Result<()> {
        for condition in rule.only_if.iter_mut().chain(&mut rule.also_if) {
            condition.series = Self::whole_name(&condition.series);
        }
        let mut all = Vec::new();
        for typed in rule.trigger_series() {
            let name = Self::whole_name(typed);
            let found = if name.contains('*') { self.matching(name).await? } else { [name].into() };
            for series in found {
                if !all.contains(&series) {
                    all.push(series);
                }
            }
        }
        if let When::Limit { series, .. } | When::Change { series } = &mut rule.when {
            *series = all.remove(0);
            rule.also_series = all;
        }
        Ok(())
    }

    /// Adds the series prefix that `althing mqtt` omits when displaying inputs.
    fn whole_name(typed: &str) -> String {
        if typed.matches('/').count() == 1 { series_of(typed) } else { typed.to_owned() }
    }

    /// Returns the readable series that match `pattern`. Fails if there are none.
    async fn matching(&self, pattern: String) -> Result<BTreeSet<String>> {
        let may_read = series::read_filter(&self.automations.node.realm, self.context)?;
        let inputs = self.house.wiring.inputs.clone();
        let search = move |view: &View| {
            let found = patterns::find(view, &inputs, &pattern, may_read)?;
            if found.is_empty() {
                let pattern = quoted(&pattern);
                return Err(Error::not_found(format!(
                    "series {pattern}: matches nothing; `althing readings list` shows all series"
                )));
            }
            Ok(found.into_keys().collect())
        };
        self.automations.node.read(Freshness::Local, search).await
    }

    fn place(&self, rule: &AutomationRule) -> Result<Option<Place>> {
        if !rule.follows_sun() {
            return Ok(None);
        }
        let is_visible = visibility_filter(self.automations, self.context)?;
        let known =
            self.house.rules.values().filter(|it| is_visible(it)).find_map(|it| it.rule.place);
        let place = rule.place.or(known).ok_or_else(|| {
            rule.invalid("sunrise and sunset depend on where you are; give a place once, like --place 52.5,13.4")
        })?;
        Ok(Some(place.rounded()))
    }

    async fn units(&self, rule: &AutomationRule) -> Result<Units> {
        let mut units = BTreeMap::new();
        for series in rule.all_series() {
            units.insert(series.clone(), self.readable_unit(series).await?);
        }
        if let [first, others @ ..] = &rule.trigger_series()[..] {
            for other in others {
                if althing_readings::convert(0.0, &units[*other], &units[*first]).is_none() {
                    return Err(rule.invalid(&format!(
                        "the units of {first} and {other} do not match; give each its own rule"
                    )));
                }
                units.insert((*other).clone(), units[*first].clone());
            }
        }
        Ok(Units(units))
    }

    /// The unit of a series, if the caller may read it.
    async fn readable_unit(&self, name: &str) -> Result<String> {
        let realm = &self.automations.node.realm;
        series::check_readable(realm, self.context, name).await?;
        match series::current_unit(realm, self.context, name.parse()?).await {
            // A leak sensor or button may not have reported yet.
            Err(error) if error.kind == Kind::NotFound => {
                Ok(self.house.wiring.input_of(name).ok_or(error)?.unit.clone())
            }
            unit => unit,
        }
    }
}
