//! `althing private`: manages private folders, where grants on parent folders do not apply.

mod elsewhere;
mod photo;
mod reservation;
pub(super) mod slips;

pub(super) use reservation::{keep, refuse_reservation, reserve};

use super::{
    access, doubts, grant,
    names::Names,
    rights::{self, Rights},
    token::lifetime,
};
use crate::prelude::*;
use althing_capsules::{api::Spelling, path::composed};
use althing_operations::{presets::ReadyMade, text::shell_word};
use althing_protocol::{
    Cause, SYS,
    grant::{NOBODY, OPENED, PAST},
    is_prefix, prefix, sys,
    v1::Grant,
};
use std::collections::{BTreeMap, BTreeSet};

const METHODS: &str = "get|list|put|delete";

/// Limit a folder to its holders, or open it again
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
A private folder stays closed when a holder's token ends or is revoked.

Examples:
  althing private add /home/ann ann ann-laptop
  althing private add /papers role:parents
  althing private open /papers")]
pub(crate) enum Command {
    /// Make a folder private, or add holders; lists everybody who can still read it
    Add {
        /// The folder
        path: String,
        /// A token or a key by its name, or role:NAME. A holder may read and change all files, also in the trash
        #[arg(required = true)]
        holders: Vec<String>,
    },
    /// Remove one holder from a folder; the folder stays private
    Remove {
        /// The folder
        path: String,
        /// The holder, as `althing private list` shows it
        holder: String,
    },
    /// List the private folders and their holders
    List,
    /// Let grants on parent folders apply again
    Open {
        /// The folder
        path: String,
    },
}

impl Command {
    /// The command as one would type it.
    fn line(&self) -> String {
        match self {
            Self::Add { path, holders } => {
                let holders = Vec::from_iter(holders.iter().map(|holder| shell_word(holder)));
                format!("althing private add {} {}", shell_word(path), holders.join(" "))
            }
            Self::Remove { path, holder } => {
                format!("althing private remove {} {}", shell_word(path), shell_word(holder))
            }
            Self::List => "althing private list".into(),
            Self::Open { path } => opener(path),
        }
    }
}

/// Replaces the usual advice, to grant what is missing, which here would make the caller an owner.
fn refer_to_owner(error: Error, line: &str) -> Error {
    if !error.is(Cause::MissingGrant) {
        return error;
    }
    error.reworded(format!(
        "private folders: only an owner manages them; ask an owner to run: {line}"
    ))
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    let remote = context.remote().await?;
    let line = command.line();
    let refer = |error| refer_to_owner(error, &line);
    let rights = Rights::of(&remote).await.map_err(refer)?;
    let names = Names::of(&remote).await;
    let now_us = lifetime::now_us(&remote).await;
    let (path, mut notes) = match command {
        Command::List => return list(context, &rights, &names, now_us),
        Command::Add { path, holders } => {
            let Spelling { path, twins } = grant::spelling(&remote, folder(&path)?).await?;
            photo::check_has_no_companions(&remote, &path).await?;
            // Afterwards, the caller may no longer see the files.
            let typos = super::token::guest::empty_paths(&remote, &path, None).await;
            let elsewhere = elsewhere::notes(&remote, &path, elsewhere::Hiding::InPlace).await;
            for path in twins.iter().chain([&path]) {
                add(&remote, &rights, &names, path, &holders).await.map_err(refer)?;
            }
            let mut notes = vec![format!("{path} is private, until: {}", opener(&path))];
            notes.extend(holders.iter().filter_map(|holder| doubts::of_subject(&names, holder)));
            let roles = holders.iter().filter_map(|holder| holder.strip_prefix("role:"));
            for role in ReadyMade::all().filter(|it| roles.clone().any(|name| name == it.name())) {
                notes.extend(rights::add(&remote, rights.preset_due(role)).await?);
            }
            let empty = roles.filter(|role| !rights.has_members(role));
            notes.extend(empty.map(|role| {
                format!("role {role} has no member yet: althing role add {role} NAME")
            }));
            notes.extend(doubts::of_private_readings(&path));
            notes.extend(typos);
            notes.extend(elsewhere);
            (path, notes)
        }
        Command::Remove { path, holder } => {
            let path = grant::spelling(&remote, folder(&path)?).await?.path;
            let notes = remove(&remote, &rights, &names, &path, &holder).await.map_err(refer)?;
            (path, notes)
        }
        Command::Open { path } => {
            let path = grant::spelling(&remote, path).await?.path;
            let path = open(&remote, &rights, &path, now_us).await.map_err(refer)?;
            let note = format!(
                "{path} is open; its trash and its earlier values stay hidden from new readers"
            );
            (path, vec![note])
        }
    };
    notes.push(access::readers(&remote, &names, &path).await);
    context.out.show(&json!({ "path": path, "notes": notes }), || notes.join("\n"))
}

/// Normalises and validates a folder path. A malformed prefix would match no files and protect nothing.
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
fn is_of_realm(path: &[u8]) -> bool {
    is_prefix(b".althing", path.strip_prefix(b"/").unwrap_or(path))
}

fn opener(path: &str) -> String {
    format!("althing private open {}", shell_word(path))
}

async fn add(
    remote: &Remote,
    rights: &Rights,
    names: &Names,
    path: &str,
    holders: &[String],
) -> Result<()> {
    let plain = Grant { program: SYS.into(), prefix: path.into(), ..Grant::default() };
    let mut grants = Vec::new();
    for holder in holders {
        let subject = grant::subject(names, holder)?;
        let expires_us = lifetime::of_new_right(remote, &subject).await?.unwrap_or(0);
        let method = format!("{METHODS}|{PAST}");
        grants.push(Grant { subject, method, expires_us, ..plain.clone() });
    }
    grants.push(Grant { subject: NOBODY.into(), method: METHODS.into(), exclusive: true, ..plain });
    grants.retain(|new| rights.grants.iter().all(|(_, present)| present != new));
    give(remote, &grants).await
}

async fn remove(
    remote: &Remote,
    rights: &Rights,
    names: &Names,
    path: &str,
    holder: &str,
) -> Result<Vec<String>> {
    let own = rights.granted_to(grant::subject(names, holder)?);
    // `add` also covers a folder's twins.
    let is_within = |prefix: &[u8]| {
        is_prefix(composed(path).as_bytes(), composed(&String::from_utf8_lossy(prefix)).as_bytes())
    };
    let within = own.filter(|(_, it)| !it.is_reservation() && is_within(&it.prefix));
    let ids = Vec::from_iter(within.map(|(id, _)| *id));
    if ids.is_empty() {
        return Err(Error::not_found(format!(
            "{holder}: has no grant of its own for {path}; if `althing access {}` names a role, \
             use `althing role remove`",
            shell_word(path)
        )));
    }
    grant::revoke_all(remote, rights, &ids).await
}

async fn give(remote: &Remote, grants: &[Grant]) -> Result<()> {
    rights::submit(remote, &grants.iter().map(sys::grant).collect::<Vec<_>>()).await.map(drop)
}

/// Makes a private folder non-private. Returns its path as stored in the grants.
async fn open(remote: &Remote, rights: &Rights, typed: &str, now_us: u64) -> Result<String> {
    // Opening a path that was stored with a `*` must not open its parent folder.
    let is_stored = rights.grants.iter().any(|(_, it)| it.prefix == typed.as_bytes());
    let meant = if is_stored { typed.to_owned() } else { prefix::read(typed)? };
    let is_meant = |prefix: &[u8]| {
        String::from_utf8_lossy(prefix).trim_matches('/') == meant.trim_matches('/')
            && !is_of_realm(prefix)
    };
    let closing =
        rights.grants.iter().filter(|(_, grant)| grant.exclusive && is_meant(&grant.prefix));
    let closing = Vec::from_iter(closing.filter(|(_, grant)| grant.is_live(now_us)));
    let Some((_, first)) = closing.first() else {
        return Err(Error::not_found(format!(
            "path {typed:?}: is not a private folder; `althing private list` shows them"
        )));
    };
    let mut grants = Vec::new();
    for (_, grant) in &closing {
        let plain = Grant { exclusive: false, ..grant.clone() };
        let mark =
            Grant { subject: NOBODY.into(), method: OPENED.into(), expires_us: 0, ..plain.clone() };
        let hid_something = grant.program != SYS || reserves_reads(grant);
        if hid_something && !grants.contains(&mark) {
            grants.push(mark);
        }
        // Holders keep their access through non-exclusive grants.
        grants.extend((!grant.is_reservation()).then_some(plain));
    }
    let revocations = closing.iter().map(|(id, _)| sys::revoke(*id));
    rights::submit(remote, &grants.iter().map(sys::grant).chain(revocations).collect::<Vec<_>>())
        .await?;
    Ok(String::from_utf8_lossy(&first.prefix).into_owned())
}

fn reserves_reads(grant: &Grant) -> bool {
    grant.is_for(SYS, "get") || grant.is_for(SYS, "list")
}

fn list(context: &Context, rights: &Rights, names: &Names, now_us: u64) -> Outcome {
    let mut by_path: BTreeMap<&[u8], Vec<&Grant>> = BTreeMap::new();
    for (_, grant) in &rights.grants {
        if grant.is_live(now_us) && !is_of_realm(&grant.prefix) {
            let bare = grant.prefix.strip_suffix(b"/").filter(|bare| !bare.is_empty());
            by_path.entry(bare.unwrap_or(&grant.prefix)).or_default().push(grant);
        }
    }
    let mut folders = Vec::new();
    let mut rows = Vec::new();
    for (path, grants) in by_path {
        let closing = || grants.iter().filter(|grant| grant.exclusive);
        let Some(last_us) = closing().map(|grant| grant.expires_us).max() else { continue };
        let opens_us = closing().all(|grant| grant.expires_us > 0).then_some(last_us);
        let closed =
            BTreeSet::from_iter(closing().map(|it| format!("{}/{}", it.program, it.method)));
        let holders = grants.iter().filter(|grant| grant.subject != NOBODY);
        let holders = BTreeSet::from_iter(holders.map(|it| grant::named(names, &it.subject)));
        let path = preview(path, usize::MAX);
        folders.push(
            json!({ "path": path, "closed": closed, "holders": holders, "opens_us": opens_us }),
        );
        let [closed, holders] = [closed, holders].map(|all| Vec::from_iter(all).join(", "));
        let holders = if holders.is_empty() { "nobody".into() } else { holders };
        rows.push(vec![path, holders, closed, opens_us.map_or_else(|| "never".into(), time)]);
    }
    let heads = ["PATH", "HOLDERS", "CLOSED FOR", "OPENS"];
    context.out.show(&json!({ "folders": folders }), || table(&heads, rows, "no private folders"))
}
