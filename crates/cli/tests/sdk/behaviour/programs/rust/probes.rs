//! Probes for common programming tasks. Each program kind has a file that calls `play`.

use heck::ToSnakeCase as _;
use std::time::UNIX_EPOCH;

#[derive(Debug)]
#[expect(dead_code, reason = "the fields are only printed")]
struct Item {
    name: &'static str,
    cents: u32,
}

fn entry() -> String {
    "Käse 🌻 Brot.".repeat(41)
}

/// 100 entries with 64 KiB of text.
#[allow(dead_code, reason = "some kinds read the page from a file")]
pub fn page() -> Vec<String> {
    vec![entry(); 100]
}

/// Runs a probe. `entries` loads the test data in the usual way for the program kind.
pub fn play(probe: &str, entries: impl FnOnce() -> Vec<String>) -> String {
    match probe {
        "print" => {
            println!("{:?}", Item { name: "milk", cents: 129 });
            "printed".to_owned()
        }
        "throw" => panic!("the probe fails"),
        "time" => UNIX_EPOCH.elapsed().unwrap().as_secs().to_string(),
        // The crate builds only on WASI.
        #[cfg(target_os = "wasi")]
        "uuid" => uuid::Uuid::new_v4().to_string(),
        "library" => "GreenTea".to_snake_case(),
        "large" => {
            let whole = entry();
            format!("{} whole entries", entries().iter().filter(|it| **it == whole).count())
        }
        _ => format!("there is no probe {probe}"),
    }
}

#[test]
fn the_library_is_there() {
    assert_eq!(play("library", Vec::new), "green_tea");
}
