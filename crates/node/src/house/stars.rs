//! Detects grants and policies with a `*` that was probably meant as a wildcard.

use super::{Problem, Problems};
use althing_protocol::{Result, SYS, capsules::POLICIES, prefix::has_star};
use althing_realm::{Freshness, Realm, blocking, kv};
use std::ops::Bound;

pub(super) const ID: &str = "prefix-star";

/// Reports prefixes with a literal `*`. Paths are omitted, because all readers see the same status text.
pub(super) async fn problems(realm: &Realm) -> Result<Problems> {
    let (view, (table, now_us)) = (realm.view(Freshness::Local).await?, realm.grants()?);
    let found = blocking(move || {
        let held = table.subjects().flat_map(|subject| table.live_grants(subject, now_us));
        let grants = held.map(|(_, grant)| grant).chain(table.exclusive_grants(now_us));
        let of_grants = grants.filter_map(|grant| str::from_utf8(&grant.prefix).ok());
        let policies = kv::below(&view, POLICIES)?;
        let mut prefixes = of_grants.chain(policies.iter().map(|(prefix, _)| prefix.as_str()));
        // If an existing key matches the prefix, the literal `*` is intentional.
        let is_unused = |prefix: &str| {
            let page = view.scan(SYS, Bound::Unbounded, prefix.as_bytes(), 1, usize::MAX);
            page.is_ok_and(|page| page.pairs.is_empty())
        };
        Ok(prefixes.any(|prefix| has_star(prefix) && is_unused(prefix)))
    });
    let problem = found.await?.then(|| {
        let title = "A grant or a policy has a * in its prefix";
        let reason = "This star is not a wildcard, so the prefix covers nothing.";
        let remedy = "Set it again without the star. Remove the old one with `althing revoke`, \
                      `althing private open` or `althing policy rm`.";
        Problem::new(ID, title, reason, remedy).command("althing grants; althing policy list")
    });
    Ok(Problems { present: Vec::from_iter(problem), pending: Vec::new() })
}
