//! Keeps a restored or recovered realm closed until an owner opens it.
//!
//! The mark is a file in the realm's folder, so it arrives in the same rename as the state. Such a realm has one member,
//! and invites no other while it is closed.

use crate::{LOCAL, api, callers::Callers, data_dir, restore::access::RestoredAccess};
use althing_context::{
    ClosedBy, Closure, Feature, NodeContext, Problem, ProblemKinds, Problems, Urgency,
};
use althing_operations::{Context, Freshness, Nothing, Operation, RequiredGrant, with};
use althing_protocol::{Error, Result, SYS, if_exists};
use althing_realm::blocking;
use futures::future::{BoxFuture, ok};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

const MARK: &str = "closed";
const DRILL: &[u8] = b"drill\n";
const PROBLEM: &str = "realm-closed";

/// Whether the realm is closed, and who gets in when it is open.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Entrance {
    /// Why the realm is closed. Absent if it is open.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub closed_by: Option<ClosedBy>,
    /// The tokens, links and webhooks that the open realm accepts.
    pub access: RestoredAccess,
}

/// Closes the stopped realm in `folder`. A drill stays a drill. Blocks.
pub(crate) fn mark(folder: &Path, by: ClosedBy) -> Result<()> {
    let is_drill = by == ClosedBy::Drill || reason(folder)? == Some(ClosedBy::Drill);
    data_dir::write_private(&folder.join(MARK), if is_drill { DRILL } else { b"restore\n" })
}

/// Why the realm in `folder` is closed, if it is. Blocks.
pub(crate) fn reason(folder: &Path) -> Result<Option<ClosedBy>> {
    let file = folder.join(MARK);
    let text = if_exists(fs::read(&file)).map_err(data_dir::failed("read", &file))?;
    Ok(text.map(|text| if text == DRILL { ClosedBy::Drill } else { ClosedBy::Restore }))
}

/// Shows and ends the closure.
pub(crate) struct Closed {
    pub(crate) node: NodeContext,
    pub(crate) callers: Arc<Callers>,
    /// The realm's folder.
    pub(crate) folder: PathBuf,
}

impl Closed {
    fn closure(&self) -> &Closure {
        &self.node.closure
    }

    async fn entrance(self: Arc<Self>, _: Context, _: Nothing) -> Result<Entrance> {
        let (grants, _) = self.node.realm.grants()?;
        let of_realm =
            self.node.read(Freshness::Local, move |view| RestoredAccess::of(view, &grants));
        let mut access = of_realm.await?;
        let own = self.callers.list().into_iter().map(|(caller, _)| caller.name);
        access.people.extend(own.filter(|name| name != LOCAL));
        Ok(Entrance { closed_by: self.closure().closed_by(), access })
    }

    async fn open(self: Arc<Self>, context: Context, _: Nothing) -> Result<Entrance> {
        match self.closure().closed_by() {
            None => {}
            Some(ClosedBy::Drill) => {
                return Err(Error::conflict(
                    "realm: is a drill, which never opens; to bring the house back, restore without --drill",
                ));
            }
            Some(ClosedBy::Restore) => {
                let folder = self.folder.clone();
                blocking(move || {
                    data_dir::remove(&folder.join(MARK))?;
                    data_dir::sync(&folder)
                })
                .await?;
                self.closure().open();
            }
        }
        self.entrance(context, Nothing {}).await
    }
}

impl Feature for Closed {
    fn name(&self) -> &'static str {
        "the closure"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        vec![
            Operation::needing(
                api::NODE_ENTRANCE,
                "Says whether the realm is closed after a restore, and who gets in when it is open.",
                RequiredGrant::new(SYS, "grants"),
                with(&self, Self::entrance),
            ),
            Operation::needing(
                api::NODE_OPEN,
                "Opens a restored or recovered realm: people get in, and devices, mail and notices go on.",
                RequiredGrant::new(SYS, "grant"),
                with(&self, Self::open),
            ),
        ]
    }

    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds { ids: &[PROBLEM], urgency: Urgency::Data, ..ProblemKinds::default() }
    }

    fn problems(&self, _: u64) -> BoxFuture<'_, Result<Problems>> {
        let reason = "Only this machine's commands get in. No rule, alarm, mailbox, extension or backup schedule runs.";
        let problem = self.closure().closed_by().map(|by| match by {
            ClosedBy::Restore => {
                let remedy = "Revoke and hide again what you had revoked or hidden since that state. Then open it.";
                Problem::new(PROBLEM, "The house is closed since it was restored", reason, remedy)
                    .command("althing open")
            }
            ClosedBy::Drill => {
                let remedy = "When you have seen enough, stop the node and delete its data directory.";
                Problem::new(PROBLEM, "This is a drill", reason, remedy)
            }
        });
        Box::pin(ok(Problems { present: Vec::from_iter(problem), pending: Vec::new() }))
    }
}
