//! A plug or a valve at a real broker, which follows its commands and reports its state.

use crate::mosquitto::{Mosquitto, Witness};

pub(crate) struct Plug {
    name: &'static str,
    pub(crate) is_on: bool,
    /// The number of commands that it has followed.
    followed: usize,
}

impl Plug {
    pub(crate) fn new(name: &'static str) -> Self {
        Self { name, is_on: false, followed: 0 }
    }

    /// The command line that records it.
    pub(crate) fn recording(&self) -> String {
        format!(
            "mqtt add {0}/power {0}/state --command {0}/set --availability {0}/status",
            self.name
        )
    }

    /// Follows the new commands. Returns whether one of them has switched it on.
    pub(crate) async fn follow(&mut self, broker: &Mosquitto, witness: &Witness) -> bool {
        let mut was_switched_on = false;
        for command in witness.all(&format!("{}/set", self.name)).into_iter().skip(self.followed) {
            self.followed += 1;
            was_switched_on |= command == "ON" && !self.is_on;
            self.switch(broker, command == "ON").await;
        }
        was_switched_on
    }

    /// As its own button does.
    pub(crate) async fn switch(&mut self, broker: &Mosquitto, is_on: bool) {
        self.is_on = is_on;
        broker
            .publish(
                &format!("{}/state", self.name),
                &["-r", "-m", if is_on { "ON" } else { "OFF" }],
            )
            .await;
    }

    /// Loses its power, and comes back in this state.
    pub(crate) async fn restart(&mut self, broker: &Mosquitto, is_on: bool) {
        for word in ["offline", "online"] {
            broker.publish(&format!("{}/status", self.name), &["-r", "-m", word]).await;
        }
        self.switch(broker, is_on).await;
    }
}
