//! Stubs for the parts of WASI that replicated guests lack: environment, arguments, terminals, files, sockets, HTTP.
//!
//! Each stub is derived from the return type of the imported function. A list or an option is empty, a result is an
//! error, and a resource has only stubs as methods. A function with any other return type stops the call.

use super::{Absent, Entered, State, broken, canonical, price};
use crate::state::Phase;
use wasmtime::{
    Result, StoreContextMut,
    component::{
        Component, Linker, Resource, ResourceAny, ResourceType, Type, Val,
        types::{ComponentFunc, ComponentItem, ResultType},
    },
};

/// Error variants that mean "unsupported", in order of preference.
const REFUSALS: &[&str] =
    &["unsupported", "not-supported", "not-permitted", "access-denied", "HTTP-request-denied"];

/// Defines stubs for every WASI interface that `component` imports. Each stub gives `call` its name and its type.
pub fn define_stubs<T: 'static>(
    linker: &mut Linker<T>,
    component: &Component,
    call: impl Fn(StoreContextMut<'_, T>, &str, ComponentFunc, &[Val], &mut [Val]) -> Result<()>
    + Copy
    + Send
    + Sync
    + 'static,
) -> Result<()> {
    let engine = linker.engine().clone();
    // A resource that several interfaces use is defined only in the first.
    let mut resources = Vec::new();
    for (name, import) in component.component_type().imports(&engine) {
        let (Some(canonical), ComponentItem::ComponentInstance(interface)) =
            (canonical(name), &import.ty)
        else {
            continue;
        };
        let mut instance = linker.instance(&canonical)?;
        for (function, export) in interface.exports(&engine) {
            match export.ty {
                ComponentItem::Resource(resource) if !resources.contains(&resource) => {
                    resources.push(resource);
                    instance.resource(function, ResourceType::host::<Absent>(), |_, _| Ok(()))?;
                }
                ComponentItem::ComponentFunc(_) => {
                    let name = format!("{name} {function}");
                    instance.func_new(function, move |store, ty, args, results| {
                        call(store, &name, ty, args, results)
                    })?;
                }
                _ => {}
            }
        }
    }
    Ok(())
}

pub(super) fn call(
    store: StoreContextMut<'_, State>,
    name: &str,
    ty: ComponentFunc,
    args: &[Val],
    results: &mut [Val],
) -> Result<()> {
    if store.data().phase == Phase::Starting {
        return Err(broken(format!(
            "called the import {name}, while it was instantiated; do that in an exported function instead"
        )));
    }
    let mut on = Entered::new(store, "wasi", price::NOTHING)?;
    on.tell("function", name);
    for arg in args {
        take(&mut on, arg)?;
    }
    for (ty, result) in ty.results().zip(results) {
        let Some(value) = stub_value(&mut on.store, &ty)? else {
            return Err(broken(format!("called {name}, which is not offered")));
        };
        *result = value;
    }
    Ok(())
}

/// Charges for an argument, and drops the handles in it.
fn take(on: &mut Entered<'_>, value: &Val) -> Result<()> {
    on.charge(price::NOTHING_PER_VALUE)?;
    match value {
        Val::String(text) => on.charge(text.len() as u64),
        Val::Resource(resource) => resource.resource_drop(&mut on.store),
        Val::List(values) | Val::Tuple(values) => {
            values.iter().try_for_each(|value| take(on, value))
        }
        Val::Record(fields) => fields.iter().try_for_each(|(_, value)| take(on, value)),
        Val::Variant(_, Some(value))
        | Val::Option(Some(value))
        | Val::Result(Ok(Some(value)) | Err(Some(value))) => take(on, value),
        _ => Ok(()),
    }
}

/// A stub's return value of type `ty`, if the type has a suitable value.
pub fn stub_value<T: 'static>(
    store: &mut StoreContextMut<'_, T>,
    ty: &Type,
) -> Result<Option<Val>> {
    Ok(match ty {
        Type::Option(_) => Some(Val::Option(None)),
        Type::List(_) => Some(Val::List(Vec::new())),
        Type::Result(result) => refusal(result).map(|error| Val::Result(Err(error))),
        Type::Own(resource) if *resource == ResourceType::host::<Absent>() => {
            let object = Resource::<Absent>::new_own(0);
            Some(Val::Resource(ResourceAny::try_from_resource(object, store)?))
        }
        _ => None,
    })
}

/// The error payload that a stub returns for `result`. The outer `None` means that no error case is suitable.
#[allow(clippy::option_option)]
fn refusal(result: &ResultType) -> Option<Option<Box<Val>>> {
    let value = match result.err() {
        None => return Some(None),
        Some(Type::Enum(error)) => Val::Enum(choose(error.names())?),
        Some(Type::Variant(error)) => {
            let bare = error.cases().filter(|case| case.ty.is_none());
            Val::Variant(choose(bare.map(|case| case.name))?, None)
        }
        Some(_) => return None,
    };
    Some(Some(Box::new(value)))
}

fn choose<'a>(names: impl Iterator<Item = &'a str>) -> Option<String> {
    let rank =
        |name: &&str| REFUSALS.iter().position(|refusal| refusal == name).unwrap_or(usize::MAX);
    names.min_by_key(rank).map(str::to_owned)
}
