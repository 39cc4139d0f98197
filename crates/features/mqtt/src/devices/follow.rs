//! Moves an input to its new topics when its device is renamed.
//!
//! Only users may write inputs, so the node stores a separate link that applies until the input is rewritten. Inputs
//! are matched to announcements by topic, which also works for those added manually.

use super::{Announcements, announcements::translated, configs};
use crate::{
    Broker, Input, Mqtt,
    input::{INPUTS, INPUTS_MAX},
    settings::Settings,
};
use althing_context::Transaction;
use althing_context::records::{self, Folder, Record};
use althing_protocol::Result;
use althing_realm::{Freshness, View, blocking, now_us};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};
use tokio::sync::watch;

pub(crate) const LINKS: Folder<Link> = Folder::new("/.althing/nodes/mqtt/links/");

/// Ties an input to an announced entity.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Link {
    /// The input revision that this link applies to.
    pub(crate) revision: u64,
    id: String,
    /// The entity's latest announcement.
    announced: Input,
    /// The input, updated with the current topics.
    pub(crate) input: Input,
    /// When the announcement was cleared.
    pub(crate) withdrawn_us: Option<u64>,
}

impl Record for Link {
    const NOUN: &str = "link to a device";
    const VERSION: u32 = 1;
}

/// The announced inputs by id. There are several if a renamed device has left its old announcement behind.
type Entities = BTreeMap<String, Vec<Input>>;

/// Tracks the announcements and inputs already processed on a connection.
#[derive(Default)]
pub(crate) struct Follower {
    version: u64,
    revision: u64,
    entities: Arc<Entities>,
}

impl Follower {
    /// Updates the links if an announcement or input has changed.
    pub(crate) async fn update(
        &mut self,
        mqtt: &Mqtt,
        settings: &watch::Receiver<Settings>,
        announcements: &Mutex<Announcements>,
    ) -> Result<()> {
        let version = announcements.lock().version;
        let revision = settings.borrow().inputs_revision;
        if version == self.version && revision == self.revision {
            return Ok(());
        }
        let broker = settings.borrow().broker.clone();
        let heard = announcements.lock().clone();
        let entities = Arc::new(blocking(move || Ok(entities(&broker, heard))).await?);
        let [before, now] = [&self.entities, &entities].map(Arc::clone);
        let plan = move |view: &View| changes(view, &before, &now);
        for change in mqtt.node.read(Freshness::Linearizable, plan).await? {
            mqtt.node.commit(change).await?;
        }
        *self = Self { version, revision, entities };
        Ok(())
    }
}

fn entities(broker: &Broker, announcements: Announcements) -> Entities {
    let mut entities = Entities::new();
    for (topic, config) in configs(broker, &translated(broker, announcements.into_json())) {
        if let Some(input) =
            config.input(topic).ok().filter(|input| input.check("any/name").is_ok())
        {
            entities.entry(config.id()).or_default().push(input);
        }
    }
    entities
}

/// Computes the changes to the stored links. Blocks.
fn changes(view: &View, before: &Entities, now: &Entities) -> Result<Vec<Transaction>> {
    let mut stored: BTreeMap<_, _> = LINKS.list(view, 2 * INPUTS_MAX)?.into_iter().collect();
    let mut changes = Vec::new();
    for (name, entry) in INPUTS.list(view, INPUTS_MAX)? {
        let Ok(input) = entry.record else { continue };
        let old = stored.get(&name).and_then(|link| link.record.clone().ok());
        let new = match old.clone().filter(|link| link.revision == entry.revision) {
            Some(link) => Some(link.followed(before, now)),
            None => Link::find(&input, entry.revision, now),
        };
        let Some(new) = new else { continue };
        stored.remove(&name);
        if old.as_ref() != Some(&new) {
            changes.push(Transaction::default().put(&LINKS.key(&name), records::encode(&new)?));
        }
    }
    changes.extend(stored.keys().map(|name| Transaction::default().delete(&LINKS.key(name))));
    Ok(changes)
}

impl Link {
    fn find(input: &Input, revision: u64, entities: &Entities) -> Option<Self> {
        entities.iter().find_map(|(id, all)| {
            let announced =
                all.iter().find(|it| it.topic == input.topic && it.field == input.field)?.clone();
            Some(Self {
                revision,
                id: id.clone(),
                announced,
                input: input.clone(),
                withdrawn_us: None,
            })
        })
    }

    fn followed(mut self, before: &Entities, now: &Entities) -> Self {
        let Some(all) = now.get(&self.id) else {
            // Only treat it as withdrawn if we saw it before: the broker may just have lost its retained messages.
            if before.contains_key(&self.id) {
                self.withdrawn_us = Some(now_us());
            }
            // A replacement device may have taken over the name.
            return Self::find(&self.input, self.revision, now).unwrap_or(self);
        };
        let is_new = |it: &Input| before.get(&self.id).is_some_and(|known| !known.contains(it));
        // Entities on one device can share an id, so disambiguate by field.
        let rank =
            |it: &&Input| (it.field == self.announced.field, is_new(it), **it == self.announced);
        if let Some(announced) = all.iter().max_by_key(rank) {
            move_topics(&mut self.input, &self.announced, announced);
            self.announced = announced.clone();
        }
        Self { withdrawn_us: None, ..self }
    }
}

/// Applies the `new` topics, preserving settings that the user changed from the `old` announcement.
fn move_topics(input: &mut Input, old: &Input, new: &Input) {
    input.topic.clone_from(&new.topic);
    input.field.clone_from(&new.field);
    if input.also == old.also {
        input.also.clone_from(&new.also);
    }
    if input.availability == old.availability {
        input.availability.clone_from(&new.availability);
    } else {
        for own in &mut input.availability {
            let place = old.availability.iter().position(|it| it.topic == own.topic);
            if let Some(moved) = place.and_then(|place| new.availability.get(place)) {
                own.topic.clone_from(&moved.topic);
            }
        }
    }
    if let (Some(own), Some(old), Some(new)) = (&mut input.command, &old.command, &new.command)
        && own.topic == old.topic
    {
        own.topic.clone_from(&new.topic);
    }
}
