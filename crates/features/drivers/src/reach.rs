//! Permission checks and denial tracking for one plugin version.

use crate::{drivers::Shared, limits::DENIALS_MAX, permit::Access, shown::Denial};
use althing_plugins::{Level, Lines};
use parking_lot::Mutex;
use std::{collections::BTreeSet, sync::Arc};

/// Authorizes each access by a plugin. It survives restarts, so a denial is logged once. A reload replaces it, since
/// the new version may need different access.
pub(crate) struct Reach {
    pub(crate) name: String,
    pub(crate) shared: Arc<Shared>,
    pub(crate) lines: Arc<Lines>,
    /// Why edges cannot be watched.
    pub(crate) edge_fault: Mutex<Option<String>>,
    foreign_bus: Option<Access>,
    denied: Mutex<BTreeSet<Access>>,
}

impl Reach {
    pub(crate) fn new(
        name: &str,
        shared: &Arc<Shared>,
        lines: &Arc<Lines>,
        foreign_bus: Option<String>,
    ) -> Self {
        Self {
            name: name.into(),
            shared: Arc::clone(shared),
            lines: Arc::clone(lines),
            edge_fault: Mutex::default(),
            foreign_bus: foreign_bus.map(Access::Bus),
            denied: Mutex::default(),
        }
    }

    pub(crate) fn allows(&self, access: &Access) -> bool {
        self.shared.permissions.allows(&self.name, access)
    }

    /// Checks permission for `access`. The error includes the command that grants it.
    pub(crate) fn check(&self, access: &Access) -> Result<(), String> {
        let is_on_bus =
            matches!(access, Access::I2c(_) | Access::Gpio(_) | Access::Spi | Access::Uart);
        let mut needed = self.foreign_bus.iter().filter(|_| is_on_bus).chain([access]);
        match needed.find(|access| !self.allows(access)) {
            Some(missing) => Err(self.deny(missing)),
            None => Ok(()),
        }
    }

    fn deny(&self, access: &Access) -> String {
        let plugin = &self.name;
        let text = format!("no permission for {access}; run `althing plugins allow {plugin}`");
        let mut denied = self.denied.lock();
        if denied.len() < DENIALS_MAX && denied.insert(access.clone()) {
            drop(denied);
            self.lines.add(Level::Warn, &text);
            tracing::warn!(plugin, "{text}");
        }
        text
    }

    /// Clears denials that have since been granted. Returns whether there were any.
    pub(crate) fn forget_granted(&self) -> bool {
        self.denied.lock().extract_if(.., |access| self.allows(access)).count() > 0
    }
}

/// Returns unresolved denials across a plugin's versions, grouped by `permission.toml` key.
pub(crate) fn denials(versions: &[Arc<Reach>]) -> Vec<Denial> {
    let Some(Reach { name, shared, .. }) = versions.first().map(Arc::as_ref) else {
        return Vec::new();
    };
    let permit = shared.permissions.of(name);
    let denied = BTreeSet::from_iter(versions.iter().flat_map(|it| it.denied.lock().clone()));
    let open: Vec<_> = denied.into_iter().filter(|access| !permit.allows(access)).collect();
    let denial = |of_key: &[Access]| Denial {
        what: of_key.iter().map(Access::to_string).collect::<Vec<_>>().join(", "),
        section: format!("[plugins.{name}]"),
        line: permit.line(of_key[0].key(), of_key.iter()),
    };
    open.chunk_by(|a, b| a.key() == b.key()).map(denial).collect()
}
