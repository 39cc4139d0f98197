//! Gives a person a private folder.
//!
//! Only grants make a folder private, and an ordinary member may not give any. So this machine's caller `local` gives
//! them for her, but only for `/home/ID`, only while that is unused, and only with rights that she has there.

use super::{People, Person, is_owner, list::private_folders};
use althing_capsules::{HOLDER_METHODS, HOMES, need};
use althing_operations::{Context, Freshness};
use althing_protocol::{Error, Result};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Who is to get a private folder.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "PersonHomeInput")]
pub struct HomeInput {
    /// The id, name or key of the person. Default: the caller.
    pub person: Option<String>,
}

/// A person's private folder.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PrivateFolder {
    /// Its path.
    pub path: String,
}

pub(super) fn home_of(id: &str) -> String {
    format!("{HOMES}/{id}")
}

impl People {
    pub(super) async fn home(
        self: Arc<Self>,
        context: Context,
        input: HomeInput,
    ) -> Result<PrivateFolder> {
        let person = self.find(&context, input.person.as_deref()).await?;
        let path = home_of(&person.id);
        let (grants, now_us) = self.node.realm.grants()?;
        if private_folders(&grants, &person.key, now_us).contains(&path) {
            return Ok(PrivateFolder { path });
        }
        let remedy = format!("an owner can run: althing private add FOLDER {}", person.id);
        if !self.may_write_home(&person)? {
            return Err(Error::denied(format!(
                "{} may not read and change {path}; {remedy}",
                person.name
            )));
        }
        let as_local = self.as_local.as_caller(Freshness::Linearizable);
        let grantor = if is_owner(&context).await { &context } else { &as_local };
        if !is_owner(grantor).await {
            return Err(Error::denied(format!(
                "this machine is no owner's, so it cannot make {path} private; use another machine, or {remedy}"
            )));
        }
        if !self.capsules.reserve_if_unused(grantor, &path, person.key).await? {
            return Err(Error::conflict(format!(
                "{path} was not made private, because it has files or is shared with somebody; {remedy}"
            )));
        }
        Ok(PrivateFolder { path })
    }

    /// Whether holding the folder gives the person no new right.
    pub(super) fn may_write_home(&self, person: &Person) -> Result<bool> {
        let (grantee, path) = (self.node.realm.grantee(&person.key)?, home_of(&person.id));
        Ok(HOLDER_METHODS.iter().all(|method| grantee.may(&need(method, &path))))
    }
}
