//! `althing backup`: creates, lists and verifies backups.

use super::build::blocking;
use crate::{prelude::*, values};
use althing_backup::{
    api::{BACKUP_STATUS, BACKUP_TAKE, TakeInput},
    archive::{Archive, Backup, Place, S3},
    schedule::{FLAW, Flaw},
};
use althing_node::{Config, Settings};
use althing_operations::{api::KV_PUT, sys::PutInput};
use std::path::Path;

/// Back up the realm while the node is running
#[derive(Debug, clap::Args)]
#[command(after_help = "\
A backup holds state, log, images, settings, realm keys and capsules. It is encrypted to the
recovery key (see `althing key recovery`), so only `althing restore` needs the words.

A folder or a bucket holds many backups, and each backup adds only the new bytes. A file holds one
backup, and is never overwritten. The node writes the backup, so its user must be able to write
there. A bucket requires an endpoint and keys: see the [backup] section of the settings.

Examples:
  althing backup /mnt/usb/althing/
  althing backup before-upgrade.backup --no-capsules
  althing backup s3://house/althing
  althing backup /mnt/usb/althing/ --check")]
pub(crate) struct Args {
    /// FILE, FOLDER/ or s3://BUCKET/FOLDER [default: that of the schedule]
    place: Option<String>,
    /// Leave out the contents of files
    #[arg(long, conflicts_with_all = ["list", "check"])]
    no_capsules: bool,
    /// Add the secret keys of the node and of its callers, so that their tokens work after a restore
    #[arg(long, conflicts_with_all = ["list", "check"])]
    secrets: bool,
    /// Back up even if the realm has no recovery key; anybody who gets the backup can then read it
    #[arg(long, conflicts_with_all = ["list", "check"])]
    unencrypted: bool,
    /// List the backups at this location instead of taking one
    #[arg(long, conflicts_with = "check")]
    list: bool,
    /// Verify every byte of the newest backup instead of taking one; no node or recovery words needed
    #[arg(long)]
    check: bool,
    /// Check this backup instead of the newest
    #[arg(long, requires = "check")]
    id: Option<String>,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    args.place.as_deref().map_or(Ok(()), reject_subcommand_name)?;
    if !args.list && !args.check {
        return take(context, args).await;
    }
    let named = match args.place {
        None => folder_of_schedule(context).await,
        named => named,
    };
    let place = place(context, named.as_deref())?;
    if args.list { list(context, place).await } else { check(context, place, args.id).await }
}

/// Asks the node for the schedule's folder, if that is on this machine. Lists and checks also work without a node.
async fn folder_of_schedule(context: &Context) -> Option<String> {
    let status = context.own_remote().await.ok()?.send(BACKUP_STATUS, &Nothing {}).await.ok()?;
    let shown = status.settings.filter(|it| it.is_reached_here && !it.settings.is_for_bucket())?;
    Some(shown.settings.to)
}

/// Rejects a word that looks like a subcommand. It would be taken as a file name, and the whole realm written there.
fn reject_subcommand_name(place: &str) -> Result<()> {
    let meant = match place {
        "list" | "ls" | "show" => "althing backup PLACE --list",
        "check" | "verify" => "althing backup PLACE --check",
        "status" => "althing doctor",
        "restore" => "althing restore PLACE",
        "new" | "create" | "now" | "run" | "save" | "take" | "help" => "althing backup --help",
        _ => return Ok(()),
    };
    Err(Error::invalid(format!(
        "backup: expected a location, and there is no subcommand {place}; try `{meant}`, or \
         write ./{place} for a file of this name"
    )))
}

async fn take(context: &Context, args: Args) -> Outcome {
    context.refuse_key("backups")?;
    let Args { no_capsules, secrets, unencrypted, .. } = args;
    let mut input = TakeInput { to: None, s3: None, no_capsules, secrets, unencrypted };
    match args.place.as_deref() {
        Some(bucket) if is_bucket(bucket) => {
            // If no S3 endpoint is configured locally, the node uses its own settings.
            let s3 = settings(context).map(|settings| settings.backup.s3()).ok();
            input.s3 = s3.filter(|s3| !s3.endpoint.is_empty());
            input.to = Some(bucket.into());
        }
        Some(path) => {
            let whole = std::path::absolute(path);
            let whole = whole.map_err(|error| values::file_error(Path::new(path), &error))?;
            input.to = Some(whole.to_string_lossy().into());
        }
        None => {}
    }
    let taken = context.patient_remote().await?.answer(BACKUP_TAKE, &input).await?;
    taken.warnings.iter().for_each(|warning| context.out.note(warning));
    context.out.show(&taken, || {
        let mut lines = describe(&taken.place, &taken.backup);
        lines.push(("added", output::size(taken.backup.added_bytes)));
        fields(&lines)
    })
}

async fn list(context: &Context, place: Place) -> Outcome {
    let (backups, damaged) = blocking(move || all_in(&place)).await?;
    damaged.iter().for_each(|damage| context.out.note(damage));
    context.out.show(&json!({ "backups": backups, "damaged": damaged }), || {
        let yes = |holds: bool| if holds { "yes" } else { "no" };
        Columns::of(backups.iter())
            .column("BACKUP", |it| &it.id)
            .column("TIME", |it| time(it.header.time_us))
            .column("ENTRY", |it| it.header.index)
            .column("SIZE", |it| size(it.bytes))
            .column("ADDED", |it| size(it.added_bytes))
            .column("CAPSULES", |it| yes(it.header.capsules))
            .column("ENCRYPTED", |it| yes(it.recipient.is_some()))
            .column("GAPS", |it| yes(it.gaps > 0))
            .or("no backups at this location; check the path and the disk")
    })
}

/// Lists the backups in `place`. Damaged ones yield messages instead of an error, since that is when the list is needed
/// most.
fn all_in(place: &Place) -> Result<(Vec<Backup>, Vec<String>)> {
    let archive = Archive::open(place)?;
    let mut backups = Vec::new();
    let mut damaged = Vec::new();
    for id in archive.list()? {
        match archive.find(Some(&id)).and_then(|it| Ok((it, archive.is_damaged(&id)?))) {
            Ok((backup, is_damaged)) => {
                let fault = "is damaged; `althing backup PLACE --check --id ID` shows the damage";
                damaged.extend(is_damaged.then(|| format!("backup {id}: {fault}")));
                backups.push(backup);
            }
            Err(error) if error.kind == Kind::Invalid => damaged.push(error.message),
            // Deleted concurrently by the retention policy.
            Err(error) if error.kind == Kind::NotFound => {}
            Err(error) => return Err(error),
        }
    }
    Ok((backups, damaged))
}

async fn check(context: &Context, place: Place, id: Option<String>) -> Outcome {
    let name = place.to_string();
    let at = place.clone();
    let checked = blocking(move || {
        let archive = Archive::open(&at)?;
        let backup = archive.find(id.as_deref())?;
        archive.check(&backup).map(|bytes| (backup, bytes))
    })
    .await;
    if checked.as_ref().is_err_and(|error| error.kind == Kind::Invalid) {
        report_damage(context, &place).await;
    }
    let (backup, bytes) = checked?;
    context.out.show(&json!({ "place": name, "backup": backup, "read_bytes": bytes }), || {
        let mut lines = describe(&name, &backup);
        let verdict = if backup.gaps == 0 { "whole" } else { "has gaps, but no damage" };
        lines.push(("check", format!("{verdict}: {} read back", counted(bytes, "byte"))));
        fields(&lines)
    })?;
    verdict(backup.gaps == 0)
}

/// Reports a problem to the realm if its last successful backup is among the damaged ones at `place`. Errors are only
/// logged, because checks must work without a node.
pub(super) async fn report_damage(context: &Context, place: &Place) {
    let report = async {
        let remote = context.remote().await?;
        let status = remote.send(BACKUP_STATUS, &Nothing {}).await?;
        let Some(last) = status.last else { return Ok(()) };
        let archive = Archive::open(place)?;
        let id = last.id.clone();
        // A single file has no damage markers, and holds only one backup.
        let is_file = matches!(place, Place::File(_)) && last.to == place.to_string();
        let is_hit = blocking(move || archive.is_damaged(&id)).await;
        if is_file || is_hit.unwrap_or_else(|error| error.kind == Kind::Invalid) {
            let reason = "a check has found damage in it; inspect its disk".into();
            let flaw = Flaw { id: last.id, to: last.to, capsules: last.capsules, reason };
            let key = Some(FLAW.into());
            let value = Some(json!(flaw).to_string());
            let input = PutInput { key, value, ..PutInput::default() };
            remote.send(KV_PUT, &input).await?;
        }
        Ok::<_, Error>(())
    };
    if let Err(error) = report.await {
        tracing::info!(%error, "could not report the damaged backup to a node");
    }
}

/// Returns the label and value pairs used to display a backup.
pub(super) fn describe(place: &str, backup: &Backup) -> Vec<(&'static str, String)> {
    let capsules = if backup.header.capsules { "with" } else { "without" };
    let key = backup.recipient.as_deref().map(printable);
    let encrypted = key.map_or("no".into(), |key| format!("to the recovery key {}", short(&key)));
    let mut lines = vec![
        ("backup", format!("{} in {}", printable(&backup.id), printable(place))),
        ("realm", printable(&backup.header.realm).into()),
        ("entry", format!("{} at {}", backup.header.index, output::time(backup.header.time_us))),
        ("size", format!("{}, {capsules} capsules", output::size(backup.bytes))),
        ("encrypted", encrypted),
    ];
    if backup.gaps > 0 {
        let gaps = "yes: part of the realm is missing; `althing restore --dry-run` names it";
        lines.push(("gaps", gaps.into()));
    }
    lines
}

/// Returns the backup location from the command line, falling back to the settings.
pub(super) fn place(context: &Context, named: Option<&str>) -> Result<Place> {
    if let Some(path) = named.filter(|named| !is_bucket(named)) {
        return Place::parse(path, &S3::default());
    }
    let settings = settings(context)?.backup;
    match named.unwrap_or(&settings.to) {
        "" => Err(Error::invalid("backup: no location given; name a file, a folder or a bucket")),
        text => Place::parse(text, &settings.s3()),
    }
}

fn is_bucket(place: &str) -> bool {
    // `Place::parse` reports an unknown scheme.
    place.contains("://")
}

/// Loads the settings. On a new machine they all come from environment variables.
fn settings(context: &Context) -> Result<Settings> {
    Ok(Config::load(context.data()?, &super::up::overrides(context))?.settings)
}
