//! What WASI has and a plugin has not: environment, arguments, terminals, files, sockets, HTTP.
//!
//! It is defined from what a component imports, by the types of its functions alone: what can be empty
//! is empty, and what can fail fails. Only a function that can do neither stops the guest.

use crate::State;
use althing_sandbox::{wasi_interface, wasi_refusal};
use wasmtime::{
    Result, StoreContextMut,
    component::{
        Component, Linker, Resource, ResourceAny, ResourceType, Type, Val, types::ComponentItem,
    },
};

/// An object that can do nothing.
pub(super) enum Absent {}

/// Defines every interface of WASI that `component` imports as one that is not there.
pub(super) fn define<T: 'static>(
    linker: &mut Linker<State<T>>,
    component: &Component,
) -> Result<()> {
    let engine = linker.engine().clone();
    // A resource that an interface uses of another stays the other's.
    let mut resources = Vec::new();
    for (name, import) in component.component_type().imports(&engine) {
        let (Some(canonical), ComponentItem::ComponentInstance(interface)) =
            (wasi_interface(name), &import.ty)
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
                    instance.func_new(function, move |mut store, ty, _, results| {
                        for (ty, result) in ty.results().zip(results) {
                            *result = nothing(&mut store, &ty)?.ok_or_else(|| {
                                wasmtime::Error::msg(format!(
                                    "called {name}: there is no such thing here"
                                ))
                            })?;
                        }
                        Ok(())
                    })?;
                }
                _ => {}
            }
        }
    }
    Ok(())
}

/// The value of type `ty` that promises nothing, if there is one.
fn nothing<T: 'static>(
    store: &mut StoreContextMut<'_, State<T>>,
    ty: &Type,
) -> Result<Option<Val>> {
    Ok(match ty {
        Type::Option(_) => Some(Val::Option(None)),
        Type::List(_) => Some(Val::List(Vec::new())),
        Type::Result(result) => wasi_refusal(result).map(|error| Val::Result(Err(error))),
        Type::Own(resource) if *resource == ResourceType::host::<Absent>() => {
            let object = Resource::<Absent>::new_own(0);
            Some(Val::Resource(ResourceAny::try_from_resource(object, store)?))
        }
        _ => None,
    })
}
