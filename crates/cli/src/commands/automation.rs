//! `althing automation`: switch things by a series, a time of day, or a need of the house.

mod action;
pub(super) mod authors;

use super::{
    alarm::seconds,
    job::one_of,
    titles::{self, Known},
};
use crate::prelude::*;
use action::TypedAction;
use althing_alarms::api::number;
use althing_automations::api::{
    AUTOMATION_LIST, AUTOMATION_PAUSE, AUTOMATION_REMOVE, AUTOMATION_SET, AUTOMATION_SHOW,
    AUTOMATION_TRY, AutomationEvent, AutomationRule, AutomationShown, Condition, NameInput,
    PauseInput, Silent, TryInput, When, Window,
};
use althing_context::zone::Zone;
use althing_node::api::{TitleKind, Titles};

const ACTIONS: &str = "\
Actions:
  switch DEVICE on|off     mqtt TOPIC PAYLOAD     notice WEBHOOK|mqtt TEXT     job TYPE [JSON]
  command fan NODE SPEED     command led NODE INDEX COLOUR     command beep NODE     op NAME JSON

Put a topic with a space in quotes: --on 'mqtt \"zigbee2mqtt/Living room/set\" ON'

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
    /// Give an automation a name in any script; its id stays
    Rename {
        /// The automation's id or name
        name: String,
        /// The new name; the empty text removes it
        title: String,
    },
    /// Take an automation over, so that it runs with your rights in place of its author's
    Adopt(Named),
    /// Remove an automation; its device stays as it is
    #[command(alias = "remove")]
    Rm(Named),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Named {
    /// The automation's id or name
    name: String,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Rule {
    /// The automation's id, of a-z 0-9 - _, or its name in any script
    name: String,
    /// The series to watch; without a limit, each change or press of a button runs --on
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
    #[arg(long, value_name = "ACTION", value_parser = TypedAction::parse)]
    on: Option<TypedAction>,
    /// The action for switching off
    #[arg(long, value_name = "ACTION", value_parser = TypedAction::parse)]
    off: Option<TypedAction>,
    /// The state while the series has no value [default: keep if --off is missing, a notice or 'switch NAME on', else off]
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
        Command::Set(rule) => set(&remote, rule).await?,
        Command::Show(Named { name }) => find(&remote, name).await?,
        Command::Pause(Named { name }) | Command::Resume(Named { name }) => {
            let name = id_of(&remote, name).await?;
            remote.answer(AUTOMATION_PAUSE, &PauseInput { name, paused }).await?
        }
        Command::Rename { name, title } => {
            let id = &find(&remote, name).await?.rule.name;
            return titles::rename(&remote, TitleKind::Automation, id, id, &title).await;
        }
        Command::Adopt(Named { name }) => {
            remote.answer(AUTOMATION_SET, &find(&remote, name).await?.rule).await?
        }
        Command::Rm(Named { name }) => {
            let name = id_of(&remote, name).await?;
            let removed = remote.answer(AUTOMATION_REMOVE, &NameInput { name }).await?;
            return remote.out.show(&removed, || format!("{}: removed", removed.name));
        }
        Command::List => return list(&remote).await,
        Command::Try { rule, days } => return try_rule(&remote, rule, days).await,
    };
    let titles = titles::all(&remote).await?;
    remote.out.show(&one, || in_words(&one, &titles))
}

async fn known(remote: &Remote) -> Result<Vec<Known>> {
    let mut titles = titles::all(remote).await?.automations;
    let all = remote.send(AUTOMATION_LIST, &Nothing {}).await?.automations.into_iter();
    Ok(all.map(|one| Known { title: titles.remove(&one.rule.name), id: one.rule.name }).collect())
}

/// The id of the automation that a person has typed.
async fn id_of(remote: &Remote, typed: String) -> Result<String> {
    if !titles::is_title(&typed) {
        return Ok(typed);
    }
    titles::find(&typed, &known(remote).await?)?.ok_or_else(|| {
        let name = printable(&typed);
        Error::not_found(format!(
            "automation {name}: does not exist; see `althing automation list`"
        ))
    })
}

async fn find(remote: &Remote, typed: String) -> Result<Answer<AutomationShown>> {
    remote.answer(AUTOMATION_SHOW, &NameInput { name: id_of(remote, typed).await? }).await
}

async fn set(remote: &Remote, rule: Rule) -> Result<Answer<AutomationShown>> {
    let mut rule = rule.whole(remote).await?;
    let mut new_title = None;
    if titles::is_title(&rule.name) {
        let known = known(remote).await?;
        rule.name = match titles::find(&rule.name, &known)? {
            Some(id) => id,
            None => titles::new_id(new_title.insert(rule.name), "automation", &known)?,
        };
    }
    let stored = remote.answer(AUTOMATION_SET, &rule).await?;
    if let Some(title) = new_title {
        let titled = titles::set(remote, TitleKind::Automation, &rule.name, &title).await;
        titled.map_err(|error| {
            error.at(format!("automation {} is set, but not its name", rule.name))
        })?;
    }
    Ok(stored)
}

async fn list(remote: &Remote) -> Outcome {
    let list = remote.answer(AUTOMATION_LIST, &Nothing {}).await?;
    let titles = titles::all(remote).await?;
    let row = |it: &AutomationShown| {
        vec![name(it, &titles), state(it), titles::in_text(&titles, &it.sentence)]
    };
    let rows = list.automations.iter().map(row);
    remote.out.show(&list, || table(&["AUTOMATION", "STATE", "RULE"], rows, "no automations"))
}

/// Like `Lüfter Keller (lufter-keller)`.
fn name(automation: &AutomationShown, titles: &Titles) -> String {
    let id = &automation.rule.name;
    titles.automations.get(id).map_or_else(|| id.clone(), |title| format!("{title} ({id})"))
}

fn in_words(one: &AutomationShown, titles: &Titles) -> String {
    let mut pairs = vec![
        ("name", name(one, titles)),
        ("rule", titles::in_text(titles, &one.sentence)),
        ("set by", titles.people.get(&one.author).unwrap_or(&one.by).clone()),
        ("state", state(one)),
        ("why", titles::in_text(titles, &one.why)),
    ];
    pairs.extend(one.failure.clone().map(|failure| ("failure", failure)));
    if let Some(denied) = &one.denied {
        pairs.push(("denied", denied.clone()));
        pairs.push(("take over", format!("althing automation adopt {}", one.rule.name)));
    }
    format!("{}\n\n{}", fields(&pairs), events(&one.history, titles, "no history"))
}

async fn try_rule(remote: &Remote, rule: Rule, days: Option<u64>) -> Outcome {
    let rule = match (&rule.series, &rule.at, &rule.on) {
        (None, None, None) => find(remote, rule.name).await?.rule.clone(),
        _ => rule.whole(remote).await?,
    };
    let trial = remote.answer(AUTOMATION_TRY, &TryInput { rule, days }).await?;
    let titles = titles::all(remote).await?;
    let more = if trial.truncated { "\nthere are more events; try fewer --days" } else { "" };
    remote
        .out
        .show(&trial, || events(&trial.events, &titles, "it would never have switched") + more)
}

impl Rule {
    async fn whole(self, remote: &Remote) -> Result<AutomationRule> {
        let Self { name, above, below, release, until, only_if, silent, .. } = self;
        let lacks = |flags| Error::invalid(format!("automation: is incomplete; give {flags}"));
        // `althing mqtt` shows its inputs without the first part of their series.
        let mut series = self.series;
        if let Some(name) = series.as_mut().filter(|series| series.matches('/').count() == 1)
            && super::mqtt::inputs(remote).await?.contains_key(name)
        {
            *name = format!("{}/{name}", althing_mqtt::NODE);
        }
        let when = match (series, self.at, self.need) {
            (Some(series), ..) if above.or(below).or(release).is_none() => When::Change { series },
            (Some(series), ..) => When::Limit { series, above, below, release },
            (_, Some(at), _) => When::Time { at, until },
            (.., need) => {
                When::Problem { id: need.ok_or_else(|| lacks("--series, --at or --need"))? }
            }
        };
        let zone =
            self.zone.map_or_else(|| Zone::of_machine().map(|it| it.name.unwrap_or(it.rule)), Ok);
        let zone = Some(zone?);
        let on = self.on.ok_or_else(|| lacks("--on ACTION"))?.resolve(remote).await?;
        // By the node's default, a drowned leak sensor would turn the water on again.
        let ends_by_switching_on = matches!(when, When::Limit { .. })
            && matches!(self.off, Some(TypedAction::Switch { turns_on: true, .. }));
        let silent = silent.or(ends_by_switching_on.then_some(Silent::Keep));
        let off = match self.off {
            Some(off) => Some(off.resolve(remote).await?),
            None => None,
        };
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
    let trouble = match it {
        AutomationShown { denied: Some(_), .. } => "; its author may no longer run it",
        AutomationShown { owes: true, failure: None, .. } => "; its action is under way",
        AutomationShown { owes: true, .. } => "; its last action has not succeeded yet",
        _ => "",
    };
    format!("{}{trouble}", it.state)
}

fn events(events: &[AutomationEvent], titles: &Titles, none: &str) -> String {
    let row = |it: &AutomationEvent| {
        vec![time(it.time_ms.saturating_mul(1_000)), titles::in_text(titles, &it.text)]
    };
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
