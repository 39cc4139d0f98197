//! Background installation for `up`: samples, the simulated board's plugins and `althing-models`.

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

/// Packages used in the README, which are installed first.
const IN_README: [&str; 3] = ["counter", "ledger", "bme280"];
/// Packages that embed an interpreter. They are slow to compile, so they are installed last.
const WITH_INTERPRETER: [&str; 2] = ["counter-js", "counter-python"];

pub(super) struct Setup<'a> {
    pub(super) samples: bool,
    pub(super) board: Option<Board<'a>>,
    pub(super) models_program: bool,
    /// Log file for build output, or `None` for stderr.
    pub(super) log: Option<&'a Path>,
    /// The page URL, or `None` if it must not be printed.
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
    /// A package that is built but not installed, so that the README's install step is fast.
    Prebuilt {
        folder: &'static str,
        name: &'static str,
    },
}

/// Items skipped for the same reason, such as a missing compiler.
struct Skipped {
    names: Vec<&'static str>,
    reason: String,
}

impl Setup<'_> {
    /// Installs all items. They are optional, so failures are reported and skipped.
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
        let skipped = self.install(context, &items).await;
        let mut ending = summary(what, &skipped);
        // Build `althing-models` last: it takes longest and no sample needs it.
        if self.models_program {
            out.say(ending)?;
            ending = self.build_models_program().await;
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

    async fn install(&self, context: &Context, items: &[Item<'_>]) -> Vec<Skipped> {
        let interpreter = OnceCell::new();
        let mut skipped = Vec::<Skipped>::new();
        for (done, item) in items.iter().enumerate() {
            let name = item.name();
            let _line = self.progress(format!("{} of {}: {name}", done + 1, items.len()));
            let Err(Error { message: reason, .. }) = item.install(context, &interpreter).await
            else {
                tracing::info!("{name} is ready");
                continue;
            };
            eprintln!("{name} was skipped: {reason}");
            match skipped.iter_mut().find(|others| others.reason == reason) {
                Some(others) => others.names.push(name),
                None => skipped.push(Skipped { names: vec![name], reason }),
            }
        }
        skipped
    }

    /// Builds `althing-models` and returns a status message.
    async fn build_models_program(&self) -> String {
        let _line = self.progress("althing-models, which reads pictures and PDFs".to_owned());
        let Err(error) = models_program::provide().await else {
            return "althing-models is built.".to_owned();
        };
        eprintln!("{}", error.message);
        format!("This machine cannot read pictures and PDFs yet: {}", error.message)
    }

    /// Shows a spinner only if build output goes to a log file. Otherwise the output itself shows progress.
    fn progress(&self, text: String) -> Option<ProgressBar> {
        self.log.map(|_| progress::line(text))
    }
}

fn summary(what: &str, skipped: &[Skipped]) -> String {
    if skipped.is_empty() {
        return format!("\nThe {what} are built.");
    }
    let mut text = format!("\nThese {what} were SKIPPED:\n");
    for Skipped { names, reason } in skipped {
        text += &format!("- {}\n    {reason}\n", names.join(", "));
    }
    text + "After fixing that, start the node again with the same command. It adds what is missing."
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

    /// Returns the installation order, lowest first.
    fn turn(&self) -> u8 {
        match self {
            Self::Files => 0,
            Self::Program(name) if IN_README.contains(name) => 1,
            Self::Plugin(_, plugin) if IN_README.contains(&plugin.name) => 2,
            Self::Plugin(..) => 3,
            Self::Program(name) if WITH_INTERPRETER.contains(name) => 6,
            // Build these while the node is compiling the plugins that the rules depend on.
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
    fn readme_programs_are_installed_first_and_interpreters_last() -> Result<()> {
        let programs = crate::shipped::all()?;
        let mut items: Vec<_> = programs.iter().map(|it| Item::Program(it.name)).collect();
        items.sort_by_key(Item::turn);
        let names: Vec<_> = items.iter().map(Item::name).collect();
        assert!(names.starts_with(&["counter", "ledger"]), "{names:?}");
        assert!(names.ends_with(&WITH_INTERPRETER), "{names:?}");
        Ok(())
    }
}
