//! The `althing` binary: a thin client for node operations, plus `up`, which runs a node.

mod allocator;
mod answer;
mod bundle;
mod checkout;
mod cli;
mod commands;
mod compiler;
mod context;
mod diagnostics;
mod exit;
mod help;
mod local_files;
mod mistake;
mod models_program;
mod older_node;
mod output;
mod package;
mod pages;
mod plugins;
mod prelude;
mod schema;
mod service;
mod shipped;
mod signature;
mod synonyms;
mod template;
mod values;

use althing_protocol::Build;
use std::process::ExitCode;

fn main() -> ExitCode {
    allocator::configure();
    Build::set_commit(althing_commit::commit!());
    service::resolver::confine();
    compiler::serve_if_child();
    compiler::share_if_asked();
    althing_jobs::serve_if_helper();
    commands::lock::serve_if_guard();
    cli::main()
}
