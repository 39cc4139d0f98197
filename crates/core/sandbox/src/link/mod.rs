//! Static linking: the core modules of a component become one module, so that an instance starts quickly.
//!
//! An interpreter ships as a dozen shared libraries, so each instantiation would resolve thousands of imports and fill
//! thousands of table slots. A single module has few imports, and its table is initialised lazily.
//!
//! ```text
//!   scope     rewrites one component, and decides which of its core instances are linked
//!   outline   what a module imports, defines and exports
//!   merge     merges the modules into one
//! ```
//!
//! Linking is unobservable to guests. It runs after metering and only renumbers indices, so results, fuel use and stack
//! depth are unchanged.

mod merge;
mod outline;
mod scope;
#[cfg(test)]
mod tests;

use crate::config;
use wasm_encoder::reencode;
use wasmparser::{ExternalKind, Parser, Validator};

/// The version of this pass. Cached images of another version are not used.
pub(crate) const VERSION: u32 = 1;

/// Links a valid `component`. A component that no common toolchain would produce is returned unchanged.
pub(crate) fn link(component: Vec<u8>) -> Vec<u8> {
    match try_link(&component) {
        Ok(linked) => linked,
        Err(reason) => {
            tracing::debug!(?reason, "the modules of a component are not linked");
            component
        }
    }
}

fn try_link(component: &[u8]) -> Linked<Vec<u8>> {
    let linked = scope::rewrite(Parser::new(0), component, component)?;
    // Modules that are each within a limit of the binary format may exceed it together.
    Validator::new_with_features(config::features()).validate_all(&linked)?;
    Ok(linked)
}

type Linked<T = ()> = Result<T, reencode::Error<Obstacle>>;

/// Why a component cannot be linked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Obstacle {
    /// Linking would require duplicating the module's code.
    ModuleIsInstantiatedTwice,
    /// A module is passed to or from another component.
    ModuleIsPassedOn,
    /// A constant expression reads a global whose own value is computed.
    ComputedConstant,
    /// A reference to an undefined item. Cannot happen after validation.
    Undefined,
}

impl From<Obstacle> for reencode::Error<Obstacle> {
    fn from(obstacle: Obstacle) -> Self {
        Self::UserError(obstacle)
    }
}

/// An index space of core WebAssembly.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Sort {
    Function,
    Table,
    Memory,
    Global,
}

impl TryFrom<ExternalKind> for Sort {
    type Error = Obstacle;

    fn try_from(kind: ExternalKind) -> Result<Self, Obstacle> {
        match kind {
            ExternalKind::Func => Ok(Self::Function),
            ExternalKind::Table => Ok(Self::Table),
            ExternalKind::Memory => Ok(Self::Memory),
            ExternalKind::Global => Ok(Self::Global),
            ExternalKind::Tag | ExternalKind::FuncExact => Err(Obstacle::Undefined),
        }
    }
}

impl From<Sort> for wasm_encoder::ExportKind {
    fn from(sort: Sort) -> Self {
        match sort {
            Sort::Function => Self::Func,
            Sort::Table => Self::Table,
            Sort::Memory => Self::Memory,
            Sort::Global => Self::Global,
        }
    }
}

/// A value for each index space.
#[derive(Clone, Copy, Debug, Default)]
struct BySort<T>([T; 4]);

impl<T> std::ops::Index<Sort> for BySort<T> {
    type Output = T;

    fn index(&self, sort: Sort) -> &T {
        &self.0[sort as usize]
    }
}

impl<T> std::ops::IndexMut<Sort> for BySort<T> {
    fn index_mut(&mut self, sort: Sort) -> &mut T {
        &mut self.0[sort as usize]
    }
}

/// Where a function, table, memory or global lives after the pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Item {
    /// Defined in the linked module, at this position among the definitions of its sort.
    Inside(u32),
    /// Defined outside the linked module, at this index in the rewritten component.
    Outside(u32),
}
