//! From a policy as its author wrote it to a rule: each module is read, checked, compiled, and pinned.
//!
//! The rule gets its own record of each module. So a module that is later replaced or removed changes no policy.

use crate::{
    Attributes, Capsules, Change, Rule, UploadId, json,
    keys::Keys,
    operations::trust,
    path::{self, IMAGES},
    record::Record,
};
use althing_operations::Context;
use althing_protocol::{Error, PublicKey, Result};
use althing_realm::{Freshness, View, blocking, blocking_with, kv};
use althing_transforms::{Chain, Policy, Transform, Trigger, sha256};
use std::{
    collections::{BTreeMap, HashMap},
    mem,
    sync::Arc,
};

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
        let (transforms, modules) = (mem::take(&mut policy.transform), HashMap::new());
        let rule = Rule { prefix, policy, ..Rule::default() };
        let mut pinning =
            Pinning { capsules: self, context, uploads, keys, trusted, rule, change, modules };
        for transform in transforms {
            pinning.add(transform).await?;
        }
        let Pinning { mut rule, change, modules, .. } = pinning;
        let modules = Arc::new(modules);
        self.compile(rule.transforms(Trigger::OnWrite), Arc::clone(&modules)).await?;
        let on_read = self.compile(rule.transforms(Trigger::OnRead), modules).await?;
        rule.seekable = on_read.is_seekable();
        let change = change.put(&Rule::key(&rule.prefix), json::encode(&rule));
        Ok(Pinned { rule, change, on_read })
    }

    /// Refuses a program that could not decide now. The rule pins no image: the program's active image decides.
    async fn check_placement(self: &Arc<Self>, program: String) -> Result<()> {
        let view = self.realm.view(Freshness::Linearizable).await?;
        self.realm.check_switched("placement", &view).await?;
        let image = blocking_with(self, move |this| this.placement_image(&view, &program)).await;
        image.map(drop).map_err(|error| error.at("placement"))
    }
}

impl Pinning<'_> {
    async fn add(&mut self, mut transform: Transform) -> Result<()> {
        let name = transform.name.clone();
        let named = |error: Error| error.at(format_args!("transform {name}"));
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
        let pinned = capsules.fetch(Freshness::Local, &self.rule.image(transform)).await?;
        let found = match (pinned, image.strip_prefix("capsule://")) {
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
    let (key, images) = (Rule::key(prefix), Rule::images(prefix));
    let change = Change::default().expect(&key, Some(kv::revision(view, &key)?)).delete(&key);
    let names = kv::below(view, &images)?.into_iter();
    Ok(names.fold(change, |change, (name, _)| change.delete(&format!("{images}{name}"))))
}
