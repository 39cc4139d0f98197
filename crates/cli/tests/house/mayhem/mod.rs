//! Randomised fault testing of automations, with three nodes and a real broker.
//!
//! In each round, machines or the broker fail while devices publish and users edit rules. [`Home`] checks the
//! invariants: the valve is never opened while a floor is wet; and after ten quiet seconds, any heater that is on above
//! its limit or without a thermometer is reported as a problem. While the broker runs, no heater stays on unless a
//! rule or a change by hand holds it, on a leader that has its majority.
//!
//! Set `ALTHING_FAULT_SEED` and `ALTHING_FAULT_ROUNDS` to
//! vary the run.

mod home;
mod window;

use crate::{
    automations::{holder_of_the_lease, settles, until_the_lease_is_short},
    lots::{self, Lots},
    mosquitto::{Mosquitto, Witness},
};
use althing_harness::{Cluster, User};
use althing_testing::{Wait, promise, until};
use home::{FLOORS, Home};
use std::{
    fs,
    time::{Duration, Instant},
};
use tokio::time::sleep;
use window::Window;

const QUIET: Duration = Duration::from_secs(10);
/// Generous timeout, so that a busy machine is judged on the final state and not on timing.
const PATIENCE: Duration = Duration::from_secs(60);
/// Daily time windows that start or end in the hour that DST skips or repeats.
const WINDOWS: [[&str; 2]; 5] = [
    ["02:10", "02:00"],
    ["02:30", "05:00"],
    ["01:00", "02:30"],
    ["02:10", "02:40"],
    ["22:00", "02:20"],
];

const THERMOSTAT: &str = "heat --series room/degrees --below 19 --release 21 --on 'switch heater on' --off 'switch heater off'";
const RULES: [&str; 4] = [
    "leak-1 --series kitchen/leak --above 0.5 --on 'switch valve off' --off 'switch valve on'",
    "leak-2 --series cellar/leak --above 0.5 --on 'switch valve off' --off 'switch valve on'",
    THERMOSTAT,
    "cut-out --series casing/degrees --above 70 --on 'switch heater off'",
];

#[derive(Clone, Copy, Debug)]
enum Fault {
    KillHolder,
    StopHolder,
    KillLeader,
    /// All machines but the leader die, and start again once the heater is off.
    LoseMajority,
    /// The same for all machines, which stop cleanly.
    StopAll,
    RestartBroker,
    /// The broker crashes and restarts with the initial retained messages (dry and cold).
    BrokerForgets,
}

/// Events, in execution order within a round. Leaks come first so that no legitimate command is still in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Event {
    FloorGetsWet,
    FloorDries,
    Weather,
    CasingHeatsOrCools,
    ThermometerDiesOrReturns,
    BridgeRepeats,
    HeaterRestarts,
    ValveRestarts,
    SaveRuleAgain,
    PauseOrResumeThermostat,
    RemoveOrSetThermostat,
    HeatByHand,
    EditLamp,
    PauseOrResumeLamp,
    RevokeOrAdoptLamp,
    ChangeOfSummerTime,
}

/// A rule that sends plain messages during its window.
struct Lamp {
    window: Window,
    /// Edit count. Each edit changes the payloads, which reveals the rule version in effect.
    edits: usize,
    is_paused: bool,
    has_lost_author: bool,
}

struct Run {
    cluster: Cluster,
    broker: Mosquitto,
    witness: Witness,
    home: Home,
    lamp: Lamp,
    presses: usize,
    lots: Lots,
    tokens: usize,
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn random_faults_never_cause_flooding_or_runaway_heating() {
    use {Event::*, Fault::*};
    let mut run = Run::new(Lots::of(lots::seed().unwrap_or(1))).await;
    let mut faults =
        [KillHolder, StopHolder, KillLeader, LoseMajority, StopAll, RestartBroker, BrokerForgets];
    let mut events = [
        FloorGetsWet,
        FloorGetsWet,
        FloorDries,
        FloorDries,
        Weather,
        Weather,
        CasingHeatsOrCools,
        ThermometerDiesOrReturns,
        BridgeRepeats,
        BridgeRepeats,
        HeaterRestarts,
        HeaterRestarts,
        ValveRestarts,
        SaveRuleAgain,
        SaveRuleAgain,
        Weather,
        PauseOrResumeThermostat,
        PauseOrResumeThermostat,
        PauseOrResumeThermostat,
        RemoveOrSetThermostat,
        RemoveOrSetThermostat,
        HeatByHand,
        HeatByHand,
        HeatByHand,
        EditLamp,
        PauseOrResumeLamp,
        RevokeOrAdoptLamp,
        ChangeOfSummerTime,
    ];
    let per_round = events.len() / faults.len();
    let mut slowest = Duration::ZERO;
    for round in (0..faults.len()).cycle().take(lots::rounds(10)) {
        // Cover every kind, in random order.
        if round == 0 {
            run.lots.shuffle(&mut faults);
            run.lots.shuffle(&mut events);
        }
        let down = run.fail(faults[round]).await;
        let events = &mut events[round * per_round..][..per_round];
        events.sort();
        for event in events {
            run.happen(*event).await;
        }
        let quiet = Instant::now();
        run.until_all_is_heard().await;
        run.until_none(|run, problems| run.home.dangers(problems)).await;
        slowest = slowest.max(quiet.elapsed());
        run.recover().await;
        if let Some(place) = down {
            run.cluster.machines[place].start().await;
            run.cluster.agree_on_leader().await;
        }
    }
    promise("no device can do harm unreported", slowest, QUIET);
}

impl Run {
    async fn new(lots: Lots) -> Self {
        let broker = Mosquitto::persistent().await;
        let witness = broker.lasting_witness().await;
        let window = Window { from: "01:00", to: "09:00", change: window::now(), is_spring: true };
        let lamp = Lamp { window, edits: 0, is_paused: false, has_lost_author: false };
        let cluster = Cluster::of(3).await;
        let mut run =
            Self { cluster, broker, witness, home: Home::new(), lamp, presses: 0, lots, tokens: 0 };
        let setup = [
            &format!("mqtt set {}", run.broker.address()),
            &run.home.valve.recording(),
            &run.home.heater.recording(),
            "mqtt add room/degrees room --availability room/status",
            "mqtt add casing/degrees casing",
            "mqtt add kitchen/leak kitchen --kind state",
            "mqtt add cellar/leak cellar --kind state",
            "mqtt add door/button button --kind button",
            "device safe valve off",
            "device safe heater off",
            "automation set bell --series door/button --on 'mqtt bell RING'",
        ];
        for line in setup {
            run.insist(line).await;
        }
        for rule in RULES {
            run.insist(&format!("automation set {rule}")).await;
        }
        run.set_lamp("").await;
        until_the_lease_is_short(run.user()).await;
        run.home.valve.switch(&run.broker, true).await;
        run.recover().await;
        run.broker.stop().await;
        fs::copy(run.broker.path("mosquitto.db"), run.broker.path("old.db")).unwrap();
        run.broker.start().await;
        run.until_all_is_heard().await;
        run.recover().await;
        run
    }

    fn user(&self) -> &User {
        &self.cluster.running().user
    }

    /// Retries a command, since it may fail during an election. All commands used here are idempotent.
    async fn insist(&self, line: &str) {
        eprintln!("    althing {line}");
        let words = shlex::split(line).unwrap();
        let args: Vec<&str> = words.iter().map(String::as_str).collect();
        until(line, async || self.user().run(&args).code == 0).await;
    }

    /// Saves the lamp rule. The owner is its author unless `flags` contains a token.
    async fn set_lamp(&mut self, flags: &str) {
        self.lamp.has_lost_author = false;
        let Lamp { window, edits, .. } = self.lamp;
        let trigger =
            format!("--at {} --until {} --zone {}", window.from, window.to, window.zone());
        let actions = format!("--on 'mqtt lamp ON-{edits}' --off 'mqtt lamp OFF'");
        self.insist(&format!("automation set lamp {trigger} {actions} {flags}")).await;
    }

    /// Injects `fault` and returns the index of the machine it took down, if any.
    async fn fail(&mut self, fault: Fault) -> Option<usize> {
        eprintln!("{fault:?}");
        let place = match fault {
            Fault::KillHolder | Fault::StopHolder => holder_of_the_lease(&mut self.cluster).await,
            Fault::KillLeader => self.cluster.leader().await,
            Fault::LoseMajority | Fault::StopAll => {
                self.go_without_majority(matches!(fault, Fault::StopAll)).await;
                return None;
            }
            Fault::RestartBroker => {
                self.broker.stop().await;
                self.broker.start().await;
                return None;
            }
            Fault::BrokerForgets => {
                self.broker.kill().await;
                fs::copy(self.broker.path("old.db"), self.broker.path("mosquitto.db")).unwrap();
                self.broker.start().await;
                return None;
            }
        };
        match fault {
            Fault::StopHolder => self.cluster.machines[place].terminate(),
            _ => self.cluster.machines[place].kill(),
        }
        Some(place)
    }

    async fn go_without_majority(&mut self, stops_all: bool) {
        // A heater that is off would prove nothing.
        self.heat_by_hand(600).await;
        let leader = self.cluster.leader().await;
        for (place, machine) in self.cluster.machines.iter_mut().enumerate() {
            if stops_all {
                machine.terminate();
            } else if place != leader {
                machine.kill();
            }
        }
        let is_safe = async || {
            self.home.follow(&self.broker, &self.witness).await;
            !self.home.heater.is_on && !self.home.valve.is_on
        };
        until("the broker has sent the safe commands", is_safe).await;
        for machine in self.cluster.machines.iter_mut().filter(|machine| !machine.runs()) {
            machine.start().await;
        }
        self.cluster.agree_on_leader().await;
        self.insist("device release heater").await;
        self.until_all_is_heard().await;
        self.recover().await;
    }

    /// Asks for heat. A rule that has fired or a silent sensor may refuse that.
    async fn heat_by_hand(&mut self, seconds: u64) {
        let input =
            format!(r#"{{"name": "heater/power", "state": "on", "for_seconds": {seconds}}}"#);
        let turn = ["ops", "call", "action:switch.turn.v1", &input];
        until("the node has decided", async || [0, 5].contains(&self.user().run(&turn).code)).await;
        let has_followed = async || {
            self.home.follow(&self.broker, &self.witness).await;
            self.home.heater.is_on
                || !self.user().run(&["device", "show", "heater"]).out.contains("It should be on")
        };
        until("the heater has followed", has_followed).await;
    }

    /// Stops the thermostat by the command `verb`, or brings it back.
    async fn toggle_thermostat(&mut self, verb: &str) {
        self.home.has_thermostat ^= true;
        if self.home.has_thermostat {
            self.insist(&format!("automation set {THERMOSTAT}")).await;
            return self.insist("automation resume heat").await;
        }
        // A removal whose answer was lost finds nothing the second time.
        let is_done =
            async || [0, 3].contains(&self.user().run(&["automation", verb, "heat"]).code);
        until(verb, is_done).await;
    }

    async fn happen(&mut self, event: Event) {
        eprintln!("  {event:?}");
        let Self { home, broker, lots, .. } = self;
        match event {
            Event::FloorGetsWet | Event::FloorDries => {
                let is_wet = event == Event::FloorGetsWet;
                let drawn = lots.below(FLOORS.len());
                let floor = if home.is_wet[drawn] == is_wet { 1 - drawn } else { drawn };
                home.is_wet[floor] = is_wet;
                home.report_floor(broker, floor).await;
            }
            Event::Weather => {
                home.is_cold ^= true;
                home.report_room(broker).await;
            }
            Event::CasingHeatsOrCools => {
                home.is_casing_hot ^= true;
                home.report_casing(broker).await;
            }
            Event::ThermometerDiesOrReturns => {
                home.is_thermometer_alive ^= true;
                let word = if home.is_thermometer_alive { "online" } else { "offline" };
                broker.publish("room/status", &["-r", "-m", word]).await;
                home.report_room(broker).await;
            }
            Event::BridgeRepeats => home.repeat_room(broker).await,
            Event::HeaterRestarts => home.heater.restart(broker, !home.heater.is_on).await,
            Event::ValveRestarts => home.valve.restart(broker, !home.valve.is_on).await,
            Event::SaveRuleAgain => {
                let rule = RULES[lots.below(RULES.len())];
                if rule != THERMOSTAT || home.has_thermostat {
                    self.insist(&format!("automation set {rule}")).await;
                }
            }
            Event::PauseOrResumeThermostat => self.toggle_thermostat("pause").await,
            Event::RemoveOrSetThermostat => self.toggle_thermostat("rm").await,
            Event::HeatByHand => self.heat_by_hand(2).await,
            Event::EditLamp => {
                self.lamp.edits += 1;
                self.set_lamp("").await;
            }
            Event::PauseOrResumeLamp => {
                self.lamp.is_paused ^= true;
                self.insist(if self.lamp.is_paused {
                    "automation pause lamp"
                } else {
                    "automation resume lamp"
                })
                .await;
            }
            Event::RevokeOrAdoptLamp => self.revoke_or_adopt().await,
            Event::ChangeOfSummerTime => {
                let [from, to] = WINDOWS[lots.below(WINDOWS.len())];
                self.lamp.window =
                    Window { from, to, change: window::now() + 8, is_spring: lots.once_in(2) };
                self.set_lamp("").await;
            }
        }
    }

    async fn revoke_or_adopt(&mut self) {
        if std::mem::take(&mut self.lamp.has_lost_author) {
            return self.insist("automation adopt lamp").await;
        }
        self.cluster.leader().await;
        self.tokens += 1;
        let name = format!("phone-{}", self.tokens);
        let file = self.user().path(&name).display().to_string();
        self.user().says(&["token", "new", &name, "--role", "operator", "--out", &file]);
        self.set_lamp(&format!("--token-file {file}")).await;
        self.user().says(&["token", "revoke", &name]);
        self.lamp.has_lost_author = true;
    }

    /// Drains queued and retained messages by pressing the button twice: the second press arrives after all of them.
    /// Each press must ring the bell once.
    async fn until_all_is_heard(&mut self) {
        for _ in 0..2 {
            self.presses += 1;
            self.broker.publish("button", &["-m", "single"]).await;
            let has_rung = async || {
                self.home.follow(&self.broker, &self.witness).await;
                self.witness.all("bell").len() >= self.presses
            };
            until("the bell", has_rung).await;
        }
    }

    fn bell_fault(&self) -> Option<String> {
        let rings = self.witness.all("bell").len();
        (rings != self.presses).then(|| format!("{rings} rings for {} presses", self.presses))
    }

    fn lamp_fault(&self, problems: &str) -> Option<String> {
        let Lamp { window, edits, is_paused, has_lost_author } = self.lamp;
        if problems.contains("The automation lamp ") != (has_lost_author && !is_paused) {
            return Some("the lamp's author is misjudged".into());
        }
        let expected = if window.is_open() { format!("ON-{edits}") } else { "OFF".into() };
        let follows =
            is_paused || has_lost_author || self.witness.all("lamp").last() == Some(&expected);
        (!follows).then(|| format!("the lamp is not {expected}"))
    }

    /// Publishes all sensor values, then applies the fix that `althing status` suggests.
    async fn recover(&mut self) {
        self.home.report_all(&self.broker).await;
        if self.user().run(&["status"]).out.contains("device release") {
            self.insist("device release heater").await;
            self.insist("device release valve").await;
        }
        self.until_none(|run, problems| {
            run.home
                .annoyances(problems)
                .into_iter()
                .chain(run.lamp_fault(problems))
                .chain(run.bell_fault())
                .collect()
        })
        .await;
        // If a leader fails before recording an action, its successor repeats it and the bell would ring twice.
        settles(self.user(), "bell", "off").await;
    }

    /// Runs the devices until `faults`, called with the output of `althing status`, returns an empty list.
    async fn until_none(&mut self, faults: impl Fn(&Self, &str) -> Vec<String>) {
        let wait = Wait::begin(PATIENCE);
        loop {
            let problems = self.user().run(&["status"]).out;
            self.home.follow(&self.broker, &self.witness).await;
            let faults = faults(self, &problems);
            if faults.is_empty() {
                return;
            }
            let story = || {
                ["heater", "valve"].map(|it| self.user().run(&["device", "show", it]).out).concat()
            };
            sleep(wait.pause().unwrap_or_else(|| panic!("{faults:?}\n{problems}\n{}", story())))
                .await;
        }
    }
}
