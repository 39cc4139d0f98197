//! Device overrides: manual changes through any interface, and one-shot rules.

use super::decide::veto;
use super::{Cause, Desired, Device, Hold, Period, Position, Span};
use crate::automation::Automation;
use crate::wiring::{House, Switching};
use crate::{Automations, api::SWITCH_DEMAND, operations::caller_name};
use althing_extensions::extension_of;
use althing_mqtt::CommandGuard;
use althing_operations::Caller;
use althing_protocol::{Error, Result, is_prefix};
use althing_realm::Freshness;
use futures::future::BoxFuture;

/// Rejects an unsafe or unknown `position` while a demand for the safe state would win over it.
pub(super) fn check(
    automations: &Automations,
    house: &House,
    switch: &str,
    position: Option<Position>,
    span: Span,
) -> Result<()> {
    let safe = house.wiring.safe_position(switch);
    let demands = house.demands(automations, switch, automations.node.log_time_ms());
    let Some(winner) = veto(safe, &demands, span).filter(|_| position != safe) else {
        return Ok(());
    };
    let remedy = match veto(safe, &demands, Span::Limited) {
        Some(_) => format!("`althing device show {switch}` says why"),
        None => "only a change by hand for a limited time overrules that".to_owned(),
    };
    Err(Error::conflict(format!(
        "device {switch}: {} keeps it {}, which is its safe state; {remedy}",
        winner.source, winner.position
    )))
}

/// Records an override for `switch`, if the node controls it.
pub(super) async fn hold(
    automations: &Automations,
    house: &House,
    switch: &str,
    wanted: Desired,
    period: Option<Period>,
) -> Result<()> {
    let now_ms = automations.node.log_time_ms();
    let demands = house.demands(automations, switch, now_ms);
    let change = |device: &mut Device| device.begin_hold(wanted.clone(), period, &demands, now_ms);
    automations.devices.update(switch, change).await
}

/// Records an override on behalf of a one-shot rule.
///
/// # Errors
/// `conflict` if the device must stay in its safe state.
pub(crate) async fn hold_for_rule(
    automations: &Automations,
    automation: &Automation,
    switching: Switching<'_>,
) -> Result<()> {
    let Switching { switch, position } = switching;
    let house = House::read(automations, Freshness::Local).await?;
    let is_press = house.wiring.watches_button(automation);
    let span = if is_press { Span::Limited } else { Span::Unlimited };
    check(automations, &house, switch, Some(position), span)?;
    let evidence = &automation.state.memory.evidence;
    let is_doubtful =
        evidence.calls_for_caution() || evidence.awaited(&automation.rule, true).is_some();
    if is_doubtful && house.wiring.safe_position(switch) == Some(!position) {
        return Err(Error::conflict(format!(
            "device {switch}: only a fresh value may take it out of its safe state"
        )));
    }
    let name = automation.rule.name.clone();
    let cause = if is_press { Cause::Button(name) } else { Cause::Moment(name) };
    let safe = house.wiring.safe_position(switch);
    let stands = |it: &Hold| {
        if Some(it.position) == safe {
            it.until_ms.is_some()
        } else {
            it.is_timed && Some(position) != safe
        }
    };
    let standing = house.wiring.devices.get(switch).and_then(|device| device.hold.as_ref());
    if matches!(cause, Cause::Moment(_)) && standing.is_some_and(stands) {
        return Err(Error::conflict(format!("device {switch}: a change by hand still stands")));
    }
    hold(automations, &house, switch, Desired { position, cause }, None).await
}

/// Returns the switches that an MQTT message may affect and their new positions, which are unknown for payloads like
/// `TOGGLE`.
fn addressees<'a>(
    house: &'a House,
    topic: &str,
    payload: &str,
) -> Vec<(&'a String, Option<Position>)> {
    // Several switches may share a topic.
    let is_known =
        house.wiring.switches().any(|(_, command)| command.position(topic, payload).is_some());
    let addressee = |switch: &'a String| {
        let command = house.command_of(switch).filter(|command| command.topic == topic)?;
        let position = command.position(topic, payload).map(Position::from);
        (position.is_some() || !is_known).then_some((switch, position))
    };
    house.wiring.devices.keys().filter_map(addressee).collect()
}

/// Keeps extensions from commanding a controlled device. That would count as a change by hand, and nothing would undo
/// it if they stopped. A harmless device may still get other messages, such as a lamp's colour.
fn check_extension_message(house: &House, topic: &str, payload: &str) -> Result<()> {
    let is_addressed = |switch: &&String| {
        house.command_of(switch).is_some_and(|command| match house.wiring.safe_position(switch) {
            Some(_) => may_command(&command.topic, topic),
            None => command.position(topic, payload).is_some(),
        })
    };
    match house.wiring.devices.keys().find(is_addressed) {
        Some(switch) => Err(Error::denied(format!(
            "topic {topic}: belongs to the device {switch}, which the node controls; an extension must use {}",
            SWITCH_DEMAND.name()
        ))),
        None => check_group_topic(house, topic),
    }
}

/// Groups are configured in the devices or their bridge, where the node cannot see them. So a topic that could be a group
/// is allowed only if it belongs to a device that the owner has declared harmless.
fn check_group_topic(house: &House, topic: &str) -> Result<()> {
    let mut endangered = None;
    for switch in house.wiring.devices.keys() {
        let Some(command) = house.command_of(switch) else { continue };
        match house.wiring.safe_position(switch) {
            None if may_command(&command.topic, topic) => return Ok(()),
            Some(_) if may_be_group(&command.topic, topic) => endangered = Some(switch),
            _ => {}
        }
    }
    let Some(switch) = endangered else { return Ok(()) };
    Err(Error::denied(format!(
        "topic {topic}: could be a group that includes the device {switch}, which the node controls; if it \
         belongs to a harmless device, add that device and give it the safe state `none`"
    )))
}

/// Whether `topic` could address a group that includes the device at `command`. A bridge keeps its groups under the same
/// first level as its devices, and Tasmota's `cmnd` may stand at any level.
pub(super) fn may_be_group(command: &str, topic: &str) -> bool {
    let is_tasmota = |topic: &str| topic.split('/').any(|level| level == "cmnd");
    let is_bridged = command.split('/').count() >= 3;
    let shares_root = command.split('/').next() == topic.split('/').next();
    (is_bridged && shares_root) || (is_tasmota(command) && is_tasmota(topic))
}

/// Whether `topic` may reach the device that listens at `command`. Devices also obey neighbouring topics, such as
/// `cmnd/plug/Backlog` and `zigbee2mqtt/plug/set/state`. A first level alone is usually shared by many devices.
pub(super) fn may_command(command: &str, topic: &str) -> bool {
    let parent = command.rsplit_once('/').map(|(parent, _)| parent);
    let root = parent.filter(|parent| parent.contains('/')).unwrap_or(command);
    is_prefix(root.as_bytes(), topic.as_bytes())
}

impl CommandGuard for Automations {
    fn admit<'a>(
        &'a self,
        caller: &'a Caller,
        topic: &'a str,
        payload: &'a str,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            if extension_of(&self.node.realm, caller)?.is_some() {
                let house = House::read(self, Freshness::Linearizable).await?;
                return check_extension_message(&house, topic, payload);
            }
            // An empty message deletes a retained command, or asks for the state.
            if payload.is_empty() || self.devices.all(Freshness::Linearizable).await?.is_empty() {
                return Ok(());
            }
            let house = House::read(self, Freshness::Local).await?;
            addressees(&house, topic, payload).into_iter().try_for_each(|(switch, position)| {
                check(self, &house, switch, position, Span::Limited)
            })
        })
    }

    fn note_sent<'a>(
        &'a self,
        caller: &'a Caller,
        topic: &'a str,
        payload: &'a str,
    ) -> BoxFuture<'a, ()> {
        let note = async move {
            let house = House::read(self, Freshness::Local).await?;
            for (switch, position) in addressees(&house, topic, payload) {
                let Some(position) = position else { continue };
                let wanted =
                    Desired { position, cause: Cause::Person(caller_name(self, caller).await?) };
                hold(self, &house, switch, wanted, None).await?;
            }
            Ok(())
        };
        // The message is already sent, so only log errors. The leader will then assume the change was made at the
        // device.
        Box::pin(
            async move { note.await.unwrap_or_else(|error| althing_context::note_error(&error)) },
        )
    }
}
