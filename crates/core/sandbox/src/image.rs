//! Compiled, linked components and their instantiation.

use crate::{
    Deadline, Halt, Host, Kind, LoadError,
    deadline::{NO_DEADLINE, Queries},
    fault::Stop,
    host::NoHost,
    imports, interfaces, limits,
    spare::{Spare, Spares},
    state::{Phase, State},
};
use althing_protocol::{Error, Hash, Kind as ErrorKind, limits::GUEST_MEMORY_BYTES_MAX};
use std::{mem, sync::Arc};
use wasmtime::{
    Store, Trap,
    component::{
        Component, ComponentExportIndex, ComponentNamedList, Instance, InstancePre, Lift, Lower,
        types::ComponentItem,
    },
};

/// A component, compiled and linked.
#[derive(Clone)]
pub struct Image(Arc<Linked>);

/// The data that the clones of an [`Image`] share.
pub(crate) struct Linked {
    pub(crate) hash: Hash,
    pub(crate) pre: InstancePre<State>,
    pub(crate) exports: Exports,
    pub(crate) can_send: bool,
    pub(crate) memory_bytes_min: u64,
    pub(crate) instantiation_fuel: u64,
    pub(crate) nested_start_fuel: u64,
    pub(crate) queries: Arc<Queries>,
    /// Pre-created instances, or `None` if instantiation is already fast.
    pub(crate) spares: Option<Arc<Spares>>,
}

/// The exported entry points for each kind of component.
pub(crate) enum Exports {
    Contract {
        apply: ComponentExportIndex,
        query: ComponentExportIndex,
        migrate: Option<ComponentExportIndex>,
    },
    Actor(ActorExports),
    Placement {
        decide: ComponentExportIndex,
    },
}

pub(crate) struct ActorExports {
    pub(crate) init: ComponentExportIndex,
    pub(crate) handle: ComponentExportIndex,
    pub(crate) message_contract: ComponentExportIndex,
    pub(crate) state_contract: ComponentExportIndex,
    pub(crate) migrate: Option<ComponentExportIndex>,
    pub(crate) describe: Option<ComponentExportIndex>,
}

impl Exports {
    /// Finds the exports of an [inspected](crate::inspect()) component. `None` if they match no kind.
    pub(crate) fn of(component: &Component) -> Option<Self> {
        let export = |name: &str| component.get_export_index(None, name);
        let optional = |interface, function: &str| {
            component.get_export_index(Some(&export(interface)?), function)
        };
        if let (Some(apply), Some(query)) = (export("apply"), export("query")) {
            let migrate = optional(interfaces::MIGRATION, "migrate");
            return Some(Self::Contract { apply, query, migrate });
        }
        let actor = || {
            Some(Self::Actor(ActorExports {
                init: export("init")?,
                handle: export("handle")?,
                message_contract: export("message-contract")?,
                state_contract: export("state-contract")?,
                migrate: optional(interfaces::ACTOR_MIGRATION, "migrate"),
                describe: optional(interfaces::ACTOR_DESCRIPTION, "describe"),
            }))
        };
        actor().or_else(|| Some(Self::Placement { decide: export("decide")? }))
    }
}

impl Image {
    pub(crate) fn new(linked: Linked) -> Self {
        Self(Arc::new(linked))
    }

    pub(crate) fn linked(&self) -> &Linked {
        &self.0
    }

    /// The hash of the component.
    pub fn hash(&self) -> Hash {
        self.0.hash
    }

    /// The kind of the image, which decides the functions that can be called.
    pub fn kind(&self) -> Kind {
        match self.0.exports {
            Exports::Contract { .. } => Kind::Contract,
            Exports::Actor(_) => Kind::Actor,
            Exports::Placement { .. } => Kind::Placement,
        }
    }

    /// The lowest semantics version that supports the image's world and all its imports.
    pub fn semantics_min(&self) -> u32 {
        let uses = |added: &[imports::Interface]| added.iter().any(|(name, _)| self.imports(name));
        if uses(imports::CONTRACT_SINCE_4) {
            4
        } else if uses(imports::CONTRACT_SINCE_2) || self.kind() == Kind::Placement {
            2
        } else {
            1
        }
    }

    /// Whether the image imports `tables`, and so declares them.
    pub fn has_tables(&self) -> bool {
        self.imports(imports::TABLES)
    }

    fn imports(&self, interface: &str) -> bool {
        let component = self.0.pre.component().component_type();
        component.imports(self.0.pre.engine()).any(|(name, import)| {
            name == interface && matches!(import.ty, ComponentItem::ComponentInstance(_))
        })
    }

    /// Returns an instance's initial linear memory size.
    pub fn memory_bytes_min(&self) -> u64 {
        self.0.memory_bytes_min
    }

    /// Whether the image has the export `migrate`.
    pub fn has_migration(&self) -> bool {
        match &self.0.exports {
            Exports::Contract { migrate, .. } => migrate.is_some(),
            Exports::Actor(exports) => exports.migrate.is_some(),
            Exports::Placement { .. } => false,
        }
    }

    /// Returns whether the image imports the actor `send` function.
    pub fn can_send(&self) -> bool {
        self.0.can_send
    }

    /// The fuel that a calling program pays to start an instance of this image, on top of the call itself.
    pub fn nested_start_fuel(&self) -> u64 {
        self.0.nested_start_fuel
    }

    /// Creates a fresh instance with `state` and `fuel`. Always returns the store, because it owns the host.
    pub(crate) fn start(
        &self,
        mut state: State,
        fuel: u64,
        deadline: Option<&Deadline>,
    ) -> (Store<State>, Result<Instance, Stop>) {
        let spare = self.spares(deadline).and_then(|it| it.take(self, state.memory_bytes_max));
        let Some(Spare { mut store, instance }) = spare else {
            let mut store = self.0.store(state, deadline);
            let instance = self.0.instantiate(&mut store, fuel);
            return (store, instance);
        };
        state.take_over_start(store.data());
        *store.data_mut() = state;
        let fuelled = store.set_fuel(fuel).map_err(|error| Stop::new(&error, false));
        (store, fuelled.map(|()| instance))
    }

    /// Disposes of the instance in `store` and returns its host.
    pub(crate) fn end(
        &self,
        mut store: Store<State>,
        deadline: Option<&Deadline>,
    ) -> Box<dyn Host> {
        let host = mem::replace(&mut store.data_mut().host, Box::new(NoHost));
        if let Some(spares) = self.spares(deadline) {
            spares.wipe(store);
        }
        host
    }

    /// Returns the pre-created instance pool, except for queries, which run on their own threads and block nothing
    /// else.
    fn spares(&self, deadline: Option<&Deadline>) -> Option<&Spares> {
        self.0.spares.as_deref().filter(|_| deadline.is_none())
    }
}

impl Linked {
    /// A store for one instance. Only queries have a `deadline`.
    pub(crate) fn store(&self, state: State, deadline: Option<&Deadline>) -> Store<State> {
        let mut store = Store::new(self.pre.engine(), state);
        store.set_epoch_deadline(deadline.map_or(NO_DEADLINE, Deadline::ticks));
        store
    }

    /// Starts an instance in `store`, then sets the store's fuel to `fuel`.
    pub(crate) fn instantiate(
        &self,
        store: &mut Store<State>,
        fuel: u64,
    ) -> Result<Instance, Stop> {
        let min = self.memory_bytes_min;
        let max = store.data().memory_bytes_max;
        if min > max {
            let text = format!(
                "needs {min} bytes of memory to start, and may have {max}; raise memory_bytes_max \
                 in its manifest"
            );
            return Err(Stop::Guest(ErrorKind::Exhausted, text));
        }
        let not_ran = |error| Stop::new(&error, false);
        store.limiter(|state| state);
        store.set_hostcall_fuel(limits::TRANSFER_BYTES_MAX);
        store.set_max_component_handles(limits::HANDLES_MAX);
        store.set_fuel(self.instantiation_fuel).map_err(not_ran)?;
        let instance = self.pre.instantiate(&mut *store).map_err(|error| {
            let ran = store.get_fuel().is_ok_and(|left| left < self.instantiation_fuel);
            Stop::new(&error, ran)
        })?;
        store.data_mut().phase = Phase::Running;
        store.set_fuel(fuel).map_err(not_ran)?;
        Ok(instance)
    }

    /// Starts an instance and drops it, so that an image that cannot start is refused before anyone calls it.
    pub(crate) fn try_start(&self) -> Result<(), LoadError> {
        let state = State::new(Box::new(NoHost), GUEST_MEMORY_BYTES_MAX);
        match self.instantiate(&mut self.store(state, None), 0) {
            Ok(_) => Ok(()),
            Err(Stop::Node(halt)) => Err(halt.into()),
            Err(Stop::Late) => Err(Halt::new("starting an image has no deadline: a defect").into()),
            Err(Stop::Guest(_, text)) => {
                let hash = self.hash;
                Err(Error::invalid(format!("image {hash}: does not start: it {text}")).into())
            }
        }
    }
}

/// Calls an export of `instance` using the store's remaining fuel.
pub(crate) fn call<P, R>(
    store: &mut Store<State>,
    instance: &Instance,
    function: &ComponentExportIndex,
    params: P,
) -> Result<R, Stop>
where
    P: ComponentNamedList + Lower,
    R: 'static,
    (R,): ComponentNamedList + Lift,
{
    let function = instance
        .get_typed_func::<P, (R,)>(&mut *store, function)
        .map_err(|error| Stop::new(&error, false))?;
    let (returned,) =
        function.call(&mut *store, params).map_err(|error| store.data().stop(&error))?;
    // The engine checks fuel only at function entries and loop iterations, so a guest may return having used more than
    // it had.
    match store.get_fuel() {
        Ok(0) => Err(Trap::OutOfFuel.into()),
        _ => Ok(returned),
    }
}
