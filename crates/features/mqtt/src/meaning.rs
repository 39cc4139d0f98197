//! What a message means for one input. Knows no realm and no clock.

use crate::{
    Availability, Input, InputKind,
    inbox::Arrival,
    input::ONLY_CHANGES_S,
    ledger::Outage,
    payload::{self, Fault},
};

/// The value of a button that is not pressed.
const RELEASED: f64 = 0.0;

/// A new reading.
#[derive(Debug, PartialEq)]
pub(crate) enum News {
    Value(f64),
    Bad(String),
    Offline,
}

/// The newest reading of an input.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Newest {
    pub(crate) value: Option<f64>,
    pub(crate) time_us: u64,
}

/// All that is known about one input.
#[derive(Default)]
pub(crate) struct Tracked {
    pub(crate) newest: Option<Newest>,
    pub(crate) outage: Option<Outage>,
    /// Whether its last value came with QoS 1.
    pub(crate) is_reliable: bool,
}

impl Tracked {
    /// Takes a message of any topic. Returns the new reading, if there is one.
    pub(crate) fn hear(&mut self, input: &Input, message: &Arrival) -> Option<News> {
        // The messages of a flood are recorded late, and must not undo what was heard since.
        if self.newest.is_some_and(|newest| message.time_us <= newest.time_us) {
            return None;
        }
        let availability = input.availability.iter().find(|it| it.topic == message.topic);
        let news = match availability.and_then(|it| it.says_online(&message.payload)) {
            Some(true) => self.come_online(input, &message.topic),
            Some(false) => self.go_offline(&message.topic),
            None => self.hear_value(input, message),
        }?;
        let value = if let News::Value(value) = news { Some(value) } else { None };
        self.newest = Some(Newest { value, time_us: message.time_us });
        Some(news)
    }

    fn value(&self) -> Option<f64> {
        self.newest?.value
    }

    fn go_offline(&mut self, topic: &str) -> Option<News> {
        let (is_news, value) = (self.outage.is_none() || self.value().is_some(), self.value());
        let outage = self.outage.get_or_insert_default();
        outage.topics.insert(topic.to_owned());
        outage.value = value.or(outage.value);
        is_news.then_some(News::Offline)
    }

    fn come_online(&mut self, input: &Input, topic: &str) -> Option<News> {
        self.outage.as_mut()?.topics.remove(topic);
        let outage = self.outage.take_if(|outage| outage.topics.is_empty())?;
        if self.value().is_some() {
            return None;
        }
        let sends_only_changes =
            input.kind == InputKind::State || input.interval_s == ONLY_CHANGES_S;
        Some(match (input.kind, outage.value) {
            (InputKind::Button, _) => News::Value(RELEASED),
            (_, Some(value)) if sends_only_changes => News::Value(value),
            _ => News::Bad("the device is back online, and has not sent a value yet".into()),
        })
    }

    fn hear_value(&mut self, input: &Input, message: &Arrival) -> Option<News> {
        // An empty message only deletes a retained one.
        if message.payload.is_empty() || (message.is_retained && input.kind == InputKind::Button) {
            return None;
        }
        let read = |field: Option<&str>| match input.kind {
            InputKind::Button => press(input, &message.payload, field).map(Ok),
            _ => payload::number(&message.payload, field, &input.map).transpose(),
        };
        let is_main_source = input.topic == message.topic;
        let news = if is_main_source {
            match read(input.field.as_deref())? {
                Ok(value) => News::Value(value),
                // An absent field is a fault only until the series has a reading: then it is probably misspelt.
                Err(Fault::Absent(_)) if self.newest.is_some() => return None,
                Err(Fault::Absent(reason) | Fault::Bad(reason)) => News::Bad(reason),
            }
        } else {
            let mut sources = input.also.iter().filter(|source| source.topic == message.topic);
            News::Value(sources.find_map(|source| read(source.field.as_deref())?.ok())?)
        };
        if message.is_retained {
            return self.hear_retained(news, is_main_source);
        }
        // Only a living device sends. If its word that it is online was lost, its alarm must count all the same.
        self.outage = None;
        self.is_reliable = message.receipt.is_some();
        Some(news)
    }

    /// A retained message has no age. It counts only if it tells something new.
    fn hear_retained(&mut self, news: News, is_main_source: bool) -> Option<News> {
        let News::Value(value) = news else { return self.newest.is_none().then_some(news) };
        // Of several retained messages, nobody knows which is the newest.
        let replaces =
            |known: Option<f64>| known.is_none() || (is_main_source && known != Some(value));
        if let Some(outage) = &mut self.outage {
            if replaces(outage.value) {
                outage.value = Some(value);
            }
            return None;
        }
        replaces(self.value()).then_some(news)
    }
}

/// The value of a press. With a map, only its words are presses. Without one, any word is.
fn press(input: &Input, message: &[u8], field: Option<&str>) -> Option<f64> {
    let word = payload::word(message, field).ok().filter(|word| !word.is_empty())?.to_lowercase();
    if input.map.is_empty() {
        return Some(1.0);
    }
    input.map.iter().find(|(mapped, _)| mapped.to_lowercase() == word).map(|(_, value)| *value)
}

impl Availability {
    /// None if the message has neither word.
    fn says_online(&self, message: &[u8]) -> Option<bool> {
        let usual_field = message.trim_ascii_start().starts_with(b"{").then_some("state");
        let word = payload::word(message, self.field.as_deref().or(usual_field)).ok()?;
        let is = |wanted: &str| word.to_lowercase() == wanted.to_lowercase();
        (is(&self.online) || is(&self.offline)).then(|| is(&self.online))
    }
}

#[cfg(test)]
mod tests {
    use super::{News::*, *};
    use crate::Source;

    /// Each step is a topic, a payload and the news. A topic that ends with `*` has a retained message.
    #[track_caller]
    fn plays(input: &Input, steps: &[(&str, &str, Option<News>)]) {
        let mut tracked = Tracked::default();
        for (time_us, (topic, payload, expected)) in (1..).zip(steps) {
            let message = Arrival {
                topic: topic.trim_end_matches('*').into(),
                payload: payload.as_bytes().to_vec(),
                time_us,
                is_retained: topic.ends_with('*'),
                receipt: None,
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
    fn each_value_counts_and_a_message_without_one_spoils_no_reading() {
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
    fn a_retained_state_counts_only_if_it_differs() {
        let steps = [
            ("t*", "OFF", Some(Value(0.0))),
            ("t*", "OFF", None),
            ("t*", "rubbish", None),
            ("t*", "ON", Some(Value(1.0))),
        ];
        plays(&input(InputKind::State), &steps);
    }

    #[test]
    fn a_state_is_gone_while_one_topic_says_offline_and_then_comes_back() {
        let steps = [
            ("status*", "online", None),
            ("t", "OFF", Some(Value(0.0))),
            ("status", "Offline", Some(Offline)),
            ("bridge", r#"{"state":"offline"}"#, None),
            ("t*", "ON", None),
            ("status", "online", None),
            ("bridge", r#"{"state":"online"}"#, Some(Value(1.0))),
        ];
        plays(&input(InputKind::State), &steps);
    }

    #[test]
    fn an_old_measurement_does_not_come_back_and_a_new_one_always_counts() {
        let waiting = Bad("the device is back online, and has not sent a value yet".into());
        let steps = [
            ("t", "55", Some(Value(55.0))),
            ("status", "offline", Some(Offline)),
            ("status", "online", Some(waiting)),
            ("status", "offline", Some(Offline)),
            ("t", "56", Some(Value(56.0))),
            ("status", "online", None),
        ];
        plays(&input(InputKind::Measurement), &steps);
    }

    #[test]
    fn each_press_counts_and_nothing_else_does() {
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
    fn another_source_gives_values_but_no_faults_and_no_old_state() {
        let also = vec![Source { topic: "result".into(), field: Some("POWER".into()) }];
        let steps = [
            ("result", r#"{"Dimmer":3}"#, None),
            ("result", r#"{"POWER":"ON"}"#, Some(Value(1.0))),
            ("result*", r#"{"POWER":"OFF"}"#, None),
        ];
        plays(&Input { also, ..input(InputKind::State) }, &steps);
    }
}
