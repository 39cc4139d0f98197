//! The operation that lists all operations, itself included.

use crate::tokens::PROGRAM;
use althing_operations::{Descriptor, Descriptors, Nothing, Operation, Registry, RequiredGrant};
use althing_protocol::{Error, Result};
use std::sync::{Arc, OnceLock};

const METHOD: &str = "operation_list";

/// Builds a registry from `operations` plus the listing operation, whose list is filled in before it can be called.
///
/// # Errors
/// `internal` if an operation name is duplicated.
pub(crate) fn registry(mut operations: Vec<Operation>) -> Result<Registry> {
    let listed = Arc::new(OnceLock::new());
    operations.push(list(Arc::clone(&listed)));
    let registry = Registry::new(operations).map_err(internal)?;
    // Reject prose in place of a method name, because extensions would request a grant for the literal text.
    let methods = || registry.operations().flat_map(|operation| &operation.requirement().methods);
    if let Some(prose) = methods().find(|method| method.contains(' ')) {
        return Err(internal(format_args!(
            "{prose:?} is not a single method; use a `Requirement`"
        )));
    }
    listed.set(registry.shared()).map_err(|_| internal("the list was filled in twice"))?;
    Ok(registry)
}

fn list(listed: Arc<OnceLock<Vec<Arc<Descriptor>>>>) -> Operation {
    Operation::needing(
        Descriptors::LIST,
        "Lists all operations of this node: schemas of input and output, and the grant each requires.",
        RequiredGrant::new(PROGRAM, METHOD),
        move |_, _: Nothing| {
            let copies =
                listed.get().map(|all| all.iter().map(|one| Descriptor::clone(one)).collect());
            let listed = copies.map(|operations| Descriptors { operations });
            async move { listed.ok_or_else(|| internal("the list is not there yet")) }
        },
    )
}

fn internal(error: impl std::fmt::Display) -> Error {
    Error::internal(format!("operations of the node: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duplicate_operation_name_fails_startup() {
        let twice = || list(Arc::default());
        assert!(registry(vec![twice()]).is_err());
        assert_eq!(registry(Vec::new()).unwrap().list().count(), 1);
    }
}
