//! Makes a folder private, if that takes nothing from anybody.

use crate::Capsules;
use althing_operations::Context;
use althing_protocol::{PublicKey, Result, SYS, grant::NOBODY, is_prefix, sys, v1::Grant};
use althing_realm::{Freshness, View, kv};
use std::sync::Arc;

/// The folder that has each person's private folder.
pub const HOMES: &str = "/home";

/// What the holder of a private folder may do there.
pub const HOLDER_METHODS: [&str; 4] = ["get", "list", "put", "delete"];

/// The grant that makes `folder` private.
pub fn reservation(folder: &str) -> Grant {
    Grant {
        subject: NOBODY.into(),
        program: SYS.into(),
        method: HOLDER_METHODS.join("|"),
        prefix: folder.into(),
        exclusive: true,
        expires_us: 0,
    }
}

impl Capsules {
    /// Makes `folder` private for `holder`, with grants that `grantor` signs. Returns false, and changes nothing, if the
    /// folder has files or is shared with somebody else.
    pub async fn reserve_if_unused(
        self: &Arc<Self>,
        grantor: &Context,
        folder: &str,
        holder: PublicKey,
    ) -> Result<bool> {
        if !self.is_unused(folder, Some(holder)).await? {
            return Ok(false);
        }
        let (grants, _) = self.realm.grants()?;
        let held = Grant {
            subject: format!("key:{holder}"),
            exclusive: false,
            // A token lives as long as its last grant, so this one must not outlast the others.
            expires_us: grants.ends_us(&holder).unwrap_or(0),
            ..reservation(folder)
        };
        // The holder goes first, so that an interrupted call can be repeated.
        let is_new = grants.own_grants(&holder).all(|(_, grant)| *grant != held);
        let steps = is_new.then_some(held).into_iter().chain([reservation(folder)]);
        grantor.submit_each(steps.map(|grant| sys::grant(&grant)).collect()).await?;
        self.realm.view(Freshness::Linearizable).await.map(|_| true)
    }

    /// Makes `folder` a private folder, unless it is one already. Grants for the folder itself still apply. Returns false, and
    /// changes nothing, if that would hide files.
    pub async fn reserve_if_empty(
        self: &Arc<Self>,
        grantor: &Context,
        folder: &str,
    ) -> Result<bool> {
        let path = folder.to_owned();
        let look = self.inspect(Freshness::Linearizable, move |capsules, view| {
            let (grants, reservation) = (capsules.realm.grant_list(view)?, reservation(&path));
            Ok((grants.iter().any(|(_, grant)| *grant == reservation), is_empty(view, &path)?))
        });
        let (is_private, is_empty) = look.await?;
        if !is_private && is_empty {
            grantor.submit_each(vec![sys::grant(&reservation(folder))]).await?;
        }
        Ok(is_private || is_empty)
    }

    /// Whether `folder` is empty, and nobody but `holder` has a grant for it or for a path in it.
    pub async fn is_unused(
        self: &Arc<Self>,
        folder: &str,
        holder: Option<PublicKey>,
    ) -> Result<bool> {
        let folder = folder.to_owned();
        let subject = holder.map(|key| format!("key:{key}")).unwrap_or_default();
        let check = self.inspect(Freshness::Linearizable, move |capsules, view| {
            Ok(is_empty(view, &folder)?
                && !is_granted_to_others(capsules, view, &folder, &subject)?)
        });
        check.await
    }
}

/// Counts plain keys too, and those that the caller cannot see. The folder's own marker does not count.
fn is_empty(view: &View, folder: &str) -> Result<bool> {
    let marker = format!("{folder}/");
    let first = kv::first(view, &marker, format!("{marker}\0").as_bytes())?;
    Ok(first.is_none() && kv::get(view, folder)?.is_none())
}

/// Grants at or below a private folder still apply.
fn is_granted_to_others(
    capsules: &Capsules,
    view: &View,
    folder: &str,
    holder: &str,
) -> Result<bool> {
    let (with_links, now_us) = capsules.realm().grants_with_links()?;
    let is_foreign = |grant: &Grant| {
        is_prefix(folder.as_bytes(), &grant.prefix)
            && grant.is_live(now_us)
            && ![holder, NOBODY].contains(&grant.subject.as_str())
    };
    let stored = capsules.realm().grant_list(view)?;
    let links = capsules.link_keys(view)?;
    Ok(stored.iter().any(|(_, grant)| is_foreign(grant))
        || links.iter().any(|key| with_links.own_grants(key).any(|(_, grant)| is_foreign(grant))))
}
