//! The room that each device is in. Like a title, it is only for display.

use althing_context::records::{self, Folder, Record};
use althing_context::titles::{self, TITLE_CHARS_MAX, TITLES_MAX};
use althing_context::{NodeContext, words::quoted};
use althing_operations::{RequiredGrant, text::on_one_line};
use althing_protocol::{Error, Result, SYS, sys};
use althing_readings::transfer::is_name;
use althing_realm::{Freshness, View};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A device, and the room to show it in.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RoomInput {
    /// `NODE/PLUGIN`, or `mqtt-in/DEVICE`.
    pub id: String,
    /// Up to 80 characters in any script. An empty string takes the device out of its room.
    pub room: String,
}

#[derive(Serialize, Deserialize)]
struct Placement {
    room: String,
}

impl Record for Placement {
    const NOUN: &str = "room of a device";
    const VERSION: u32 = 1;
}

fn folder() -> Folder<Placement> {
    Folder::new("/.althing/nodes/titles/rooms/")
}

/// Moving a device needs the same grant as renaming it.
pub(crate) fn required_grant(RoomInput { id, .. }: &RoomInput) -> Result<RequiredGrant> {
    if id.split('/').count() != 2 || !id.split('/').all(is_name) {
        return Err(Error::invalid(format!(
            "id {}: expected NODE/PLUGIN, the first two parts of a series in `althing readings list`",
            quoted(id)
        )));
    }
    Ok(RequiredGrant::new(SYS, "put").at(althing_readings::need(id).path))
}

/// All rooms, by device. Does not check grants. Blocks.
pub(crate) fn list(view: &View) -> Result<BTreeMap<String, String>> {
    let entries = folder().list(view, TITLES_MAX)?.into_iter();
    let rooms = entries.filter_map(|(id, entry)| {
        Some((id, on_one_line(&entry.record.ok()?.room, TITLE_CHARS_MAX)))
    });
    Ok(rooms.collect())
}

/// Stores or deletes the room of a device, signed by the node. Does not check grants.
pub(crate) async fn store(node: &NodeContext, RoomInput { id, room }: RoomInput) -> Result<()> {
    let room = room.trim();
    titles::check(room)?;
    let all = node.read(Freshness::Linearizable, list).await?;
    if !all.contains_key(&id) && all.len() >= TITLES_MAX {
        return Err(Error::exhausted(format!(
            "device {id}: {TITLES_MAX} devices have a room, which is the limit; take one out of its room"
        )));
    }
    let key = folder().key(&id);
    let instruction = match room {
        "" => sys::delete(key),
        room => sys::put(key, records::encode(&Placement { room: room.into() })?),
    };
    let outcomes = node.realm.submit_as(&node.key, vec![instruction]).await?;
    outcomes.into_iter().try_for_each(|outcome| outcome.into_output().map(drop))
}
