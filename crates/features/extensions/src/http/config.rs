//! `wasi:config`: the manifest's settings, with the owner's changes.

use super::state::AppState;
use wasmtime::{
    StoreContextMut,
    component::{ComponentType, Linker, Lower},
};

/// These drafts differ only in their names.
pub(super) const INTERFACES: [&str; 4] = [
    "wasi:config/store@0.2.0-rc.1",
    "wasi:config/store@0.2.0-draft",
    "wasi:config/store@0.2.0-draft-2024-09-27",
    "wasi:config/runtime@0.2.0-draft",
];

#[derive(ComponentType, Lower)]
#[component(variant)]
#[allow(dead_code, reason = "reading a setting cannot fail, but the signatures need this type")]
enum ConfigError {
    #[component(name = "upstream")]
    Upstream(String),
    #[component(name = "io")]
    Io(String),
}

type Store<'a> = StoreContextMut<'a, AppState>;
type Reply<T> = wasmtime::Result<(Result<T, ConfigError>,)>;

pub(super) fn define(linker: &mut Linker<AppState>) -> wasmtime::Result<()> {
    INTERFACES.iter().try_for_each(|name| {
        let mut interface = linker.instance(name)?;
        interface.func_wrap("get", get)?;
        interface.func_wrap("get-all", get_all)
    })
}

fn get(store: Store<'_>, (key,): (String,)) -> Reply<Option<String>> {
    Ok((Ok(store.data().calls.code.settings.get(&key).cloned()),))
}

fn get_all(store: Store<'_>, (): ()) -> Reply<Vec<(String, String)>> {
    Ok((Ok(store.data().calls.code.settings.clone().into_iter().collect()),))
}
