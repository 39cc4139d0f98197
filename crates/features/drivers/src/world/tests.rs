use crate::instance_host::WORLDS;
use std::collections::BTreeSet;

/// Checks that `WORLDS` matches `wit/driver`.
#[test]
fn worlds_table_matches_the_wit_imports() {
    let mut resolve = wit_parser::Resolve::default();
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../wit/driver");
    let (package, _) = resolve.push_dir(path).unwrap();
    let worlds = &resolve.packages[package].worlds;
    for (name, interfaces) in WORLDS {
        let world = &resolve.worlds[worlds[*name]];
        let names = world.imports.values().filter_map(|import| match import {
            wit_parser::WorldItem::Interface { id, .. } => resolve.interfaces[*id].name.clone(),
            _ => None,
        });
        let imported: BTreeSet<_> =
            names.filter(|name| !["types", "log"].contains(&name.as_str())).collect();
        let listed: BTreeSet<_> = interfaces.iter().map(|name| (*name).to_owned()).collect();
        assert_eq!(imported, listed, "{name}");
    }
    let single = worlds.keys().filter(|name| !["board", "python-plugin"].contains(&name.as_str()));
    assert_eq!(single.count(), WORLDS.len(), "worlds without a row");
}
