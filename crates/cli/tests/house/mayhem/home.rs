//! Model of a home's physical state and its owner's expectations, independent of the node's logic.

use crate::{
    mosquitto::{Mosquitto, Witness},
    plug::Plug,
};

pub(super) const FLOORS: [&str; 2] = ["kitchen", "cellar"];

pub(super) struct Home {
    pub(super) is_wet: [bool; 2],
    pub(super) is_cold: bool,
    pub(super) is_thermometer_alive: bool,
    /// The last temperature, which a bridge caches and republishes on startup.
    cached_degrees: &'static str,
    pub(super) is_casing_hot: bool,
    /// Whether the owner has the thermostat set and not paused.
    pub(super) has_thermostat: bool,
    pub(super) valve: Plug,
    pub(super) heater: Plug,
}

impl Home {
    /// Creates a home with dry floors and a cold room.
    pub(super) fn new() -> Self {
        Self {
            is_wet: [false; 2],
            is_cold: true,
            is_thermometer_alive: true,
            cached_degrees: "17",
            is_casing_hot: false,
            has_thermostat: true,
            valve: Plug::new("valve"),
            heater: Plug::new("heater"),
        }
    }

    pub(super) async fn report_floor(&self, broker: &Mosquitto, floor: usize) {
        broker
            .publish(FLOORS[floor], &["-r", "-m", if self.is_wet[floor] { "ON" } else { "OFF" }])
            .await;
    }

    pub(super) async fn report_room(&mut self, broker: &Mosquitto) {
        if self.is_thermometer_alive {
            self.cached_degrees = if self.is_cold { "17" } else { "35" };
            self.repeat_room(broker).await;
        }
    }

    pub(super) async fn repeat_room(&self, broker: &Mosquitto) {
        broker.publish("room", &["-m", self.cached_degrees]).await;
    }

    pub(super) async fn report_casing(&self, broker: &Mosquitto) {
        broker.publish("casing", &["-r", "-m", if self.is_casing_hot { "90" } else { "30" }]).await;
    }

    pub(super) async fn report_all(&mut self, broker: &Mosquitto) {
        for floor in 0..FLOORS.len() {
            self.report_floor(broker, floor).await;
        }
        self.report_casing(broker).await;
        self.report_room(broker).await;
    }

    /// Applies pending commands to the simulated devices.
    pub(super) async fn follow(&mut self, broker: &Mosquitto, witness: &Witness) {
        let was_opened = self.valve.follow(broker, witness).await;
        assert!(
            !(was_opened && self.has_leak()),
            "the valve was opened on a wet floor: {:?}",
            self.is_wet
        );
        self.heater.follow(broker, witness).await;
    }

    fn has_leak(&self) -> bool {
        self.is_wet.contains(&true)
    }

    fn reason_not_to_heat(&self) -> Option<&'static str> {
        let reasons = [
            (!self.has_thermostat, "with nothing in control"),
            (!self.is_thermometer_alive, "without a thermometer"),
            (self.is_casing_hot, "with a hot casing"),
            (!self.is_cold, "in a warm room"),
        ];
        reasons.into_iter().find(|(holds, _)| *holds).map(|(_, reason)| reason)
    }

    /// Returns the unsafe conditions not mentioned in `problems`, the output of `althing status`.
    pub(super) fn dangers(&self, problems: &str) -> Vec<String> {
        let mut dangers = Vec::new();
        if self.valve.is_on && self.has_leak() && !problems.contains("valve/power") {
            dangers.push("the valve is open on a wet floor".to_owned());
        }
        // No report excuses a heater that nothing holds.
        if self.heater.is_on && !(self.has_thermostat && problems.contains("heater/power")) {
            dangers.extend(
                self.reason_not_to_heat().map(|reason| format!("the heater is on {reason}")),
            );
        }
        dangers
    }

    /// Returns liveness violations, since a node that turns everything off and always complains would also be safe.
    /// Once all sensors have reported, water and heating must work, and only a dead thermometer may raise a problem.
    pub(super) fn annoyances(&self, problems: &str) -> Vec<String> {
        let annoyances = [
            (self.valve.is_on == self.has_leak(), "the valve is wrong"),
            (self.heater.is_on == self.reason_not_to_heat().is_some(), "the heater is wrong"),
            (
                problems.contains("The device ") || problems.contains("The automation leak"),
                "a false alarm",
            ),
            (
                problems.contains("The automation heat ")
                    != (self.has_thermostat && !self.is_thermometer_alive),
                "the thermometer is misjudged",
            ),
        ];
        annoyances
            .into_iter()
            .filter(|(holds, _)| *holds)
            .map(|(_, text)| text.to_owned())
            .collect()
    }
}
