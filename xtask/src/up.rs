//! `cargo xtask up`: from a fresh clone to a page in the browser.

use crate::{
    Result,
    checkout::{release_althing, root, target_dir},
    node,
};
use std::{
    env,
    ffi::{OsStr, OsString},
    os::unix::process::CommandExt as _,
    process::Command,
};

const STEPS: &str = "\
Althing, from its sources, in three steps:
  1. tools that build the page (Node.js)
  2. althing, optimised: takes minutes the first time, seconds from then on
  3. the node, which prints the address of its page, and then builds the sample programs
";

/// Builds `althing` and becomes `althing up`, which gets `args`.
pub(crate) fn run_node(mut args: Vec<OsString>) -> Result<()> {
    if args.first().is_some_and(|first| first == "--") {
        args.remove(0);
    }
    eprintln!("{STEPS}");
    eprintln!("1/3 tools that build the page");
    if let Err(reason) = node::provide() {
        eprintln!("    {reason}");
        eprintln!("    Until then the node serves a plain page. Everything else works.");
    }
    eprintln!("2/3 building althing");
    let binary = release_althing()?;
    eprintln!("3/3 starting the node");
    let bin = target_dir().join("release");
    eprintln!("    in other terminals, first: export PATH=\"{}:$PATH\"\n", bin.display());

    let mut althing = Command::new(&binary);
    althing.arg("up").arg("--samples").env("PATH", node::path());
    // The samples' tools stay in the checkout, where the tests find them too.
    if env::var_os("ALTHING_TOOLS").is_none() {
        althing.env("ALTHING_TOOLS", root().join("target/tools"));
    }
    // Whoever has no hardware sees what sensors look like. Flags and a variable of the user's own go first.
    if env::var_os("ALTHING_BOARD_KIND").is_none() {
        althing.env("ALTHING_BOARD_KIND", "simulated");
    }
    if env::var_os("ALTHING_DATA").is_none() && !names_data(&args) {
        althing.arg("--data").arg(root().join("data"));
    }
    // The node takes this process over, so that signals and exit codes are its own.
    let error = althing.args(args).exec();
    Err(format!("{}: cannot be started: {error}", binary.display()))
}

fn names_data(args: &[OsString]) -> bool {
    let is_data = |arg: &OsStr| arg == "--data" || arg.to_string_lossy().starts_with("--data=");
    args.iter().any(|arg| is_data(arg))
}
