//! `althing programs` and `rules`: lists programs and controls who may manage them.

use super::{data_version, deploy::named, names::Names};
use crate::prelude::*;
use althing_node::{
    api::realm::{ACTOR_UPGRADE, ActorProgramInput, PROGRAM_LIST, PROGRAM_SHOW, ProgramShowInput},
    outputs::{
        actors::UpgradeOutput,
        programs::{Image, Program, Shown},
    },
};
use althing_operations::{actor::ShownUpgrade, api::PROGRAM_RULES, sys::RulesInput};

/// List the programs of the realm, or show one
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  althing programs
  althing programs counter")]
pub(crate) struct Programs {
    /// Show this program: its images, its managers, how many keys it stores, and the capsules it holds
    program: Option<String>,
}

/// Show or change which keys may manage a program
#[derive(Debug, clap::Args)]
#[command(after_help = "\
To manage a program is to stage, activate, roll back, disable, enable or remove it, and to change
these rules. A key may do so if it is the owner, has the role, or holds sys/grant. It also needs the
grants for these methods. If a program has publishers, one of them must sign each image: see
`althing sign`.

A key is given by name (a key in your keystore, a token or a machine), or as 64 hexadecimal digits.

Examples:
  althing rules counter
  althing rules counter --role deployer
  althing rules counter --publisher release --publisher ci
  althing rules counter --owner desktop --no-publishers")]
pub(crate) struct Rules {
    /// The program
    program: String,
    /// The new owner's key
    #[arg(long, value_name = "KEY")]
    owner: Option<String>,
    /// Let members of this role manage it as well
    #[arg(long, value_name = "ROLE", conflicts_with = "no_role")]
    role: Option<String>,
    /// Let only the owner manage it
    #[arg(long)]
    no_role: bool,
    /// Require a signature of this key, or of another publisher; may be repeated
    #[arg(long, value_name = "KEY", conflicts_with = "no_publishers")]
    publisher: Vec<String>,
    /// Accept images without a signature
    #[arg(long)]
    no_publishers: bool,
}

/// Looks up a program.
pub(super) async fn find(remote: &Remote, program: &str) -> Result<Program> {
    Ok(show(remote, program).await?.program)
}

/// Looks up a program, including its data's version.
pub(super) async fn show(remote: &Remote, program: &str) -> Result<Shown> {
    let input = ProgramShowInput { program: program.into(), count_keys: false };
    remote.send(PROGRAM_SHOW, &input).await
}

/// Whether the node reports `program` as not found.
pub(super) async fn is_missing(remote: &Remote, program: &str) -> bool {
    find(remote, program).await.is_err_and(|error| error.kind == Kind::NotFound)
}

/// Looks up a program, including its key count.
pub(super) async fn find_counted(remote: &Remote, program: &str) -> Result<Answer<Shown>> {
    let input = ProgramShowInput { program: program.into(), count_keys: true };
    remote.answer(PROGRAM_SHOW, &input).await
}

/// Fetches the program's actor count and upgrade status.
pub(super) async fn upgrades(remote: &Remote, program: &str) -> Result<Answer<UpgradeOutput>> {
    remote.answer(ACTOR_UPGRADE, &ActorProgramInput { program: program.into() }).await
}

/// Returns the active image, falling back to the staged one.
fn current(program: &Program) -> Option<&Image> {
    program.active.as_ref().or(program.staged.as_ref())
}

pub(crate) async fn programs(context: &Context, args: Programs) -> Outcome {
    let remote = context.remote().await?;
    if let Some(program) = args.program {
        let mut output = find_counted(&remote, &program).await?;
        let mut actors = None;
        if current(&output.program).is_some_and(|info| info.kind == "actor") {
            let status = upgrades(&remote, &program).await?;
            output.json["actors"] = status.json;
            actors = Some(status.output.upgrade);
        }
        let names = Names::of(&remote).await;
        return context.out.show(&output, || shown(&output, actors.as_ref(), &names));
    }
    let output = remote.answer(PROGRAM_LIST, &Nothing {}).await?;
    context.out.show(&output, || {
        let hash = |info: Option<&Image>| or_blank(info.map(|info| short(&info.image)));
        Columns::of(output.programs.iter())
.column("PROGRAM", |it| &it.program)
.column("KIND", |it| or_blank(current(it).map(|info| &info.kind)))
.column("VERSION", |it| or_blank(current(it).map(|info| &info.manifest.version)))
.column("ACTIVE", |it| hash(it.active.as_ref()))
.column("STAGED", |it| hash(it.staged.as_ref()))
.column("STATE", state)
.column("HOLDS", |it| or_blank((it.held_capsules > 0).then(|| size(it.held_bytes))))
.column("DESCRIPTION", |it| or_blank(current(it).map(|it| &it.manifest.description)))
.or("no programs; `althing deploy FILE` adds one, and `althing packages list` shows samples")
    })
}

/// Returns the program's state as a single word.
pub(super) fn state(program: &Program) -> &'static str {
    match (&program.disabled, &program.active) {
        (Some(disabled), _) if disabled.removing => "removing",
        (Some(_), _) => "disabled",
        _ if program.upgrade.is_some() => "upgrading",
        (None, Some(_)) => "runs",
        (None, None) => "staged",
    }
}

/// Formats a program's key count, which may be a lower bound.
pub(super) fn keys(program: &Shown) -> String {
    let keys = number(program.keys.unwrap_or(0));
    if program.keys_more == Some(true) { format!("more than {keys}") } else { keys }
}

fn shown(counted: &Shown, upgrades: Option<&ShownUpgrade>, names: &Names) -> String {
    let program = &counted.program;
    let state = match &program.disabled {
        Some(by) => {
            format!("{}, by {} at entry {}", state(program), names.or_key(&by.key), by.index)
        }
        None => state(program).to_owned(),
    };
    let mut pairs = vec![("program", program.program.clone()), ("state", state)];
    pairs.extend(managers(program, names));
    match upgrades {
        Some(status) => pairs.extend(actors(status)),
        None => pairs.push(("keys", keys(counted))),
    }
    pairs.extend((counted.rows > 0).then(|| ("rows", number(counted.rows))));
    pairs.extend(program.upgrade.iter().chain(&program.undone).map(|upgrade| {
        let to = named(&upgrade.to.manifest.version, &upgrade.to.image);
        match &upgrade.failure {
            Some(failure) if program.upgrade.is_none() => {
                ("last upgrade", format!("to {to}: undone: {}", failure.message))
            }
            _ => ("upgrade", format!("to {to}: {}, step {}", upgrade.phase, number(upgrade.steps))),
        }
    }));
    pairs.extend(counted.later.as_ref().map(|later| {
        (
            "later work",
            format!("{} waiting, {} failing", number(later.waiting), number(later.failing)),
        )
    }));
    pairs.extend(counted.data.as_ref().map(|data| ("data version", data_version::summary(data))));
    if program.held_capsules > 0 {
        let capsules = output::counted(program.held_capsules, "capsule");
        pairs.push(("holds", format!("{} in {capsules}", output::size(program.held_bytes))));
    }
    let own = [("active", &program.active), ("staged", &program.staged)].into_iter();
    let own = own.filter_map(|(which, info)| Some((which, info.as_ref()?)));
    let images = Columns::of(own.chain(program.versions.iter().map(|info| ("kept", info))))
        .column("IMAGE", |(which, _)| which)
        .column("VERSION", |(_, it)| &it.manifest.version)
        .column("HASH", |(_, it)| short(&it.image))
        .column("STAGED", |(_, it)| it.staged_index)
        .column("ACTIVATED", |(_, it)| or_blank(it.activated_index))
        .column("SIGNED BY", |(_, it)| {
            or_blank(it.publisher.as_ref().map(|key| names.or_short(key)))
        });
    format!("{}\n\n{}", fields(&pairs), images.or("no images"))
}

/// Returns display rows for the actor count and upgrade status.
fn actors(status: &ShownUpgrade) -> Vec<(&'static str, String)> {
    let all = output::number(status.actors);
    let mut pairs = vec![("actors", all.clone())];
    if let Some(upgrade) = &status.upgrade {
        let to = named(&upgrade.version, &upgrade.image);
        let migrated = output::number(upgrade.migrated);
        pairs.push(("upgrade", format!("to {to}: migrated {migrated} of {all}")));
    }
    if let Some(last) = &status.last {
        let image = short(&last.image);
        let entry = last.index;
        let ended = match &last.failure {
            Some(failure) => format!(
                "to {image}: discarded in entry {entry}, {}: {}",
                or_blank(last.actor.as_ref()),
                failure.message
            ),
            None => {
                format!("to {image}: done in entry {entry}, {} migrated", last.migrated)
            }
        };
        pairs.push(("last upgrade", ended));
    }
    pairs
}

fn managers(program: &Program, names: &Names) -> Vec<(&'static str, String)> {
    let or = |text: String, none: &str| if text.is_empty() { none.to_owned() } else { text };
    let publishers: Vec<_> = program.publishers.iter().map(|key| names.or_key(key)).collect();
    vec![
        ("owner", names.or_key(&program.owner)),
        ("role", or(or_blank(program.role.as_ref()), "none")),
        ("publishers", or(publishers.join(", "), "none: images need no signature")),
    ]
}

pub(crate) async fn rules(context: &Context, args: Rules) -> Outcome {
    let remote = context.remote().await?;
    let names = Names::of(&remote).await;
    let key = |name: &String| names.key(name).map(|key| key.to_string());
    let owner = args.owner.as_ref().map(key).transpose()?;
    let role = args.role.or(args.no_role.then(String::new));
    let publishers = args.publisher.iter().map(key).collect::<Result<Vec<_>>>()?;
    let publishers = (args.no_publishers || !publishers.is_empty()).then_some(publishers);
    if owner.is_some() || role.is_some() || publishers.is_some() {
        let input = RulesInput { program: args.program.clone(), owner, role, publishers };
        remote.send(PROGRAM_RULES, &input).await?;
    }
    let program = find(&remote, &args.program).await?;
    let rules = json!({
        "program": args.program, "owner": program.owner, "role": program.role,
        "publishers": program.publishers,
    });
    context.out.show(&rules, || fields(&managers(&program, &names)))
}
