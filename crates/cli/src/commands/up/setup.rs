//! What `up` installs while the node already serves: samples, the simulated board's plugins, and `althing-models`.

use super::{invitation, progress};
use crate::{
    bundle,
    commands::{build::build_shipped, packages, plugins, samples},
    models_program,
    plugins::{Folder, Shipped},
    prelude::*,
    service::machine::is_root,
};
use althing_node::Node;
use indicatif::ProgressBar;
use std::path::Path;
use tokio::sync::OnceCell;

/// README tries these, so they come first.
const IN_README: [&str; 3] = ["counter", "ledger", "bme280"];
/// Each of these holds an interpreter, which takes long to compile, so they come last.
const WITH_INTERPRETER: [&str; 2] = ["counter-js", "counter-python"];

pub(super) struct Setup<'a> {
    pub(super) samples: bool,
    pub(super) board: Option<Board<'a>>,
    pub(super) models_program: bool,
    /// The file that gets the output of builds, unless stderr does.
    pub(super) log: Option<&'a Path>,
    /// The address of the page, if it may be shown.
    pub(super) page: Option<String>,
}

/// A node with a simulated board.
pub(super) struct Board<'a> {
    pub(super) node: &'a Node,
    pub(super) data: &'a Path,
}

enum Item<'a> {
    Files,
    Plugin(Folder, Shipped),
    Rules(&'a Board<'a>),
    Program(&'static str),
    /// A package that README has its reader install. It is only built, so that the reader need not wait.
    Prebuilt {
        folder: &'static str,
        name: &'static str,
    },
}

impl Setup<'_> {
    /// The node serves without these things, so each one that fails is reported and skipped.
    pub(super) async fn run(&self, context: &Context) -> Outcome {
        let items = self.items(context).await?;
        if items.is_empty() {
            return Ok(());
        }
        let out = context.out;
        let what = if self.samples { "samples" } else { "plugins" };
        if items.iter().any(|item| matches!(item, Item::Plugin(..) | Item::Program(_))) {
            self.announce(out, what)?;
        }
        let skipped = self.install(context, &items).await?;
        let mut ending = summary(what, &skipped);
        // This build is the longest, and no sample needs it.
        if self.models_program {
            out.say(ending)?;
            ending = self.build_models_program(out).await?.to_owned();
        }
        out.say(ending + &self.page.as_deref().map(invitation).unwrap_or_default())
    }

    async fn items(&self, context: &Context) -> Result<Vec<Item<'_>>> {
        let mut items = Vec::new();
        if let Some(board) = &self.board {
            let folder = Folder::of(board.data)?;
            let missing = folder.never_installed()?;
            items.extend(missing.into_iter().map(|plugin| Item::Plugin(folder.clone(), plugin)));
        }
        if self.samples {
            items.push(Item::Files);
            items.extend(self.board.as_ref().map(Item::Rules));
            let missing = packages::missing(&context.own_remote().await?).await?;
            if !missing.is_empty() && !bundle::exists() {
                items.push(Item::Prebuilt { folder: "transforms", name: "redact" });
                items.push(Item::Prebuilt { folder: "extensions", name: "vault" });
            }
            items.extend(missing.into_iter().map(Item::Program));
            items.sort_by_key(Item::turn);
        }
        Ok(items)
    }

    fn announce(&self, out: Output, what: &str) -> Outcome {
        out.say(format!("\nBuilding the {what}; you can use the node in the meantime."))?;
        if let Some(log) = self.log {
            out.say(format!("The details go to {}", log.display()))?;
        }
        if is_root() && !bundle::exists() {
            out.say(
                "As root on Debian, the build installs missing compilers with apt-get. To avoid that, \
                 press Ctrl-C, and run the node as another user.",
            )?;
        }
        Ok(())
    }

    /// Returns the names of the items that were skipped.
    async fn install(
        &self,
        context: &Context,
        items: &[Item<'_>],
    ) -> Result<Vec<&'static str>, Stop> {
        let interpreter = OnceCell::new();
        let mut skipped = Vec::new();
        for (done, item) in items.iter().enumerate() {
            let name = item.name();
            let line = self.progress(format!("{} of {}: {name}", done + 1, items.len()));
            let installed = item.install(context, &interpreter).await;
            drop(line);
            match installed {
                Ok(()) => tracing::info!("{name} is ready"),
                Err(error) => {
                    self.report_skipped(context.out, name, &error, &item.command())?;
                    skipped.push(name);
                }
            }
        }
        Ok(skipped)
    }

    async fn build_models_program(&self, out: Output) -> Result<&'static str, Stop> {
        let line = self.progress("althing-models, which reads pictures and PDFs".to_owned());
        let built = models_program::provide().await;
        drop(line);
        let Err(error) = built else { return Ok("althing-models is built.") };
        self.report_skipped(out, "althing-models", &error, "althing up --samples")?;
        Ok("Without althing-models, this machine cannot read pictures and PDFs.")
    }

    /// Without a log, the output of the builds shows their progress.
    fn progress(&self, text: String) -> Option<ProgressBar> {
        self.log.map(|_| progress::line(text))
    }

    fn report_skipped(&self, out: Output, name: &str, error: &Error, command: &str) -> Outcome {
        let report = format!("  {name} was skipped: {}; `{command}` tries again", error.message);
        eprintln!("{report}");
        if self.log.is_some() { out.say(report) } else { Ok(()) }
    }
}

fn summary(what: &str, skipped: &[&str]) -> String {
    match skipped {
        [] => format!("\nThe {what} are built."),
        _ => format!("\nThese {what} are MISSING: {}.", skipped.join(", ")),
    }
}

impl Item<'_> {
    fn name(&self) -> &'static str {
        match self {
            Self::Files => "the set of sample files",
            Self::Plugin(_, plugin) => plugin.name,
            Self::Rules(_) => "the set of sample rules",
            Self::Program(name) | Self::Prebuilt { name, .. } => name,
        }
    }

    /// The command that installs this item.
    fn command(&self) -> String {
        match self {
            Self::Plugin(_, plugin) => format!("althing plugins install {}", plugin.name),
            Self::Program(name) => format!("althing packages install {name}"),
            Self::Prebuilt { folder, name } => format!("althing packages build {folder}/{name}"),
            Self::Files | Self::Rules(_) => "althing up --samples".to_owned(),
        }
    }

    /// Items with a lower number are installed earlier.
    fn turn(&self) -> u8 {
        match self {
            Self::Files => 0,
            Self::Program(name) if IN_README.contains(name) => 1,
            Self::Plugin(_, plugin) if IN_README.contains(&plugin.name) => 2,
            Self::Plugin(..) => 3,
            Self::Program(name) if WITH_INTERPRETER.contains(name) => 6,
            // These build while the node compiles the plugins that the rules wait for.
            Self::Program(_) | Self::Prebuilt { .. } => 4,
            Self::Rules(_) => 5,
        }
    }

    async fn install(&self, context: &Context, interpreter: &OnceCell<()>) -> Result<()> {
        match self {
            Self::Files => samples::add_files(&context.own_remote().await?).await,
            Self::Plugin(folder, plugin) => plugins::bring(folder, *plugin, interpreter).await,
            Self::Prebuilt { folder, name } => build_shipped(folder, name).await.map(drop),
            Self::Rules(board) => {
                samples::add_rules(&context.own_remote().await?, board.node, board.data).await
            }
            Self::Program(name) => {
                packages::install_if_missing(&context.own_remote().await?, name).await
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_programs_of_readme_come_first_and_interpreters_last() -> Result<()> {
        let programs = crate::shipped::all()?;
        let mut items: Vec<_> = programs.iter().map(|it| Item::Program(it.name)).collect();
        items.sort_by_key(Item::turn);
        let names: Vec<_> = items.iter().map(Item::name).collect();
        assert!(names.starts_with(&["counter", "ledger"]), "{names:?}");
        assert!(names.ends_with(&WITH_INTERPRETER), "{names:?}");
        Ok(())
    }
}
