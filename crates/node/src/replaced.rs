//! Keeps the files of a state that a restore has replaced, until the owner has salvaged or discarded them.

use crate::{
    Salvage, api,
    config::Config,
    data_dir::{self, swap},
};
use althing_capsules::Capsules;
use althing_context::{Feature, NodeContext, Problem, ProblemKinds, Problems, Urgency};
use althing_operations::{Context, Freshness, Operation, RequiredGrant, with};
use althing_protocol::{Result, SYS};
use althing_realm::blocking;
use futures::future::BoxFuture;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    fs,
    ops::ControlFlow,
    path::{Path, PathBuf},
    sync::Arc,
};

/// While a replaced realm has this file, gc deletes no chunk that lacks a record.
const MARK: &str = "unsalvaged";
pub(crate) const PROBLEM: &str = "state-replaced";

/// What to do with the replaced states.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SalvagedInput {
    /// Give up the files that the realm lacks. The next gc deletes them.
    #[serde(default)]
    pub discard: bool,
}

/// What is left of the replaced states.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Salvaged {
    /// The number of their files and keys that the realm lacks. At 0, the reminder has ended.
    pub missing: u64,
}

/// Marks the stopped realm in `folder`, which is about to be replaced. One that never ran has no files. Blocks.
pub(crate) fn mark(folder: &Path) -> Result<()> {
    if folder.join("log").exists() {
        data_dir::write_private(&folder.join(MARK), b"")
    } else {
        Ok(())
    }
}

/// The marks in the data directory `dir`. Blocks.
pub(crate) fn marks(dir: &Path) -> Result<Vec<PathBuf>> {
    let entries = fs::read_dir(dir).map_err(data_dir::failed("read", dir))?.flatten();
    let replaced = entries.filter(|it| it.file_name().to_string_lossy().starts_with(swap::OLD));
    let mut marks =
        Vec::from_iter(replaced.map(|it| it.path().join(MARK)).filter(|it| it.exists()));
    marks.sort();
    Ok(marks)
}

pub(crate) struct Replaced {
    node: NodeContext,
    capsules: Arc<Capsules>,
    dir: PathBuf,
}

impl Replaced {
    pub(crate) fn new(node: NodeContext, capsules: &Arc<Capsules>, config: &Config) -> Arc<Self> {
        Arc::new(Self { node, capsules: Arc::clone(capsules), dir: config.dir.clone() })
    }

    async fn marks(&self) -> Result<Vec<PathBuf>> {
        let dir = self.dir.clone();
        blocking(move || marks(&dir)).await
    }

    async fn settle(self: Arc<Self>, _: Context, input: SalvagedInput) -> Result<Salvaged> {
        let mut missing = 0;
        for mark in self.marks().await? {
            let own = if input.discard { 0 } else { self.count_missing(&mark).await? };
            if own == 0 {
                blocking(move || data_dir::remove(&mark)).await?;
            }
            missing += own;
        }
        Ok(Salvaged { missing })
    }

    async fn count_missing(&self, mark: &Path) -> Result<u64> {
        let salvage = Salvage::open_replaced(self.dir.clone(), mark.with_file_name("")).await?;
        let capsules = Arc::clone(&self.capsules);
        let count = self.node.read(Freshness::Linearizable, move |view| {
            let mut missing = u64::from(salvage.replayed.stuck.is_some());
            salvage.each(0, |stranded| {
                missing += u64::from(!stranded.is_in(&capsules, view).unwrap_or(false));
                ControlFlow::Continue(())
            })?;
            Ok(missing)
        });
        count.await
    }
}

impl Feature for Replaced {
    fn name(&self) -> &'static str {
        "replaced states"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        vec![Operation::needing(
            api::NODE_SALVAGED,
            "Ends the reminder of a state that a restore has replaced, if the realm has all its files again, or if you \
             discard them.",
            RequiredGrant::new(SYS, "status"),
            with(&self, Self::settle),
        ).only_for_local("on that machine, run `althing salvage --replaced` without a token file")]
    }

    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds {
            ids: &["state-replaced@*"],
            urgency: Urgency::Data,
            ..ProblemKinds::default()
        }
    }

    fn problems(&self, _: u64) -> BoxFuture<'_, Result<Problems>> {
        Box::pin(async {
            let problem = (!self.marks().await?.is_empty()).then(|| {
                let title = "The files from before the restore are still kept";
                let reason = "The replaced state may have newer files. Until you decide, this machine frees no space.";
                let remedy = "Bring them back with the command, or add --discard to give them up.";
                Problem::new(PROBLEM, title, reason, remedy).command("althing salvage --replaced")
            });
            Ok(Problems { present: Vec::from_iter(problem), pending: Vec::new() })
        })
    }
}
