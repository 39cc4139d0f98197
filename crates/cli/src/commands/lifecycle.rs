//! `althing rollback`, `disable`, `enable` and `program`.

use super::{
    confirm,
    data_version::Replacement,
    deploy::{State, named, running, version_json},
    extension::application,
    migration::{Activation, follow, follow_contract, wait_for_contract},
    prepare::prepare,
    program, program_keys,
    programs::{find, find_counted, keys, state, upgrades},
    tables,
};
use crate::prelude::*;
use althing_node::outputs::programs::{ContractUpgrade, Image, Program, Shown};
use althing_operations::{
    Op,
    api::{
        PROGRAM_ACTIVATE, PROGRAM_DISABLE, PROGRAM_ENABLE, PROGRAM_REMOVE, PROGRAM_ROLLBACK,
        PROGRAM_STAGE,
    },
    sys::{ActivateInput, Done, ProgramInput, RollbackInput, StageInput},
};
use serde::Serialize;

/// Roll a program back to an earlier version
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Without --to, the program goes back to the version before the current one. The current version is
kept, so the same command goes forward again. To restore an earlier state of a single actor, use
`althing actor rollback`.

The data is not converted back, so the node refuses to go back across a migration. If the old code
has no `migrate` and can use the data as it is, --as deploys it as a new version.

Examples:
  althing rollback counter
  althing rollback counter --to 0.1.0
  althing rollback counter --to 0.1.0 --as 0.2.1
  althing rollback counter --to 3f8a21 --dry-run")]
pub(crate) struct Rollback {
    /// The program
    program: String,
    /// An earlier version, which means its last build, or an image hash prefix
    #[arg(long, value_name = "IMAGE|VERSION")]
    to: Option<String>,
    /// Deploy the earlier image under this version, to go back across a migration
    #[arg(long = "as", value_name = "VERSION")]
    as_version: Option<String>,
    /// Only say what would happen
    #[arg(long)]
    dry_run: bool,
    /// Do not wait until the program's data is migrated
    #[arg(long)]
    no_wait: bool,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Named {
    /// The program
    program: String,
}

/// Read a program's log or keys, import or export its rows, or delete it
#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    Logs(program::Logs),
    Keys(program_keys::Args),
    Import(tables::import::Args),
    Export(tables::export::Args),
    Remove(Remove),
}

/// Delete a disabled program with all its keys and versions
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Only a snapshot brings the program back. Grants that the program holds are deleted too. Grants that
let others use the program stay.

Examples:
  althing snapshot save before-removal
  althing disable counter
  althing program remove counter --dry-run
  althing program remove counter")]
pub(crate) struct Remove {
    /// The program
    program: String,
    /// Do not ask
    #[arg(long)]
    yes: bool,
    /// Only say what would be deleted
    #[arg(long)]
    dry_run: bool,
}

/// The result of a rollback.
#[derive(Serialize)]
struct RolledBack<'a> {
    program: &'a str,
    dry_run: bool,
    from: Option<Value>,
    to: Value,
    #[serde(skip_serializing_if = "Option::is_none")]
    state: Option<State>,
    #[serde(flatten)]
    activation: Option<Activation>,
    #[serde(skip_serializing_if = "Option::is_none")]
    note: Option<String>,
}

/// Ends a contract's upgrade that is under way, and leaves its data as it was before.
async fn undo_upgrade(
    context: &Context,
    remote: &Remote,
    args: &Rollback,
    upgrade: &ContractUpgrade,
) -> Outcome {
    let program = &args.program;
    let to = named(&upgrade.to.manifest.version, &upgrade.to.image);
    let mut state = "would be undone";
    if !args.dry_run {
        remote
            .send(PROGRAM_ROLLBACK, &RollbackInput { program: program.clone(), image: None })
            .await?;
        let left = wait_for_contract(remote, program, !args.no_wait).await?.upgrade;
        state = if left.is_some() { "is being undone" } else { "is undone" };
    }
    let document =
        json!({ "program": program, "dry_run": args.dry_run, "undone": version_json(&upgrade.to) });
    context.out.show(&document, || format!("{program}: the upgrade to {to} {state}"))
}

pub(crate) async fn rollback(context: &Context, args: Rollback) -> Outcome {
    let remote = context.remote().await?;
    let program = find(&remote, &args.program).await?;
    if let Some(upgrade) = program.upgrade.as_ref().filter(|it| it.phase != "finishing")
        && args.to.is_none()
        && args.as_version.is_none()
    {
        return undo_upgrade(context, &remote, &args, upgrade).await;
    }
    application::check_is_alone(&remote, &args.program, "rollback").await?;
    let mut target = target(&program, args.to.as_deref())?.clone();
    if let Some(version) = &args.as_version {
        // The node would take this for an ordinary upgrade, and migrate.
        if program.active.as_ref().is_some_and(|active| active.image == target.image) {
            return Err(Error::invalid(format!(
                "--as {version}: image {} is the code that runs now; choose another image with --to",
                short(&target.image)
            )).into());
        }
        target.manifest.version.clone_from(version);
    }
    let name = args.program.as_str();
    let mut activation = None;
    let mut note = None;
    if !args.dry_run {
        match prepare(&remote, &target.image).await {
            Err(error) if error.kind == Kind::Unavailable => return Err(error.into()),
            // Ignore other errors: a rollback requires neither permission to prepare nor a local copy of the image.
            _ => {}
        }
        // A rollback names only the component, and gets the manifest that it last had.
        let last = program.versions.iter().find(|kept| kept.image == target.image);
        let Done { index } = if last.is_some_and(|kept| kept.manifest != target.manifest) {
            redeploy(&remote, name, &target).await?
        } else {
            let input = RollbackInput { program: name.into(), image: Some(target.image.clone()) };
            remote.send(PROGRAM_ROLLBACK, &input).await?
        };
        let activation = activation.insert(match target.kind.as_str() {
            "actor" => follow(&remote, (name, &target.image, index), !args.no_wait).await?,
            _ => follow_contract(&remote, name, index, !args.no_wait).await?,
        });
        if let Some(before) = program.active.as_ref().filter(|_| !activation.goes_on()) {
            let from = &before.manifest.version;
            let to = &target.manifest.version;
            let replacement = Replacement { program: name, from, to, index, has_migration: false };
            note = replacement.note(&remote).await;
        }
    }
    let document = RolledBack {
        program: name,
        dry_run: args.dry_run,
        from: program.active.as_ref().map(version_json),
        to: version_json(&target),
        state: activation.is_some_and(Activation::goes_on).then_some(State::Upgrading),
        activation,
        note,
    };
    context.out.show(&json!(document), || {
        let from = running(&program);
        let to = named(&target.manifest.version, &target.image);
        match activation {
            None => format!("{name}: would go back from {from} to {to}"),
            Some(activation) => {
                let note = or_blank(document.note.as_ref().map(|note| format!("\n{note}")));
                activation.line(name, &format!("{from} -> {to},")) + &note
            }
        }
    })
}

/// Stages and activates a kept component with another manifest than it last had.
async fn redeploy(remote: &Remote, program: &str, kept: &Image) -> Result<Done> {
    let stage = StageInput {
        program: program.into(),
        image: kept.image.clone(),
        manifest: kept.manifest.clone(),
        // The node does not hand out signatures, and each covers only one version.
        signature: None,
    };
    remote.send(PROGRAM_STAGE, &stage).await?;
    remote
        .send(PROGRAM_ACTIVATE, &ActivateInput { program: stage.program, image: stage.image })
        .await
}

/// Finds the kept version that matches `to` by version or image prefix. Defaults to the last one.
fn target<'a>(program: &'a Program, to: Option<&str>) -> Result<&'a Image> {
    let name = &program.program;
    let kept = &program.versions;
    let Some(to) = to else {
        return kept.first().ok_or_else(|| {
            Error::conflict(format!(
                "program {name}: no other image was active before, so there is nothing to go back \
                 to"
            ))
        });
    };
    if let Some(last_build) = kept.iter().find(|it| it.manifest.version == to) {
        return Ok(last_build);
    }
    let mut found = kept.iter().filter(|it| to.len() >= 6 && it.image.starts_with(to));
    match (found.next(), found.next()) {
        (Some(one), None) => Ok(one),
        (Some(one), Some(other)) => Err(Error::invalid(format!(
            "--to {to}: matches image {} and image {}; give a version, or more of the hash",
            short(&one.image),
            short(&other.image)
        ))),
        (None, _) => Err(Error::not_found(format!(
            "--to {to}: matches none of the {} kept versions of program {name}; `althing programs \
             {name}` lists them",
            kept.len()
        ))),
    }
}

pub(crate) async fn disable(context: &Context, args: Named) -> Outcome {
    switch(context, &args.program, PROGRAM_DISABLE, ["disable", "refuses calls and queries"]).await
}

pub(crate) async fn enable(context: &Context, args: Named) -> Outcome {
    switch(context, &args.program, PROGRAM_ENABLE, ["enable", "runs"]).await
}

async fn switch(
    context: &Context,
    program: &str,
    op: Op<ProgramInput, Done>,
    [verb, does]: [&str; 2],
) -> Outcome {
    let input = ProgramInput { program: program.into() };
    // Use a long timeout, because the leader compiles a program before enabling it.
    let remote = context.patient_remote().await?;
    application::check_is_alone(&remote, program, verb).await?;
    let output = remote.answer(op, &input).await?;
    context.out.show(&output, || format!("{program}: {does} from entry {}", output.index))
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    match command {
        Command::Logs(args) => program::logs(context, args).await,
        Command::Keys(args) => program_keys::run(context, args).await,
        Command::Import(args) => tables::import::run(context, args).await,
        Command::Export(args) => tables::export::run(context, args).await,
        Command::Remove(args) => remove(context, args).await,
    }
}

async fn remove(context: &Context, args: Remove) -> Outcome {
    let name = &args.program;
    let remote = context.remote().await?;
    let counted = find_counted(&remote, name).await?;
    let program = &counted.program;
    let images = program.active.iter().chain(&program.staged).chain(&program.versions).count();
    let waiting = counted.later.as_ref().map_or(0, |later| later.waiting);
    let more = [(counted.rows, "row"), (waiting, "scheduled item")].into_iter();
    let more = more.filter(|(count, _)| *count > 0).map(|(count, it)| output::counted(count, it));
    let data = Vec::from_iter(more.chain([format!("{} keys", keys(&counted))])).join(", ");
    let what =
        format!("program {name} with {data} and {}", output::counted(images as u64, "image"));
    let actors = upgrades(&remote, name).await?.upgrade.actors;
    let is_disabled = program.disabled.is_some();
    if args.dry_run {
        let document = json!({
            "program": name, "dry_run": true, "keys": counted.keys,
            "keys_more": counted.keys_more, "images": images, "state": state(program),
            "actors": actors, "rows": counted.rows,
        });
        return context.out.show(&document, || {
            let mut text = format!("would delete {what}");
            if !is_disabled {
                text += &format!(", once it is disabled: althing disable {name}");
            }
            if actors > 0 {
                let actors = output::counted(actors, "actor");
                text += &format!(", once its {actors} are removed: althing actor list {name}");
            }
            text
        });
    }
    let may = is_disabled && actors == 0;
    // No confirmation if the realm will refuse: its error explains what to do.
    if may {
        confirm(args.yes, &format!("Delete {what}?"))?;
    }
    let (keys, grants) = remove_all(&remote, name, &counted).await?;
    let document = json!({ "program": name, "keys": keys, "grants": grants });
    context.out.show(&document, || format!("{name}: deleted, with {data}"))
}

/// Deletes the program's keys in batches. If interrupted, rerunning the command resumes.
async fn remove_all(remote: &Remote, program: &str, shown: &Shown) -> Result<(u64, u64)> {
    let bar = remote.out.bar("{msg} {bar:30} {human_pos} keys");
    bar.set_length(shown.keys.unwrap_or(0));
    bar.set_message(format!("removing {program}"));
    let mut keys = 0;
    let mut grants = 0;
    loop {
        let removed =
            remote.send(PROGRAM_REMOVE, &ProgramInput { program: program.into() }).await?;
        keys += removed.keys;
        grants += removed.grants;
        bar.set_position(keys);
        if !removed.more {
            return Ok((keys, grants));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::Kind;

    #[test]
    fn a_version_is_found_by_number_or_image() {
        let image = |n: u8| format!("{n:02}").repeat(32);
        let kept = [("2", 2), ("1", 1), ("1", 11), ("0", 1)].map(|(version, n)| {
json!({"version": version, "image": image(n), "kind": "contract", "staged_index": n})
});
        let program = json!({"program": "p", "versions": kept, "owner": "", "publishers": []});
        let program: Program = serde_json::from_value(program).unwrap();
        let of = |to: Option<&str>| target(&program, to).map(|info| info.image.clone());
        assert_eq!(of(None), Ok(image(2)));
        assert_eq!(of(Some("2")), Ok(image(2)));
        assert_eq!(of(Some(&image(11))), Ok(image(11)));
        assert_eq!(of(Some("111111")), Ok(image(11)));
        assert_eq!(of(Some("1")), Ok(image(1)));
        let error = of(Some("010101")).unwrap_err();
        assert!(error.kind == Kind::Invalid && error.message.contains("010101010101"), "{error}");
        for none in ["3", "0202", "", &image(3)] {
            assert_eq!(of(Some(none)).unwrap_err().kind, Kind::NotFound, "{none}");
        }
        let nothing = Program { versions: Vec::new(), ..program };
        assert_eq!(target(&nothing, None).unwrap_err().kind, Kind::Conflict);
    }
}
