//! The worlds: the allowed imports and the required and optional exports of each kind, by name and type.

use crate::{
    Kind,
    imports::{self, Interface},
    placement, signature, wasi,
};
use althing_protocol::Error;
use wasmparser::{
    component_types::{ComponentAnyTypeId, ComponentEntityType},
    types::TypesRef,
};

/// The optional contract export that migrates from another version.
pub(crate) const MIGRATION: &str = "althing:contract/migration@0.1.0";
/// The optional actor export that migrates states from another version.
pub(crate) const ACTOR_MIGRATION: &str = "althing:actor/migration@0.1.0";
/// The optional export of an actor that describes its messages and its state.
pub(crate) const ACTOR_DESCRIPTION: &str = "althing:actor/description@0.1.0";

/// The imports and exports of one kind of component.
pub(crate) struct World {
    pub(crate) kind: Kind,
    /// The kind with its article, for messages: "a contract".
    one: &'static str,
    /// The allowed imports, grouped by the semantics version that introduced them.
    imports: &'static [&'static [Interface]],
    /// The required exports: the name, the type as [`signature`] writes it, and the type with parameter names for
    /// messages.
    exports: &'static [(&'static str, &'static str, &'static str)],
    /// The optional exports: the interface, its only function, and that function's type.
    optional: &'static [(&'static str, &'static str, &'static str)],
}

const CALL: &str = "func(string, list<u8>) -> result<list<u8>, string>";
const CALL_NAMED: &str = "func(method: string, args: list<u8>) -> result<list<u8>, string>";

/// The frozen contract world for semantics 1. Rejection messages list the allowed imports and can become outcomes.
static CONTRACT_1: World = World {
    kind: Kind::Contract,
    one: "a contract",
    imports: &[imports::CONTRACT],
    exports: &[("apply", CALL, CALL_NAMED), ("query", CALL, CALL_NAMED)],
    optional: &[(MIGRATION, "migrate", "func(string) -> result<_, string>")],
};

/// The frozen contract world for semantics 2 and 3.
static CONTRACT_2: World =
    World { imports: &[imports::CONTRACT, imports::CONTRACT_SINCE_2], ..CONTRACT_1 };

static CONTRACT: World = World {
    imports: &[imports::CONTRACT, imports::CONTRACT_SINCE_2, imports::CONTRACT_SINCE_4],
    ..CONTRACT_1
};

static PLACEMENT: World = World {
    kind: Kind::Placement,
    one: "a placement program",
    imports: &[],
    exports: &[("decide", placement::DECIDE, "func(facts: facts) -> result<decision, string>")],
    optional: &[],
};

static ACTOR: World = World {
    kind: Kind::Actor,
    one: "an actor",
    imports: &[imports::ACTOR],
    exports: &[
        ("init", "func() -> string", "func() -> string"),
        ("handle", "func(string, string) -> string", "func(msg: string, state: string) -> string"),
        (
            "message-contract",
            "func(string, string) -> bool",
            "func(msg: string, state: string) -> bool",
        ),
        ("state-contract", "func(string) -> bool", "func(state: string) -> bool"),
    ],
    optional: &[
        (ACTOR_MIGRATION, "migrate", "func(string, string) -> string"),
        (ACTOR_DESCRIPTION, "describe", "func() -> string"),
    ],
};

/// Unknown exports with this prefix are rejected, because a newer interface would silently never be called.
const RESERVED_PREFIX: &str = "althing:";

/// Infers a component's world from its `exports`. A complete set of contract or actor exports wins. Otherwise, if there
/// are no contract exports, `decide` implies a placement program and any actor export implies an actor.
pub(crate) fn world(semantics: u32, exports: &[String]) -> &'static World {
    let contract = match semantics {
        ..=1 => &CONTRACT_1,
        2 | 3 => &CONTRACT_2,
        4.. => &CONTRACT,
    };
    if contract.is_whole(exports) {
        return contract;
    }
    if ACTOR.is_whole(exports) {
        return &ACTOR;
    }
    if contract.first_of(exports).is_some() {
        return contract;
    }
    if semantics >= 2 && PLACEMENT.is_whole(exports) {
        return &PLACEMENT;
    }
    if ACTOR.first_of(exports).is_some() { &ACTOR } else { contract }
}

impl World {
    /// The first of `exports` that this world requires.
    fn first_of<'a>(&self, exports: &'a [String]) -> Option<&'a String> {
        exports.iter().find(|name| self.exports.iter().any(|(known, ..)| known == name))
    }

    /// Whether `exports` has all required exports of this world.
    fn is_whole(&self, exports: &[String]) -> bool {
        self.exports.iter().all(|(name, ..)| exports.iter().any(|export| export == name))
    }

    /// Rejects an import that is unsupported or has the wrong type.
    pub(crate) fn check_import(&self, types: TypesRef<'_>, name: &str) -> Result<(), Error> {
        if self.kind == Kind::Placement {
            return Err(Error::invalid(format!(
                "component: imports `{name}`; a placement program imports nothing, so that its decision \
                 depends only on the facts; build it without WASI, as `althing build` does for Rust"
            )));
        }
        let interfaces = || self.imports.iter().copied().flatten();
        let refused = |what: String| {
            let offered = || interfaces().map(|(name, _)| *name).collect::<Vec<_>>();
            let hint = match name.starts_with("wasi:") {
                true => wasi::REFUSED.to_owned(),
                false => format!("offered are {}", offered().join(", ")),
            };
            Error::invalid(format!(
                "component: imports {what}, which is not offered to {}s; {hint}",
                self.kind
            ))
        };
        let offered = match interfaces().find(|(offered, _)| *offered == name) {
            Some((_, functions)) => Some(*functions),
            // Any WASI function is accepted: the unimplemented ones get stubs.
            None if wasi::offers(name) => None,
            None => return Err(refused(format!("`{name}`"))),
        };
        let item = types.component_item_for_import(name).map(|item| item.ty);
        let Some(ComponentEntityType::Instance(id)) = item else {
            return Err(refused(format!("`{name}` as something else than an interface")));
        };
        let Some(offered) = offered else { return Ok(()) };
        for (item, found) in &types[id].exports {
            let known = offered.iter().find(|(function, _)| *function == item.as_str());
            match (found.ty, known) {
                (ComponentEntityType::Func(id), Some((_, wanted))) => {
                    let found = signature::of(types, &types[id]);
                    if found != *wanted {
                        return Err(Error::invalid(format!(
                            "component: imports `{item}` of `{name}` as {found}, but it is \
                             {wanted}; build it against the interface of this version"
                        )));
                    }
                }
                (ComponentEntityType::Type { referenced, .. }, None)
                    if !matches!(referenced, ComponentAnyTypeId::Resource(_)) => {}
                _ => return Err(refused(format!("`{item}` of `{name}`"))),
            }
        }
        Ok(())
    }

    /// Rejects a component that lacks this world's exports, or has extra ones that would not be called as it expects.
    pub(crate) fn check_exports(
        &self,
        types: TypesRef<'_>,
        exports: &[String],
    ) -> Result<(), Error> {
        // Only two complete export sets conflict: the JavaScript toolchain exports its own `init`, and an actor may
        // export an unrelated `query`.
        if CONTRACT.is_whole(exports) && ACTOR.is_whole(exports) {
            return Err(Error::invalid(format!(
                "component: exports all functions of {} and all of {}; it is one or the other: leave \
                 the exports of one of them out",
                CONTRACT.one, ACTOR.one
            )));
        }
        for (name, wanted, named) in self.exports {
            let wants = format!("{} exports `{name}: {named}`", self.one);
            let found = match types.component_item_for_export(name).map(|item| item.ty) {
                Some(ComponentEntityType::Func(id)) => signature::of(types, &types[id]),
                Some(_) => "something else than a function".to_owned(),
                None => {
                    let text = format!("component: has no export `{name}`; {wants}");
                    return Err(Error::invalid(text));
                }
            };
            if found != *wanted {
                return Err(Error::invalid(format!(
                    "component: its export `{name}` has another type, {found}; {wants}"
                )));
            }
        }
        exports.iter().filter(|name| name.starts_with(RESERVED_PREFIX)).try_for_each(|name| {
            let Some((_, function, wanted)) =
                self.optional.iter().find(|(known, ..)| known == name)
            else {
                let known: Vec<_> = self.optional.iter().map(|(name, ..)| *name).collect();
                let hint = match known.is_empty() {
                    true => "leave it out".to_owned(),
                    false => format!("optional exports are {}", known.join(", ")),
                };
                return Err(Error::invalid(format!(
                    "component: exports `{name}`, which nobody calls; {hint}"
                )));
            };
            check_optional(types, name, function, wanted)
        })
    }

    /// Returns the subset of `exports` that is optional in this world.
    pub(crate) fn optional(&self, exports: &[String]) -> Vec<String> {
        let is_optional = |name: &&String| self.optional.iter().any(|(known, ..)| known == name);
        exports.iter().filter(is_optional).cloned().collect()
    }
}

fn check_optional(
    types: TypesRef<'_>,
    name: &str,
    function: &str,
    wanted: &str,
) -> Result<(), Error> {
    let found = match types.component_item_for_export(name).map(|item| item.ty) {
        Some(ComponentEntityType::Instance(id)) => {
            match types[id].exports.get(function).map(|item| item.ty) {
                Some(ComponentEntityType::Func(id)) => signature::of(types, &types[id]),
                Some(_) => "something else than a function".to_owned(),
                None => "nothing".to_owned(),
            }
        }
        _ => "something else than an interface".to_owned(),
    };
    if found == wanted {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "component: its export `{function}` of `{name}` is {found}, but wants to be {wanted}; build it \
         against the interface of this version, or leave it out"
    )))
}
