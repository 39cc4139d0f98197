//! Grants for the house: readings, notices, MQTT messages and devices. A request must name its targets.

use super::{Permit, lacks};
use crate::{
    Request,
    fence::{ALARM, MQTT_PUBLISH, NODE, NOTICES, SWITCH_DEMAND},
    flood::{NOTIFY, PUBLISH},
};
use althing_context::words::quoted;
use althing_operations::Operation;
use althing_outbound::credentials;
use althing_protocol::{Error, Result, SYS};
use althing_readings::{MQTT_IN, Series};

pub(crate) const DEMAND: &str = "action:switch.demand.v1";

/// The permits for `operation`, or `None` if it does not act on the house.
pub(super) fn of(operation: &Operation, request: &Request) -> Option<Result<Vec<Permit>>> {
    Some(match operation.descriptor().name.as_str() {
        NOTIFY => each(&request.credentials, "credentials = [\"phone\"]", to_notify),
        PUBLISH => each(&request.topics, "topics = [\"display/kitchen\"]", to_publish),
        DEMAND => each(&request.devices, "devices = [\"heater/power\"]", to_demand),
        "action:switch.turn.v1" => {
            Err(Error::invalid(format!("only a person switches by hand; request {DEMAND}")))
        }
        _ => return None,
    })
}

fn each(targets: &[String], line: &str, permit: fn(&str) -> Result<Permit>) -> Result<Vec<Permit>> {
    if targets.is_empty() {
        return Err(lacks(line));
    }
    targets.iter().map(|target| permit(target)).collect()
}

fn to_notify(credential: &str) -> Result<Permit> {
    // This validates the name.
    credentials::use_need(credential)?;
    Ok(Permit::new(SYS, ALARM, &format!("{NOTICES}{credential}")))
}

fn to_publish(topic: &str) -> Result<Permit> {
    if topic.is_empty() || topic.contains(['+', '#', '*']) {
        return Err(Error::invalid(format!(
            "topic {}: is empty or has a wildcard; name one topic, which includes those below it",
            quoted(topic)
        )));
    }
    Ok(Permit::new(SYS, MQTT_PUBLISH, topic))
}

fn to_demand(device: &str) -> Result<Permit> {
    if format!("{MQTT_IN}/{device}").parse::<Series>().is_err() {
        return Err(Error::invalid(format!(
            "device {}: expected DEVICE/NAME; `althing device` lists the devices",
            quoted(device)
        )));
    }
    Ok(Permit::new(NODE, SWITCH_DEMAND, device))
}

/// Whether `permit` allows notices, MQTT messages or demands on devices.
pub(super) fn acts_on_house(permit: &Permit) -> bool {
    matches!(
        (permit.program.as_str(), permit.method.as_str()),
        (SYS, ALARM | MQTT_PUBLISH) | (NODE, SWITCH_DEMAND)
    )
}

/// The verb and object that describe `permit`, if it concerns the house.
pub(super) fn phrase(
    Permit { program, method, prefix, .. }: &Permit,
) -> Option<(&'static str, String)> {
    let named = |thing: &str, name: &str| match name {
        "" => format!("every {thing}"),
        _ => format!("the {thing} {name}"),
    };
    Some(match (program.as_str(), method.as_str()) {
        (SYS, "list") => {
            let series: Series = prefix.strip_prefix("/readings/")?.parse().ok()?;
            ("see", format!("the readings of {series}"))
        }
        (SYS, ALARM) => {
            let webhook = named("webhook", prefix.strip_prefix(NOTICES)?);
            ("send", format!("notices to {webhook}"))
        }
        (SYS, MQTT_PUBLISH) => {
            let topic = named("topic", prefix);
            (
                "send",
                format!(
                    "MQTT messages to {topic} and below it, and so command whatever listens there"
                ),
            )
        }
        (NODE, SWITCH_DEMAND) => {
            let device = named("device", prefix);
            ("switch", format!("{device} on and off, as an automation does"))
        }
        _ => return None,
    })
}
