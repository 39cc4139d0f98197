//! Moves an input to its new topics when its device is renamed.
//!
//! Only people may write an input. So the node keeps a link beside it, which counts until the input is written again.
//! An input finds its announcement by its topic, also if it was typed by hand or stored by an older release.

use super::{Announcements, announcements::translated, configs};
use crate::{
    Broker, Input, Mqtt,
    input::{INPUTS, INPUTS_MAX},
    settings::Settings,
};
use althing_capsules::Change;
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
    /// The entry that wrote the input.
    pub(crate) revision: u64,
    id: String,
    /// What the entity announced last.
    announced: Input,
    /// The input with the present topics.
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

/// What one connection has acted on so far.
#[derive(Default)]
pub(crate) struct Follower {
    version: u64,
    revision: u64,
    entities: Arc<Entities>,
}

impl Follower {
    /// Does nothing unless an announcement or an input has changed.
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
            mqtt.capsules.commit_as_node(change).await?;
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

/// Blocks.
fn changes(view: &View, before: &Entities, now: &Entities) -> Result<Vec<Change>> {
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
            changes.push(Change::default().put(&LINKS.key(&name), records::encode(&new)?));
        }
    }
    changes.extend(stored.keys().map(|name| Change::default().delete(&LINKS.key(name))));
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
            // A broker that has lost its retained messages withdraws nothing.
            if before.contains_key(&self.id) {
                self.withdrawn_us = Some(now_us());
            }
            // A spare device may have taken over the name.
            return Self::find(&self.input, self.revision, now).unwrap_or(self);
        };
        let is_new = |it: &Input| before.get(&self.id).is_some_and(|known| !known.contains(it));
        // Two entities of one device can share an id, but then not their field.
        let rank =
            |it: &&Input| (it.field == self.announced.field, is_new(it), **it == self.announced);
        if let Some(announced) = all.iter().max_by_key(rank) {
            move_topics(&mut self.input, &self.announced, announced);
            self.announced = announced.clone();
        }
        Self { withdrawn_us: None, ..self }
    }
}

/// Whatever a person has set differently from the `old` announcement stays.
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
