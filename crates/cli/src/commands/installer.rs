//! The operations by which a running node installs the things that its binary ships.

use super::{extension, job::install as task, models, packages, rights};
use crate::{bundle, prelude::*, shipped};
use althing_capsules::path::RESERVED;
use althing_node::Node;
use althing_ocr::{Origin, model};
use althing_operations::{Need, Operation, with};
use althing_protocol::{SYS, sys, v1::Grant};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, convert::Infallible, sync::Arc};
use tokio::sync::watch;

/// This node's worker, with the grants that the extension `photos` needs of it.
const PHOTO_WORKER: &str = "photo-worker";

/// A thing that the node's binary ships.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PackageInput {
    /// A sample program, an extension, a task, a model, or `photo-worker`.
    name: String,
}

/// The installations since the node has started.
#[derive(Clone, Default, Serialize, JsonSchema)]
struct Installations {
    /// Whether the binary holds its packages in built form. If not, a first build takes minutes.
    bundled: bool,
    /// The names that are under way. The first one is being installed, and the others wait.
    open: Vec<String>,
    /// The reason for each name whose last installation has failed.
    failures: BTreeMap<String, String>,
}

/// Installs one thing at a time, because a build takes all cores.
#[derive(Default)]
pub(super) struct Installer(watch::Sender<Installations>);

impl Installer {
    /// The work is done as the caller `local`, so only an owner may ask for it.
    pub(super) fn operations(self: &Arc<Self>) -> Vec<Operation> {
        let need = || Need::new(SYS, "put").at(RESERVED);
        let install = Operation::needing(
            "action:package.install.v1",
            "Begins to install a thing that the node's binary ships. An extension is only staged.",
            need(),
            with(self, |it: Arc<Self>, _, input: PackageInput| async move { it.request(input) }),
        );
        let status = Operation::needing(
            "query:package.status.v1",
            "Says how the installations of shipped things on this node stand.",
            need(),
            with(self, |it: Arc<Self>, _, _: Nothing| async move { Ok(it.0.borrow().clone()) }),
        );
        vec![install.example(json!({"name": "alarm"})), status.example(json!({}))]
    }

    /// A request for a thing that is under way changes nothing.
    fn request(&self, PackageInput { name }: PackageInput) -> Result<Nothing> {
        let mut names = Vec::from_iter(shipped::all()?.into_iter().map(|program| program.name));
        names.extend(shipped::EXTENSIONS.into_iter().chain(shipped::TASKS).chain([PHOTO_WORKER]));
        names.extend(model::ALL.map(|model| model.name));
        if !names.contains(&name.as_str()) {
            let names = names.join(", ");
            return Err(Error::not_found(format!("package: is not shipped; name one of {names}")));
        }
        self.0.send_modify(|all| {
            all.failures.remove(&name);
            if !all.open.contains(&name) {
                all.open.push(name);
            }
        });
        Ok(Nothing {})
    }

    pub(super) async fn run(&self, context: &Context, node: &Node) -> Infallible {
        self.0.send_modify(|all| all.bundled = bundle::exists());
        let mut changes = self.0.subscribe();
        loop {
            // `self` holds the sender, so the channel never closes.
            let next = changes.wait_for(|all| !all.open.is_empty()).await;
            let name = next.map(|all| all.open[0].clone()).unwrap_or_default();
            let failure = Box::pin(install(context, node, &name)).await.err();
            self.0.send_modify(|all| {
                all.open.remove(0);
                all.failures.extend(failure.map(|error| (name, error.message)));
            });
        }
    }
}

async fn install(context: &Context, node: &Node, name: &str) -> Result<()> {
    let remote = context.own_remote().await?;
    if shipped::EXTENSIONS.contains(&name) {
        extension::install::stage_shipped(&remote, name).await
    } else if shipped::TASKS.contains(&name) {
        task::install(&remote, task::Args { source: name.into(), name: None }).await.map(drop)
    } else if let Ok(model) = model::named(name) {
        models::install(&remote, model, &Origin::Hub).await?;
        models::let_nodes_index(&remote, name, true).await?;
        models::provide_program(context, &remote).await
    } else if name == PHOTO_WORKER {
        start_photo_worker(&remote, node).await
    } else {
        packages::install_if_missing(&remote, name).await
    }
}

async fn start_photo_worker(remote: &Remote, node: &Node) -> Result<()> {
    // Any key of the section makes the worker start with the node from now on.
    remote.call("action:config.set.v1", json!({"key": "worker.tasks", "value": "true"})).await?;
    let key = node.start_worker()?;
    let grants = [("get", "/photos"), ("put", "/processed_photos")].map(|(method, folder)| {
        let (subject, method, prefix) = (format!("key:{key}"), method.into(), folder.into());
        sys::grant(&Grant { subject, program: SYS.into(), method, prefix, ..Grant::default() })
    });
    rights::prepare_role(remote, "worker").await?;
    rights::submit(remote, &grants).await?;
    remote.call("action:role.add.v1", json!({"role": "worker", "key": key.to_string()})).await?;
    Ok(())
}
