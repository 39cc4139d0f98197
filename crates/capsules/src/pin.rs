//! From a policy as its author wrote it to a rule: each module is read, checked, compiled, and pinned.
//!
//! The rule gets its own record of each module. So a module that is later replaced or removed changes no policy.

use crate::{
    Attributes, Capsules, Change, Rule, UploadId, access, json,
    keys::Keys,
    operations::trust,
    path::{self, IMAGES},
    record::Record,
};
use althing_operations::Context;
use althing_protocol::{Error, PublicKey, Result};
use althing_realm::{Freshness, View, blocking, kv};
use althing_transforms::{Chain, Policy, Transform, Trigger, sha256};
use std::{
    collections::{BTreeMap, HashMap},
    mem,
    ops::ControlFlow,
    sync::Arc,
};
use uuid::Uuid;

/// A rule that can run, and the change that sets it.
pub(crate) struct Pinned {
    pub(crate) rule: Rule,
    pub(crate) change: Change,
    pub(crate) on_read: Chain,
}

/// The state of the pinning of one policy.
struct Pinning<'a> {
    capsules: &'a Arc<Capsules>,
    context: &'a Context,
    /// The name of the upload for each `file://` image.
    uploads: &'a BTreeMap<String, String>,
    keys: Arc<Keys>,
    trusted: Vec<PublicKey>,
    rule: Rule,
    change: Change,
    modules: HashMap<String, Vec<u8>>,
}

impl Capsules {
    pub(crate) async fn pin(
        self: &Arc<Self>,
        context: &Context,
        prefix: &str,
        mut policy: Policy,
        uploads: &BTreeMap<String, String>,
    ) -> Result<Pinned> {
        let prefix = path::prefix(prefix)?;
        path::check_is_free(&prefix)?;
        policy.check()?;
        if let Some(placement) = &policy.placement {
            self.check_placement(placement.program.clone()).await?;
        }
        let ((view, keys), old) = (self.keyring.provide().await?, prefix.clone());
        let (change, trusted) =
            blocking(move || Ok((removal(&view, &old)?, trust::keys(&view)?))).await?;
        let transforms = mem::take(&mut policy.transform);
        let rule = Rule { prefix, policy, ..Rule::default() };
        let mut pinning = Pinning {
            capsules: self,
            context,
            uploads,
            keys,
            trusted,
            rule,
            change,
            modules: HashMap::new(),
        };
        for transform in transforms {
            pinning.add(transform).await?;
        }
        let Pinning { mut rule, change, modules, .. } = pinning;
        let modules = Arc::new(modules);
        self.compile(rule.transforms(Trigger::OnWrite), Arc::clone(&modules)).await?;
        let on_read = self.compile(rule.transforms(Trigger::OnRead), modules).await?;
        rule.seekable = on_read.is_seekable();
        Ok(Pinned {
            change: change.put(&Rule::key(&rule.prefix), json::encode(&rule)),
            rule,
            on_read,
        })
    }

    /// Refuses a program that could not decide now. The rule pins no image: the program's active image decides.
    async fn check_placement(self: &Arc<Self>, program: String) -> Result<()> {
        let view = self.realm.view(Freshness::Linearizable).await?;
        self.realm.check_switched("placement", &view).await?;
        let this = Arc::clone(self);
        blocking(move || this.placement_image(&view, &program))
            .await
            .map(drop)
            .map_err(|error| Error { message: format!("placement: {}", error.message), ..error })
    }

    /// `text` itself, or a path of the capsule whose UUID `text` is.
    pub(crate) async fn locate(self: &Arc<Self>, context: &Context, text: &str) -> Result<String> {
        let Some(id) = Uuid::try_parse(text).ok().filter(|_| text.contains('-')) else {
            return Ok(text.to_owned());
        };
        let paths = self.paths_of(context, id).await?;
        Ok(paths.into_iter().next().unwrap_or_else(|| text.to_owned()))
    }

    /// The paths of a capsule that the caller may read.
    pub(crate) async fn paths_of(
        self: &Arc<Self>,
        context: &Context,
        id: Uuid,
    ) -> Result<Vec<String>> {
        self.catch_up(context.read).await?;
        let paths = self
            .look(Freshness::Local, move |this, _| Ok(this.catalog.index().paths_of(id)))
            .await?;
        let shown = paths
            .iter()
            .filter(|path| !path::is_reserved(path) && access::may(context, "get", path));
        Ok(shown.map(ToString::to_string).collect())
    }
}

impl Pinning<'_> {
    async fn add(&mut self, mut transform: Transform) -> Result<()> {
        let name = transform.name.clone();
        let named = |error: Error| Error {
            message: format!("transform {name}: {}", error.message),
            ..error
        };
        let record = self.record(&transform).await.map_err(named)?;
        let hold = self.capsules.store.ledger.hold(&record.links);
        let module = self.capsules.module(&self.keys, &record.links).await.map_err(named)?;
        let (hash, module) = blocking(move || Ok((sha256(&module), module))).await?;
        // The compiler refuses a module that has another hash than the author wrote.
        transform.verification.sha256.get_or_insert(hash).make_ascii_lowercase();
        match transform.publisher(&self.trusted)? {
            Some(publisher) => self.rule.publishers.push(publisher.to_string()),
            None if self.rule.policy.require_signature => {
                return Err(named(Error::denied(
                    "has no signature, and the policy demands one; `althing sign` makes one",
                )));
            }
            None => {}
        }
        let path = self.rule.image(&transform);
        self.change =
            mem::take(&mut self.change).put(&path, record.seal(&self.keys, &path)?).holding(hold);
        self.modules.insert(transform.image.clone(), module);
        self.rule.policy.transform.push(transform);
        Ok(())
    }

    /// The record of the module that `transform` names.
    async fn record(&mut self, transform: &Transform) -> Result<Record> {
        let Self { capsules, context, .. } = *self;
        let image = &transform.image;
        if let Some(upload) = self.uploads.get(image) {
            let id = UploadId::new(context, IMAGES, upload)?;
            let received = capsules.uploads.finish(&id, capsules.uploads.offset(&id)).await?;
            self.change = mem::take(&mut self.change).holding(Arc::clone(&received.content.hold));
            return Ok(received.record(Attributes::default()));
        }
        // A policy that was read from the realm and edited still names its pinned modules by their hashes.
        let found = match (
            capsules.current(&self.rule.image(transform).into()).await?,
            image.strip_prefix("capsule://"),
        ) {
            (Some(pinned), _) => pinned,
            (None, Some(place)) => {
                capsules.open(context, &capsules.locate(context, place).await?, true).await?
            }
            (None, None) => {
                return Err(Error::invalid(format!(
                    "image {image:?}: a node reads only capsule://PATH and capsule://UUID; `althing policy set` \
                     sends a file:// image"
                )));
            }
        };
        self.change = mem::take(&mut self.change).expect(&found.path, Some(found.revision));
        Ok(found.record)
    }
}

/// The change that removes the rule at `prefix` with its modules. Blocks.
pub(crate) fn removal(view: &View, prefix: &str) -> Result<Change> {
    let key = Rule::key(prefix);
    let revision = kv::get(view, &key)?.map_or(0, |stored| stored.modify);
    let mut change = Change::default().expect(&key, Some(revision)).delete(&key);
    kv::each(view, &Rule::images(prefix), None, |image, _| {
        change = mem::take(&mut change).delete(&String::from_utf8_lossy(&image));
        Ok(ControlFlow::Continue(()))
    })?;
    Ok(change)
}
