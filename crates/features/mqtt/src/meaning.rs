//! Interprets messages for one input, without accessing the realm or the clock.

use crate::{
    Availability, Deafness, Input, InputKind, MOVING,
    inbox::Arrival,
    input::ONLY_CHANGES_S,
    ledger::{Doubt, Outage},
    payload::{self, Fault},
};

/// The value of a button that is not pressed.
const RELEASED: f64 = 0.0;
/// Button presses that may be older than this trigger nothing. Allows for a failover plus the ledger's heartbeat
/// interval.
pub const PRESS_AGE_US_MAX: u64 = 45_000_000;
/// Like [`PRESS_AGE_US_MAX`], but for other values, which use a slower heartbeat.
const VALUE_AGE_US_MAX: u64 = 90_000_000;
/// Zigbee2MQTT's status topic suffix. The bridge replays all cached states within [`REPLAY_US`] of starting.
const BRIDGE_STATE: &str = "/bridge/state";
const REPLAY_US: u64 = 30_000_000;
/// Availability payloads from various vendors, such as Shelly's `true` and Homie's `ready`.
const ONLINE_WORDS: [&str; 7] = ["online", "true", "1", "on", "connected", "ready", "sleeping"];
const OFFLINE_WORDS: [&str; 7] =
    ["offline", "false", "0", "off", "disconnected", "lost", "connection lost"];
const MOVING_WORDS: [&str; 4] = ["opening", "closing", "locking", "unlocking"];

/// A new reading.
#[derive(Debug, PartialEq)]
pub(crate) enum News {
    Value(f64),
    /// A value of unknown age.
    Undated(f64),
    Bad(String),
    Offline,
}

/// The newest reading of an input.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Newest {
    pub(crate) value: Option<f64>,
    pub(crate) time_us: u64,
}

/// The tracked state of one input.
#[derive(Default)]
pub(crate) struct Tracked {
    pub(crate) newest: Option<Newest>,
    pub(crate) outage: Option<Outage>,
    /// Whether the last value was delivered with QoS 1.
    pub(crate) is_reliable: bool,
    pub(crate) doubt: Option<Doubt>,
    /// When the device last reported online. Only set for switches.
    pub(crate) returned_us: Option<u64>,
    /// Before this time, the next value is assumed to be replayed from a bridge's cache.
    pub(crate) replay_until_us: u64,
}

impl Tracked {
    /// Processes a message on any topic, and returns the resulting reading, if any.
    pub(crate) fn hear(&mut self, input: &Input, message: &Arrival) -> Option<News> {
        // Flood messages are recorded late, and must not overwrite newer values.
        if self.newest.is_some_and(|newest| message.time_us <= newest.time_us) {
            return None;
        }
        let news = match self.hear_availability(input, message) {
            Some(true) => self.come_online(input, message),
            Some(false) => self.go_offline(&message.topic),
            None => self.hear_value(input, message),
        }?;
        let value = match news {
            News::Value(value) | News::Undated(value) => Some(value),
            News::Bad(_) | News::Offline => None,
        };
        self.newest = Some(Newest { value, time_us: message.time_us });
        Some(news)
    }

    /// Returns when the input's off delay expires, if it is running.
    pub(crate) fn off_due_us(&self, input: &Input) -> Option<u64> {
        let on = self.newest.filter(|newest| newest.value.is_some_and(|value| value != 0.0))?;
        Some(on.time_us + u64::from(input.off_delay_s?) * 1_000_000)
    }

    /// Turns the input off, if its off delay has ended.
    pub(crate) fn expire(&mut self, input: &Input, time_us: u64) -> Option<News> {
        self.off_due_us(input).filter(|due_us| *due_us <= time_us)?;
        self.newest = Some(Newest { value: Some(0.0), time_us });
        Some(News::Value(0.0))
    }

    /// Returns whether the message reports the device online, or `None` if it does not report availability.
    fn hear_availability(&mut self, input: &Input, message: &Arrival) -> Option<bool> {
        let availability = input.availability.iter().find(|it| it.topic == message.topic)?;
        if input.value_topics().any(|topic| *topic == message.topic) {
            return availability.says_online(&message.payload, &[], &[]);
        }
        let is_online = availability.says_online(&message.payload, &ONLINE_WORDS, &OFFLINE_WORDS);
        if is_online.is_none() {
            let cause = if message.payload.is_empty() {
                Deafness::Withdrawn
            } else {
                Deafness::UnknownWord
            };
            self.doubt = Some(Doubt { cause, since_us: message.time_us });
        } else if input.availability.len() == 1 || !message.topic.ends_with(BRIDGE_STATE) {
            self.doubt.take_if(|doubt| {
                matches!(doubt.cause, Deafness::Withdrawn | Deafness::UnknownWord)
            });
        }
        is_online
    }

    fn value(&self) -> Option<f64> {
        self.newest?.value
    }

    fn go_offline(&mut self, topic: &str) -> Option<News> {
        let is_news = self.outage.is_none() || self.value().is_some();
        let value = self.value();
        let outage = self.outage.get_or_insert_default();
        outage.topics.insert(topic.to_owned());
        outage.value = value.or(outage.value);
        is_news.then_some(News::Offline)
    }

    fn come_online(&mut self, input: &Input, message: &Arrival) -> Option<News> {
        if !message.is_retained || self.outage.is_some() {
            self.returned_us = input.command.as_ref().map(|_| message.time_us);
            if message.topic.ends_with(BRIDGE_STATE) {
                self.replay_until_us = message.time_us + REPLAY_US;
            }
        }
        self.outage.as_mut()?.topics.remove(&message.topic);
        let outage = self.outage.take_if(|outage| outage.topics.is_empty())?;
        if self.value().is_some() {
            return None;
        }
        let sends_only_changes =
            input.kind == InputKind::State || input.interval_s == ONLY_CHANGES_S;
        Some(match (input.kind, outage.value) {
            (InputKind::Button, _) => News::Value(RELEASED),
            _ if input.off_delay_s.is_some() => News::Undated(0.0),
            (_, Some(value)) if sends_only_changes => News::Undated(value),
            _ => News::Bad("the device is back online, and has not sent a value yet".into()),
        })
    }

    fn hear_value(&mut self, input: &Input, message: &Arrival) -> Option<News> {
        let is_event = input.kind == InputKind::Button || input.off_delay_s.is_some();
        // An empty message only deletes a retained one.
        if message.payload.is_empty() || (message.is_retained && is_event) {
            return None;
        }
        let read = |field: Option<&str>| match input.kind {
            InputKind::Button => press(input, &message.payload, field).map(Ok),
            _ => payload::number(&message.payload, field, &input.map)
                .or_else(|fault| position(input, &message.payload, field).map(Some).ok_or(fault))
                .transpose(),
        };
        let is_main_source = input.topic == message.topic;
        let news = if is_main_source {
            match read(input.field.as_deref())? {
                Ok(value) => News::Value(value),
                // Only report a missing field before the first reading, when it is probably a typo.
                Err(Fault::Absent(_)) if self.newest.is_some() => return None,
                Err(Fault::Absent(reason) | Fault::Bad(reason)) => News::Bad(reason),
            }
        } else {
            let mut sources = input.also.iter().filter(|source| source.topic == message.topic);
            News::Value(sources.find_map(|source| read(source.field.as_deref())?.ok())?)
        };
        if message.is_retained {
            // Only clear the gap for a single source. With several, the retained message may predate a change.
            self.doubt.take_if(|doubt| doubt.cause == Deafness::Gap && input.also.is_empty());
            return self.hear_retained(news, is_main_source);
        }
        self.is_reliable = message.receipt.is_some();
        let News::Value(value) = news else { return self.outage.is_none().then_some(news) };
        let is_old = match input.kind {
            InputKind::Button => message.waited_us > PRESS_AGE_US_MAX,
            _ => message.waited_us > VALUE_AGE_US_MAX || message.follows_break,
        };
        if input.kind != InputKind::Button && self.may_be_cached(input, message, value) {
            return (self.last_value() != Some(value)).then_some(News::Undated(value));
        }
        self.outage = None;
        if is_old {
            return Some(News::Undated(value));
        }
        self.doubt.take_if(|doubt| doubt.cause != Deafness::UnknownWord);
        Some(news)
    }

    /// Returns the last known value, even if the device is offline.
    fn last_value(&self) -> Option<f64> {
        self.value().or_else(|| self.outage.as_ref()?.value)
    }

    /// Returns whether `value` may be from a bridge's cache rather than the device.
    fn may_be_cached(&mut self, input: &Input, message: &Arrival, value: f64) -> bool {
        let is_replay = message.time_us < std::mem::take(&mut self.replay_until_us);
        let is_bridged = input.topic.starts_with("zigbee2mqtt/")
            || input.availability_topics().any(|topic| topic.ends_with(BRIDGE_STATE));
        // A changed value cannot be cached, so the device is alive even if its online message was lost.
        let has_changed = self.value().is_some_and(|last| last != value);
        is_replay
            || (!has_changed && (self.outage.is_some() || (is_bridged && message.follows_birth)))
    }

    /// Handles a retained message. Its age is unknown, so it is only recorded if it adds information.
    fn hear_retained(&mut self, news: News, is_main_source: bool) -> Option<News> {
        let News::Value(value) = news else { return self.newest.is_none().then_some(news) };
        // Retained messages cannot be ordered, so only the main source may replace a known value.
        let replaces =
            |known: Option<f64>| known.is_none() || (is_main_source && known != Some(value));
        if let Some(outage) = &mut self.outage {
            if replaces(outage.value) {
                outage.value = Some(value);
            }
            return None;
        }
        replaces(self.value()).then_some(News::Undated(value))
    }
}

/// Parses a position from a switch's command payloads, or from a motor state such as `opening`.
fn position(input: &Input, message: &[u8], field: Option<&str>) -> Option<f64> {
    let word = payload::word(message, field).ok()?.to_lowercase();
    let is_on = input.command.as_ref()?.meaning_of(&word);
    is_on.map(f64::from).or(MOVING_WORDS.contains(&word.as_str()).then_some(MOVING))
}

/// Parses a button press. If the input has a map, only mapped payloads are presses; otherwise any non-empty one is.
fn press(input: &Input, message: &[u8], field: Option<&str>) -> Option<f64> {
    let word = payload::word(message, field).ok().filter(|word| !word.is_empty())?.to_lowercase();
    if input.map.is_empty() {
        return Some(1.0);
    }
    input.map.iter().find(|(mapped, _)| mapped.to_lowercase() == word).map(|(_, value)| *value)
}

impl Availability {
    /// Parses an availability message, trying the configured payloads before the `usual` ones. Returns `None` if none
    /// match.
    fn says_online(
        &self,
        message: &[u8],
        usual_online: &[&str],
        usual_offline: &[&str],
    ) -> Option<bool> {
        let usual_field = message.trim_ascii_start().starts_with(b"{").then_some("state");
        let word = payload::word(message, self.field.as_deref().or(usual_field)).ok()?;
        let is = |wanted: &str| word.to_lowercase() == wanted.to_lowercase();
        if is(&self.online) || is(&self.offline) {
            return Some(is(&self.online));
        }
        let is_online = usual_online.iter().copied().any(is);
        (is_online || usual_offline.iter().copied().any(is)).then_some(is_online)
    }
}

#[cfg(test)]
mod tests {
    use super::{News::*, *};
    use crate::Source;

    /// Replays steps of topic, payload and expected reading. A trailing `*` on the topic marks a retained message.
    #[track_caller]
    fn plays(input: &Input, steps: &[(&str, &str, Option<News>)]) {
        let mut tracked = Tracked::default();
        for (time_us, (topic, payload, expected)) in (1..).zip(steps) {
            let message = Arrival {
                topic: topic.trim_end_matches('*').into(),
                payload: payload.as_bytes().to_vec(),
                time_us,
                is_retained: topic.ends_with('*'),
                ..Arrival::default()
            };
            assert_eq!(tracked.hear(input, &message), *expected, "step {time_us}");
        }
    }

    fn input(kind: InputKind) -> Input {
        let availability =
            ["bridge", "status"].map(|topic| Availability::at(topic.into())).to_vec();
        let interval_s = kind.usual_interval_s();
        Input { topic: "t".into(), kind, interval_s, availability, ..Input::default() }
    }

    #[test]
    fn every_value_is_recorded_and_valueless_messages_keep_the_reading() {
        let input = Input { field: Some("a".into()), ..input(InputKind::Measurement) };
        let typo = Bad(r#"the message "{"b":1}" has no field "a""#.into());
        plays(&input, &[("t", r#"{"a":""}"#, None), ("t", r#"{"b":1}"#, Some(typo))]);
        let three = || ("t", r#"{"a":3}"#, Some(Value(3.0)));
        plays(
            &input,
            &[three(), three(), ("t", r#"{"b":1}"#, None), ("other", r#"{"a":4}"#, None)],
        );
    }

    #[test]
    fn retained_state_is_recorded_only_if_it_differs() {
        let steps = [
            ("t*", "OFF", Some(Undated(0.0))),
            ("t*", "OFF", None),
            ("t*", "rubbish", None),
            ("t*", "ON", Some(Undated(1.0))),
        ];
        plays(&input(InputKind::State), &steps);
    }

    #[test]
    fn state_is_cleared_while_any_topic_is_offline_and_then_restored() {
        let steps = [
            ("status*", "online", None),
            ("t", "OFF", Some(Value(0.0))),
            ("status", "Offline", Some(Offline)),
            ("bridge", r#"{"state":"offline"}"#, None),
            ("t*", "ON", None),
            ("status", "online", None),
            ("bridge", r#"{"state":"online"}"#, Some(Undated(1.0))),
        ];
        plays(&input(InputKind::State), &steps);
    }

    #[test]
    fn old_measurement_is_not_restored_and_new_ones_are_always_recorded() {
        let waiting = Bad("the device is back online, and has not sent a value yet".into());
        let steps = [
            ("t", "55", Some(Value(55.0))),
            ("status", "offline", Some(Offline)),
            ("status", "online", Some(waiting)),
            ("status", "offline", Some(Offline)),
            ("t", "56", Some(Undated(56.0))),
            ("t", "56", None),
            ("t", "57", Some(Value(57.0))),
            ("status", "online", None),
        ];
        plays(&input(InputKind::Measurement), &steps);
    }

    #[test]
    fn button_records_every_press_and_ignores_other_messages() {
        let map = [("single".into(), 1.0), ("double".into(), 2.0), (String::new(), 0.0)].into();
        let button = Input { map, field: Some("action".into()), ..input(InputKind::Button) };
        let steps = [
            ("t*", r#"{"action":"single"}"#, None),
            ("t", r#"{"battery":90}"#, None),
            ("t", r#"{"action":"single"}"#, Some(Value(1.0))),
            ("t", r#"{"action":""}"#, None),
            ("t", r#"{"action":"hold"}"#, None),
            ("t", r#"{"action":"Double"}"#, Some(Value(2.0))),
            ("status", "offline", Some(Offline)),
            ("status", "online", Some(Value(RELEASED))),
        ];
        plays(&button, &steps);
        plays(&input(InputKind::Button), &[("t", "ding", Some(Value(1.0)))]);
    }

    #[test]
    fn secondary_source_provides_values_but_not_faults_or_stale_state() {
        let also = vec![Source { topic: "result".into(), field: Some("POWER".into()) }];
        let steps = [
            ("result", r#"{"Dimmer":3}"#, None),
            ("result", r#"{"POWER":"ON"}"#, Some(Value(1.0))),
            ("result*", r#"{"POWER":"OFF"}"#, None),
        ];
        plays(&Input { also, ..input(InputKind::State) }, &steps);
    }

    #[test]
    fn value_replayed_by_a_bridge_does_not_mark_the_device_online() {
        let mut input = input(InputKind::Measurement);
        input.availability[0].topic = "z/bridge/state".into();
        let steps = [
            ("t", "17", Some(Value(17.0))),
            ("z/bridge/state", "online", None),
            ("t", "16", Some(Undated(16.0))),
            ("t", "17", Some(Value(17.0))),
            ("status", "offline", Some(Offline)),
            ("t", "17", None),
            ("t", "17", None),
        ];
        plays(&input, &steps);
    }

    #[test]
    fn last_will_payloads_of_each_vendor_are_recognised() {
        for [gone, back] in [["false", "true"], ["lost", "ready"], ["Connection Lost", "Connected"]]
        {
            let steps = [
                ("t", "ON", Some(Value(1.0))),
                ("status", gone, Some(Offline)),
                ("status", back, Some(Undated(1.0))),
            ];
            plays(&input(InputKind::State), &steps);
        }
    }

    #[test]
    fn queued_message_is_undated_after_a_long_outage_but_not_after_failover() {
        for kind in [InputKind::Button, InputKind::State] {
            for (waited_us, expected) in [(30_000_000, Value(1.0)), (120_000_000, Undated(1.0))] {
                let message = Arrival {
                    topic: "t".into(),
                    payload: "ON".into(),
                    waited_us,
                    ..Arrival::default()
                };
                assert_eq!(Tracked::default().hear(&input(kind), &message), Some(expected));
            }
        }
    }

    #[test]
    fn valve_state_is_parsed_from_its_command_payloads() {
        let command =
            Some(crate::Command { topic: "set".into(), on: "OPEN".into(), off: "CLOSE".into() });
        let steps = [("t", "closing", Some(Value(MOVING))), ("t", "CLOSE", Some(Value(0.0)))];
        plays(&Input { command, ..input(InputKind::State) }, &steps);
    }
}
