//! The webhooks of each app, with hashes of their secrets. Their creator signs each change, so the audit names them.

use crate::{
    cache::{Cache, Verified},
    limits::HOOKS_MAX,
};
use althing_context::Transaction;
use althing_context::records::{self, Folder, Record};
use althing_operations::Context;
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, Realm, View, blocking};
use data_encoding::{BASE32_NOPAD, HEXLOWER};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The webhooks of an app are stored at this prefix, followed by its name.
pub const PREFIX: &str = "/.althing/hooks/";
const FOLDER: Folder<AppHooks> = Folder::new(PREFIX);

#[derive(Serialize, Deserialize)]
struct AppHooks {
    hooks: Vec<Hook>,
}

impl Record for AppHooks {
    const NOUN: &str = "webhooks";
    const VERSION: u32 = 1;
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Hook {
    pub(crate) id: String,
    pub(crate) label: String,
    /// A later app of the same name does not inherit the webhook.
    pub(crate) installation: u64,
    pub(crate) plain_http: bool,
    pub(crate) created_us: u64,
    secret_blake3: String,
}

/// One installation of an app.
#[derive(Clone, Copy)]
pub(crate) struct Installed<'a> {
    pub(crate) name: &'a str,
    pub(crate) installation: u64,
}

pub(crate) struct Created {
    pub(crate) id: String,
    pub(crate) secret: String,
}

/// The webhooks of an installation, and the revision of their record.
pub(crate) struct Stored {
    pub(crate) hooks: Vec<Hook>,
    revision: u64,
}

pub(crate) struct Hooks {
    realm: Arc<Realm>,
    verified: Cache<Hook>,
}

/// A secret has 160 random bits, so a fast hash is enough.
pub(crate) fn hash(app: &str, secret: &str) -> blake3::Hash {
    blake3::hash(format!("{app}/{secret}").as_bytes())
}

impl Hooks {
    pub(crate) fn new(realm: &Arc<Realm>) -> Self {
        Self { realm: Arc::clone(realm), verified: Cache::new() }
    }

    /// Finds the webhook of `app` whose secret has this [`hash`].
    pub(crate) async fn verify(
        &self,
        view: View,
        app: &str,
        hash: blake3::Hash,
    ) -> Result<Option<Arc<Hook>>> {
        let app = app.to_owned();
        let read = move |view: &View| {
            let record = FOLDER.get(view, &app)?.and_then(|entry| entry.record.ok());
            let mut hooks = record.into_iter().flat_map(|record| record.hooks);
            let hook = hooks.find(|hook| hook.secret_blake3 == hash.to_hex().as_str());
            Ok(hook.map(|value| Verified { value, record: FOLDER.key(&app) }))
        };
        self.verified.get(view, hash, read).await
    }

    pub(crate) async fn read(&self, app: Installed<'_>, read: Freshness) -> Result<Stored> {
        let view = self.realm.view(read).await?;
        let name = app.name.to_owned();
        let Some(entry) = blocking(move || FOLDER.get(&view, &name)).await? else {
            return Ok(Stored { hooks: Vec::new(), revision: 0 });
        };
        let AppHooks { mut hooks } = entry.record.map_err(|reason| {
            Error::conflict(format!(
                "the webhooks of {} cannot be read ({reason}); upgrade this machine, or delete the key {}",
                app.name,
                FOLDER.key(app.name)
            ))
        })?;
        hooks.retain(|hook| hook.installation == app.installation);
        Ok(Stored { hooks, revision: entry.revision })
    }

    pub(crate) async fn create(
        &self,
        context: &Context,
        app: Installed<'_>,
        label: Option<String>,
        plain_http: bool,
    ) -> Result<Created> {
        let Installed { name, installation } = app;
        let id = HEXLOWER.encode(&rand::random::<[u8; 6]>());
        let label = label.unwrap_or_else(|| id.clone());
        records::check_name("webhook", &label)?;
        let mut stored = self.read(app, Freshness::Linearizable).await?;
        if stored.position(&label).is_some() {
            return Err(Error::conflict(format!(
                "{name} already has a webhook {label}; revoke it first, or choose another label"
            )));
        }
        if stored.hooks.len() >= HOOKS_MAX {
            return Err(Error::exhausted(format!(
                "{name} has {HOOKS_MAX} webhooks, which is the limit; revoke one"
            )));
        }
        let secret = BASE32_NOPAD.encode(&rand::random::<[u8; 20]>()).to_lowercase();
        let created_us = self.realm.log_time_us();
        let secret_blake3 = hash(name, &secret).to_string();
        let hook =
            Hook { id: id.clone(), label, installation, plain_http, created_us, secret_blake3 };
        stored.hooks.push(hook);
        self.write(context, name, stored).await?;
        Ok(Created { id, secret })
    }

    pub(crate) async fn revoke(
        &self,
        context: &Context,
        app: Installed<'_>,
        id_or_label: &str,
    ) -> Result<Hook> {
        let mut stored = self.read(app, Freshness::Linearizable).await?;
        // The input is not repeated, since it may be the secret.
        let position = stored.position(id_or_label).ok_or_else(|| {
            Error::not_found(format!(
                "{} has no webhook with that id or label; `althing app hook list` shows them",
                app.name
            ))
        })?;
        let revoked = stored.hooks.remove(position);
        self.write(context, app.name, stored).await?;
        Ok(revoked)
    }

    async fn write(&self, context: &Context, app: &str, stored: Stored) -> Result<()> {
        let key = FOLDER.key(app);
        let unchanged = Transaction::default().expect(&key, Some(stored.revision));
        let transaction = if stored.hooks.is_empty() {
            unchanged.delete(&key)
        } else {
            unchanged.put(&key, records::encode(&AppHooks { hooks: stored.hooks })?)
        };
        transaction.conclude(&self.realm, context, false).await.map(drop)
    }
}

impl Stored {
    fn position(&self, id_or_label: &str) -> Option<usize> {
        self.hooks.iter().position(|hook| hook.id == id_or_label || hook.label == id_or_label)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::Kind;
    use althing_test_host::{OWNER, TestHost, context};

    const BELL: Installed<'static> = Installed { name: "bell", installation: 7 };

    async fn opens(hooks: &Hooks, app: &str, secret: &str) -> bool {
        let view = hooks.realm.view(Freshness::Linearizable).await.unwrap();
        hooks.verify(view, app, hash(app, secret)).await.unwrap().is_some()
    }

    #[tokio::test]
    async fn a_secret_is_not_stored_and_opens_one_app_until_it_is_revoked() {
        let node = TestHost::new(Vec::new()).node().await;
        let hooks = Hooks::new(&node.realm);
        let owner = context(&node.realm, OWNER);
        let secret = hooks.create(&owner, BELL, Some("door".into()), false).await.unwrap().secret;
        let stored = node.get(&FOLDER.key("bell")).await.unwrap();
        assert!(!String::from_utf8(stored).unwrap().contains(&secret));
        assert!(opens(&hooks, "bell", &secret).await);
        assert!(!opens(&hooks, "shop", &secret).await);
        assert!(!opens(&hooks, "bell", &secret[1..]).await);
        let twice = hooks.create(&owner, BELL, Some("door".into()), false).await;
        assert_eq!(twice.err().unwrap().kind, Kind::Conflict);
        hooks.revoke(&owner, BELL, "door").await.unwrap();
        assert!(!opens(&hooks, "bell", &secret).await);
    }

    #[tokio::test]
    async fn each_installation_has_a_limited_number_of_webhooks() {
        let node = TestHost::new(Vec::new()).node().await;
        let hooks = Hooks::new(&node.realm);
        let owner = context(&node.realm, OWNER);
        for _ in 0..HOOKS_MAX {
            hooks.create(&owner, BELL, None, false).await.unwrap();
        }
        let refused = hooks.create(&owner, BELL, None, false).await;
        assert_eq!(refused.err().unwrap().kind, Kind::Exhausted);
        let next = Installed { installation: 8, ..BELL };
        assert!(hooks.read(next, Freshness::Linearizable).await.unwrap().hooks.is_empty());
    }
}
