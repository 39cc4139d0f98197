//! A linked component returns the same results as the original, for the same fuel.

use super::{merge::Merger, outline::Outline, *};
use wasm_encoder::reencode::Error;
use wasmparser::Payload;
use wasmtime::{
    Engine, ExternType, Instance, Module, Store, Trap, Val,
    component::{Component, Linker},
};

const FUEL: u64 = 200_000;
/// Number of random module pairs to compare.
const PAIRS: u32 = 100;

fn engine() -> Engine {
    let mut config = config::semantics();
    config.epoch_interruption(false);
    Engine::new(&config).unwrap()
}

fn store(engine: &Engine) -> Store<()> {
    let mut store = Store::new(engine, ());
    store.set_fuel(FUEL).unwrap();
    store
}

/// Defines a memory and a table for the others, as the main module of a dynamically linked program does.
const MAIN: &str = r#"
    (core module $main
      (memory (export "memory") 1)
      (table (export "table") 4 funcref)
      (global (export "base") i32 (i32.const 2))
      (data (i32.const 2) "\01"))
    (core instance $main (instantiate $main))
    (alias core export $main "memory" (core memory $memory))"#;

/// A library whose `run` returns the byte at address 2 plus 100 times the result of table function 2.
const LIBRARY: &str = r#"
    (core module $library
      (import "main" "memory" (memory 1))
      (import "main" "table" (table 4 funcref))
      (import "main" "base" (global $base i32))
      (func $seven (result i32) (i32.const 7))
      (elem (global.get $base) func $seven)
      (func (export "run") (result i32)
        (i32.add
          (i32.load8_u (global.get $base))
          (i32.mul (i32.const 100) (call_indirect (result i32) (global.get $base))))))
    (core instance $library (instantiate $library (with "main" (instance $main))))"#;

/// A lowering that needs the memory, forcing the linked module to be instantiated at this point.
const LOWER: &str = r#"(core func $length (canon lower (func $length) (memory $memory)))"#;

/// Fills table slot 2 with a function that calls the host for a string's length, which is 3.
const FIXUP: &str = r#"
    (core module $fixup
      (import "main" "table" (table 4 funcref))
      (import "host" "length" (func $length (param i32 i32) (result i32)))
      (func $three (result i32) (call $length (i32.const 0) (i32.const 3)))
      (elem (i32.const 2) func $three))
    (core instance (instantiate $fixup
      (with "main" (instance $main))
      (with "host" (instance (export "length" (func $length))))))"#;

/// Builds a module that imports `MAIN`'s memory and table, and contains `items`.
fn late(name: &str, items: &str) -> String {
    format!(
        r#"(core module ${name}
             (import "main" "memory" (memory 1)) (import "main" "table" (table 4 funcref)) {items})
           (core instance (instantiate ${name} (with "main" (instance $main))))"#
    )
}

fn component(parts: &[&str]) -> Vec<u8> {
    let text = format!(
        r#"(component
             (import "length" (func $length (param "text" string) (result u32)))
             {MAIN} {LIBRARY} {}
             (func (export "run") (result u32) (canon lift (core func $library "run"))))"#,
        parts.join("\n")
    );
    wat::parse_str(text).unwrap()
}

#[derive(Debug, PartialEq)]
struct Ran {
    result: u32,
    fuel_left: u64,
}

fn run(component: &[u8]) -> Ran {
    let engine = engine();
    let mut store = store(&engine);
    let mut linker = Linker::new(&engine);
    let length =
        |_: wasmtime::StoreContextMut<'_, ()>, (text,): (String,)| Ok((text.len() as u32,));
    linker.root().func_wrap("length", length).unwrap();
    let instance = linker.instantiate(&mut store, &Component::new(&engine, component).unwrap());
    let function = instance.unwrap().get_typed_func::<(), (u32,)>(&mut store, "run").unwrap();
    store.set_fuel(FUEL).unwrap();
    let (result,) = function.call(&mut store, ()).unwrap();
    Ran { result, fuel_left: store.get_fuel().unwrap() }
}

fn count_modules(component: &[u8]) -> usize {
    let payloads = Parser::new(0).parse_all(component);
    payloads.filter(|payload| matches!(payload, Ok(Payload::ModuleSection { .. }))).count()
}

#[track_caller]
fn check(parts: &[&str], result: u32, modules: usize) {
    let built = component(parts);
    let linked = try_link(&built).unwrap();
    assert_eq!(run(&linked), run(&built));
    assert_eq!((run(&linked).result, count_modules(&linked)), (result, modules));
}

#[test]
fn modules_are_merged_unless_they_import_lowered_functions() {
    check(&[], 701, 1);
    check(&[LOWER, FIXUP], 301, 2);
}

#[test]
fn a_late_module_is_merged_only_if_that_is_unobservable() {
    let data = late("data", r#"(data (i32.const 2) "\05")"#);
    check(&[LOWER, &data], 705, 1);

    let element = late("element", "(func $f (result i32) (i32.const 9)) (elem (i32.const 2) $f)");
    check(&[LOWER, FIXUP, &element], 901, 3);

    let doubles =
        "(func $f (i32.store (i32.const 2) (i32.shl (i32.load (i32.const 2)) (i32.const 1))))
                   (start $f)";
    check(&[&late("start", doubles), &data], 705, 3);
    check(&[&data, &late("start", doubles)], 710, 2);
}

#[test]
fn module_with_a_second_memory_is_not_merged() {
    check(&["(core module $other (memory 1)) (core instance (instantiate $other))"], 701, 2);
}

#[test]
fn unlinkable_component_is_left_unchanged() {
    let computed = r#"
        (core module $sum (global (export "sum") i32 (i32.add (i32.const 1) (i32.const 1))))
        (core instance $sum (instantiate $sum))
        (core module $user (import "a" "sum" (global i32)) (global i32 (global.get 0)))
        (core instance (instantiate $user (with "a" (instance $sum))))"#;
    for (part, expected) in [
        ("(core instance (instantiate $main))", Obstacle::ModuleIsInstantiatedTwice),
        (r#"(export "main" (core module $main))"#, Obstacle::ModuleIsPassedOn),
        (computed, Obstacle::ComputedConstant),
    ] {
        let built = component(&[part]);
        assert!(matches!(try_link(&built), Err(Error::UserError(found)) if found == expected));
        assert_eq!(link(built.clone()), built);
    }
}

/// A module of random code. It may import the `available` items, and exports all of its own.
fn random(seed: &str, available: Option<Vec<u8>>) -> Vec<u8> {
    let mut bytes = vec![0; 4_000];
    blake3::Hasher::new().update(seed.as_bytes()).finalize_xof().fill(&mut bytes);
    let config = wasm_smith::Config {
        max_imports: if available.is_some() { 100 } else { 0 },
        available_imports: available,
        min_funcs: 3,
        max_funcs: 12,
        min_types: 2,
        max_instructions: 200,
        max_tables: 3,
        max_table_elements: 100,
        max_memory32_bytes: 4 << 16,
        memory_max_size_required: true,
        export_everything: true,
        allow_start_export: false,
        // The sandbox offers these proposals only in part, or not at all.
        custom_page_sizes_enabled: false,
        exceptions_enabled: false,
        gc_enabled: false,
        memory64_enabled: false,
        reference_types_enabled: false,
        relaxed_simd_enabled: false,
        tail_call_enabled: false,
        threads_enabled: false,
        wide_arithmetic_enabled: false,
        ..wasm_smith::Config::default()
    };
    wasm_smith::Module::new(config, &mut arbitrary::Unstructured::new(&bytes)).unwrap().to_bytes()
}

/// A module that imports each export of `module`.
fn importer_of(module: &Module) -> Vec<u8> {
    let import = |export: wasmtime::ExportType<'_>| {
        let item = match export.ty() {
            ExternType::Func(ty) => {
                let params = String::from_iter(ty.params().map(|it| format!(" {it}")));
                let results = String::from_iter(ty.results().map(|it| format!(" {it}")));
                format!("func (param{params}) (result{results})")
            }
            ExternType::Global(ty) if ty.mutability().is_var() => {
                format!("global (mut {})", ty.content())
            }
            ExternType::Global(ty) => format!("global {}", ty.content()),
            ExternType::Table(ty) => format!("table {} funcref", ty.minimum()),
            ExternType::Memory(ty) => format!("memory {}", ty.minimum()),
            ExternType::Tag(_) => unreachable!("exceptions are off"),
        };
        let name = String::from_iter(export.name().bytes().map(|byte| format!("\\{byte:02x}")));
        format!(r#"(import "first" "{name}" ({item}))"#)
    };
    wat::parse_str(format!("(module {})", String::from_iter(module.exports().map(import)))).unwrap()
}

/// Calls each exported function with zeros. Describes its results and fuel, and all other exports.
fn exercise(store: &mut Store<()>, instance: Instance, names: &[String]) -> Vec<String> {
    let mut describe = |name: &String| match instance.get_export(&mut *store, name).unwrap() {
        wasmtime::Extern::Func(function) => {
            let ty = function.ty(&*store);
            let zeros = Vec::from_iter(ty.params().map(|ty| Val::default_for_ty(&ty).unwrap()));
            let mut results = vec![Val::I32(0); ty.results().len()];
            store.set_fuel(FUEL / 100).unwrap();
            match function.call(&mut *store, &zeros, &mut results) {
                Ok(()) => format!("returned {results:?}, {:?}", store.get_fuel()),
                Err(error) => format!("{:?}", error.downcast_ref::<Trap>()),
            }
        }
        wasmtime::Extern::Global(global) => format!("{:?}", global.get(&mut *store)),
        wasmtime::Extern::Memory(memory) => blake3::hash(memory.data(&*store)).to_string(),
        wasmtime::Extern::Table(table) => {
            let is_null = |at| table.get(&mut *store, at).map(|it| it.is_null());
            format!("{:?}", (0..100).map(is_null).collect::<Vec<_>>())
        }
        other => unreachable!("{other:?}"),
    };
    // The second round sees the changes of the first.
    names.iter().chain(names).map(&mut describe).collect()
}

/// Links two modules, returning the result and the new names of the second module's exports.
fn merged(first: &[u8], second: &[u8]) -> Linked<(Vec<u8>, Vec<String>)> {
    let mut merger = Merger::default();
    let second = Outline::of(second)?;
    let offered = merger.add(&Outline::of(first)?, &[])?;
    let imported: Vec<_> = second.imports.iter().map(|import| offered[import.name]).collect();
    let exports = merger.add(&second, &imported)?;
    let names = second.exports.iter().map(|export| match exports[export.name] {
        Item::Inside(number) => merger.export(export.sort, number),
        Item::Outside(_) => unreachable!("nothing comes from outside"),
    });
    let names = names.collect();
    Ok((merger.finish()?.finish(), names))
}

#[test]
fn random_modules_behave_the_same_after_merging() {
    let engine = engine();
    let mut imports = 0;
    let mut returns = 0;
    for seed in 0..PAIRS {
        let first = random(&format!("first {seed}"), None);
        let offering = Module::new(&engine, &first).unwrap();
        let second = random(&format!("second {seed}"), Some(importer_of(&offering)));
        let importing = Module::new(&engine, &second).unwrap();
        let (linked, linked_names) = match merged(&first, &second) {
            Err(Error::UserError(Obstacle::ComputedConstant)) => continue,
            linked => linked.unwrap(),
        };

        let mut apart = store(&engine);
        let mut together = store(&engine);
        let built = Instance::new(&mut apart, &offering, &[]).and_then(|first| {
            let mut linker = wasmtime::Linker::new(&engine);
            linker.instance(&mut apart, "first", first)?.instantiate(&mut apart, &importing)
        });
        let linked = Instance::new(&mut together, &Module::new(&engine, linked).unwrap(), &[]);
        assert_eq!(built.is_ok(), linked.is_ok(), "seed {seed}");
        let (Ok(built), Ok(linked)) = (built, linked) else { continue };

        let names = Vec::from_iter(importing.exports().map(|export| export.name().to_owned()));
        let expected = exercise(&mut apart, built, &names);
        assert_eq!(exercise(&mut together, linked, &linked_names), expected, "seed {seed}");
        imports += importing.imports().len();
        returns += expected.iter().filter(|line| line.starts_with("returned")).count();
    }
    assert!(imports > 100 && returns > 100, "{imports} imports, {returns} returns");
}

/// If a new toolchain produced modules that cannot be linked, its programs would just get slower without anyone
/// noticing.
#[test]
fn the_modules_of_our_own_toolchains_are_linked() {
    for (guest, modules_max) in [("counter", 2), ("counter-js", 4), ("counter-python", 2)] {
        let built = althing_testing::component(&format!("guests/{guest}"));
        let linked = try_link(&crate::meter::meter(&built).unwrap()).unwrap();
        assert!(count_modules(&linked) <= modules_max, "{guest}: {}", count_modules(&linked));
    }
}
