//! `althing alarm`: notifications for out-of-range readings, missing readings and problems.

use super::{packages, readings, word};
use crate::{prelude::*, values};
use althing_alarms::{
    AlarmDetails, AlarmNotice, AlarmShown, AlarmState, DeliveryShown, DeliveryState, INSTALL,
    api::{ALARM_LIST, ALARM_REMOVE, ALARM_SET, ALARM_SHOW, ALARM_TRY, Limit, NameInput, SetInput},
};

/// Get notified about out-of-range readings, missing readings or problems
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
An active alarm is shown on the first page and in `althing status`. Webhooks and the MQTT broker
are notified once when it starts, and once when it ends.

Examples:
  althing alarm set freezer kitchen/dht22/temperature --above -15 --silent --for 10m --webhook phone
  althing alarm set house --needs --webhook phone
  althing alarm try freezer
  althing alarm list
  althing alarm show freezer
  althing alarm remove freezer")]
pub(crate) enum Command {
    Set(Set),
    /// List the alarms and their states
    List,
    /// Show an alarm with its latest notices
    Show(Named),
    /// Send a test notice to the receivers of an alarm; the exit code is 1 if a delivery fails
    Try(Named),
    /// Remove an alarm; if it is active, its receivers are notified that it has ended
    #[command(alias = "rm")]
    Remove(Named),
}

/// Set an alarm, or replace its whole rule
#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("condition").required(true).multiple(true))]
pub(crate) struct Set {
    /// The alarm's name (a-z 0-9 - _)
    name: String,
    /// The series, as `althing readings list` shows it
    #[arg(value_name = "NODE/PLUGIN/NAME", required_unless_present = "needs")]
    series: Option<String>,
    /// Report each problem that `althing status` shows, when it starts and when it ends
    #[arg(long, group = "condition", conflicts_with_all = ["series", "above", "below", "silent"])]
    needs: bool,
    /// Trigger above this value; in the unit of the series
    #[arg(long, value_name = "NUMBER", allow_hyphen_values = true, group = "condition")]
    above: Option<String>,
    /// Trigger below this value
    #[arg(long, value_name = "NUMBER", allow_hyphen_values = true, group = "condition")]
    below: Option<String>,
    /// Trigger when the series has no values
    #[arg(long, group = "condition")]
    silent: bool,
    /// How long the condition must last before the alarm starts, like 10m [default: 0s; 20s with --needs]
    #[arg(long = "for", value_name = "DURATION", value_parser = seconds)]
    lasting: Option<u64>,
    /// How long the condition must be gone before the alarm ends [default: 1m; 20s with --needs]
    #[arg(long, value_name = "DURATION", value_parser = seconds)]
    calm: Option<u64>,
    /// Post to the address that `althing credentials store NAME` stored; may be repeated
    #[arg(long = "webhook", value_name = "NAME")]
    webhooks: Vec<String>,
    /// Publish to the broker set with `althing mqtt set`
    #[arg(long)]
    mqtt: bool,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Named {
    /// The alarm's name
    name: String,
}

pub(super) fn seconds(text: &str) -> Result<u64, String> {
    // Lowercase first, because `10M` would parse as ten months.
    let duration = values::duration(&text.to_lowercase().replace(',', "."))?;
    let is_whole = duration.subsec_nanos() == 0;
    is_whole
        .then_some(duration.as_secs())
        .ok_or_else(|| "expected whole seconds, like 90s or 10m".into())
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    if !matches!(command, Command::List | Command::Show(_)) {
        context.refuse_key("changes of alarms")?;
    }
    let remote = context.remote().await?;
    match command {
        Command::Set(args) => set(&remote, args).await,
        Command::List => list(&remote).await,
        Command::Show(Named { name }) => show(&remote, &name).await,
        Command::Try(Named { name }) => send_trial(&remote, &name).await,
        Command::Remove(Named { name }) => remove(&remote, &name).await,
    }
}

async fn set(remote: &Remote, args: Set) -> Outcome {
    let Set { name, series, needs, above, below, silent, lasting, calm, webhooks, mqtt } = args;
    let input = SetInput {
        name: name.clone(),
        series: series.clone().unwrap_or_default(),
        needs,
        above: above.map(Limit::Text),
        below: below.map(Limit::Text),
        silent,
        for_seconds: lasting,
        calm_seconds: calm,
        webhooks,
        mqtt,
    };
    let alarm = set_with_program(remote, &input).await?;
    if let Some(series) = &series {
        note_stale(remote, series).await;
    }
    remote.out.show(&alarm, || {
        format!(
            "{name}: triggers when {}; reported via {}",
            printable(&alarm.rule),
            receivers(&alarm)
        )
    })
}

/// Warns if the series is stale, because an alarm on imported data or a dead sensor monitors nothing. Read errors are
/// ignored, since the alarm is already set.
async fn note_stale(remote: &Remote, series: &str) {
    if let Ok(known) = readings::read(remote, Some(series)).await
        && let Some(last) = known.readings.iter().find(|it| it.series == series && it.stale)
    {
        remote.out.note(&format!(
            "{series} has had no value since {}; --above and --below only check fresh values",
            output::time(last.time_us)
        ));
    }
}

/// Sets the alarm, installing its program if needed. The rule is validated first, so typos are reported before the
/// build.
async fn set_with_program(remote: &Remote, input: &SetInput) -> Result<Answer<AlarmShown>> {
    let refusal = match remote.answer(ALARM_SET, input).await {
        Err(error) if error.kind == Kind::Conflict => error,
        set => return set,
    };
    let hindrance = remote.send_if_offered(ALARM_LIST).await?.and_then(|list| list.hindrance);
    if hindrance.is_none_or(|hindrance| hindrance.command != INSTALL) {
        return Err(refusal);
    }
    packages::install_if_missing(remote, "alarm").await.map_err(|error| {
        Error::new(error.kind, format!("{}; that failed here: {}", refusal.message, error.message))
    })?;
    remote.answer(ALARM_SET, input).await
}

async fn list(remote: &Remote) -> Outcome {
    let list = remote.answer(ALARM_LIST, &Nothing {}).await?;
    remote.out.show(&list, || {
        let row = |alarm: &AlarmShown| {
            vec![alarm.name.clone(), state(alarm), alarm.rule.clone(), receivers(alarm)]
        };
        let head = ["ALARM", "STATE", "TRIGGERS WHEN", "REPORTED VIA"];
        let alarms = table(&head, list.alarms.iter().map(row), "no alarms");
        match list.hindrance.as_ref().filter(|_| list.stalled > 0) {
            Some(it) => format!(
                "{alarms}\n\nNo alarm on a series can trigger: {}. Run: {}",
                it.reason, it.command
            ),
            None => alarms,
        }
    })
}

async fn show(remote: &Remote, name: &str) -> Outcome {
    let details = remote.answer(ALARM_SHOW, &NameInput { name: name.into() }).await?;
    remote.out.show(&details, || {
        let AlarmDetails { alarm, history, lost } = &*details;
        let calm = output::duration(alarm.calm_seconds);
        let over = if alarm.needs { "the problem is gone" } else { "the series is back to normal" };
        let mut pairs = vec![
            ("state", state(alarm)),
            ("triggers when", alarm.rule.clone()),
            ("ends when", format!("{over} for {calm}; longer if it triggered recently")),
            ("reported via", receivers(alarm)),
            ("set by", alarm.set_by.clone()),
        ];
        pairs.extend((*lost > 0).then(|| ("never sent", output::counted(*lost, "older notice"))));
        let parts = [fields(&pairs)].into_iter().chain(history.iter().map(notice));
        parts.collect::<Vec<_>>().join("\n\n")
    })
}

async fn send_trial(remote: &Remote, name: &str) -> Outcome {
    let trial = remote.answer(ALARM_TRY, &NameInput { name: name.into() }).await?;
    remote.out.show(&trial, || match &trial.deliveries[..] {
        [] => format!("{name}: has no receiver; `althing alarm set` takes --webhook and --mqtt"),
        all => all.iter().map(delivery).collect::<Vec<_>>().join("\n"),
    })?;
    verdict(trial.deliveries.iter().all(|it| it.state == DeliveryState::Sent))
}

async fn remove(remote: &Remote, name: &str) -> Outcome {
    let removed = remote.answer(ALARM_REMOVE, &NameInput { name: name.into() }).await?;
    remote.out.show(&removed, || match removed.owes {
        true => format!("{name}: removed; it stays in the list until its last notices are sent"),
        false => format!("{name}: removed"),
    })
}

fn state(alarm: &AlarmShown) -> String {
    let mut state = if alarm.state == AlarmState::On { "ON".to_owned() } else { word(alarm.state) };
    if let Some((trouble, since_us)) = alarm.trouble.as_ref().zip(alarm.since_us) {
        state = format!("{state}: {trouble} since {}", output::time(since_us));
    }
    if alarm.failing.is_empty() {
        state
    } else {
        format!("{state}; a notice has not been delivered")
    }
}

fn receivers(alarm: &AlarmShown) -> String {
    let webhooks = alarm.webhooks.iter().map(|name| format!("webhook:{name}"));
    let mut all = vec!["the page".to_owned()];
    all.extend(webhooks.chain(alarm.mqtt.then(|| "mqtt".to_owned())));
    all.join(", ")
}

fn notice(AlarmNotice { id, time_us, text, deliveries }: &AlarmNotice) -> String {
    let head = format!("{}  {id}\n  {}", output::time(*time_us), printable(text));
    deliveries.iter().fold(head, |lines, one| format!("{lines}\n  {}", delivery(one)))
}

fn delivery(DeliveryShown { to, state, reason }: &DeliveryShown) -> String {
    let state = match state {
        DeliveryState::Owed => "not sent yet",
        DeliveryState::Sent => "sent",
        DeliveryState::Failed => "failed",
    };
    match reason {
        Some(reason) => format!("{to}: {state}: {}", printable(reason)),
        None => format!("{to}: {state}"),
    }
}
