//! The people of the house, and their devices.
//!
//! A person is a token that every node accepts and that is no guest's. Its key holds the person's grants, and its name
//! is the person's id. The token itself is the first device. See [`althing_protocol::people`] for the others.

mod codes;
mod devices;
mod home;
mod list;
mod membership;
mod spares;

pub(crate) use codes::{NewCode, Redeemed};
pub use devices::{DeviceAdded, DeviceInput, SignOutInput};
pub use home::{HomeInput, PrivateFolder};
pub use list::{PeopleList, PersonShown, SignedInDevice};
pub use membership::{Estate, PersonAdded, PersonInput, RemoveInput, Removed, WhoInput};
pub(crate) use membership::{check_name_is_free, retire_id};

use crate::{LOCAL, api, data_dir, tokens::Tokens};
use althing_capsules::{Capsules, need};
use althing_client::Keystore;
use althing_context::{Feature, Features, NodeContext, RunningNode, Runs, titles::TitleKind};
use althing_operations::{Context, Freshness, GrantTemplate, Operation, RequiredGrant, with};
use althing_protocol::{Error, PublicKey, Result, SYS};
use althing_realm::View;
use althing_webdav::Guesses;
use serde_json::json;
use std::path::Path;
use std::sync::{Arc, Weak};

pub(crate) struct People {
    node: NodeContext,
    /// Signs with the key of the caller `local`.
    as_local: NodeContext,
    capsules: Arc<Capsules>,
    tokens: Arc<Tokens>,
    features: Features,
    guesses: Guesses,
    /// Held while somebody is added, so that a form that is sent twice adds one person.
    adding: tokio::sync::Mutex<()>,
}

#[derive(Clone)]
pub(crate) struct Person {
    key: PublicKey,
    id: String,
    /// In any script.
    name: String,
}

/// Lists the people whose access has not ended. Blocks.
fn everybody(capsules: &Capsules, view: &View) -> Result<Vec<Person>> {
    let guests = capsules.link_keys(view)?;
    let mut names = TitleKind::Person.list(view)?;
    let (grants, now_us) = capsules.realm().grants()?;
    let tokens =
        grants.tokens().filter(|(_, key)| grants.names(key, now_us) && !guests.contains(key));
    let person = |(id, key): (&str, PublicKey)| {
        let name = names.remove(&key.to_string()).unwrap_or_else(|| id.to_owned());
        Person { key, id: id.to_owned(), name }
    };
    Ok(tokens.map(person).collect())
}

impl People {
    pub(crate) fn new(
        node: NodeContext,
        tokens: &Arc<Tokens>,
        features: Features,
        data: &Path,
    ) -> Result<Arc<Self>> {
        let mut as_local = node.clone();
        as_local.key = Keystore::open(data_dir::callers(data))?.load(LOCAL)?;
        let (capsules, tokens) = (Arc::clone(&tokens.capsules), Arc::clone(tokens));
        let (guesses, adding) = Default::default();
        Ok(Arc::new(Self { node, as_local, capsules, tokens, features, guesses, adding }))
    }

    /// Finds the person with the id, name or key `named`, or else the caller. Only an owner may name somebody else.
    async fn find(&self, context: &Context, named: Option<&str>) -> Result<Person> {
        let all = self.capsules.inspect(Freshness::Linearizable, everybody).await?;
        let caller = all.iter().find(|person| person.key == context.caller.key);
        let Some(named) = named else {
            return caller.cloned().ok_or_else(|| {
                Error::denied(
                    "this token is a guest's or a machine's, and no person's; name the person, or add one on the \
                     People screen or with `althing person add NAME`",
                )
            });
        };
        let by_id = all.iter().find(|it| it.id == named || it.key.to_string() == named);
        let by_name = all.iter().find(|it| membership::is_same(&it.name, named));
        // A command that is repeated with the id of a removed person must not reach a newcomer of that name.
        let is_former = by_id.is_none() && by_name.is_some() && self.is_retired(named).await?;
        let found = by_id.or(by_name.filter(|_| !is_former));
        if found.is_none_or(|person| person.key != context.caller.key) && !is_owner(context).await {
            return Err(Error::denied("only an owner can do this for somebody else; ask one"));
        }
        if let Some(namesake) = by_name.filter(|_| is_former) {
            return Err(Error::not_found(format!(
                "person {named}: has been removed; the one who is called {} now has the id {}",
                namesake.name, namesake.id
            )));
        }
        found.cloned().ok_or_else(|| {
            Error::not_found(format!(
                "person {named:?}: does not exist, has been removed, or is a guest; `althing person list` shows them"
            ))
        })
    }

    /// Waits until this node has the caller's own changes, so that the next request finds them.
    async fn catch_up(&self) -> Result<()> {
        self.node.realm.view(Freshness::Linearizable).await.map(drop)
    }
}

/// Whoever may grant can take any right, and so may act for anybody.
async fn is_owner(context: &Context) -> bool {
    context.allow(&need("grant", "")).await.is_ok()
}

/// For operations on the caller's own affairs. They check for themselves whether it may name somebody else.
fn no_grant<I>(_: &I) -> Result<Option<RequiredGrant>> {
    Ok(None)
}

impl Feature for People {
    fn name(&self) -> &'static str {
        "people"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        let granting = || RequiredGrant::new(SYS, "grant");
        vec![
            Operation::query(
                api::PERSON_LIST,
                "Lists the caller with their devices, and with sys/grants everybody else.",
                GrantTemplate::none(),
                no_grant,
                with(&self, Self::list),
            ),
            Operation::needing(
                api::PERSON_ADD,
                "Adds a person with a new id, a first token and a private folder. It requires sys/grants and \
                 sys/role_add too.",
                granting(),
                with(&self, Self::add),
            )
            .example(json!({"name": "Änne"})),
            Operation::needing(
                api::PERSON_ESTATE,
                "Names what a person would leave behind.",
                granting(),
                with(&self, Self::estate),
            )
            .example(json!({"person": "anne"})),
            Operation::needing(
                api::PERSON_REMOVE,
                "Ends a person's access on all their devices. It requires sys/revoke and sys/role_remove too.",
                granting(),
                with(&self, Self::remove),
            )
            .example(json!({"person": "anne", "take_over": true})),
            Operation::local_action(
                api::PERSON_HOME,
                "Gives a person who has none a private folder. Only an owner may name somebody else.",
                GrantTemplate::none(),
                no_grant,
                with(&self, Self::home),
            ),
            Operation::local_action(
                api::PERSON_ADD_DEVICE,
                "Makes a token for one more device of the caller. Only an owner may name somebody else.",
                GrantTemplate::none(),
                no_grant,
                with(&self, Self::add_device),
            )
            .example(json!({"name": "backup script"})),
            Operation::local_action(
                api::PERSON_SIGN_OUT,
                "Ends one device of the caller on every member. Only an owner may name somebody else.",
                GrantTemplate::none(),
                no_grant,
                with(&self, Self::sign_out),
            )
            .example(json!({"device": "backup script"})),
        ]
    }

    fn start(self: Arc<Self>, _: Weak<dyn RunningNode>) {
        self.node.repeat("deleting spare tokens", Runs::OnLeader, &self, Self::delete_spares);
    }
}
