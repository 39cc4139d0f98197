//! Tests `reload --watch`, using a dependency-free project that builds quickly.

use super::{WRITES, standing};
use althing_harness::{House, Running};
use serde_json::{Value, json};
use std::{fs, iter::repeat_with};
use wit_component::{StringEncoding, metadata};

const CARGO: &str =
    "package = {name = 'x', edition = '2021'}\nlib.crate-type = ['cdylib']\n[workspace]";
const SOURCE: &str = r#"
    #[link_section = "component-type"]
    static _WORLD: [u8; include_bytes!("world").len()] = *include_bytes!("world");
    #[no_mangle]
    extern "C" fn cabi_realloc(_: u32, _: u32, _: u32, bytes: usize) -> *mut u8 {
        vec![0; bytes].leak().as_mut_ptr()
    }
    #[export_name = "althing:extension/start@1.0.0#init"]
    extern "C" fn init(_: u32, _: u32) -> &'static [u32; 3] { &[0; 3] }
"#;

fn write_project(house: &House) {
    let mut wit = wit_parser::Resolve::new();
    let (package, _) =
        wit.push_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../wit/extension")).unwrap();
    let world = wit.select_world(&[package], Some("minimal")).unwrap();
    house.user.write("x/Cargo.toml", CARGO);
    house.user.write("x/althing.toml", "name = 'x'\nversion = '1'");
    house.user.write("x/src/lib.rs", SOURCE);
    let world = metadata::encode(&wit, world, StringEncoding::UTF8, None).unwrap();
    fs::write(house.user.path("x/src/world"), world).unwrap();
}

/// Reads until a line has `text` at `pointer`.
fn wait_for(watch: &mut Running, pointer: &str, text: &str) {
    let has = |line: &Value| line.pointer(pointer).is_some_and(|found| found == text);
    repeat_with(|| watch.line()).find(has).unwrap();
}

#[test]
fn watch_survives_failures_and_never_adds_grants() {
    let house = House::new();
    write_project(&house);
    house.says("extension install x");
    let dir = house.user.path("x");
    let mut watch = house.user.start(&["extension", "reload", dir.to_str().unwrap(), "--watch"]);
    wait_for(&mut watch, "/active/version", "1");
    house.user.write("x/src/lib.rs", "no Rust");
    wait_for(&mut watch, "/error/kind", "invalid");
    house.user.write("x/src/lib.rs", &SOURCE.replace("&[0; 3]", "panic!()"));
    wait_for(&mut watch, "/level", "error");
    house.user.write("x/src/lib.rs", SOURCE);
    house.user.write("x/althing.toml", "name = 'x'\nversion = '2'");
    wait_for(&mut watch, "/active/version", "2");
    house.user.write("x/althing.toml", &format!("name = 'x'\nversion = '3'\ngrants = [{WRITES}]"));
    wait_for(&mut watch, "/staged/version", "3");
    watch.interrupt();
    assert_eq!(standing(&house), json!(["2", "3", []]));
}
