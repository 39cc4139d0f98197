//! `althing programs` and `rules`: which programs there are, and who manages them.

use super::{deploy::named, names::Names};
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

A key is given by its name, of your keystore, a token or a machine, or as 64 hexadecimal digits.

Examples:
  althing rules counter
  althing rules counter --role deployer
  althing rules counter --publisher release --publisher ci
  althing rules counter --owner desktop --no-publishers")]
pub(crate) struct Rules {
    /// The program
    program: String,
    /// Give it to this key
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

/// The program as the realm has it.
pub(super) async fn find(remote: &Remote, program: &str) -> Result<Program> {
    let input = ProgramShowInput { program: program.into(), count_keys: false };
    Ok(remote.send(PROGRAM_SHOW, &input).await?.program)
}

/// The program, and how many keys it has.
pub(super) async fn find_counted(remote: &Remote, program: &str) -> Result<Answer<Shown>> {
    let input = ProgramShowInput { program: program.into(), count_keys: true };
    remote.answer(PROGRAM_SHOW, &input).await
}

/// The number of the program's actors, and their upgrades.
pub(super) async fn upgrades(remote: &Remote, program: &str) -> Result<Answer<UpgradeOutput>> {
    remote.answer(ACTOR_UPGRADE, &ActorProgramInput { program: program.into() }).await
}

/// The active image, or else the staged one.
fn current(program: &Program) -> Option<&Image> {
    program.active.as_ref().or(program.staged.as_ref())
}

pub(crate) async fn programs(context: &Context, args: Programs) -> Outcome {
    let remote = context.remote().await?;
    if let Some(program) = args.program {
        let mut output = find_counted(&remote, &program).await?;
        let mut actors = None;
        if current(&output.program).is_some_and(|info| info.kind == "actor") {
            let told = upgrades(&remote, &program).await?;
            output.json["actors"] = told.json;
            actors = Some(told.output.upgrade);
        }
        let names = Names::of(&remote).await;
        return context.out.show(&output, || shown(&output, actors.as_ref(), &names));
    }
    let output = remote.answer(PROGRAM_LIST, &Nothing {}).await?;
    context.out.show(&output, || {
        let row = |program: &Program| {
            let current = current(program);
            let hash = |info: Option<&Image>| or_blank(info.map(|info| short(&info.image)));
            vec![
                program.program.clone(),
                or_blank(current.map(|info| &info.kind)),
                or_blank(current.map(|info| &info.manifest.version)),
                hash(program.active.as_ref()),
                hash(program.staged.as_ref()),
                state(program).to_owned(),
                or_blank((program.held_capsules > 0).then(|| output::size(program.held_bytes))),
                or_blank(current.map(|info| &info.manifest.description)),
            ]
        };
        let titles =
            ["PROGRAM", "KIND", "VERSION", "ACTIVE", "STAGED", "STATE", "HOLDS", "DESCRIPTION"];
        let none = "no programs; `althing deploy FILE` adds one, and `althing packages list` shows samples";
table(&titles, output.programs.iter().map(row), none)
    })
}

/// Whether calls reach a program, in a word.
pub(super) fn state(program: &Program) -> &'static str {
    match (&program.disabled, &program.active) {
        (Some(disabled), _) if disabled.removing => "removing",
        (Some(_), _) => "disabled",
        (None, Some(_)) => "runs",
        (None, None) => "staged",
    }
}

/// How many keys a program has, as far as they were counted.
pub(super) fn keys(program: &Shown) -> String {
    let more = program.keys_more == Some(true);
    let keys = output::number(program.keys.unwrap_or(0));
    if more { format!("more than {keys}") } else { keys }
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
        Some(told) => pairs.extend(actors(told)),
        None => pairs.push(("keys", keys(counted))),
    }
    if program.held_capsules > 0 {
        let capsules = output::counted(program.held_capsules, "capsule");
        pairs.push(("holds", format!("{} in {capsules}", output::size(program.held_bytes))));
    }
    let image = |which: &str, info: &Image| {
        vec![
            which.to_owned(),
            info.manifest.version.clone(),
            short(&info.image).to_owned(),
            info.staged_index.to_string(),
            or_blank(info.activated_index),
            or_blank(info.publisher.as_ref().map(|key| names.or_short(key))),
        ]
    };
    let own = [("active", &program.active), ("staged", &program.staged)].into_iter();
    let own = own.filter_map(|(which, info)| Some(image(which, info.as_ref()?)));
    let kept = program.versions.iter().map(|info| image("kept", info));
    let titles = ["IMAGE", "VERSION", "HASH", "STAGED", "ACTIVATED", "SIGNED BY"];
    format!("{}\n\n{}", fields(&pairs), table(&titles, own.chain(kept), "no images"))
}

/// How many actors there are, and how they are with the versions of their program.
fn actors(told: &ShownUpgrade) -> Vec<(&'static str, String)> {
    let all = output::number(told.actors);
    let mut pairs = vec![("actors", all.clone())];
    if let Some(upgrade) = &told.upgrade {
        let to = named(&upgrade.version, &upgrade.image);
        let migrated = output::number(upgrade.migrated);
        pairs.push(("upgrade", format!("to {to}: migrated {migrated} of {all}")));
    }
    if let Some(last) = &told.last {
        let (image, entry) = (short(&last.image), last.index);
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
