#![allow(dead_code, unreachable_pub, clippy::unwrap_used)]

use althing_corpus::Corpus;
use althing_sandbox::EngineOptions;

pub fn corpus() -> Corpus {
    Corpus::at(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."))
}

pub fn build_guests() {
    for guest in ["counter", "counter-js", "counter-python", "tagger", "token"] {
        althing_testing::built(&format!("guests/{guest}"));
    }
}

/// Caches images between runs, because compiling Python takes most of a minute here.
pub fn cached(options: EngineOptions) -> EngineOptions {
    EngineOptions { cache_dir: Some(althing_testing::compiled()), ..options }
}
