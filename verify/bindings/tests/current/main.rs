//! Checks that the committed generated code matches `wit/` and the `.proto` files, so that builds need no generator.
//!
//! Run `ALTHING_BLESS=1 cargo test -p althing-bindings` to regenerate after changing the definitions or a generator.
#![allow(clippy::unwrap_used, missing_docs)]

mod protobuf;
mod worlds;

use std::{
    env, fs,
    path::{Path, PathBuf},
};
use wit_bindgen_core::{Files, WorldGenerator as _, wit_parser::Resolve};
use wit_bindgen_rust::{Opts, WithOption};
use worlds::{Bindings, Exporter};

fn checkout() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

fn options(bindings: &Bindings) -> Opts {
    let module = match bindings.exporter {
        Exporter::Own => None,
        Exporter::Guest(module) => Some(module.to_owned()),
    };
    let with = bindings.with.iter();
    Opts {
        format: true,
        generate_all: true,
        pub_export_macro: module.is_some(),
        default_bindings_module: module,
        with: with
            .map(|(wit, rust)| (wit.to_string(), WithOption::Path(rust.to_string())))
            .collect(),
        ..Opts::default()
    }
}

fn generate(bindings: &Bindings) -> String {
    let mut resolve = Resolve::default();
    let folder = bindings.folder.map(|folder| checkout().join("wit").join(folder));
    let of_folder = folder.map(|folder| resolve.push_path(folder).unwrap().0);
    let inline = bindings.inline.map(|text| resolve.push_str("inline", text).unwrap());
    let package = inline.or(of_folder).unwrap();
    let world = resolve.select_world(&[package], Some(bindings.world)).unwrap();
    let mut files = Files::default();
    options(bindings).build().generate(&mut resolve, world, &mut files).unwrap();
    let (_, code) = files.iter().next().unwrap();
    String::from_utf8(code.to_vec()).unwrap()
}

fn assert_current(file: &str, generated: &str) {
    let path = checkout().join(file);
    if fs::read_to_string(&path).is_ok_and(|shipped| shipped == generated) {
        return;
    }
    let may_write = env::var_os("ALTHING_BLESS").is_some_and(|value| value == "1");
    assert!(may_write, "{file} is stale; run `ALTHING_BLESS=1 cargo test -p althing-bindings`");
    fs::write(path, generated).unwrap();
}

#[test]
fn the_shipped_bindings_are_current() {
    for bindings in &worlds::ALL {
        assert_current(bindings.file, &generate(bindings));
    }
}

/// Depending on the wit-bindgen macro would add a minute to every new project's first build.
#[test]
fn shipped_guests_do_not_depend_on_the_bindings_generator() {
    let lock = fs::read_to_string(checkout().join("packages/Cargo.lock")).unwrap();
    assert!(lock.contains(r#"name = "wit-bindgen""#));
    assert!(!lock.contains("wit-bindgen-rust") && !lock.contains("wasmparser"));
}
