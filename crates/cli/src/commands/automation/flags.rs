//! Builds a rule, or a change of one, from the flags of `althing automation set`.

use super::action::TypedAction;
use crate::{
    commands::{alarm::seconds, job::one_of},
    prelude::*,
};
use althing_alarms::api::{SensorState, number};
use althing_automations::api::{
    AUTOMATION_SHOW, Action, AutomationRule, Condition, NameInput, Place, RuleEdit, Silent,
    Weekday, Window,
};
use althing_context::zone::Zone;
use althing_operations::edit::{Edit, Patch};
use serde::Serialize;
use serde_json::Value;

#[derive(Debug, clap::Args)]
pub(crate) struct Rule {
    /// The automation's id (a-z 0-9 - _) or display name
    pub(super) name: String,
    /// The series to watch; without a limit, each change or press of a button runs --on.
    /// Repeat it, or write it like '*/battery', to watch any of several
    #[arg(long, value_name = "NODE/PLUGIN/NAME", group = "trigger")]
    series: Vec<String>,
    /// Switch on only while all of the series are beyond the limit
    #[arg(long, conflicts_with_all = ["at", "need"])]
    all: bool,
    /// Wait until the value has been on the other side of the limit, as for a washing machine
    #[arg(long, conflicts_with_all = ["at", "need"])]
    crossing: bool,
    /// Switch on above this value, in the unit of the series
    #[arg(long, allow_hyphen_values = true, value_parser = number, conflicts_with_all = ["at", "need"])]
    above: Option<f64>,
    /// Switch on below this value
    #[arg(long, allow_hyphen_values = true, value_parser = number, conflicts_with_all = ["at", "need"])]
    below: Option<f64>,
    /// For a sensor that is on or off: switch on in this state
    #[arg(long, conflicts_with_all = ["at", "need", "above", "below", "release"])]
    #[arg(value_parser = one_of::<SensorState>(["on", "off"]))]
    is: Option<SensorState>,
    /// Stay on until the value is back past this one [default: the limit]
    #[arg(long, allow_hyphen_values = true, value_parser = number, conflicts_with_all = ["at", "need"])]
    release: Option<f64>,
    /// Switch on every day at this time, like 06:30, sunrise or sunset-30m
    #[arg(long, value_name = "HH:MM", group = "trigger")]
    at: Option<String>,
    /// Switch off every day at this time
    #[arg(long, value_name = "HH:MM", conflicts_with_all = ["series", "need"])]
    until: Option<String>,
    /// Stay on while there is a problem, or one whose id begins with ID
    #[arg(long, value_name = "ID", group = "trigger")]
    need: Option<Option<String>>,
    /// How long the trigger must hold, like 5m
    #[arg(long = "for", value_name = "DURATION", value_parser = seconds)]
    lasting: Option<u64>,
    /// Stay on for this long after the trigger has ended
    #[arg(long, value_name = "DURATION", value_parser = seconds)]
    stay: Option<u64>,
    /// Switch on only on these days, like mon-fri or sat,sun
    #[arg(long, value_parser = days)]
    days: Option<Days>,
    /// Location for sunrise and sunset, like 52.5,13.4 [default: from another rule]
    #[arg(long, value_name = "NORTH,EAST", allow_hyphen_values = true, value_parser = place)]
    place: Option<Place>,
    /// Switch on only during this part of the day, like 22:00-06:00 or sunset-sunrise
    #[arg(long, value_name = "HH:MM-HH:MM", value_parser = window)]
    between: Option<Window>,
    /// On only while this holds, like 'cellar/dht22/temperature above 10' or 'hall/door is off'; may be repeated
    #[arg(long = "if", value_name = "CONDITION", value_parser = condition)]
    only_if: Vec<Condition>,
    /// Time zone, like Europe/Berlin [default: this machine's time zone]
    #[arg(long)]
    zone: Option<String>,
    /// The action for switching on, like 'switch heater on'; may be repeated
    #[arg(long, value_name = "ACTION", value_parser = TypedAction::parse)]
    on: Vec<TypedAction>,
    /// The action for switching off; may be repeated
    #[arg(long, value_name = "ACTION", value_parser = TypedAction::parse)]
    off: Vec<TypedAction>,
    /// The state while the series has no value; a device's safe state takes priority
    #[arg(long, value_parser = one_of::<Silent>(["keep", "on", "off"]))]
    silent: Option<Silent>,
    /// The minimum time between two actions
    #[arg(long, value_name = "DURATION", value_parser = seconds)]
    gap: Option<u64>,
    /// Start afresh, and forget the parts of a stored rule that you do not name
    #[arg(long)]
    replace: bool,
}

#[derive(Clone, Debug, PartialEq)]
struct Days(Vec<Weekday>);

impl Rule {
    pub(super) async fn edit(self, remote: &Remote) -> Result<RuleEdit> {
        let (above, below) = self.is.map_or((self.above, self.below), SensorState::limits);
        let when = Patch::<()>::default()
            .with("kind", self.need.is_some().then_some("need"))
            .with("id", self.need)
            .with("series", self.series.first())
            .with("above", above)
            .with("below", below)
            .with("release", self.release)
            .with("at", self.at)
            .with("until", self.until);
        let is_new = async || {
            self.replace
                || remote
                    .send(AUTOMATION_SHOW, &NameInput { name: self.name.clone() })
                    .await
                    .is_err()
        };
        // A stored rule keeps its zone, wherever it is changed from.
        let zone = match self.zone {
            None if is_new().await => {
                Some(Zone::of_machine().map(|it| it.name.unwrap_or(it.rule))?)
            }
            zone => zone,
        };
        let mut patch = Patch::default()
            .with("when", Some(when).filter(|when| !when.is_empty()))
            .with("also_series", self.series.get(1..))
            .with("all", self.all.then_some(true))
            .with("crossing", self.crossing.then_some(true))
            .with("for_seconds", self.lasting)
            .with("stay_seconds", self.stay)
            .with("only_between", self.between)
            .with("days", self.days.map(|days| days.0))
            .with("zone", zone)
            .with("place", self.place)
            .with("silent", self.silent)
            .with("gap_seconds", self.gap);
        patch = with_list(patch, ["only_if", "also_if"], &self.only_if);
        patch = with_list(patch, ["on", "also_on"], &resolve(remote, self.on).await?);
        patch = with_list(patch, ["off", "also_off"], &resolve(remote, self.off).await?);
        Ok(RuleEdit { name: self.name, edit: Edit::new(patch, self.replace) })
    }
}

/// Adds a list that a rule keeps in two fields: its first item, and the rest.
fn with_list(
    patch: Patch<AutomationRule>,
    [first, rest]: [&str; 2],
    items: &[impl Serialize],
) -> Patch<AutomationRule> {
    patch.with(first, items.first()).with(rest, items.get(1..))
}

/// The topics to which the actions of `edit` publish.
pub(super) fn topics(edit: &RuleEdit) -> Vec<&str> {
    let fields = ["on", "also_on", "off", "also_off"].map(|field| edit.edit.patch.get(field));
    let actions = fields.into_iter().flatten().flat_map(|field| match field {
        Value::Array(actions) => actions.as_slice(),
        action => std::slice::from_ref(action),
    });
    actions.filter_map(|action| action["input"]["topic"].as_str()).collect()
}

async fn resolve(remote: &Remote, typed: Vec<TypedAction>) -> Result<Vec<Action>> {
    let mut actions = Vec::new();
    for action in typed {
        actions.push(action.resolve(remote).await?);
    }
    Ok(actions)
}

/// Parses `FROM-TO`. Either time may itself contain a dash, as in `sunset-30m-23:00`.
fn window(text: &str) -> Result<Window, &'static str> {
    let is_time = |part: &str| part.contains(':') || part.to_lowercase().starts_with("sun");
    let mut splits = text.match_indices('-').map(|(at, _)| (&text[..at], &text[at + 1..]));
    let (from, to) = splits
        .find(|(_, rest)| rest.split('-').next().is_some_and(is_time))
        .ok_or("write it like 22:00-06:00 or sunset-sunrise")?;
    Ok(Window { from: from.into(), to: to.into() })
}

fn condition(text: &str) -> Result<Condition, &'static str> {
    let (series, above, below) = match text.split_whitespace().collect::<Vec<_>>()[..] {
        [series, "above", limit] => (series, Some(number(limit)?), None),
        [series, "below", limit] => (series, None, Some(number(limit)?)),
        [series, "is", "on"] => (series, Some(SensorState::LIMIT), None),
        [series, "is", "off"] => (series, None, Some(SensorState::LIMIT)),
        _ => return Err("write it like 'cellar/dht22/temperature above 10' or 'hall/door is off'"),
    };
    Ok(Condition { series: series.into(), above, below })
}

fn days(text: &str) -> Result<Days, &'static str> {
    let day = |word: &str| {
        let is_meant =
            |day: &Weekday| word.len() >= 2 && day.name().to_lowercase().starts_with(word);
        Weekday::ALL.iter().position(is_meant).ok_or("write it like mon-fri or sat,sun")
    };
    let mut days = Vec::new();
    for part in text.to_lowercase().split(',').map(str::trim) {
        let (first, last) = match part {
            "weekdays" => ("mon", "fri"),
            "weekend" | "weekends" => ("sat", "sun"),
            _ => part.split_once('-').unwrap_or((part, part)),
        };
        let count = (day(last)? + 7 - day(first)?) % 7 + 1;
        days.extend(Weekday::ALL.into_iter().cycle().skip(day(first)?).take(count));
    }
    Ok(Days(days))
}

fn place(text: &str) -> Result<Place, &'static str> {
    const FAULT: &str =
        "write degrees north and east with decimal points, like 52.5,13.4 or -33.9,151.2";
    // Require a decimal point, because `52,5` is probably just a latitude with a decimal comma.
    let (latitude, longitude) = text.split_once(',').filter(|_| text.contains('.')).ok_or(FAULT)?;
    let degrees =
        |text: &str| text.trim().parse().ok().filter(|it: &f64| it.is_finite()).ok_or(FAULT);
    Ok(Place { latitude: degrees(latitude)?, longitude: degrees(longitude)? })
}

#[cfg(test)]
mod tests {
    use super::{Weekday::*, *};

    #[test]
    fn parses_days_time_windows_and_coordinates() {
        assert_eq!(days("Friday-mon, wed"), Ok(Days(vec![Fri, Sat, Sun, Mon, Wed])));
        assert!(days("t").is_err());
        for [from, to] in [["22:00", "06:00"], ["sunset-30m", "23:00"], ["sunset", "sunrise-1h"]] {
            assert_eq!(
                window(&format!("{from}-{to}")),
                Ok(Window { from: from.into(), to: to.into() })
            );
        }
        assert_eq!(place("-33.9, 151.2"), Ok(Place { latitude: -33.9, longitude: 151.2 }));
        assert!(place("52,5").is_err() && place("52,5,13,4").is_err());
    }
}
