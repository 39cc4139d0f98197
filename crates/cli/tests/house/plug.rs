//! A simulated MQTT plug or valve that executes commands and reports its state.

use crate::mosquitto::{Mosquitto, Witness};

pub(crate) struct Plug {
    name: &'static str,
    pub(crate) is_on: bool,
    /// Number of commands executed so far.
    followed: usize,
}

impl Plug {
    pub(crate) fn new(name: &'static str) -> Self {
        Self { name, is_on: false, followed: 0 }
    }

    /// Returns the command line that registers this device.
    pub(crate) fn recording(&self) -> String {
        format!(
            "mqtt add {0}/power {0}/state --command {0}/set --availability {0}/status",
            self.name
        )
    }

    /// Executes pending commands. Returns whether any of them switched the plug on.
    pub(crate) async fn follow(&mut self, broker: &Mosquitto, witness: &Witness) -> bool {
        let mut was_switched_on = false;
        for command in witness.all(&format!("{}/set", self.name)).into_iter().skip(self.followed) {
            self.followed += 1;
            was_switched_on |= command == "ON" && !self.is_on;
            self.switch(broker, command == "ON").await;
        }
        was_switched_on
    }

    /// Simulates switching the plug with its physical button.
    pub(crate) async fn switch(&mut self, broker: &Mosquitto, is_on: bool) {
        self.is_on = is_on;
        broker
            .publish(
                &format!("{}/state", self.name),
                &["-r", "-m", if is_on { "ON" } else { "OFF" }],
            )
            .await;
    }

    /// Simulates a power cycle, after which the plug's state is `is_on`.
    pub(crate) async fn restart(&mut self, broker: &Mosquitto, is_on: bool) {
        for word in ["offline", "online"] {
            broker.publish(&format!("{}/status", self.name), &["-r", "-m", word]).await;
        }
        self.switch(broker, is_on).await;
    }
}
