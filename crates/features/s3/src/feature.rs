//! S3 functionality present on every node, even those that do not serve S3.

use crate::{
    credentials,
    lifecycle::Lifecycle,
    place::Place,
    settings::{self, Settings},
};
use althing_context::{Feature, Problem, ProblemKinds, Problems, Urgency};
use futures::future::BoxFuture;
use std::sync::Arc;

/// Provides credentials, and reports lifecycles that have stopped or are unreadable.
pub struct S3(pub Arc<althing_capsules::Capsules>);

impl Feature for S3 {
    fn name(&self) -> &'static str {
        "S3 buckets"
    }

    fn operations(self: Arc<Self>) -> Vec<althing_operations::Operation> {
        credentials::operations(&self.0)
    }

    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds { ids: &["s3-*"], urgency: Urgency::Data, are_found_late: false }
    }

    fn problems(&self, _: u64) -> BoxFuture<'_, althing_protocol::Result<Problems>> {
        Box::pin(async {
            let (grants, now_us) = self.0.realm().grants()?;
            let privacy = self.0.realm().privacy()?;
            let all = settings::all(&self.0).await?;
            let shown = |bucket: &str| {
                let is_hidden = privacy.is_private(Place::of_bucket(bucket).path.as_bytes());
                if is_hidden { "a private bucket" } else { bucket }.to_owned()
            };
            let has_ended = |settings: &Settings| {
                let key = settings.lifecycle.as_ref().and_then(Lifecycle::key);
                key.is_some_and(|key| !grants.names(&key, now_us))
            };
            let mut present = Vec::new();
            if let Some((bucket, _)) = all.iter().find(|(_, it)| it.as_ref().is_ok_and(has_ended)) {
                let reason = format!(
                    "The token that set the lifecycle rules of {} is no longer valid.",
                    shown(bucket)
                );
                let remedy = "Set the rules again with a valid token, or delete them.";
                let title = "An S3 bucket's lifecycle rules have stopped running";
                present.push(Problem::new("s3-lifecycle", title, reason, remedy));
            }
            if let Some((bucket, _)) = all.iter().find(|(_, settings)| settings.is_err()) {
                let subject = format!("The S3 configuration of {}", shown(bucket));
                let remedy = "Upgrade this machine to the newest version in the house.".into();
                present.push(Problem { remedy, ..Problem::unreadable("s3-unreadable", &subject) });
            }
            Ok(Problems { present, pending: Vec::new() })
        })
    }
}
