//! Lets the web page install the packages that ship with the node's binary.
//!
//! This crate provides the operations and the queue. The binary contains the packages and build tools, so it supplies
//! the [`Catalog`] and performs installations through [`Installer::work`].

pub mod api;

use althing_context::Feature;
use althing_context::access::RESERVED;
use althing_operations::{Nothing, Operation, RequiredGrant, with};
use althing_protocol::{Error, Result, SYS};
use api::{Installations, PACKAGE_INSTALL, PACKAGE_STATUS, PackageInput};
use serde_json::json;
use std::{convert::Infallible, sync::Arc};
use tokio::sync::watch;

/// The packages that a binary ships.
#[derive(Clone, Debug)]
pub struct Catalog {
    /// The package names.
    pub names: Vec<&'static str>,
    /// Whether the packages are prebuilt.
    pub is_bundled: bool,
}

/// Installs one package at a time, because a build uses all cores.
#[derive(Debug)]
pub struct Installer {
    names: Vec<&'static str>,
    installations: watch::Sender<Installations>,
}

impl Installer {
    /// An installer with an empty queue.
    pub fn new(catalog: Catalog) -> Arc<Self> {
        let installations =
            Installations { bundled: catalog.is_bundled, ..Installations::default() };
        Arc::new(Self { names: catalog.names, installations: watch::Sender::new(installations) })
    }

    /// Calls `install` for each queued package, and records its failure.
    pub async fn work(&self, install: impl AsyncFn(&str) -> Result<()>) -> Infallible {
        let mut changes = self.installations.subscribe();
        loop {
            // `self` holds the sender, so the channel never closes.
            let queued = changes.wait_for(|all| !all.open.is_empty()).await;
            let name = queued.map(|all| all.open[0].clone()).unwrap_or_default();
            let installed = install(&name).await;
            self.installations.send_modify(|all| {
                all.open.remove(0);
                if let Err(error) = installed {
                    all.failures.insert(name, error.message);
                }
            });
        }
    }

    /// Queues a package, unless it is already queued.
    fn enqueue(&self, name: String) -> Result<Nothing> {
        if !self.names.contains(&name.as_str()) {
            let names = self.names.join(", ");
            return Err(Error::not_found(format!("package: is not shipped; name one of {names}")));
        }
        self.installations.send_modify(|all| {
            all.failures.remove(&name);
            if !all.open.contains(&name) {
                all.open.push(name);
            }
        });
        Ok(Nothing {})
    }

    fn status(&self) -> Installations {
        self.installations.borrow().clone()
    }
}

impl Feature for Installer {
    fn name(&self) -> &'static str {
        "installations"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        // Require an owner, since installation runs as the caller `local`.
        let owner = RequiredGrant::new(SYS, "put").at(RESERVED);
        let install = Operation::needing(
            PACKAGE_INSTALL,
            "Starts to install a package that ships with the node's binary. An extension is only staged.",
            owner.clone(),
            with(
                &self,
                |it: Arc<Self>, _, input: PackageInput| async move { it.enqueue(input.name) },
            ),
        );
        let status = Operation::needing(
            PACKAGE_STATUS,
            "Shows the progress of the installations of shipped packages on this node.",
            owner,
            with(&self, |it: Arc<Self>, _, _: Nothing| async move { Ok(it.status()) }),
        );
        vec![install.example(json!({"name": "counter"})), status.example(json!({}))]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::Kind;
    use std::cell::RefCell;

    fn installer() -> Arc<Installer> {
        Installer::new(Catalog { names: vec!["counter", "photos"], is_bundled: false })
    }

    #[test]
    fn unknown_package_is_rejected() {
        let installer = installer();
        assert_eq!(installer.enqueue("other".into()).err().map(|it| it.kind), Some(Kind::NotFound));
        assert!(installer.status().open.is_empty());
    }

    #[tokio::test]
    async fn each_package_is_installed_once_and_a_failure_lasts_until_the_next_request() {
        let installer = installer();
        for name in ["photos", "counter", "photos"] {
            installer.enqueue(name.into()).unwrap();
        }
        let tried = RefCell::new(Vec::new());
        let install = async |name: &str| {
            tried.borrow_mut().push(name.to_owned());
            if name == "photos" { Err(Error::invalid("no compiler")) } else { Ok(()) }
        };
        let mut changes = installer.installations.subscribe();
        tokio::select! {
            never = installer.work(install) => match never {},
            _ = changes.wait_for(|all| all.open.is_empty()) => {}
        }
        assert_eq!(tried.take(), ["photos", "counter"]);
        assert_eq!(installer.status().failures, [("photos".into(), "no compiler".into())].into());

        installer.enqueue("photos".into()).unwrap();
        assert!(installer.status().failures.is_empty());
    }
}
