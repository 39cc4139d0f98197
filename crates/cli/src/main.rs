//! The `althing` command: a thin caller of operations, and `up`, which runs a node.

mod allocator;
mod answer;
mod bundle;
mod cli;
mod commands;
mod compiler;
mod context;
mod diagnostics;
mod exit;
mod help;
mod mistake;
mod models_program;
mod output;
mod package;
mod pages;
mod plugins;
mod prelude;
#[cfg(test)]
mod released;
mod schema;
mod service;
mod shipped;
mod signature;
mod synonyms;
mod template;
mod values;

use std::process::ExitCode;

fn main() -> ExitCode {
    allocator::configure();
    service::resolver::confine();
    compiler::serve_if_child();
    althing_jobs::serve_if_helper();
    commands::lock::serve_if_guard();
    cli::main()
}
