//! The part of S3 that each node has, also one that does not serve S3.

use crate::{
    credentials,
    lifecycle::Lifecycle,
    place::Place,
    settings::{self, Settings},
};
use althing_context::{Feature, Need, NeedKinds, Needs, Urgency};
use althing_realm::access::is_private;
use futures::future::BoxFuture;
use std::sync::Arc;

/// Offers credentials, and tells of lifecycles that have stopped or cannot be read.
pub struct S3(pub Arc<althing_capsules::Capsules>);

impl Feature for S3 {
    fn name(&self) -> &'static str {
        "S3 buckets"
    }

    fn operations(self: Arc<Self>) -> Vec<althing_operations::Operation> {
        credentials::operations(&self.0)
    }

    fn need_kinds(&self) -> NeedKinds {
        NeedKinds { ids: &["s3-*"], urgency: Urgency::Data, are_found_late: false }
    }

    fn needs(&self, _: u64) -> BoxFuture<'_, althing_protocol::Result<Needs>> {
        Box::pin(async {
            let (grants, now_us) = self.0.realm().grants()?;
            let all = settings::all(&self.0).await?;
            let shown = |bucket: &str| {
                let is_hidden =
                    is_private(&grants, Place::of_bucket(bucket).path.as_bytes(), now_us);
                if is_hidden { "a private bucket" } else { bucket }.to_owned()
            };
            let has_ended = |settings: &Settings| {
                let key = settings.lifecycle.as_ref().and_then(Lifecycle::key);
                key.is_some_and(|key| !grants.names(&key, now_us))
            };
            let mut present = Vec::new();
            if let Some((bucket, _)) = all.iter().find(|(_, it)| it.as_ref().is_ok_and(has_ended)) {
                let reason =
                    format!("The token that put the rules of {} has ended.", shown(bucket));
                let remedy = "Put the lifecycle again with a valid token, or delete it.";
                let title = "Nothing expires in an S3 bucket";
                present.push(Need::new("s3-lifecycle", title, reason, remedy));
            }
            if let Some((bucket, _)) = all.iter().find(|(_, settings)| settings.is_err()) {
                let subject = format!("The S3 configuration of {}", shown(bucket));
                let remedy = "Upgrade this machine to the newest version in the house.".into();
                present.push(Need { remedy, ..Need::unreadable("s3-unreadable", &subject) });
            }
            Ok(Needs { present, pending: Vec::new() })
        })
    }
}
