//! `althing automation`: switch things by a series, a time of day, or a need of the house.

use super::{
    alarm::seconds,
    command::{colour, speed},
    job::one_of,
};
use crate::prelude::*;
use althing_alarms::api::number;
use althing_automations::api::{
    AUTOMATION_LIST, AUTOMATION_PAUSE, AUTOMATION_REMOVE, AUTOMATION_SET, AUTOMATION_SHOW,
    AUTOMATION_TRY, Action, AutomationEvent, AutomationRule, AutomationShown, Condition, NameInput,
    PauseInput, Silent, TryInput, When, Window,
};
use althing_context::zone::Zone;

const ACTIONS: &str = "\
Actions:
  mqtt TOPIC PAYLOAD     notice WEBHOOK|mqtt TEXT     job TYPE [JSON]     op NAME JSON
  command fan NODE SPEED     command led NODE INDEX COLOUR     command beep NODE

Examples:
  althing automation set dry --series cellar/dht22/humidity --above 65 --on 'mqtt plug/POWER ON'
  althing automation try dry";

/// Switch devices based on a series, the time of day, or a problem
#[derive(Debug, clap::Subcommand)]
#[command(after_help = ACTIONS)]
pub(crate) enum Command {
    /// Set an automation, or replace its whole rule
    #[command(after_help = ACTIONS)]
    Set(Rule),
    /// List the automations and their states
    List,
    /// Show an automation with its history
    Show(Named),
    /// Show when a stored rule, or the rule of the flags, would have switched
    #[command(mut_arg("name", |name| name.required(false).default_value("trial")))]
    Try {
        #[command(flatten)]
        rule: Rule,
        /// The number of past days [default: 7]
        #[arg(long)]
        days: Option<u64>,
    },
    /// Pause an automation; its device stays as it is
    Pause(Named),
    /// Resume an automation that was paused, or stopped because of a loop
    Resume(Named),
    /// Remove an automation; its device stays as it is
    #[command(alias = "remove")]
    Rm(Named),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Named {
    /// The automation's name
    name: String,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Rule {
    /// The automation's name, of a-z 0-9 - _
    name: String,
    /// The series to watch; without a limit, each change runs --on
    #[arg(long, value_name = "NODE/PLUGIN/NAME", group = "trigger")]
    series: Option<String>,
    /// Switch on above this value, in the unit of the series
    #[arg(long, allow_hyphen_values = true, value_parser = number, conflicts_with_all = ["at", "need"])]
    above: Option<f64>,
    /// Switch on below this value
    #[arg(long, allow_hyphen_values = true, value_parser = number, conflicts_with_all = ["at", "need"])]
    below: Option<f64>,
    /// Stay on until the value is back past this one [default: the limit]
    #[arg(long, allow_hyphen_values = true, value_parser = number, conflicts_with_all = ["at", "need"])]
    release: Option<f64>,
    /// Switch on every day at this time
    #[arg(long, value_name = "HH:MM", group = "trigger")]
    at: Option<String>,
    /// Switch off every day at this time
    #[arg(long, value_name = "HH:MM", conflicts_with_all = ["series", "need"])]
    until: Option<String>,
    /// Stay on while there is a problem, or one whose id begins with ID
    #[arg(long, value_name = "ID", group = "trigger")]
    need: Option<Option<String>>,
    /// How long the trigger must hold, like 5m
    #[arg(long = "for", value_name = "DURATION", value_parser = seconds, default_value = "0s")]
    lasting: u64,
    /// Switch on only during this part of the day
    #[arg(long, value_name = "HH:MM-HH:MM", value_parser = window)]
    between: Option<Window>,
    /// On only while this holds, like 'cellar/dht22/temperature above 10'
    #[arg(long = "if", value_name = "CONDITION", value_parser = condition)]
    only_if: Option<Condition>,
    /// The zone of the times, like Europe/Berlin [default: the zone of this machine]
    #[arg(long)]
    zone: Option<String>,
    /// The action for switching on, like 'mqtt cmnd/plug/POWER ON'
    #[arg(long, value_name = "ACTION", value_parser = action)]
    on: Option<Action>,
    /// The action for switching off
    #[arg(long, value_name = "ACTION", value_parser = action)]
    off: Option<Action>,
    /// The state while the series has no value [default: off if --off is not a notice, else keep]
    #[arg(long, value_parser = one_of::<Silent>(["keep", "on", "off"]))]
    silent: Option<Silent>,
    /// The minimum time between two actions
    #[arg(long, value_name = "DURATION", value_parser = seconds, default_value = "0s")]
    gap: u64,
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    if !matches!(command, Command::List | Command::Show(_) | Command::Try { .. }) {
        context.refuse_key("changes of automations")?;
    }
    let (remote, paused) = (context.remote().await?, matches!(command, Command::Pause(_)));
    let one = match command {
        Command::Set(rule) => remote.answer(AUTOMATION_SET, &rule.whole()?).await?,
        Command::Show(Named { name }) => {
            remote.answer(AUTOMATION_SHOW, &NameInput { name }).await?
        }
        Command::Pause(Named { name }) | Command::Resume(Named { name }) => {
            remote.answer(AUTOMATION_PAUSE, &PauseInput { name, paused }).await?
        }
        Command::Rm(Named { name }) => {
            let removed = remote.answer(AUTOMATION_REMOVE, &NameInput { name }).await?;
            return remote.out.show(&removed, || format!("{}: removed", removed.name));
        }
        Command::List => {
            let list = remote.answer(AUTOMATION_LIST, &Nothing {}).await?;
            let row =
                |it: &AutomationShown| vec![it.rule.name.clone(), state(it), it.sentence.clone()];
            let (titles, rows) =
                (["AUTOMATION", "STATE", "RULE"], list.automations.iter().map(row));
            return remote.out.show(&list, || table(&titles, rows, "no automations"));
        }
        Command::Try { rule, days } => return try_rule(&remote, rule, days).await,
    };
    remote.out.show(&one, || {
        let mut pairs = vec![("rule", one.sentence.clone()), ("set by", one.by.clone())];
        pairs.extend([("state", state(&one)), ("why", one.why.clone())]);
        pairs.extend(one.failure.clone().map(|failure| ("failure", failure)));
        format!("{}\n\n{}", fields(&pairs), events(&one.history, "no history"))
    })
}

async fn try_rule(remote: &Remote, rule: Rule, days: Option<u64>) -> Outcome {
    let rule = match (&rule.series, &rule.at, &rule.on) {
        (None, None, None) => {
            remote.send(AUTOMATION_SHOW, &NameInput { name: rule.name }).await?.rule
        }
        _ => rule.whole()?,
    };
    let trial = remote.answer(AUTOMATION_TRY, &TryInput { rule, days }).await?;
    let more = if trial.truncated { "\nthere are more events; try fewer --days" } else { "" };
    remote.out.show(&trial, || events(&trial.events, "it would never have switched") + more)
}

impl Rule {
    fn whole(self) -> Result<AutomationRule> {
        let Self { name, above, below, release, until, only_if, off, silent, .. } = self;
        let lacks = |flags| Error::invalid(format!("automation: is incomplete; give {flags}"));
        let when = match (self.series, self.at, self.need) {
            (Some(series), ..) if above.or(below).or(release).is_none() => When::Change { series },
            (Some(series), ..) => When::Limit { series, above, below, release },
            (_, Some(at), _) => When::Time { at, until },
            (.., need) => {
                When::Problem { id: need.ok_or_else(|| lacks("--series, --at or --need"))? }
            }
        };
        let zone =
            self.zone.map_or_else(|| Zone::of_machine().map(|it| it.name.unwrap_or(it.rule)), Ok);
        let (on, zone) = (self.on.ok_or_else(|| lacks("--on ACTION"))?, Some(zone?));
        let (for_seconds, gap_seconds, only_between) = (self.lasting, self.gap, self.between);
        Ok(AutomationRule {
            name,
            when,
            for_seconds,
            only_between,
            only_if,
            zone,
            on,
            off,
            silent,
            gap_seconds,
        })
    }
}

fn state(it: &AutomationShown) -> String {
    format!("{}{}", it.state, if it.owes { "; its last action has not succeeded yet" } else { "" })
}

fn events(events: &[AutomationEvent], none: &str) -> String {
    let row = |it: &AutomationEvent| vec![time(it.time_ms.saturating_mul(1_000)), it.text.clone()];
    table(&["TIME", "EVENT"], events.iter().map(row), none)
}

fn window(text: &str) -> Result<Window, &'static str> {
    let (from, to) = text.split_once('-').ok_or("write it like 22:00-06:00")?;
    Ok(Window { from: from.into(), to: to.into() })
}

fn condition(text: &str) -> Result<Condition, &'static str> {
    let (series, above, below) = match Vec::from_iter(text.split_whitespace())[..] {
        [series, "above", limit] => (series, Some(number(limit)?), None),
        [series, "below", limit] => (series, None, Some(number(limit)?)),
        _ => return Err("write it like 'cellar/dht22/temperature above 10'"),
    };
    Ok(Condition { series: series.into(), above, below })
}

fn action(text: &str) -> Result<Action, String> {
    let parse = |text| serde_json::from_str::<Value>(text).map_err(|e| format!("not JSON: {e}"));
    let (name, input) = match Vec::from_iter(text.trim().splitn(3, ' '))[..] {
        ["mqtt", topic, payload] => ("mqtt.publish", json!({"topic": topic, "payload": payload})),
        ["notice", "mqtt", text] => ("alarm.notify", json!({"mqtt": true, "text": text})),
        ["notice", to, text] => ("alarm.notify", json!({"webhook": to, "text": text})),
        ["job", kind] => ("jobs.dispatch", json!({"type": kind})),
        ["job", kind, json] => ("jobs.dispatch", json!({"type": kind, "arguments": parse(json)?})),
        ["op", name, json] => (name, parse(json)?),
        ["command", device, rest] => match (device, &Vec::from_iter(rest.split_whitespace())[..]) {
            ("beep", [node]) => ("command.beep", json!({"node": node})),
            ("fan", [node, share]) => {
                ("command.fan", json!({"node": node, "speed": speed(share)?}))
            }
            ("led", [node, index, to]) => {
                ("command.led", json!({"node": node, "index": parse(index)?, "colour": colour(to)}))
            }
            _ => return Err("is not a command; --help shows the actions".into()),
        },
        _ => return Err("is not an action; --help shows the actions".into()),
    };
    let Value::Object(input) = input else { return Err("the input must be a JSON object".into()) };
    let operation = if name.contains(':') { name.into() } else { format!("action:{name}.v1") };
    Ok(Action { operation, input })
}
