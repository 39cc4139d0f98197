//! `althing man`.

use crate::{cli::Cli, prelude::*, values::file_error};
use clap::{Command, CommandFactory as _};
use clap_mangen::Man;
use std::{
    fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

/// Write a man page for each command
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  althing man ~/.local/share/man/man1
  man althing-kv-put")]
pub(crate) struct Args {
    /// Directory for the pages; a page of the same name is replaced
    dir: PathBuf,
}

pub(crate) fn run(context: &Context, args: &Args) -> Outcome {
    let mut althing = Cli::command().disable_help_subcommand(true);
    althing.build();
    let pages = fs::create_dir_all(&args.dir).and_then(|()| write(&althing, &args.dir));
    let pages = pages.map_err(|error| file_error(&args.dir, &error))?;
    context.out.show(&json!({ "dir": args.dir.to_string_lossy(), "pages": pages }), || {
        format!("{}: {}", args.dir.display(), counted(pages, "page"))
    })
}

/// Writes the pages of `command` and its subcommands. Returns how many.
fn write(command: &Command, dir: &Path) -> io::Result<u64> {
    let notes = command.get_after_long_help().or(command.get_after_help());
    // Render the after-help text ourselves, because clap_mangen would reflow the examples.
    let bare = command.clone().after_help(None::<&str>).after_long_help(None::<&str>);
    let man = Man::new(bare).source(concat!("althing ", env!("CARGO_PKG_VERSION")));
    let mut page = Vec::new();
    man.render(&mut page)?;
    if let Some(notes) = notes {
        writeln!(page, ".SH NOTES\n{}", roff(&notes.to_string()))?;
    }
    fs::write(dir.join(man.get_filename()), page)?;
    let below = command.get_subcommands().filter(|below| !below.is_hide_set());
    Ok(1 + below.map(|below| write(below, dir)).sum::<io::Result<u64>>()?)
}

/// Converts help text to roff. Prose is reflowed, and indented lines are kept verbatim.
fn roff(text: &str) -> String {
    let line = |line: &str| {
        let escaped = line.replace('\\', r"\e").replace('-', r"\-");
        let escaped = escaped.replace('\'', r"\(aq").replace('`', r"\(ga").replace('~', r"\(ti");
        match line.chars().next() {
            None => ".PP".to_owned(),
            Some(' ') => format!(".nf\n{escaped}\n.fi"),
            // A leading dot would be read as a roff request.
            Some(_) => format!(r"\&{escaped}"),
        }
    };
    text.lines().map(line).collect::<Vec<_>>().join("\n")
}
