//! The bindings that ship with the SDK for Rust are those that wit-bindgen generates from `wit/`.
//!
//! After a change of a world or of wit-bindgen, `ALTHING_BLESS=1 cargo test -p althing-bindings` writes them anew.
#![allow(clippy::unwrap_used, missing_docs)]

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

#[test]
fn the_shipped_bindings_are_current() {
    let may_write = env::var_os("ALTHING_BLESS").is_some_and(|value| value == "1");
    for bindings in &worlds::ALL {
        let file = checkout().join(bindings.file);
        let generated = generate(bindings);
        if fs::read_to_string(&file).is_ok_and(|shipped| shipped == generated) {
            continue;
        }
        let bless = "ALTHING_BLESS=1 cargo test -p althing-bindings";
        assert!(may_write, "{}: is stale; run `{bless}`", bindings.file);
        fs::write(file, generated).unwrap();
    }
}

/// One dependency on the macro would bring back a minute of compiling for each new project.
#[test]
fn no_guest_that_uses_the_sdk_alone_compiles_the_generator() {
    let lock = fs::read_to_string(checkout().join("packages/guests/Cargo.lock")).unwrap();
    assert!(lock.contains(r#"name = "wit-bindgen""#));
    assert!(!lock.contains("wit-bindgen-rust") && !lock.contains("wasmparser"));
}
