//! `althing alarm`: notifications for out-of-range readings, missing readings and problems.

use super::{job::one_of, readings, word};
use crate::{prelude::*, values};
use althing_alarms::{
    AlarmDetails, AlarmNotice, AlarmShown, AlarmState, DeliveryShown, DeliveryState,
    api::{
        ALARM_LIST, ALARM_REMOVE, ALARM_SET, ALARM_SHOW, ALARM_TRY, NameInput, SensorState,
        SetInput,
    },
};
use althing_operations::edit::{Edit, Patch};

/// Get notified about out-of-range readings, missing readings or problems
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
An active alarm is shown on the first page and in `althing status`. Webhooks and the MQTT broker
are notified once when it starts, and once when it ends.

Examples:
  althing alarm set freezer kitchen/dht22/temperature --above -15 --for 10m --webhook phone
  althing alarm set freezer --above -12
  althing alarm set leak mqtt-in/cellar/leak --is on --webhook phone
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

/// Set an alarm, or change the parts of its rule that you name
#[derive(Debug, clap::Args)]
pub(crate) struct Set {
    /// The alarm's name (a-z 0-9 - _)
    name: String,
    /// The series, as `althing readings list` shows it
    #[arg(value_name = "NODE/PLUGIN/NAME")]
    series: Option<String>,
    /// Report each problem that `althing status` shows, when it starts and when it ends
    #[arg(long, conflicts_with_all = ["series", "above", "below", "is", "silent"])]
    needs: bool,
    /// Trigger above this value; in the unit of the series
    #[arg(long, value_name = "NUMBER", allow_hyphen_values = true)]
    above: Option<String>,
    /// Trigger below this value
    #[arg(long, value_name = "NUMBER", allow_hyphen_values = true)]
    below: Option<String>,
    /// For a sensor that is on or off: trigger in this state
    #[arg(long, conflicts_with_all = ["above", "below"], value_parser = one_of::<SensorState>(["on", "off"]))]
    is: Option<SensorState>,
    /// Trigger when the series has no values, as a new alarm does
    #[arg(long)]
    silent: bool,
    /// Do not trigger when the series has no values
    #[arg(long, conflicts_with = "silent")]
    not_silent: bool,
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
    /// Start afresh, and forget the limits and receivers that you do not name
    #[arg(long)]
    replace: bool,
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
    let patch = Patch::default()
        .with("series", args.series)
        .with("needs", args.needs.then_some(true))
        .with("above", args.above)
        .with("below", args.below)
        .with("is", args.is)
        .with("silent", (args.silent || args.not_silent).then_some(args.silent))
        .with("for_seconds", args.lasting)
        .with("calm_seconds", args.calm)
        .with("webhooks", Some(args.webhooks).filter(|webhooks| !webhooks.is_empty()))
        .with("mqtt", args.mqtt.then_some(true));
    let input = SetInput { name: args.name, edit: Edit::new(patch, args.replace) };
    let alarm = remote.answer(ALARM_SET, &input).await?;
    if !alarm.needs {
        note_stale(remote, &alarm.series).await;
    }
    let name = &alarm.name;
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

async fn list(remote: &Remote) -> Outcome {
    let list = remote.answer(ALARM_LIST, &Nothing {}).await?;
    remote.out.show(&list, || {
        let row = |alarm: &AlarmShown| {
            vec![alarm.name.clone(), state(alarm), alarm.rule.clone(), receivers(alarm)]
        };
        let head = ["ALARM", "STATE", "TRIGGERS WHEN", "REPORTED VIA"];
        table(&head, list.alarms.iter().map(row), "no alarms")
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
