//! `althing grant`, `revoke` and `grants`: permission management.

use super::{
    automation::authors,
    doubts,
    names::Names,
    private, programs,
    rights::{self, Rights},
    token::lifetime,
};
use crate::{prelude::*, values};
use althing_capsules::api::{SPELLING_RESOLVE, Spelling, SpellingInput};
use althing_extensions::visit_copies;
use althing_node::{api::realm::GRANT_LIST, outputs::admin};
use althing_operations::{
    api::{GRANT_ADD, GRANT_REVOKE},
    presets::{Addition, OWN_ROLE, ReadyMade},
    sys::{AddInput, AddOutput, RevokeInput},
    text::{encode_base64, optional_bytes},
};
use althing_protocol::{ACTOR, SYS, grant::NOBODY, prefix, v1};
use std::time::Duration;

/// Let a key, a role or a program use a method of a program
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The first grant to a ready-made role also gives it its ready-made grants: `althing role --help`.

Examples:
  althing grant camera sys/put --prefix /photos
  althing grant desktop 'sys/put|delete' --prefix /processed_photos --exclusive
  althing grant role:visitor sys/get --expires 30d
  althing grant any counter/value")]
pub(crate) struct Grant {
    /// A key by its name (of your keystore, a token or a machine) or as key:HEX; else role:NAME,
    /// program:ID, or any
    subject: String,
    /// PROGRAM/METHOD; each may be *
    #[arg(value_name = "PROGRAM/METHOD")]
    method: String,
    /// Only at this path and below it; /photos/ and /photos/* mean /photos
    #[arg(long, value_name = "PATH")]
    prefix: Option<String>,
    /// Reserve this path: grants for shorter paths no longer apply here, until `althing private open`
    #[arg(long)]
    exclusive: bool,
    /// End the grant after this time: 90s, 12h, 30d
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    expires: Option<Duration>,
    /// Define this role yourself: never add the grants of the ready-made role of the same name
    #[arg(long)]
    own_role: bool,
    /// Whether an identical grant is reported instead of added again.
    #[arg(skip)]
    is_idempotent: bool,
    /// What the grant allows, in words, for a command whose user does not think in grants.
    #[arg(skip)]
    effect: Option<String>,
}

impl Grant {
    /// The arguments for an ordinary grant at `prefix`, which is added unless it exists.
    pub(super) fn at(subject: String, method: String, prefix: String, effect: String) -> Self {
        let prefix = Some(prefix);
        Self {
            subject,
            method,
            prefix,
            exclusive: false,
            expires: None,
            own_role: false,
            is_idempotent: true,
            effect: Some(effect),
        }
    }

    fn report(&self, id: u64) -> String {
        match &self.effect {
            Some(effect) => format!("{effect}; `althing revoke {id}` takes that back"),
            None => format!("grant {id}"),
        }
    }
}

/// Revoke a grant
#[derive(Debug, clap::Args)]
pub(crate) struct Revoke {
    /// Number of the grant, as `althing grants` shows it
    id: u64,
    /// Only show which grant it is
    #[arg(long)]
    dry_run: bool,
}

pub(crate) async fn grant(context: &Context, args: Grant) -> Outcome {
    let (program, method) = split(&args.method)?;
    let remote = context.remote().await?;
    let names = Names::of(&remote).await;
    let subject = subject(&names, &args.subject)?;
    let prefix = new_prefix(&remote, args.prefix.as_deref()).await?;
    let doubts = [
        doubts::of_subject(&names, &args.subject),
        doubts::of_methods(&remote, program, method).await,
        doubts::of_prefix(program, method, &prefix),
    ];
    let mut notes = Vec::new();
    let expires_us = match args.expires {
        Some(span) => {
            let expires_us = values::from_now_us(&remote, span).await?;
            Some(expires_us.ok_or_else(|| {
                Error::invalid(
                    "--expires: too far away; leave it out for a grant that never expires",
                )
            })?)
        }
        None => lifetime::of_new_right(&remote, &subject).await?.inspect(|ends_us| {
            notes.push(format!("it ends with the token: {}", output::time(*ends_us)));
        }),
    };
    let exclusive = args.exclusive;
    let draft = draft(&subject, program, method);
    let wanted = admin::Grant { prefix: Some(prefix.clone()), exclusive, expires_us, ..draft };
    if args.is_idempotent
        && let Some(id) = id_of(&remote, &wanted).await?
    {
        return context
            .out
            .show(&json!({ "id": id }), || format!("nothing changed: {}", args.report(id)));
    }
    if args.own_role {
        let role = subject.strip_prefix("role:").ok_or_else(|| {
            Error::invalid(
                "--own-role: is for roles; name the subject as role:NAME, or leave it out",
            )
        })?;
        notes.extend(rights::mark_role(&remote, role).await?);
    }
    let preset = preset_due(&remote, &wanted).await?;
    let output = add(&remote, &wanted).await?;
    match output.json["note"].as_str() {
        Some(note) => notes.push(printable(note).into_owned()),
        // The node adds no preset if this client signs with its own key.
        None => notes.extend(rights::add(&remote, preset).await?),
    }
    doubts.iter().flatten().for_each(|doubt| context.out.note(doubt));
    if !has_program(&remote, program).await {
        notes.push(format!(
            "the realm has no program {program:?} yet; if that is a mistake: althing revoke {}",
            output.id
        ));
    }
    if let Some(expires_us) = expires_us.filter(|_| args.expires.is_some()) {
        notes.extend(lifetime::extend(&remote, &subject, expires_us).await?);
    }
    if args.exclusive {
        let program = program.into();
        let method = method.into();
        let prefix = prefix.into();
        let grant = v1::Grant { subject, program, method, prefix, exclusive: true, expires_us: 0 };
        notes.extend(private::reserve(&remote, &names, output.id, grant).await?);
    }
    show_with_notes(context.out, output.json, args.report(output.output.id), notes)
}

/// Returns the preset that `grant` brings with it. `None` if the caller may not list grants, and so cannot tell.
async fn preset_due(remote: &Remote, grant: &admin::Grant) -> Result<Option<Addition>> {
    let is_mark = grant.program == SYS && grant.method == OWN_ROLE;
    let Some(role) = ReadyMade::of_subject(&grant.subject).filter(|_| !is_mark) else {
        return Ok(None);
    };
    let rights = none_if(&[Kind::Denied], Rights::of(remote).await)?;
    Ok(rights.and_then(|rights| rights.preset_due(role)))
}

/// Prints the result of a change. The text form is `done`, followed by the `notes`.
fn show_with_notes(out: Output, mut answer: Value, done: String, notes: Vec<String>) -> Outcome {
    if !notes.is_empty() {
        answer["note"] = notes.join("\n").into();
    }
    out.show(&answer, || [vec![done], notes].concat().join("\n"))
}

/// Normalises the prefix for a new grant. Strips a trailing slash, because `/kid/` does not cover `/kid`.
pub(super) async fn new_prefix(remote: &Remote, typed: Option<&str>) -> Result<String> {
    let prefix = spelling(remote, prefix::read(typed.unwrap_or_default())?).await?.path;
    let folder = prefix.strip_suffix('/').filter(|it| it.starts_with('/') && !it.ends_with('/'));
    let Some(folder) = folder.map(str::to_owned) else { return Ok(prefix) };
    // Keep the slash if the folder was reserved with it, since a shorter prefix would not apply there.
    let grants = Rights::if_shown(remote).await?.grants;
    let is_reserved = grants.iter().any(|(_, it)| it.exclusive && it.prefix == prefix.as_bytes());
    Ok(if is_reserved { prefix } else { folder })
}

/// Asks how the realm spells `path`, because the node cannot respell a grant that this client signs.
pub(super) async fn spelling(remote: &Remote, path: String) -> Result<Spelling> {
    if path.starts_with('/') && !path.is_ascii() {
        match remote.send(SPELLING_RESOLVE, &SpellingInput { path: path.clone() }).await {
            // The node still rejects an exclusive grant that would miss its folder.
            Err(error) if error.kind == Kind::Denied => {}
            answer => return answer,
        }
    }
    Ok(Spelling { path, twins: Vec::new() })
}

/// Creates an unsaved grant with no path or expiry.
pub(super) fn draft(subject: &str, program: &str, method: &str) -> admin::Grant {
    let subject = subject.into();
    let program = program.into();
    let method = method.into();
    admin::Grant { subject, program, method, ..admin::Grant::default() }
}

/// Adds a copy of `grant` to the realm, which chooses the id.
pub(super) async fn add(remote: &Remote, grant: &admin::Grant) -> Result<Answer<AddOutput>> {
    let admin::Grant { subject, program, method, exclusive, .. } = grant.clone();
    let (prefix, prefix_base64) = (None, Some(encode_base64(&prefix(grant)?)));
    let expires_us = grant.expires_us.unwrap_or(0);
    let input = AddInput { subject, program, method, prefix, prefix_base64, exclusive, expires_us };
    remote.answer(GRANT_ADD, &input).await
}

/// Looks up the id of an identical grant. Returns `None` if there is none or the caller may not list grants.
pub(super) async fn id_of(remote: &Remote, grant: &admin::Grant) -> Result<Option<u64>> {
    let list = none_if(&[Kind::Denied], remote.send(GRANT_LIST, &Nothing {}).await)?;
    let is_it = |it: &admin::Grant| json!(it) == json!(admin::Grant { id: it.id, ..grant.clone() });
    Ok(list.and_then(|list| list.grants.into_iter().find(is_it)).map(|it| it.id))
}

/// Revokes the realm's copy of `grant`, if there is one.
pub(super) async fn take_back(remote: &Remote, grant: &admin::Grant) -> Result<()> {
    let Some(id) = id_of(remote, grant).await? else { return Ok(()) };
    remote.send(GRANT_REVOKE, &RevokeInput { id }).await.map(drop)
}

/// Returns the grant's path prefix, which is empty if it applies everywhere.
pub(super) fn prefix(grant: &admin::Grant) -> Result<Vec<u8>> {
    let prefix = optional_bytes("prefix", grant.prefix.clone(), grant.prefix_base64.clone())?;
    Ok(prefix.unwrap_or_default())
}

/// Splits `PROGRAM/METHOD`.
pub(super) fn split(method: &str) -> Result<(&str, &str)> {
    method.split_once('/').ok_or_else(|| {
        Error::invalid(format!("{method}: expected PROGRAM/METHOD, like sys/put or 'sys/*'"))
    })
}

/// Resolves `NAME` and `key:NAME` to `key:HEX`. The realm validates anything else.
pub(super) fn subject(names: &Names, subject: &str) -> Result<String> {
    match subject.split_once(':') {
        Some(("key", name)) => Ok(format!("key:{}", names.key(name)?)),
        None if subject != "any" => Ok(format!("key:{}", names.key(subject)?)),
        _ => Ok(subject.to_owned()),
    }
}

/// Formats a grant's subject. A name that could be mistaken for another kind of subject is marked as a key.
pub(super) fn named(names: &Names, subject: &str) -> String {
    match subject.strip_prefix("key:").and_then(|key| names.find(key)) {
        Some(name) if name == "any" || name.contains(':') => format!("key:{name}"),
        Some(name) => name,
        None if subject == NOBODY => "(nobody)".to_owned(),
        None => subject.to_owned(),
    }
}

/// Whether the realm has `program`. Also true if the caller may not list programs.
async fn has_program(remote: &Remote, program: &str) -> bool {
    ["*", SYS, ACTOR, "node", "app"].contains(&program)
        || !programs::is_missing(remote, program).await
}

pub(crate) async fn revoke(context: &Context, args: Revoke) -> Outcome {
    let remote = context.remote().await?;
    if args.dry_run {
        let list = remote.send(GRANT_LIST, &Nothing {}).await?;
        let grant = list.grants.iter().find(|grant| grant.id == args.id);
        let grant = grant.ok_or_else(|| {
            Error::not_found(format!("grant {}: not found; `althing grants` lists them", args.id))
        })?;
        let names = Names::of(&remote).await;
        let table = listed(std::slice::from_ref(grant), &names)?;
        return context.out.show(&json!(grant), || table);
    }
    let rights = Rights::if_shown(&remote).await?;
    let mut notes = Vec::new();
    if let Some((id, grant)) = rights.grants.iter().find(|(id, _)| *id == args.id) {
        private::refuse_reservation(*id, grant)?;
        lifetime::keep_ended(&remote, &rights, &grant.subject).await?;
        if let Some(key) = grant.subject.strip_prefix("key:") {
            notes = authors::dependants(&remote, &[key]).await;
        }
    }
    notes.extend(private::keep(&remote, &[args.id]).await);
    let mark = ReadyMade::on_revocation(&rights.grants, args.id);
    // A caller who may not grant must still be able to revoke.
    notes.extend(rights::add(&remote, mark).await.unwrap_or_default());
    // The node does this too, but not for a client that signs with its own key.
    let now_us = lifetime::now_us(&remote).await;
    for id in visit_copies(&rights.grants, args.id, now_us) {
        remote.send(GRANT_REVOKE, &RevokeInput { id }).await?;
        notes.push(format!("also revoked grant {id}, an expiring token's copy"));
    }
    let output = remote.answer(GRANT_REVOKE, &RevokeInput { id: args.id }).await?;
    show_with_notes(context.out, output.json, format!("revoked grant {}", args.id), notes)
}

/// Describes the grants still held by the removed `keys`, and revokes them if `revokes` is set.
///
/// # Errors
/// Fails if a grant cannot be revoked.
pub(super) async fn left(
    remote: &Remote,
    keys: &[String],
    revokes: bool,
) -> Result<Option<String>> {
    // This can fail if the caller lacks permission or has just removed its own node.
    let Ok(rights) = Rights::of(remote).await else { return Ok(None) };
    let grants = keys.iter().flat_map(|key| rights.granted_to(format!("key:{key}")));
    let left: Vec<u64> = grants.map(|(id, _)| *id).collect();
    if left.is_empty() {
        return Ok(None);
    }
    let listed = |command: &str, between: &str| {
        let each = left.iter().map(|id| format!("{command}{id}"));
        each.collect::<Vec<_>>().join(between)
    };
    let ids = listed("", ", ");
    let automations =
        authors::dependants(remote, &keys.iter().map(String::as_str).collect::<Vec<_>>()).await;
    let lines = if revokes {
        let notes = private::keep(remote, &left).await;
        for &id in &left {
            remote.send(GRANT_REVOKE, &RevokeInput { id }).await?;
        }
        [vec![format!("revoked its grants: {ids}")], automations, notes]
    } else {
        let fact = format!(
            "its grants stay, and apply again if somebody has the key. Their numbers: {ids}"
        );
        let remedy = format!("to revoke them: {}", listed("althing revoke ", " && "));
        [vec![fact], automations, vec![remedy]]
    };
    Ok(Some(lines.concat().join("\n")))
}

pub(crate) async fn grants(context: &Context) -> Outcome {
    let remote = context.remote().await?;
    let output = remote.answer(GRANT_LIST, &Nothing {}).await?;
    let names = Names::of(&remote).await;
    let table = listed(&output.grants, &names)?;
    context.out.show(&output, || table)
}

pub(super) fn listed(grants: &[admin::Grant], names: &Names) -> Result<String> {
    let row = |grant: &admin::Grant| {
        let prefix = prefix(grant)?;
        let place =
            if prefix.is_empty() { "everywhere".into() } else { preview(&prefix, usize::MAX) };
        Ok(vec![
            grant.id.to_string(),
            named(names, &grant.subject),
            format!("{}/{}", grant.program, grant.method),
            if grant.exclusive { format!("{place} (exclusive)") } else { place },
            grant.expires_us.map_or_else(|| "never".to_owned(), output::time),
        ])
    };
    let rows = grants.iter().map(row).collect::<Result<Vec<_>>>()?;
    Ok(table(&["ID", "SUBJECT", "MAY", "AT", "EXPIRES"], rows, "no grants"))
}
