mod probes;

use althing_sdk::{
    driver, info,
    plugin::{Driver, Reading},
};
use serde::Deserialize;

#[derive(Default, Deserialize)]
pub struct Probes {
    probe: String,
}

impl Driver for Probes {
    fn poll(&mut self) -> Vec<Reading> {
        info!("answer: {}", probes::play(&self.probe, probes::page));
        Vec::new()
    }

    fn restore(&mut self, saved: &str) {
        *self = serde_json::from_str(saved).unwrap();
    }
}

driver!(Probes);
