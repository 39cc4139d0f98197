//! `althing placement`: programs that decide where files are stored.

use super::{
    build,
    capsule::{pair, select::folder},
    deploy::upload,
    inspect,
    prepare::prepare,
};
use crate::{
    package::{Package, handler::refuse_app},
    prelude::*,
    shipped::ShippedPackages,
};
use althing_capsules::{
    Labels, Layout,
    api::{Forecast, Forecasts, PLACEMENT_TEST, PlacementTestInput},
    limits::PAGE_ITEMS_MAX,
};
use althing_protocol::{Hash, ProgramId, v1::Manifest};
use althing_sandbox::Kind;
use std::{collections::BTreeMap, path::PathBuf};

/// Maximum number of capsules listed individually. The summary counts them all.
const ROWS_MAX: usize = 20;

/// Try programs that decide where files are stored
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
A placement program gives each file copies or shards. `althing deploy` brings the program into
the realm, and a policy names it with `placement: NAME`.

Examples:
  althing new placement stowage
  althing placement test stowage
  althing file explain /films/a.mp4")]
pub(crate) enum Command {
    Test(Test),
}

/// Show the decisions of a program for the existing files; exit code 1 if there is a warning
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The command changes nothing. It runs the program on each file, whatever its policy names.

Examples:
  althing placement test build/stowage.wasm
  althing placement test placement --prefix /films --arg scheme=2+1")]
pub(crate) struct Test {
    /// A .wasm file, the folder of a project, or `placement` for the shipped program
    file: PathBuf,
    /// Only the files in this folder
    #[arg(long, default_value = "/", value_name = "FOLDER")]
    prefix: String,
    /// An argument for the program; may be repeated [default: those in each file's policy]
    #[arg(long = "arg", value_name = "NAME=VALUE", value_parser = pair)]
    args: Vec<(String, String)>,
    /// Stop after this many files
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(1..))]
    limit: u32,
}

pub(crate) async fn run(context: &Context, Command::Test(test): Command) -> Outcome {
    let file = build::component(context.out, ShippedPackages::PLACEMENT, &test.file).await?;
    let image = inspect::image(&file)?;
    refuse_app(&file, &image, "a placement program")?;
    if althing_sandbox::report(&image).kind != Some(Kind::Placement) {
        let fault = "is not a placement program; `althing new placement NAME` makes one";
        return Err(Error::invalid(fault).at(file.display()).into());
    }
    // Nothing is staged, so the file needs no manifest.
    let program = ProgramId::new("trial")?;
    let hash = Hash::of(&image);
    let package = Package { program, manifest: Manifest::default(), image, hash, signature: None };
    let remote = context.patient_remote().await?;
    upload(&remote, &package).await?;
    prepare(&remote, &hash.to_string()).await?;
    let all = forecasts(&remote, &package, &test).await?;
    let shown = context.out.show(&all, || match all.capsules.is_empty() {
        true => format!("there are no files below {}", printable(&folder(&test.prefix))),
        false => [rows(&all.capsules), changes(&all.capsules), summary(&all)].join("\n\n"),
    });
    verdict(all.capsules.iter().all(|capsule| capsule.warning.is_none())).and(shown)
}

async fn forecasts(remote: &Remote, package: &Package, test: &Test) -> Result<Forecasts> {
    let args = (!test.args.is_empty()).then(|| Labels::from_iter(test.args.clone()));
    let mut all = Forecasts { capsules: Vec::new(), next: None };
    loop {
        let left = test.limit as usize - all.capsules.len();
        let input = PlacementTestInput {
            image: package.hash.to_string(),
            prefix: folder(&test.prefix),
            args: args.clone(),
            after: all.next,
            limit: Some(left.min(PAGE_ITEMS_MAX)),
        };
        let page = remote.send(PLACEMENT_TEST, &input).await?;
        all.capsules.extend(page.capsules);
        all.next = page.next;
        if all.next.is_none() || all.capsules.len() >= test.limit as usize {
            return Ok(all);
        }
    }
}

/// Formats the first few forecasts: warnings first, then capsules that would move.
fn rows(all: &[Forecast]) -> String {
    let mut sorted: Vec<_> = all.iter().collect();
    sorted.sort_by_key(|capsule| (capsule.warning.is_none(), !moves(capsule)));
    let row = |capsule: &&Forecast| {
        let then = match &capsule.warning {
            Some(warning) => format!("the default, because the program {warning}"),
            None => with_members(&capsule.after),
        };
        vec![capsule.path.clone(), size(capsule.size), with_members(&capsule.before), then]
    };
    let rows = table(&["FILE", "SIZE", "NOW", "THEN"], sorted.iter().take(ROWS_MAX).map(row), "");
    match all.len().saturating_sub(ROWS_MAX) {
        0 => rows,
        more => format!("{rows}\nand {} more; --json shows all", number(more as u64)),
    }
}

fn with_members(layout: &Layout) -> String {
    let members: Vec<_> = layout.members.iter().map(u64::to_string).collect();
    format!("{layout} on members {}", members.join(", "))
}

/// Summarises the capsules that would move, grouped by old and new scheme.
fn changes(all: &[Forecast]) -> String {
    let mut sums = BTreeMap::<_, (u64, u64)>::new();
    for capsule in all.iter().filter(|capsule| moves(capsule)) {
        let sum = sums.entry((capsule.before.to_string(), capsule.after.to_string())).or_default();
        *sum = (sum.0 + 1, sum.1 + capsule.size);
    }
    let row = |((from, to), (count, bytes))| vec![from, to, number(count), size(bytes)];
    table(&["FROM", "TO", "FILES", "SIZE"], sums.into_iter().map(row), "No file would move.")
}

/// Whether the capsule would move. Existing data is not moved if the program fails.
fn moves(capsule: &Forecast) -> bool {
    capsule.warning.is_none() && capsule.before != capsule.after
}

fn summary(Forecasts { capsules, next }: &Forecasts) -> String {
    let count = |test: fn(&Forecast) -> bool| capsules.iter().filter(|it| test(it)).count() as u64;
    let before: u64 = capsules.iter().map(|it| space(it.size, &it.before)).sum();
    let after =
        capsules.iter().map(|it| space(it.size, if moves(it) { &it.after } else { &it.before }));
    format!(
        "{} of {} would move, with {}. Before compression, all would take {} instead of {}.{}",
        number(count(moves)),
        counted(capsules.len() as u64, "file"),
        counted(count(|it| it.warning.is_some()), "warning"),
        size(after.sum()),
        size(before),
        if next.is_some() { "\nThere are more files; raise --limit." } else { "" },
    )
}

/// Returns the total disk usage across all members.
fn space(size: u64, layout: &Layout) -> u64 {
    size * layout.members.len() as u64 / layout.stripe.map_or(1, |stripe| stripe.data.max(1).into())
}
