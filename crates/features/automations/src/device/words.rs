//! User-facing device messages. They omit series names, which the reader may not be allowed to see.

use super::{Cause, Desired, Fault, validity::Validity};
use althing_context::words::capital;
use althing_protocol::TOKEN_ROLE;

/// Returns the reason for the desired state, worded to follow "because".
pub(super) fn reason(Desired { position, cause }: &Desired) -> String {
    match cause {
        Cause::Demand(name) => format!("the automation {name} wants it {position}"),
        Cause::Moment(name) => format!("the automation {name} switched it {position}"),
        Cause::Extension(name) => format!("the extension {name} wants it {position}"),
        Cause::Lapse(name) => format!("the demand of the extension {name} has ended"),
        Cause::Person(name) => format!(
            "{} switched it {position} by hand",
            name.strip_prefix(TOKEN_ROLE).unwrap_or(name)
        ),
        Cause::Button(name) => {
            format!("the button of the automation {name} switched it {position}")
        }
        Cause::Outside => {
            format!("it was switched {position} at the device, by a toggle, or by another system")
        }
        Cause::Itself => format!("it went back to {position} right after a command"),
        Cause::Ended => format!("nothing keeps it {} any longer", !*position),
        Cause::Restlessness => "its rules kept switching it".to_owned(),
        Cause::Recovery => "the last request dates from before a recovery or a restore".to_owned(),
        Cause::Split => "the realm split into two histories".to_owned(),
    }
}

/// Tells an extension what overrules its demand. It may not see the names of people or rules.
pub(super) fn overruling(Desired { position, cause }: &Desired) -> String {
    let winner = match cause {
        Cause::Person(_) | Cause::Button(_) | Cause::Outside | Cause::Ended => "A change by hand",
        Cause::Demand(_) | Cause::Moment(_) => "An automation",
        Cause::Extension(_) => "Another extension",
        Cause::Lapse(_) | Cause::Recovery => "The lack of a fresh reading",
        Cause::Itself => "The device itself",
        Cause::Restlessness => "A rest after too much switching",
        Cause::Split => "A split of the realm",
    };
    format!("{winner} keeps it {position}.")
}

pub(super) fn event(desired: &Desired) -> String {
    format!("{}, because {}.", capital(&desired.position.to_string()), reason(desired))
}

/// Explains the effect of an extension's demand, worded to follow "because".
pub(super) fn of_validity(validity: Validity) -> &'static str {
    match validity {
        Validity::Valid => "that is its latest demand",
        Validity::Withdrawn => "it has withdrawn its demand",
        Validity::Stopped => "it is disabled or removed, or has lost its grant",
        Validity::Expired => "its demand was not renewed in time",
        Validity::Interrupted => "it has made no demand since it was reloaded or skipped an event",
        Validity::Failing => "it is failing",
        Validity::Stale => "one of its sensors has no fresh value that it may read",
        Validity::Suspended => {
            "it has made no demand since its sensor came back or the realm was recovered"
        }
    }
}

pub(super) struct FaultWords {
    /// Text appended to the device's name.
    pub(super) title: &'static str,
    pub(super) reason: &'static str,
    pub(super) remedy: &'static str,
}

pub(super) fn of_fault(fault: Fault) -> FaultWords {
    let [title, reason, remedy] = match fault {
        Fault::Offline => [
            "is offline",
            "Nobody knows whether it is on or off. It gets its command when it is back.",
            "Check the device.",
        ],
        Fault::Unconfirmed => [
            "does not follow its command",
            "It has not reported the state that it should have. The leader keeps trying.",
            "Check the device, and that `althing mqtt` is connected and has the right topics for it.",
        ],
        Fault::Unheard => [
            "is waiting for the broker",
            "It stays in its safe state until the broker holds its safe command, and the messages of its sensors are known to arrive.",
            "Check the connection with `althing mqtt`.",
        ],
        Fault::FightsBack => [
            "keeps undoing its commands",
            "It is not in the state that its rules want. To spare it, the leader no longer corrects it at once.",
            "Look for a timer in the device, an overload, or another system that switches it. Then hand it back with \
             `althing device release DEVICE`.",
        ],
        Fault::Restless => [
            "is switched too often",
            "Its rules or extensions switched it 20 times in two minutes. For an hour it stays in its safe state, or as it is if it has none.",
            "Give its rules a release value or a gap, or correct the extension. Then hand it back with `althing device release DEVICE`.",
        ],
        Fault::Contradiction => [
            "has rules that contradict each other",
            "Two of them are on, and want opposite states. Its safe state wins, or else the rule that switched last.",
            "Give one of them a condition, or remove it.",
        ],
        Fault::LeftByHand => [
            "is still switched by hand",
            "Somebody took it to its safe state at the device, and may be working on it. Its rules want it back.",
            "If that is safe, hand it back with `althing device release DEVICE`.",
        ],
        Fault::StillStopped => [
            "is still in its safe state",
            "It went there while a rule could not rely on its sensor, or the realm was split. That is over, but no rule switches it back.",
            "Switch it by hand. To leave it as it is, run `althing device release DEVICE`.",
        ],
        Fault::Missed => [
            "has missed a command",
            "It did not follow within a minute, and a later movement might surprise somebody.",
            "Check the device, and switch it by hand. To leave it as it is, run `althing device release DEVICE`.",
        ],
        Fault::Unverified => [
            "is waiting for a fresh reading",
            "Its rules want to take it out of its safe state, but have no value of known age.",
            "Wait for the sensor's next report, or make it report.",
        ],
    };
    FaultWords { title, reason, remedy }
}
