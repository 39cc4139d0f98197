//! Creates, lists and revokes links.

use super::{
    Link, Positions, SHARE,
    item::Item,
    links::{State, common_folder},
    mounted::unless_broken,
    record::{Edit, LinkRecord, Terms},
};
use crate::{
    Capsules, FolderPath,
    access::{may, need},
    api::{NewLink, ShareCreateInput, ShareListInput, ShareRevokeInput, SharedLink, SharedLinks},
    limits::{LINK_BYTES_MAX, LINKS_EACH_MAX},
    path,
};
use althing_operations::{Context, Nothing};
use althing_protocol::{AccessToken, Error, PublicKey, Result};
use althing_realm::{Freshness, access::ReadCheck};
use std::{collections::BTreeSet, sync::Arc};

pub(crate) async fn create(
    capsules: Arc<Capsules>,
    context: Context,
    input: ShareCreateInput,
) -> Result<NewLink> {
    let folder = FolderPath::new(&input.folder);
    let selection = Link::new(&folder, input.paths.as_deref())?;
    for path in selection.paths() {
        context.allow(&need("get", path)).await?;
    }
    let token = AccessToken::new(&rand::random(), capsules.realm.id(), Vec::new());
    let key = AccessToken::key_of(token.secret()).public();
    let decide = move |state: &State<'_>| {
        let items = selection.paths().into_iter().map(|it| state.share(&context, it, &input));
        let items = items.collect::<Result<_>>()?;
        let end_us = |seconds| state.now_us + u64::from(seconds) * 1_000_000;
        let terms = Terms {
            creator: context.caller.key.to_string(),
            selected_in: input.paths.is_some().then(|| common_folder(&[&folder]).to_owned()),
            positions: input.positions,
            ends_us: input.ttl_seconds.map_or(0, end_us),
        };
        state.check_count(&terms.creator)?;
        let link = LinkRecord { items, terms: Some(terms), ..LinkRecord::default() };
        // A move adds each item a second time, with two paths.
        if link.bytes() > LINK_BYTES_MAX / 4 {
            return Err(Error::invalid(
                "link: its paths are too long together; choose fewer files, or share a whole folder",
            ));
        }
        Ok(Edit::Write(link))
    };
    capsules.edit_link(key, decide).await?;
    Ok(NewLink { id: id_of(&key), token: token.secret().into() })
}

fn is_made_by(link: &LinkRecord, creator: PublicKey) -> bool {
    link.terms.as_ref().is_some_and(|it| it.creator == creator.to_string())
}

async fn links_of(capsules: &Arc<Capsules>, creator: PublicKey) -> Result<Vec<PublicKey>> {
    let records =
        capsules.inspect(Freshness::Linearizable, |this, view| this.link_records(view)).await?;
    let own = records.by_key.iter().filter(|(_, link)| is_made_by(link, creator));
    Ok(own.map(|(key, _)| *key).collect())
}

fn described(link: &PublicKey) -> String {
    format!("the link {}", id_of(link))
}

/// Names the links of `creator`.
pub(crate) async fn estate(capsules: Arc<Capsules>, creator: PublicKey) -> Result<Vec<String>> {
    Ok(links_of(&capsules, creator).await?.iter().map(described).collect())
}

/// Makes `to` the creator of the links of `from`. Returns the name of each.
pub(crate) async fn hand_over(
    capsules: Arc<Capsules>,
    from: PublicKey,
    to: PublicKey,
) -> Result<Vec<Result<String>>> {
    let mut moved = Vec::new();
    for key in links_of(&capsules, from).await? {
        let decide = move |state: &State<'_>| {
            let Some(link) = state.records.by_key.get(&key).filter(|link| is_made_by(link, from))
            else {
                return Ok(Edit::Keep);
            };
            let terms = link.terms.clone().map(|terms| Terms { creator: to.to_string(), ..terms });
            Ok(Edit::Write(LinkRecord { terms, ..link.clone() }))
        };
        moved.push(capsules.edit_link(key, decide).await.map(|()| described(&key)));
    }
    Ok(moved)
}

pub(crate) async fn list(
    capsules: Arc<Capsules>,
    context: Context,
    input: ShareListInput,
) -> Result<SharedLinks> {
    let listing = capsules.inspect(context.read, move |this, view| {
        let state = State::of(this, view)?;
        let mut links = Vec::new();
        if state.is_link(&context.caller.key) {
            return Ok(SharedLinks { links });
        }
        let folder = FolderPath::new(&input.path);
        let check = ReadCheck::of_list(&this.realm, &context, &*folder)?;
        for key in state.keys() {
            links.extend(state.describe(&key, &context, &check, &folder)?);
        }
        links.sort_by(|a, b| a.paths.first().cmp(&b.paths.first()));
        Ok(SharedLinks { links })
    });
    listing.await
}

pub(crate) async fn revoke(
    capsules: Arc<Capsules>,
    context: Context,
    ShareRevokeInput { id }: ShareRevokeInput,
) -> Result<Nothing> {
    let key = capsules.inspect(Freshness::Linearizable, move |this, view| {
        let state = State::of(this, view)?;
        let key = state.keys().into_iter().find(|key| id_of(key) == id);
        let terms = key.and_then(|key| state.terms(&key));
        if !may_revoke(&context, terms) {
            return Err(Error::denied(
                "link: is not yours, and the caller lacks a grant for sys/revoke; ask its creator or an owner",
            ));
        }
        key.filter(|_| terms.is_some()).ok_or_else(|| {
            Error::not_found(
                "link: does not exist; `althing share list` shows the ids, and `althing token revoke` ends a \
                 guest token",
            )
        })
    });
    let key = key.await?;
    capsules.edit_link(key, move |state| Ok(state.revocation(&key))).await?;
    Ok(Nothing {})
}

fn id_of(key: &PublicKey) -> String {
    key.to_string().chars().take(12).collect()
}

fn may_revoke(context: &Context, terms: Option<&Terms>) -> bool {
    terms.is_some_and(|terms| terms.creator == context.caller.key.to_string())
        || may(context, "revoke", "")
}

/// What a link showed before it ended.
#[derive(Default)]
struct Former {
    paths: BTreeSet<String>,
    needs_permission: bool,
}

impl State<'_> {
    /// Checks that the caller may share `path`, and identifies what is there.
    fn share(&self, context: &Context, path: &str, input: &ShareCreateInput) -> Result<Item> {
        // The authority also applies the limits of extensions, which the table does not know.
        let is_admitted = may(context, SHARE, path) || may(context, "grant", "");
        if !is_admitted || !self.may_share(&context.caller.key, path) {
            return Err(Error::denied(format!(
                "{path}: you may not share it; ask an owner to run `althing share allow NAME FOLDER`"
            )));
        }
        if input.positions && !self.sees_positions(&context.caller.key, path) {
            return Err(Error::denied(format!(
                "{path}: its positions are hidden from you; share it without them"
            )));
        }
        path::check_is_free(path)?;
        if path == "/" {
            return Err(Error::invalid("folder /: also holds the settings; share a folder in it"));
        }
        if self.covers_snapshots(path)? {
            return Err(Error::invalid(format!(
                "{path}: a link cannot show snapshots, or the mount that holds them; share a dataset, or \
                 a copy of the files"
            )));
        }
        // A selected file must never be taken for a folder of the same name.
        if !path.ends_with('/')
            && self.id_at(path, self.index())?.is_some()
            && self.has_keys_below(path)?
        {
            return Err(Error::conflict(format!(
                "{path}: is both a file and a folder; rename one of them"
            )));
        }
        let awaited = input.paths.is_none().then(|| Item::empty_folder(path, self.index()));
        self.item_at(path)?.or(awaited).ok_or_else(|| {
            Error::not_found(format!("{path}: does not exist; `althing file list` shows the files"))
        })
    }

    fn check_count(&self, creator: &str) -> Result<()> {
        let live = self.records.by_key.iter().filter(|(key, link)| !self.is_obsolete(key, link));
        let all = live.filter_map(|(_, link)| link.terms.as_ref());
        let own = all.filter(|terms| terms.creator == creator);
        if own.count() < LINKS_EACH_MAX {
            return Ok(());
        }
        Err(Error::exhausted(format!(
            "link: you have {LINKS_EACH_MAX} already; revoke one that `althing share list` shows"
        )))
    }

    /// After a move, the record has both paths of an item, so those that still exist take precedence.
    fn former(&self, key: &PublicKey, creator: Option<PublicKey>) -> Result<Former> {
        let link = self.link(key)?;
        let mut former = Former::default();
        for item in &link.items {
            if unless_broken(self.witness(item))?.flatten().is_some() {
                former.paths.insert(item.path.clone());
                former.needs_permission |= !self.is_hidden(item)
                    && creator.is_some_and(|it| self.lacks_only_permission(&it, &item.path));
            }
        }
        if former.paths.is_empty() {
            former.paths = link.last_paths();
        }
        Ok(former)
    }

    fn lacks_only_permission(&self, creator: &PublicKey, path: &str) -> bool {
        let may = |method| self.grants.allows(creator, &need(method, path), self.now_us);
        self.grants.names(creator, self.now_us)
            && may("get")
            && may("list")
            && !self.may_share(creator, path)
    }

    /// Describes a link, if it concerns `folder`.
    fn describe(
        &self,
        key: &PublicKey,
        context: &Context,
        check: &ReadCheck,
        folder: &FolderPath,
    ) -> Result<Option<SharedLink>> {
        let terms = self.terms(key);
        let shown = self.shown(key)?;
        let mut paths = BTreeSet::new();
        for item in shown.iter().map(|shown| &shown.item) {
            if folder.contains(&item.path) {
                paths.insert(item.path.clone());
            } else if item.is_folder()
                && folder.starts_with(&item.path)
                && self.private_folder(folder) == self.private_folder(&item.path)
            {
                let is_readable = check.present(&item.path).is_some();
                paths.insert(if is_readable { item.path.clone() } else { folder.to_string() });
            }
        }
        let paths = check.filter(paths, String::clone);
        let may_revoke = may_revoke(context, terms);
        // A link that shows the caller nothing must still be within reach of whoever may revoke it.
        let is_listed = !paths.is_empty() || (may_revoke && &**folder == "/");
        let has_expired = terms.is_some_and(|terms| terms.has_expired(self.now_us));
        let ends_us = terms.map(|terms| terms.ends_us).or_else(|| self.grants.ends_us(key));
        let creator = terms.and_then(|terms| terms.creator.parse().ok());
        let mut former =
            if shown.is_empty() { self.former(key, creator)? } else { Former::default() };
        former.paths.retain(|path| check.may_get(path));
        let former_paths = check.filter(former.paths, String::clone);
        Ok((is_listed && !has_expired).then(|| SharedLink {
            id: id_of(key),
            paths,
            needs_permission: former.needs_permission && !former_paths.is_empty(),
            former_paths,
            has_ended: shown.is_empty(),
            positions: shown.iter().any(|it| Positions::of(&it.grant) == Positions::Shown),
            ends_us: ends_us.filter(|us| *us > 0),
            creator: creator.and_then(|key| self.grants.token_name(&key)).map(str::to_owned),
            creator_key: terms.filter(|_| may_revoke).map(|terms| terms.creator.clone()),
            token: self.grants.token_name(key).filter(|_| may_revoke).map(str::to_owned),
            may_revoke,
        }))
    }
}
