//! Makes the subscriptions of a connection match the inputs.

use crate::{
    Inputs, Trouble,
    connection::{self, Sender},
    discovery::Topics,
};
use rumqttc::QoS;
use std::collections::{BTreeMap, BTreeSet};

/// If a part of this changes, the topic is subscribed again, and the broker repeats its retained message.
#[derive(PartialEq)]
struct Subscription {
    qos: QoS,
    /// The inputs that listen to the topic. A new one needs the retained message.
    inputs: BTreeSet<String>,
    /// These come first, so that the retained state of a dead device does not count as new.
    is_of_availability: bool,
}

#[derive(Default)]
pub(crate) struct Subscriptions {
    made: BTreeMap<String, Subscription>,
    pub(crate) refused: BTreeSet<String>,
}

impl Subscriptions {
    /// Returns the trouble of a refused subscription. `strays` are topics that an earlier holder may have left subscribed.
    pub(crate) async fn update(
        &mut self,
        sender: &Sender,
        wanted: Wanted,
        mut strays: BTreeSet<String>,
    ) -> Result<Option<Trouble>, Trouble> {
        let Wanted(wanted) = wanted;
        strays.extend(self.made.keys().cloned());
        for topic in strays.iter().filter(|topic| !wanted.contains_key(*topic)) {
            sender.unsubscribe(topic).await?;
            self.made.remove(topic);
            self.refused.remove(topic);
        }
        let mut missing = Vec::from_iter(wanted);
        missing.retain(|(topic, subscription)| self.made.get(topic) != Some(subscription));
        missing.sort_by_key(|(_, subscription)| !subscription.is_of_availability);
        for (topic, subscription) in missing {
            if sender.subscribe(&topic, subscription.qos).await? {
                self.refused.remove(&topic);
            } else {
                self.refused.insert(topic.clone());
            }
            self.made.insert(topic, subscription);
        }
        Ok(self.refused.first().map(|topic| connection::refused(topic)))
    }
}

/// The subscriptions that the holder should have.
pub(crate) struct Wanted(BTreeMap<String, Subscription>);

impl Wanted {
    /// A `flooded` topic gets QoS 0, or its messages would push those of other devices out of the broker's queue.
    pub(crate) fn new(own: &Topics, inputs: &Inputs, flooded: &BTreeSet<String>) -> Self {
        let unused = |qos| Subscription { qos, inputs: BTreeSet::new(), is_of_availability: false };
        let mut wanted = BTreeMap::new();
        for (name, input) in inputs {
            for topic in input.topics() {
                let qos = if flooded.contains(topic) { QoS::AtMostOnce } else { QoS::AtLeastOnce };
                let subscription = wanted.entry(topic.clone()).or_insert_with(|| unused(qos));
                subscription.inputs.insert(name.clone());
                subscription.is_of_availability |=
                    input.availability_topics().any(|it| it == topic);
            }
        }
        if !inputs.is_empty() {
            wanted.insert(own.probe(), unused(QoS::AtLeastOnce));
        }
        for topic in [own.birth(), own.status(), own.configs()] {
            wanted.entry(topic).or_insert_with(|| unused(QoS::AtMostOnce));
        }
        Self(wanted)
    }
}
