//! Installs shipped packages on behalf of the node.

use super::{extension, job::install as task, models, packages, rights};
use crate::{bundle, prelude::*, shipped};
use althing_node::{
    Catalog, Node,
    api::{CONFIG_SET, ConfigSetInput},
};
use althing_ocr::{Origin, model};
use althing_operations::{api::ROLE_ADD, sys::RoleInput};
use althing_protocol::{SYS, sys, v1::Grant};
use std::convert::Infallible;

/// Catalogue item that enables this node's worker and grants it access to the default `photo-thumbnails` folders.
const PHOTO_WORKER: &str = "photo-worker";

pub(super) fn catalog() -> Result<Catalog> {
    let mut names: Vec<_> = shipped::all()?.into_iter().map(|program| program.name).collect();
    names.extend(shipped::EXTENSIONS);
    names.extend(shipped::TASKS);
    names.push(PHOTO_WORKER);
    names.extend(model::ALL.map(|model| model.name));
    Ok(Catalog { names, is_bundled: bundle::exists() })
}

/// Serves the install requests that `node` receives.
pub(super) async fn run(context: &Context, node: &Node) -> Infallible {
    node.install_with(async |name| Box::pin(install(context, node, name)).await).await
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
    // Setting any key in `[worker]` makes the worker start with the node.
    let setting = ConfigSetInput { key: "worker.tasks".into(), value: Some("true".into()) };
    remote.send(CONFIG_SET, &setting).await?;
    let key = node.start_worker()?;
    let grants = [("get", "/photos"), ("put", "/processed_photos")].map(|(method, folder)| {
        sys::grant(&Grant {
            subject: format!("key:{key}"),
            program: SYS.into(),
            method: method.into(),
            prefix: folder.into(),
            ..Grant::default()
        })
    });
    rights::prepare_role(remote, "worker").await?;
    rights::submit(remote, &grants).await?;
    remote.send(ROLE_ADD, &RoleInput { role: "worker".into(), key: key.to_string() }).await?;
    Ok(())
}
