//! Checks where a file is to be written, and finds the settings of that place.

use crate::{
    Announced, Capsules, Change, FilePath, Rule, Versioning,
    access::{self, PUT_RAW, need},
    maintenance::{Rooms, passed_over},
    mount, path,
    record::{Details, Record},
    records::Records,
    spelling,
};
use althing_chunks::chunk::Packing;
use althing_keys::Keys;
use althing_operations::Context;
use althing_protocol::{Error, PublicKey, Result};
use althing_realm::{Freshness, View};
use althing_transforms::Trigger;
use futures::FutureExt;
use std::sync::Arc;

/// An authorised write destination and its policy.
#[derive(Clone)]
pub(crate) struct Target {
    pub(crate) path: FilePath,
    pub(crate) keys: Arc<Keys>,
    pub(crate) rule: Rule,
    /// Whether the bytes have passed the `on-write` transforms already.
    pub(crate) is_raw: bool,
    pub(crate) is_mounted: bool,
    pub(crate) announced: Announced,
    pub(crate) versioning: Option<Versioning>,
    pub(crate) rooms: Arc<Rooms>,
}

impl Target {
    pub(crate) fn packing(&self) -> Packing {
        Packing::of(&self.rule.policy)
    }

    pub(crate) fn transforms(&self) -> bool {
        !self.is_raw && self.rule.has(Trigger::OnWrite)
    }

    /// Builds a change that stores `record` as the path's new version.
    pub(crate) fn write(&self, record: &Record) -> Result<Change> {
        let path = &self.path;
        path::check_is_for_capsules(path)?;
        if path.is_folder_marker() && record.size() > 0 {
            return Err(Error::invalid(format!(
                "path {path}: ends with a slash, like a folder; add the name of the file"
            )));
        }
        let version_id = self.versioning.map(Versioning::new_id).unwrap_or_default();
        let details = Details { version_id, origin: None, ..record.details.clone() };
        let record = Record { links: record.links.clone(), details };
        let mut change = Change::default().put(path, record.seal(&self.keys, path)?);
        change.version_id = version_id;
        change.target = Some(Box::new(self.clone()));
        Ok(change)
    }
}

/// A fresh state in which one caller's writes are planned.
pub(crate) struct Site {
    pub(crate) records: Arc<Records>,
    pub(crate) view: View,
    keys: Arc<Keys>,
    rooms: Arc<Rooms>,
    writer: PublicKey,
}

impl Site {
    /// The caller's grants are not checked. Blocks.
    pub(crate) fn target(&self, path: FilePath, is_raw: bool) -> Result<Target> {
        let Self { records, view, keys, rooms, writer } = self;
        mount::check_is_writable(view, &path)?;
        spelling::check_file(records, view, &path)?;
        spelling::check_is_meant(&records.realm, view, writer, &path)?;
        let target = Target {
            keys: Arc::clone(keys),
            rule: Rule::of(view, &path)?,
            is_raw,
            is_mounted: mount::is_mounted(view, &path)?,
            announced: Announced::default(),
            versioning: Versioning::of(view, &path)?,
            rooms: Arc::clone(rooms),
            path,
        };
        if target.transforms() {
            target.rule.check_trust(view)?;
        }
        Ok(target)
    }
}

impl Capsules {
    /// Runs `plan` on a blocking thread. Chunks must be held only afterwards.
    pub(crate) async fn at_site<T: Send + 'static>(
        &self,
        context: &Context,
        plan: impl FnOnce(Site) -> Result<T> + Clone + Send + 'static,
    ) -> Result<T> {
        let store = Arc::clone(&self.store);
        let records = Arc::clone(&self.records);
        let writer = context.caller.key;
        let find = move |view: View, keys| {
            store.check_is_known()?;
            let is_passed_over = passed_over::is_behind(&view, records.realm.me(), &store.ledger)?;
            let rooms = Arc::new(records.rooms(&view)?);
            Ok((plan(Site { records, view, keys, rooms, writer })?, is_passed_over))
        };
        let (planned, is_passed_over) = self.keyring.provide_to(find).await?;
        if is_passed_over {
            passed_over::come_back(&self.records, &self.store.ledger).boxed().await?;
        }
        Ok(planned)
    }

    pub(crate) async fn target(
        &self,
        context: &Context,
        path: &str,
        is_raw: bool,
    ) -> Result<Target> {
        let path = FilePath::parse(path)?;
        access::allow_preparing(&self.realm, context, "put", &path).await?;
        let target = self.at_site(context, move |site| site.target(path, is_raw)).await?;
        if is_raw && target.rule.has(Trigger::OnWrite) {
            context.allow(&need(PUT_RAW, &target.path)).await?;
        }
        Ok(target)
    }

    /// Checks that the caller may write `path`, and prepares for [`Records::predecessor`].
    pub(crate) async fn admit_write(&self, context: &Context, path: &str) -> Result<()> {
        access::allow_preparing(&self.realm, context, "put", path).await?;
        if self.records.deletions.at(path).is_some() {
            self.records.catch_up(Freshness::Local).boxed().await?;
        }
        Ok(())
    }
}
