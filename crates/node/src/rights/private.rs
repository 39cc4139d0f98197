//! Makes folders private, and opens them again.

use super::{Change, Changed, Rights, RightsManager, need_to_plan};
use althing_capsules::{api::Spelling, need, path::composed, reservation};
use althing_media::CompanionNames;
use althing_operations::{
    Context, Nothing,
    presets::ReadyMade,
    shown::{preview, printable, time},
    text::shell_word,
};
use althing_protocol::{
    Error, Result, SYS,
    grant::{NOBODY, OPENED, PAST},
    is_prefix, prefix, sys,
    v1::Grant,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// A folder and its new holders.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "PrivateAddInput")]
pub struct HoldersInput {
    /// The folder.
    pub path: String,
    /// Each is `key:HEX` or `role:NAME`. A holder may read and change all files, also in the trash.
    pub holders: Vec<String>,
    /// Return the instructions for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

/// A folder and one of its holders.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "PrivateRemoveInput")]
pub struct HolderInput {
    /// The folder.
    pub path: String,
    /// `key:HEX` or `role:NAME`.
    pub holder: String,
    /// Return the instructions for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

/// A private folder.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "PrivateOpenInput")]
pub struct OpenInput {
    /// The folder.
    pub path: String,
    /// Return the instructions for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

/// Grants that are about to be revoked.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "PrivateKeepInput")]
pub struct KeepInput {
    /// Their ids.
    pub grants: Vec<u64>,
    /// Return the instructions for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

/// A folder whose privacy has changed.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct FolderChanged {
    /// Its path, as the grants spell it.
    pub path: String,
    /// What was done.
    #[serde(flatten)]
    pub changed: Changed,
}

/// The private folders.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PrivateList {
    /// The folders, by path.
    pub folders: Vec<PrivateShown>,
}

/// A path that exclusive grants reserve.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PrivateShown {
    /// The path.
    pub path: String,
    /// What is reserved there, each like `sys/get|list`.
    pub closed: BTreeSet<String>,
    /// The subjects of the grants for this path.
    pub holders: BTreeSet<String>,
    /// When the last exclusive grant expires, in microseconds since the Unix epoch. Null: never.
    pub opens_us: Option<u64>,
}

impl RightsManager {
    pub(super) async fn list_private(
        self: Arc<Self>,
        context: Context,
        _: Nothing,
    ) -> Result<PrivateList> {
        let realm = Arc::clone(self.realm());
        let read = self.tokens.node.read(context.read, move |view| realm.grant_list(view));
        Ok(PrivateList { folders: private_folders(&read.await?, self.realm().log_time_us()) })
    }

    pub(super) async fn add_holders(
        self: Arc<Self>,
        context: Context,
        HoldersInput { path, holders, sign }: HoldersInput,
    ) -> Result<FolderChanged> {
        let rights = self.rights(&context).await?;
        let Spelling { path, twins } = self.spelling(&context, folder(&path)?).await?;
        if holders.is_empty() {
            return Err(Error::invalid(format!("{path}: needs a holder; name at least one")));
        }
        self.check_has_no_companions(&context, &path).await?;
        rights.check_no_holder_returns(&path, &holders)?;
        let mut change = Change::default();
        change.notes.push(format!("{path} is private, until: {}", opener(&path)));
        for spelling in twins.iter().chain([&path]) {
            change.in_turn(rights.closing(spelling, &holders)?.iter().map(sys::grant));
        }
        for role in BTreeSet::from_iter(holders.iter().filter_map(|it| it.strip_prefix("role:"))) {
            change.add(ReadyMade::named(role).and_then(|role| rights.preset_due(role)));
            if !rights.has_members(role) {
                let note = format!("role {role} has no member yet: althing role add {role} NAME");
                change.notes.push(note);
            }
        }
        Ok(FolderChanged { path, changed: change.conclude(&context, sign).await? })
    }

    pub(super) async fn remove_holder(
        self: Arc<Self>,
        context: Context,
        HolderInput { path, holder, sign }: HolderInput,
    ) -> Result<FolderChanged> {
        let rights = self.rights(&context).await?;
        let path = self.spelling(&context, folder(&path)?).await?.path;
        // A holder has the folder's twins too.
        let is_within = |grant: &Grant| {
            let prefix = String::from_utf8_lossy(&grant.prefix);
            is_prefix(composed(&path).as_bytes(), composed(&prefix).as_bytes())
        };
        let own = rights.granted_to(holder.clone());
        let within = own.filter(|(_, grant)| !grant.is_reservation() && is_within(grant));
        let ids = Vec::from_iter(within.map(|(id, _)| *id));
        if ids.is_empty() {
            return Err(Error::not_found(format!(
                "{holder}: has no grant of its own for {path}; if `althing access {}` names a role, use `althing role \
                 remove`",
                shell_word(&path)
            )));
        }
        let mut change = Change::default();
        change.together(rights.reserving(&ids));
        change.together(ids.iter().copied().map(sys::revoke));
        change.notes = rights.notes_on_folders(&ids, true);
        Ok(FolderChanged { path, changed: change.conclude(&context, sign).await? })
    }

    pub(super) async fn open_folder(
        self: Arc<Self>,
        context: Context,
        OpenInput { path, sign }: OpenInput,
    ) -> Result<FolderChanged> {
        let rights = self.rights(&context).await?;
        // Otherwise the folder would be marked as opened, and stay closed.
        context.allow(&need_to_plan("revoke", sign)).await?;
        let typed = self.spelling(&context, path).await?.path;
        let closing = rights.exclusive_at(&typed)?;
        let Some((_, first)) = closing.first() else {
            return Err(Error::not_found(format!(
                "path {typed:?}: is not a private folder; `althing private list` shows them"
            )));
        };
        let path = String::from_utf8_lossy(&first.prefix).into_owned();
        let successors = successors(closing.iter().map(|(_, grant)| grant));
        let revocations = closing.iter().map(|(id, _)| sys::revoke(*id));
        let mut change = Change::default();
        change.together(successors.iter().map(sys::grant));
        change.together(revocations);
        change.notes.push(format!(
            "{path} is open; its trash and its earlier values stay hidden from new readers, but not from a later holder"
        ));
        Ok(FolderChanged { path, changed: change.conclude(&context, sign).await? })
    }

    pub(super) async fn keep_private(
        self: Arc<Self>,
        context: Context,
        KeepInput { grants, sign }: KeepInput,
    ) -> Result<Changed> {
        let rights = self.rights(&context).await?;
        let mut change = Change::default();
        change.together(rights.reserving(&grants));
        change.notes = rights.notes_on_folders(&grants, true);
        change.conclude(&context, sign).await
    }

    /// A key that is no file's path has one spelling.
    async fn spelling(&self, context: &Context, path: String) -> Result<Spelling> {
        if !path.starts_with('/') {
            return Ok(Spelling { path, twins: Vec::new() });
        }
        self.tokens.capsules.spelling_for_grant(context, &path).await
    }

    /// Refuses to make a single photo private while other files would give it away.
    async fn check_has_no_companions(&self, context: &Context, path: &str) -> Result<()> {
        let Some(names) = CompanionNames::of(path) else { return Ok(()) };
        for prefix in names.prefixes() {
            let files = self
                .tokens
                .capsules
                .search(move |it, view| it.paths_starting_with(view, &prefix))
                .await?;
            let is_readable = |file: &&String| context.may(&need("get", file));
            if let Some(file) = files.iter().filter(is_readable).find(|it| names.contains(it)) {
                return Err(Error::conflict(format!(
                    "file {path} was not made private, because {} would stay readable and give it away; move the \
                     photo into a private folder, which takes its companions along: althing file mv {} FOLDER/",
                    printable(file),
                    shell_word(path)
                )));
            }
        }
        Ok(())
    }
}

impl Rights {
    /// The grants that are lacking for `path` to be the private folder of `holders`. The reservation comes last, so that
    /// the folder does not close if a holder is refused.
    fn closing(&self, path: &str, holders: &[String]) -> Result<Vec<Grant>> {
        let reservation = reservation(path);
        let mut grants = Vec::new();
        for holder in holders {
            grants.push(Grant {
                subject: holder.clone(),
                method: format!("{}|{PAST}", reservation.method),
                exclusive: false,
                expires_us: self.end_of_holder(holder)?,
                ..reservation.clone()
            });
        }
        grants.push(reservation);
        grants.retain(|new| self.grants.iter().all(|(_, present)| present != new));
        Ok(grants)
    }

    /// Refuses to close an opened folder for `holders` while others would still get in, as they did before it was opened.
    fn check_no_holder_returns(&self, path: &str, holders: &[String]) -> Result<()> {
        let grants = self.grants.iter().map(|(_, grant)| grant);
        let here =
            || grants.clone().filter(|it| it.prefix == path.as_bytes() && it.is_live(self.now_us));
        let is_opened = here().any(|it| it.method == OPENED) && here().all(|it| !it.exclusive);
        let others = here().filter(|it| it.subject != NOBODY && !holders.contains(&it.subject));
        let others = BTreeSet::from_iter(others.map(|grant| self.name_of(&grant.subject)));
        let Some(first) = others.first().filter(|_| is_opened) else { return Ok(()) };
        Err(Error::conflict(format!(
            "{path} was not made private, because {} would still get in; name them as holders too, or first run for \
             each: althing private remove {} {first}",
            Vec::from_iter(others.clone()).join(", "),
            shell_word(path)
        )))
    }

    /// The name of the token that `subject` is, or else the subject itself.
    fn name_of<'a>(&'a self, subject: &'a str) -> &'a str {
        let key = subject.strip_prefix("key:").and_then(|key| key.parse().ok());
        key.and_then(|key| self.table.token_name(&key)).unwrap_or(subject)
    }

    /// When a new grant for `holder` must expire, or 0. A token lives as long as its last grant, so that must not be later
    /// than the others.
    fn end_of_holder(&self, holder: &str) -> Result<u64> {
        let Some(key) = holder.strip_prefix("key:") else { return Ok(0) };
        let key = key.parse()?;
        let name = self.table.token_name(&key);
        match name.zip(self.table.ends_us(&key)) {
            Some((name, ends_us)) if !self.table.names(&key, self.now_us) => {
                Err(Error::conflict(format!(
                    "token {name}: expired at {}; revoke it and make a new one, or bring it back with a grant that has \
                     --expires",
                    time(ends_us)
                )))
            }
            token => Ok(token.map_or(0, |(_, ends_us)| ends_us)),
        }
    }

    /// The unexpired exclusive grants for the path `typed`, with or without its slashes.
    fn exclusive_at(&self, typed: &str) -> Result<Vec<&(u64, Grant)>> {
        // Opening a path that was stored with a `*` must not open its parent folder.
        let is_stored = self.grants.iter().any(|(_, grant)| grant.prefix == typed.as_bytes());
        let meant = if is_stored { typed.to_owned() } else { prefix::read(typed)? };
        let closes = |grant: &Grant| {
            grant.exclusive
                && grant.is_live(self.now_us)
                && !is_of_realm(&grant.prefix)
                && String::from_utf8_lossy(&grant.prefix).trim_matches('/')
                    == meant.trim_matches('/')
        };
        Ok(self.grants.iter().filter(|(_, grant)| closes(grant)).collect())
    }
}

/// What replaces the `exclusive` grants of a folder: plain ones for its holders, and marks that hide its past.
fn successors<'a>(exclusive: impl Iterator<Item = &'a Grant>) -> Vec<Grant> {
    let mut grants = Vec::new();
    for grant in exclusive {
        let plain = Grant { exclusive: false, ..grant.clone() };
        let mark =
            Grant { subject: NOBODY.into(), method: OPENED.into(), expires_us: 0, ..plain.clone() };
        let hid_something =
            grant.program != SYS || grant.is_for(SYS, "get") || grant.is_for(SYS, "list");
        if hid_something && !grants.contains(&mark) {
            grants.push(mark);
        }
        grants.extend((!grant.is_reservation()).then_some(plain));
    }
    grants
}

fn private_folders(grants: &[(u64, Grant)], now_us: u64) -> Vec<PrivateShown> {
    let mut by_path: BTreeMap<&[u8], Vec<&Grant>> = BTreeMap::new();
    for (_, grant) in grants {
        if grant.is_live(now_us) && !is_of_realm(&grant.prefix) {
            let bare = grant.prefix.strip_suffix(b"/").filter(|bare| !bare.is_empty());
            by_path.entry(bare.unwrap_or(&grant.prefix)).or_default().push(grant);
        }
    }
    let show = |(path, grants): (&[u8], Vec<&Grant>)| {
        let closing = || grants.iter().filter(|grant| grant.exclusive);
        let last_us = closing().map(|grant| grant.expires_us).max()?;
        let holders = grants.iter().map(|grant| grant.subject.clone());
        Some(PrivateShown {
            path: preview(path, usize::MAX),
            closed: closing().map(|it| format!("{}/{}", it.program, it.method)).collect(),
            holders: holders.filter(|subject| subject != NOBODY).collect(),
            opens_us: closing().all(|grant| grant.expires_us > 0).then_some(last_us),
        })
    };
    by_path.into_iter().filter_map(show).collect()
}

/// Normalises and validates a folder's path. A malformed prefix would match no files and protect nothing.
fn folder(typed: &str) -> Result<String> {
    let path = format!("/{}", prefix::read(typed)?.trim_matches('/'));
    let is_odd = |name: &str| ["", ".", ".."].contains(&name);
    if path.split('/').skip(1).any(is_odd) || is_of_realm(path.as_bytes()) {
        return Err(Error::invalid(format!(
            "path {typed:?}: cannot be private; name one folder, like /home/ann"
        )));
    }
    Ok(path)
}

/// Whether the realm reserves `path` for its settings or its own actors.
pub fn is_of_realm(path: &[u8]) -> bool {
    is_prefix(b".althing", path.strip_prefix(b"/").unwrap_or(path))
}

/// The command that opens the private folder `path`.
pub fn opener(path: &str) -> String {
    format!("althing private open {}", shell_word(path))
}
