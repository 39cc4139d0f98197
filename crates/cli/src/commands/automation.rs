//! `althing automation`: switches devices based on a series, the time of day or a problem.

mod action;
pub(super) mod authors;
mod flags;

use super::{
    device,
    titles::{self, Known},
};
use crate::prelude::*;
use althing_automations::api::{
    AUTOMATION_LIST, AUTOMATION_PAUSE, AUTOMATION_REMOVE, AUTOMATION_SET, AUTOMATION_SHOW,
    AUTOMATION_TRY, AutomationEvent, AutomationShown, NameInput, PauseInput, SetInput, TryInput,
};
use althing_node::api::{TitleKind, Titles};
use flags::Rule;

const ACTIONS: &str = "\
Actions:
  switch DEVICE on|off     mqtt TOPIC PAYLOAD     notice WEBHOOK|mqtt TEXT     job TYPE [JSON]
  command fan NODE SPEED     command led NODE INDEX COLOUR     command beep NODE     op NAME JSON

Put a topic with a space in quotes: --on 'mqtt \"zigbee2mqtt/Living room/set\" ON'

Examples:
  althing automation set dry --series cellar/dht22/humidity --above 65 --on 'mqtt plug/POWER ON'
  althing automation set porch --at sunset --place 52.5,13.4 --on 'switch lamp on'
  althing automation set dry --above 70
  althing automation try dry";

/// Switch devices based on a series, the time of day, or a problem
#[derive(Debug, clap::Subcommand)]
#[command(after_help = ACTIONS)]
pub(crate) enum Command {
    /// Set an automation, or change the parts of its rule that you name
    #[command(after_help = ACTIONS)]
    Set(Rule),
    /// List the automations and their states
    List,
    /// Show an automation with its history
    Show(Named),
    /// Show when a stored rule, or one given by flags, would have switched
    #[command(mut_arg("name", |name| name.required(false).default_value("trial")))]
    Try {
        #[command(flatten)]
        rule: Rule,
        /// The number of past days [default: 7]
        #[arg(long)]
        days: Option<u64>,
    },
    /// Pause an automation; a device that only it holds returns to its safe state
    Pause(Named),
    /// Resume an automation that was paused, or stopped because of a loop
    Resume(Named),
    /// Set an automation's display name; keeps its id
    Rename {
        /// The automation's id or name
        name: String,
        /// The new name; pass "" to remove it
        title: String,
    },
    /// Take over an automation, so it runs with your permissions instead of its author's
    Adopt(Named),
    /// Remove an automation; a device that only it holds returns to its safe state
    #[command(alias = "remove")]
    Rm(Named),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Named {
    /// The automation's id or name
    name: String,
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    if !matches!(command, Command::List | Command::Show(_) | Command::Try { .. }) {
        context.refuse_key("changes of automations")?;
    }
    let remote = context.remote().await?;
    let paused = matches!(command, Command::Pause(_));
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
            let name = find(&remote, name).await?.rule.name.clone();
            remote.answer(AUTOMATION_SET, &SetInput::adoption(name)).await?
        }
        Command::Rm(Named { name }) => {
            let name = id_of(&remote, name).await?;
            let removed = remote.answer(AUTOMATION_REMOVE, &NameInput { name }).await?;
            return remote.out.show(&removed, || format!("{}: removed", removed.name));
        }
        Command::List => return list(&remote).await,
        Command::Try { rule, days } => return try_rule(&remote, rule, days).await,
    };
    let titles = titles::all(&remote).await;
    remote.out.show(&one, || in_words(&one, &titles))
}

async fn known(remote: &Remote) -> Result<Vec<Known>> {
    let mut titles = titles::all(remote).await.automations;
    let all = remote.send(AUTOMATION_LIST, &Nothing {}).await?.automations.into_iter();
    Ok(all.map(|one| Known { title: titles.remove(&one.rule.name), id: one.rule.name }).collect())
}

/// Resolves a user-supplied id or title to an automation id.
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

async fn set(remote: &Remote, mut rule: Rule) -> Result<Answer<AutomationShown>> {
    let mut new_title = None;
    if titles::is_title(&rule.name) {
        let known = known(remote).await?;
        rule.name = match titles::find(&rule.name, &known)? {
            Some(id) => id,
            None => titles::new_id(new_title.insert(rule.name), "automation", &known)?,
        };
    }
    let rule = rule.edit(remote).await?;
    let devices = device::ask_for_safe_states(remote, &flags::topics(&rule)).await?;
    let stored = remote.answer(AUTOMATION_SET, &SetInput { rule, devices }).await?;
    let rule = &stored.rule;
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
    let titles = titles::all(remote).await;
    let row = |it: &AutomationShown| {
        vec![name(it, &titles), state(it), titles::in_text(&titles, &it.sentence)]
    };
    let rows = list.automations.iter().map(row);
    remote.out.show(&list, || table(&["AUTOMATION", "STATE", "RULE"], rows, "no automations"))
}

/// Formats an automation's title and id, e.g. `Lüfter Keller (lufter-keller)`.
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
    for device in &one.devices {
        let others = device.other_rules.join(", ");
        let shared = if others.is_empty() {
            others
        } else {
            format!(", which is also switched by {others}")
        };
        pairs.push(("device", format!("{0}{shared}; see `althing device show {0}`", device.name)));
    }
    pairs.extend(one.deaf.as_ref().map(|deaf| ("sensor", titles::in_text(titles, deaf))));
    pairs.extend(one.failure.clone().map(|failure| ("failure", failure)));
    if let Some(denied) = &one.denied {
        pairs.push(("denied", denied.clone()));
        pairs.push(("take over", format!("althing automation adopt {}", one.rule.name)));
    }
    format!("{}\n\n{}", fields(&pairs), events(&one.history, titles, "no history"))
}

async fn try_rule(remote: &Remote, mut rule: Rule, days: Option<u64>) -> Outcome {
    if titles::is_title(&rule.name) {
        rule.name = titles::find(&rule.name, &known(remote).await?)?.unwrap_or(rule.name);
    }
    let rule = rule.edit(remote).await?;
    let trial = remote.answer(AUTOMATION_TRY, &TryInput { rule, days }).await?;
    let titles = titles::all(remote).await;
    let more = if trial.truncated { "\nthere are more events; try fewer --days" } else { "" };
    remote
        .out
        .show(&trial, || events(&trial.events, &titles, "it would never have switched") + more)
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

pub(super) fn events(events: &[AutomationEvent], titles: &Titles, none: &str) -> String {
    let row = |it: &AutomationEvent| {
        vec![time(it.time_ms.saturating_mul(1_000)), titles::in_text(titles, &it.text)]
    };
    table(&["TIME", "EVENT"], events.iter().map(row), none)
}
