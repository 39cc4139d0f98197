//! Keeps a connection's subscriptions in sync with the inputs.

use crate::{
    Inputs, Trouble,
    connection::{self, Sender},
    discovery::Topics,
};
use rumqttc::QoS;
use std::collections::{BTreeMap, BTreeSet};

/// A topic subscription. Changing any field resubscribes, which makes the broker resend the retained message.
#[derive(PartialEq)]
struct Subscription {
    qos: QoS,
    /// The inputs that use the topic. Adding one resubscribes to fetch the retained message.
    inputs: BTreeSet<String>,
    /// Availability topics are subscribed first, so that an offline device's retained state is not treated as new.
    is_of_availability: bool,
}

#[derive(Default)]
pub(crate) struct Subscriptions {
    made: BTreeMap<String, Subscription>,
    pub(crate) refused: BTreeSet<String>,
}

impl Subscriptions {
    /// Syncs the subscriptions and reports any rejection. `strays` are topics left subscribed by a previous lease
    /// holder.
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

/// The desired set of subscriptions.
pub(crate) struct Wanted(BTreeMap<String, Subscription>);

impl Wanted {
    /// Computes the subscriptions. `flooded` topics use QoS 0, so that they cannot crowd others out of the broker's
    /// queue.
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
