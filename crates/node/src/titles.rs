//! Operations on titles: user-assigned display names for devices, series, automations and people.

use crate::rooms::{self, RoomInput};
use crate::{api, names, people};
use althing_capsules::Capsules;
use althing_context::titles::{self, TITLES_MAX, TitleKind};
use althing_context::{Feature, NodeContext, words::quoted};
use althing_operations::{Context, Nothing, Operation, RequiredGrant, Requirement, text, with};
use althing_protocol::{Error, Result, SYS};
use althing_readings::transfer::is_name;
use althing_realm::{Freshness, View, access::ReadCheck};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{collections::BTreeMap, sync::Arc};

/// User-assigned display names, keyed by id.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Titles {
    /// Titles of devices, keyed by `NODE/PLUGIN`, and of series, keyed by `NODE/PLUGIN/NAME`. Includes only those the
    /// caller may read.
    pub series: BTreeMap<String, String>,
    /// Automation titles, keyed by automation name.
    pub automations: BTreeMap<String, String>,
    /// People's titles, keyed by their token's public key in hexadecimal.
    pub people: BTreeMap<String, String>,
    /// The rooms of devices, keyed by `NODE/PLUGIN`. Includes only those the caller may read.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub rooms: BTreeMap<String, String>,
}

/// The title to set, and what it applies to.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TitleInput {
    /// `series`, which includes devices, `automation` or `person`.
    pub kind: TitleKind,
    /// `NODE/PLUGIN`, `NODE/PLUGIN/NAME`, the name of an automation, or the public key of a token.
    pub id: String,
    /// Up to 80 characters in any script. An empty string removes the title.
    pub title: String,
    /// Leave an existing title as it is.
    #[serde(default)]
    pub keep: bool,
}

/// Validates an id, and returns the grant that is required to change the thing it refers to.
pub(crate) type EditGrant = fn(&str) -> Result<RequiredGrant>;

pub(crate) struct TitleStore {
    pub(crate) node: NodeContext,
    pub(crate) capsules: Arc<Capsules>,
    pub(crate) automation_grant: EditGrant,
}

impl Feature for TitleStore {
    fn name(&self) -> &'static str {
        "titles"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        let automation_grant = self.automation_grant;
        vec![
            Operation::needing(
                api::TITLE_LIST,
                "Lists the names that people have given to devices, series, automations and people.",
                RequiredGrant::new(SYS, names::METHOD),
                with(&self, list),
            ),
            Operation::local_action(
                api::TITLE_SET,
                "Names a device or a series. Also names an automation, which requires sys/automation instead, or a \
                 person, which requires sys/role_add. The id does not change.",
                Requirement::new(SYS, "put").at_name("/readings/", "ID"),
              move |input: &TitleInput| required_grant(input, automation_grant),
                with(&self, set),
            )
            .example(json!({"kind": "series", "id": "mqtt-in/freezer", "title": "Gefriertruhe"})),
            Operation::local_action(
                api::TITLE_SET_ROOM,
                "Puts a device in a room, under which the page shows it.",
                Requirement::new(SYS, "put").at_name("/readings/", "ID"),
                rooms::required_grant,
                with(&self, set_room),
            )
            .example(json!({"id": "mqtt-in/freezer", "room": "Cellar"})),
        ]
    }
}

/// Setting a title needs the same grant as changing the thing itself.
fn required_grant(
    TitleInput { kind, id, .. }: &TitleInput,
    automation_grant: EditGrant,
) -> Result<RequiredGrant> {
    match kind {
        TitleKind::Series => {
            if !(2..=3).contains(&id.split('/').count()) || !id.split('/').all(is_name) {
                return Err(Error::invalid(format!(
                    "id {}: expected NODE/PLUGIN or NODE/PLUGIN/NAME; `althing readings list` shows all series",
                    quoted(id)
                )));
            }
            Ok(RequiredGrant::new(SYS, "put").at(althing_readings::need(id).path))
        }
        TitleKind::Automation => automation_grant(id),
        TitleKind::Person => {
            text::public_key("id", id)?;
            Ok(RequiredGrant::new(SYS, "role_add"))
        }
    }
}

async fn list(store: Arc<TitleStore>, context: Context, _: Nothing) -> Result<Titles> {
    let realm = Arc::clone(&store.node.realm);
    let freshness = context.read;
    let read = move |view: &View| {
        let check = ReadCheck::of(&realm, &context, althing_readings::need(""))?;
        let mut series = TitleKind::Series.list(view)?;
        series.retain(|id, _| check.present(althing_readings::need(id).path).is_some());
        let mut rooms = rooms::list(view)?;
        rooms.retain(|id, _| check.present(althing_readings::need(id).path).is_some());
        let automations = TitleKind::Automation.list(view)?;
        Ok(Titles { series, automations, people: TitleKind::Person.list(view)?, rooms })
    };
    store.node.read(freshness, read).await
}

async fn set_room(store: Arc<TitleStore>, _: Context, input: RoomInput) -> Result<Nothing> {
    rooms::store(&store.node, input).await?;
    Ok(Nothing {})
}

async fn set(store: Arc<TitleStore>, _: Context, input: TitleInput) -> Result<Nothing> {
    let TitleInput { kind, id, title, keep } = input;
    let id = id.to_ascii_lowercase();
    let title = title.trim();
    titles::check(title)?;
    if kind == TitleKind::Person && !title.is_empty() {
        people::check_name_is_free(&store.capsules, title, Some(id.parse()?)).await?;
    }
    let all = store.node.read(Freshness::Linearizable, move |view| kind.list(view)).await?;
    let exists = all.contains_key(&id);
    if !exists && all.len() >= TITLES_MAX {
        return Err(Error::exhausted(format!(
            "name {}: the realm has {TITLES_MAX} names of this kind, which is the limit; remove one by setting it \
             to the empty text",
            quoted(title)
        )));
    }
    if !(exists && keep) {
        kind.store(&store.node, &id, Some(title).filter(|title| !title.is_empty())).await?;
    }
    Ok(Nothing {})
}
