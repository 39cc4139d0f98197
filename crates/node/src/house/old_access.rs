//! Reminds the owner that a restore or a recovery may have undone revocations.

use super::{Problem, Problems};
use crate::restore::access::RestoredAccess;
use althing_context::LastRecovery;
use althing_protocol::Result;
use althing_realm::{Freshness, Realm, blocking, kv};

pub(super) const ID: &str = "access-restored";
/// Writing this key dismisses the reminder until the next recovery.
const REVIEWED: &str = "/.althing/access-reviewed";

pub(super) async fn problems(realm: &Realm) -> Result<Problems> {
    let view = realm.view(Freshness::Local).await?;
    let (grants, _) = realm.grants()?;
    let is_due = blocking(move || {
        let is_unreviewed = LastRecovery::read(&view)?.follows(kv::revision(&view, REVIEWED)?);
        Ok(is_unreviewed && !RestoredAccess::of(&view, &grants)?.is_empty())
    });
    let problem = is_due.await?.then(|| {
        let title = "Revoked people and links may have access again";
        let reason = "The house was restored to an earlier state, which lacks what was revoked or hidden later.";
        let remedy = "Check the people, links, webhooks and hidden files. Then dismiss this with the command.";
        Problem::new(ID, title, reason, remedy).command(format!("althing kv put {REVIEWED} yes"))
    });
    Ok(Problems { present: Vec::from_iter(problem), pending: Vec::new() })
}
