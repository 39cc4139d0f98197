//! Turns a policy as written into a rule: each module is read, checked, compiled and pinned.
//!
//! The rule stores its own record of each module, so replacing or deleting the source module does not affect it.

use crate::{
    Attributes, Capsules, Change, Rule, UploadId,
    inherit::Modules,
    path::{self, IMAGES, PUBLISHERS},
    record::Record,
};
use althing_operations::{
    Context,
    edit::{Edit, overtaken},
};
use althing_protocol::{Error, PublicKey, Result, prefix};
use althing_realm::{Freshness, View, blocking, blocking_with, kv};
use althing_transforms::{Chain, Policy, Transform, Trigger, sha256};
use std::{
    collections::{BTreeMap, HashMap},
    mem,
    sync::Arc,
};

/// A validated rule and the change that installs it.
pub(crate) struct Pinned {
    pub(crate) rule: Rule,
    pub(crate) change: Change,
    pub(crate) on_read: Chain,
    pub(crate) notes: Vec<String>,
}

impl Capsules {
    /// Applies `edit` to the policy of `prefix`, and pins its modules. `uploads` maps each `file://` image to its upload name.
    pub(crate) async fn pin(
        self: &Arc<Self>,
        context: &Context,
        prefix: &str,
        edit: Edit<Policy>,
        uploads: &BTreeMap<String, String>,
    ) -> Result<Pinned> {
        let prefix = path::prefix(&prefix::read(prefix)?)?;
        path::check_is_free(&prefix)?;
        let (_, keys) = self.keyring.provide().await?;
        let read = move |_: &Self, view: &View| {
            let above = Rule::above(view, &prefix)?;
            // The inherited fields must still be those of the rule above.
            let key = Rule::key(&above.prefix);
            let change = removal(view, &prefix)?.expect(&key, Some(kv::revision(view, &key)?));
            Ok((Rule::edited(view, &prefix, &edit)?, above, change, trusted_keys(view)?))
        };
        let (mut rule, above, mut change, trusted) =
            self.inspect(Freshness::Linearizable, read).await?;
        if let Some(placement) = &rule.policy.placement {
            self.check_placement(placement.program.clone()).await?;
        }
        let transforms = mem::take(&mut rule.policy.transform);
        rule.publishers.clear();
        let mut modules = HashMap::new();
        let mut records = Modules::new();
        for mut transform in transforms {
            let named = |error: Error| error.at(format_args!("transform {}", transform.name));
            let (record, guard) = self
                .find_module(context, [&rule, &above], &transform, uploads)
                .await
                .map_err(named)?;
            let hold = self.store.ledger.hold(&record.links);
            let module = self.chains.module(&keys, &record.links).await.map_err(named)?;
            let (hash, module) = blocking(move || Ok((sha256(&module), module))).await?;
            // The compiler rejects a module whose hash differs from the one in the policy.
            transform.verification.sha256.get_or_insert(hash).make_ascii_lowercase();
            let publisher = transform.publisher(&trusted)?;
            if publisher.is_none() && rule.policy.require_signature {
                let unsigned =
                    "has no signature, but the policy requires one; `althing sign` makes one";
                return Err(named(Error::denied(unsigned)));
            }
            let path = rule.image(&transform);
            change = change.and(guard).put(&path, record.seal(&keys, &path)?).holding(hold);
            modules.insert(transform.image.clone(), module);
            records.extend(transform.verification.sha256.clone().map(|hash| (hash, record)));
            rule.publishers.extend(publisher.map(|key| key.to_string()));
            rule.policy.transform.push(transform);
        }
        let modules = Arc::new(modules);
        let on_write =
            self.chains.compile(rule.transforms(Trigger::OnWrite), Arc::clone(&modules)).await?;
        let on_read = self.chains.compile(rule.transforms(Trigger::OnRead), modules).await?;
        rule.seekable = on_read.is_seekable();
        let notes = on_write.unused_args().chain(on_read.unused_args()).collect();
        let below = self.hand_down(&keys, &rule.prefix, &rule, &records).await?;
        let change = change.put(&Rule::key(&rule.prefix), rule.encode()).and(below);
        Ok(Pinned { rule, change, on_read, notes })
    }

    /// Checks that the placement program can run. Its image is not pinned: the active one is always used.
    async fn check_placement(self: &Arc<Self>, program: String) -> Result<()> {
        let view = self.realm.view(Freshness::Linearizable).await?;
        let image =
            blocking_with(self, move |this| this.decisions.placement_image(&view, &program)).await;
        image.map(drop).map_err(|error| error.at("placement"))
    }

    /// Returns the record of `transform`'s module and a change that protects its chunks from deletion.
    async fn find_module(
        self: &Arc<Self>,
        context: &Context,
        rules: [&Rule; 2],
        transform: &Transform,
        uploads: &BTreeMap<String, String>,
    ) -> Result<(Record, Change)> {
        let image = &transform.image;
        if let Some(upload) = uploads.get(image) {
            let id = UploadId::new(context, IMAGES, upload)?;
            let received = self.uploads.finish(&id, self.uploads.offset(&id)).await?;
            let record = received.record(Attributes::default());
            return Ok((record, Change::default().holding(received.content.hold)));
        }
        // An edited copy of a stored policy, and one that inherits, refer to pinned modules by hash.
        let mut pinned = None;
        for rule in rules {
            pinned =
                pinned.or(self.records.fetch(Freshness::Local, &rule.image(transform)).await?);
        }
        let found = match (pinned, image.strip_prefix("capsule://")) {
            (Some(pinned), _) => pinned,
            (None, Some(place)) => {
                self.open(context, &self.locate(context, place).await?, true).await?
            }
            (None, None) => {
                return Err(Error::invalid(format!(
                    "image {image:?}: a node reads only capsule://PATH and capsule://UUID; `althing policy set` \
                     can upload a file:// image for you"
                )));
            }
        };
        Ok((found.record, Change::default().expect(&found.path, Some(found.revision))))
    }

    /// Like [`Self::find_module`], for the module that is pinned at `path`.
    pub(crate) async fn pinned_module(self: &Arc<Self>, path: &str) -> Result<(Record, Change)> {
        let found = self.records.fetch(Freshness::Local, path).await?;
        let found = found.ok_or_else(|| overtaken("policy"))?;
        Ok((found.record, Change::default().expect(&found.path, Some(found.revision))))
    }
}

/// The keys of the trusted publishers. Blocks.
pub(crate) fn trusted_keys(view: &View) -> Result<Vec<PublicKey>> {
    Ok(kv::below(view, PUBLISHERS)?.iter().filter_map(|(key, _)| key.parse().ok()).collect())
}

/// Builds a change that removes the rule at `prefix` and its modules. Blocks.
pub(crate) fn removal(view: &View, prefix: &str) -> Result<Change> {
    let key = Rule::key(prefix);
    let images = Rule::images(prefix);
    let change = Change::default().expect(&key, Some(kv::revision(view, &key)?)).delete(&key);
    let names = kv::below(view, &images)?.into_iter();
    Ok(names.fold(change, |change, (name, _)| change.delete(&format!("{images}{name}"))))
}
