//! The part of S3 that each node has, also one that does not serve S3.

use crate::{credentials, lifecycle::Lifecycle, place::Place, settings};
use althing_context::{Feature, Need, NeedKinds, Needs, Urgency};
use althing_realm::access::is_private;
use futures::future::BoxFuture;
use std::sync::Arc;

/// Offers credentials, and tells of lifecycles that have stopped.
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
            let stopped = settings::all(&self.0).await?.into_iter().find(|(_, settings)| {
                let key = settings.lifecycle.as_ref().and_then(Lifecycle::key);
                key.is_some_and(|key| !grants.names(&key, now_us))
            });
            let need = stopped.map(|(bucket, _)| {
                let path = Place::of_bucket(&bucket).path;
                let is_hidden = is_private(&grants, path.as_bytes(), now_us);
                let bucket = if is_hidden { "a private bucket" } else { &bucket };
                let reason = format!("The token that put the rules of {bucket} has ended.");
                let remedy = "Put the lifecycle again with a valid token, or delete it.";
                Need::new("s3-lifecycle", "Nothing expires in an S3 bucket", reason, remedy)
            });
            Ok(Needs { present: Vec::from_iter(need), pending: Vec::new() })
        })
    }
}
