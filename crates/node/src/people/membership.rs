//! Adds and removes people.

use super::{People, Person, everybody, home::home_of};
use crate::{LOCAL, rights::Rights, succession::estate, tokens, tokens::IssueInput};
use althing_capsules::{Capsules, need, path::composed};
use althing_context::titles::{self, TitleKind};
use althing_context::{NodeContext, Transaction, words::quoted};
use althing_operations::{
    Context, Freshness,
    presets::{GUEST, ReadyMade},
};
use althing_protocol::{Error, PublicKey, Result, is_prefix, v1::Grant};
use althing_realm::kv;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Has an empty key for each id whose token has been revoked. An app may still know that id as its admin.
const RETIRED: &str = "/.althing/nodes/retired-ids/";
const USUAL_ROLE: &str = "household";
const HEIR_IS_A_MACHINE: &str = "you are signed in as this machine; to give a folder to a person, run: althing private \
                                 add FOLDER PERSON";
/// How many numbers are tried behind an id that is taken.
const NAMESAKES_MAX: usize = 100;

/// A person to add.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PersonInput {
    /// Up to 80 characters in any script. No other person may have it.
    pub name: String,
    /// A ready-made role, like `reader` or `owner`, or one of your own. Default: `household`.
    pub role: Option<String>,
    /// The person's access ends after this time.
    pub ttl_seconds: Option<u32>,
}

/// A new person.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
pub struct PersonAdded {
    /// The id, which is derived from the name, and which nobody has had before.
    pub id: String,
    /// The public key that holds the person's grants.
    pub key: String,
    /// The token of the first device. It is shown only once.
    pub token: String,
    /// The private folder. Absent if the role may not change files.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub private_folder: Option<String>,
}

/// Identifies a person.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WhoInput {
    /// The id, name or key.
    pub person: String,
}

/// What depends on a person's rights.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Estate {
    /// Private folders, programs, schedules, automations and links, each like `the automation heat`.
    pub things: Vec<String>,
}

/// A person to remove.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "PersonRemoveInput")]
pub struct RemoveInput {
    /// The id, name or key.
    pub person: String,
    /// Whether the caller takes over what the person leaves behind. If false, private folders stay closed, and the rest
    /// stops. Required if there is anything.
    pub take_over: Option<bool>,
}

/// A person who was removed.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "PersonRemoved")]
pub struct Removed {
    /// The person's name.
    pub name: String,
    /// What has become of each thing that the person left behind.
    pub notes: Vec<String>,
}

/// Whether people would take two names for the same.
pub(super) fn is_same(one: &str, other: &str) -> bool {
    let plain =
        |name: &str| Vec::from_iter(composed(name).split_whitespace().map(str::to_lowercase));
    plain(one) == plain(other)
}

/// Checks that nobody but the person with `key` is called `name`.
pub(crate) async fn check_name_is_free(
    capsules: &Arc<Capsules>,
    name: &str,
    key: Option<PublicKey>,
) -> Result<()> {
    let all = capsules.inspect(Freshness::Linearizable, everybody).await?;
    if all.iter().any(|person| Some(person.key) != key && is_same(&person.name, name)) {
        return Err(Error::conflict(format!(
            "name {}: somebody else has it; add something that tells the two apart",
            quoted(name)
        )));
    }
    Ok(())
}

/// Keeps `id` from being given to a new person.
pub(crate) async fn retire_id(node: &NodeContext, id: &str) -> Result<()> {
    node.commit(Transaction::default().put(&format!("{RETIRED}{id}"), Vec::new())).await
}

impl People {
    pub(super) async fn add(
        self: Arc<Self>,
        context: Context,
        input: PersonInput,
    ) -> Result<PersonAdded> {
        let name = input.name.trim().to_owned();
        if name.is_empty() {
            return Err(Error::invalid("name: is empty; give the person's name"));
        }
        titles::check(&name)?;
        let role = input.role.unwrap_or_else(|| USUAL_ROLE.to_owned());
        for method in ["grants", "role_add"] {
            context.allow(&need(method, "")).await?;
        }
        self.check_role(&role).await?;
        let _alone = self.adding.lock().await;
        check_name_is_free(&self.capsules, &name, None).await?;
        let id = self.new_id(&name).await?;
        let first = IssueInput {
            name: id.clone(),
            role: Some(role),
            ttl_seconds: input.ttl_seconds,
            ..IssueInput::default()
        };
        let issued = tokens::issue(Arc::clone(&self.tokens), context.clone(), first).await?;
        let person = Person { key: issued.key.parse()?, id, name };
        match self.settle_in(&context, &person).await {
            Ok(private_folder) => Ok(PersonAdded {
                id: person.id,
                key: issued.key,
                token: issued.token,
                private_folder,
            }),
            // Nobody would ever see the token.
            Err(error) => {
                tokens::end(&self.node.realm, &context, &person.key).await.and(Err(error))
            }
        }
    }

    /// A misspelt role would give a person who may do nothing.
    async fn check_role(&self, role: &str) -> Result<()> {
        let rights = Rights::current(&self.node.realm).await?;
        let has_grants = rights.granted_to(format!("role:{role}")).next().is_some();
        if role != GUEST && (has_grants || ReadyMade::named(role).is_some()) {
            return Ok(());
        }
        Err(Error::invalid(format!(
            "role {role:?}: gives a person no rights; use household, reader or owner, or share a folder by a link"
        )))
    }

    /// Derives an id from `name` that no token has or has had, and whose folders are unused.
    async fn new_id(&self, name: &str) -> Result<String> {
        let latin = titles::id_of(name);
        let stem =
            if latin.starts_with(|c: char| c.is_ascii_lowercase()) { &latin } else { "person" };
        let tokens = self.tokens.listed()?;
        for number in 1..=NAMESAKES_MAX {
            let id = if number == 1 { stem.to_owned() } else { format!("{stem}-{number}") };
            let is_taken = id == LOCAL
                || tokens.iter().any(|token| token.name == id)
                || self.is_retired(&id).await?;
            if !is_taken && self.has_unused_folders(&id).await? {
                return Ok(id);
            }
        }
        Err(Error::exhausted(format!(
            "name {}: too many people have had it; choose another",
            quoted(name)
        )))
    }

    pub(super) async fn is_retired(&self, id: &str) -> Result<bool> {
        let mark = format!("{RETIRED}{id}");
        Ok(self.node.read(Freshness::Local, move |view| kv::get(view, &mark)).await?.is_some())
    }

    async fn has_unused_folders(&self, id: &str) -> Result<bool> {
        let home = home_of(id);
        // A folder stays private after its holder's token is revoked.
        let is_reserved = |grant: &Grant| is_prefix(home.as_bytes(), &grant.prefix);
        Ok(!self.node.realm.privacy()?.exclusive_grants().any(is_reserved)
            && self.capsules.is_unused(&home, None).await?
            && self.capsules.is_unused(&format!("/camera/{id}"), None).await?)
    }

    /// Stores the name of a new person, and returns their private folder.
    async fn settle_in(&self, context: &Context, person: &Person) -> Result<Option<String>> {
        if person.name != person.id {
            TitleKind::Person
                .store(&self.node, &person.key.to_string(), Some(&person.name))
                .await?;
        }
        self.catch_up().await?;
        let home = home_of(&person.id);
        let has_home = self.may_write_home(person)?
            && self.capsules.reserve_if_unused(context, &home, person.key).await?;
        Ok(has_home.then_some(home))
    }

    pub(super) async fn estate(
        self: Arc<Self>,
        context: Context,
        input: WhoInput,
    ) -> Result<Estate> {
        let person = self.find(&context, Some(&input.person)).await?;
        Ok(Estate { things: estate::list(&self.node, &self.features, person.key).await? })
    }

    pub(super) async fn remove(
        self: Arc<Self>,
        context: Context,
        input: RemoveInput,
    ) -> Result<Removed> {
        let Person { key, id, name } = self.find(&context, Some(&input.person)).await?;
        if key == context.caller.key {
            return Err(Error::conflict(format!(
                "{name}: is you, and would lose the right to do this halfway; ask another owner, or run \
                 `althing person remove {id}` on an owner's machine"
            )));
        }
        for method in ["revoke", "role_remove"] {
            context.allow(&need(method, "")).await?;
        }
        let things = estate::list(&self.node, &self.features, key).await?;
        let mut notes = match input.take_over {
            None if !things.is_empty() => {
                return Err(Error::conflict(format!(
                    "{name}: leaves behind {}; add --take-over to make that yours, or --leave to keep private folders \
                     closed and let the rest stop",
                    things.join(", ")
                )));
            }
            Some(true) => estate::hand_over(&self.node, &self.features, key, &context).await?,
            _ => things.iter().map(|thing| format!("{thing} was not taken over")).collect(),
        };
        if input.take_over == Some(true)
            && !things.is_empty()
            && context.authority.is_local(&context.caller)
        {
            notes.push(HEIR_IS_A_MACHINE.to_owned());
        }
        retire_id(&self.node, &id).await?;
        tokens::end(&self.node.realm, &context, &key).await?;
        self.catch_up().await.map(|()| Removed { name, notes })
    }
}
