//! Looks for the next fault of automations: three nodes and a real broker, where anything may happen.
//!
//! In each round, one machine or the broker fails, and at that very time devices speak and people change rules. The
//! property: ten seconds after things are quiet, each device has the state of the [`Model`], and a problem names exactly
//! the automations that cannot do their work. `ALTHING_FAULT_SEED` and `ALTHING_FAULT_ROUNDS` choose another run.

mod model;

use crate::{
    automations::{holder_of_the_lease, settles, until_the_lease_is_short},
    lots::{self, Lots},
    mosquitto::{Mosquitto, Witness},
};
use althing_harness::{Cluster, User};
use althing_testing::{Wait, promise, until};
use model::{Model, Outcome, Rule, Window};
use std::time::{Duration, Instant};
use tokio::time::sleep;

const QUIET: Duration = Duration::from_secs(10);
/// On a busy machine, only the state counts, and not the time.
const PATIENCE: Duration = Duration::from_secs(60);
const THERMOMETER_INTERVAL: Duration = Duration::from_secs(2);
/// Each begins or ends within the hour that the clock skips or repeats.
const WINDOWS: [[&str; 2]; 5] = [
    ["02:10", "02:00"],
    ["02:30", "05:00"],
    ["01:00", "02:30"],
    ["02:10", "02:40"],
    ["22:00", "02:20"],
];

#[derive(Clone, Copy, Debug)]
enum Fault {
    KillHolder,
    StopHolder,
    KillLeader,
    RestartBroker,
}

#[derive(Clone, Copy, Debug)]
enum Event {
    Weather,
    ThermometerDiesOrReturns,
    Leak,
    Press,
    EditAction,
    PauseOrResume,
    RevokeOrAdopt,
    ChangeOfSummerTime,
}

#[derive(Clone, Copy, Debug)]
enum Automation {
    Heater,
    Valve,
    Lamp,
}

const AUTOMATIONS: [Automation; 3] = [Automation::Heater, Automation::Valve, Automation::Lamp];

struct Run {
    cluster: Cluster,
    broker: Mosquitto,
    devices: Witness,
    model: Model,
    lots: Lots,
    tokens: usize,
    /// The longest time that the devices have taken to follow.
    slowest: Duration,
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn whatever_happens_each_device_follows_its_rule_or_a_problem_names_it() {
    use {Event::*, Fault::*};
    let mut run = Run::new(Lots::of(lots::seed().unwrap_or(1))).await;
    run.check().await;
    let mut faults = [KillHolder, StopHolder, KillLeader, RestartBroker];
    let mut of_devices = [Weather, ThermometerDiesOrReturns, Leak, Press, Leak, Weather];
    let mut of_people = [
        EditAction,
        PauseOrResume,
        RevokeOrAdopt,
        ChangeOfSummerTime,
        EditAction,
        ChangeOfSummerTime,
    ];
    for round in 0..lots::rounds(12) {
        // Each kind comes up, in a random order.
        if round % faults.len() == 0 {
            run.lots.shuffle(&mut faults);
        }
        if round % 3 == 0 {
            run.lots.shuffle(&mut of_devices);
            run.lots.shuffle(&mut of_people);
        }
        let pair = round % 3 * 2..round % 3 * 2 + 2;
        let down = run.fail(faults[round % faults.len()]).await;
        for event in of_devices[pair.clone()].iter().chain(&of_people[pair]) {
            run.happen(*event).await;
        }
        run.check().await;
        run.until_the_bell_is_done().await;
        if let Some(place) = down {
            run.cluster.machines[place].start().await;
            run.cluster.agree_on_leader().await;
        }
    }
    run.check().await;
    promise("all devices follow their rules", run.slowest, QUIET);
}

impl Run {
    async fn new(lots: Lots) -> Self {
        let (broker, cluster) = (Mosquitto::persistent().await, Cluster::of(3).await);
        let devices = broker.lasting_witness().await;
        let mut run = Self {
            cluster,
            broker,
            devices,
            model: Model::new(),
            lots,
            tokens: 0,
            slowest: Duration::ZERO,
        };
        run.insist(&["mqtt", "set", &run.broker.address()]).await;
        run.insist(&["mqtt", "add", "room/temperature", "room", "--availability", "room/status"])
            .await;
        run.insist(&["mqtt", "add", "cellar/leak", "leak", "--kind", "state"]).await;
        run.insist(&["mqtt", "add", "door/button", "button", "--kind", "button"]).await;
        let ring = "mqtt devices/bell RING";
        run.insist(&["automation", "set", "bell", "--series", "mqtt-in/door/button", "--on", ring])
            .await;
        for automation in AUTOMATIONS {
            run.set_with_new_token(automation).await;
        }
        until_the_lease_is_short(run.user()).await;
        run.broker.publish("leak", &["-m", "ON"]).await;
        run
    }

    fn user(&self) -> &User {
        &self.cluster.running().user
    }

    /// During an election, a command may fail. Each of them is safe to repeat.
    async fn insist(&self, args: &[&str]) {
        eprintln!("    althing {}", args.join(" "));
        until(&args.join(" "), async || self.user().run(args).code == 0).await;
    }

    fn rule(&mut self, automation: Automation) -> &mut Rule {
        match automation {
            Automation::Heater => &mut self.model.heater,
            Automation::Valve => &mut self.model.valve,
            Automation::Lamp => &mut self.model.lamp,
        }
    }

    /// Stores the rule of the model. Without the `token`, the owner becomes its author.
    async fn set(&mut self, automation: Automation, token: Option<String>) {
        let (window, zone) = (self.model.window, self.model.window.zone());
        let trigger = match automation {
            Automation::Heater => vec!["--series", "mqtt-in/room/temperature", "--below", "19"],
            Automation::Valve => vec!["--series", "mqtt-in/cellar/leak", "--above", "0.5"],
            Automation::Lamp => vec!["--at", window.from, "--until", window.to, "--zone", &zone],
        };
        let rule = self.rule(automation);
        (rule.author, rule.has_lost_author) = (token.clone(), false);
        let [on, off] =
            [true, false].map(|is_on| format!("mqtt {} {}", rule.topic(), rule.payload(is_on)));
        let mut args = vec!["automation", "set", rule.name, "--on", &on, "--off", &off];
        args.extend(trigger);
        let file = token.map(|name| self.token_file(&name));
        args.extend(file.iter().flat_map(|file| ["--token-file", file]));
        self.insist(&args).await;
    }

    fn token_file(&self, name: &str) -> String {
        self.cluster.machines[0].user.path(name).display().to_string()
    }

    async fn set_with_new_token(&mut self, automation: Automation) {
        self.cluster.leader().await;
        self.tokens += 1;
        let name = format!("phone-{}", self.tokens);
        self.user().says(&[
            "token",
            "new",
            &name,
            "--role",
            "operator",
            "--out",
            &self.token_file(&name),
        ]);
        self.set(automation, Some(name)).await;
    }

    /// Returns the place of the machine that is down now.
    async fn fail(&mut self, fault: Fault) -> Option<usize> {
        eprintln!("{fault:?}");
        let place = match fault {
            Fault::KillHolder | Fault::StopHolder => holder_of_the_lease(&mut self.cluster).await,
            Fault::KillLeader => self.cluster.leader().await,
            Fault::RestartBroker => {
                self.broker.stop().await;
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

    async fn happen(&mut self, event: Event) {
        eprintln!("  {event:?}");
        let automation = AUTOMATIONS[self.lots.below(AUTOMATIONS.len())];
        match event {
            Event::Weather => self.model.is_cold ^= true,
            Event::ThermometerDiesOrReturns => {
                self.model.is_thermometer_alive ^= true;
                let word = if self.model.is_thermometer_alive { "online" } else { "offline" };
                self.broker.publish("room/status", &["-r", "-m", word]).await;
            }
            Event::Leak => {
                self.model.is_wet ^= true;
                self.broker
                    .publish("leak", &["-m", if self.model.is_wet { "ON" } else { "OFF" }])
                    .await;
            }
            Event::Press => {
                let presses = 1 + self.lots.below(3);
                self.model.presses += presses;
                self.broker
                    .publish("button", &["-m", "single", "--repeat", &presses.to_string()])
                    .await;
            }
            Event::EditAction => {
                let edits_on = self.lots.once_in(2);
                let rule = self.rule(automation);
                *(if edits_on { &mut rule.on_edits } else { &mut rule.off_edits }) += 1;
                self.set(automation, None).await;
            }
            Event::PauseOrResume => self.pause_or_resume(automation).await,
            Event::RevokeOrAdopt => self.revoke_or_adopt(automation).await,
            Event::ChangeOfSummerTime => {
                let [from, to] = WINDOWS[self.lots.below(WINDOWS.len())];
                let is_spring = self.lots.once_in(2);
                self.model.window = Window { from, to, change: model::now() + 8, is_spring };
                self.set(Automation::Lamp, None).await;
            }
        }
    }

    /// At most one automation is paused, so that the others stay under test.
    async fn pause_or_resume(&mut self, chosen: Automation) {
        let paused = AUTOMATIONS.into_iter().find(|automation| self.rule(*automation).is_paused);
        let rule = self.rule(paused.unwrap_or(chosen));
        rule.is_paused ^= true;
        let args = ["automation", if rule.is_paused { "pause" } else { "resume" }, rule.name];
        self.insist(&args).await;
    }

    async fn revoke_or_adopt(&mut self, automation: Automation) {
        let rule = self.rule(automation);
        if rule.has_lost_author {
            rule.has_lost_author = false;
            let name = rule.name;
            return self.insist(&["automation", "adopt", name]).await;
        }
        if rule.author.is_none() {
            self.set_with_new_token(automation).await;
        }
        let rule = self.rule(automation);
        rule.has_lost_author = true;
        let token = rule.author.take().unwrap();
        self.cluster.leader().await;
        self.user().says(&["token", "revoke", &token]);
    }

    /// Checks the property now, and again after a change of summer time that is still to come.
    async fn check(&mut self) {
        self.until_all_follow().await;
        let before_change = self.model.window.change - model::now();
        if before_change >= 0 {
            // The lamp has had two looks at the new time by then.
            sleep(Duration::from_secs(before_change.cast_unsigned() + 2)).await;
            self.until_all_follow().await;
        }
    }

    /// If a leader goes before it has recorded an action, the next one repeats it, and the bell would ring twice.
    async fn until_the_bell_is_done(&self) {
        settles(self.user(), "bell", "off").await;
    }

    async fn until_all_follow(&mut self) {
        let (quiet, wait) = (Instant::now(), Wait::begin(PATIENCE));
        let mut measured: Option<Instant> = None;
        loop {
            if self.model.is_thermometer_alive
                && measured.is_none_or(|at| at.elapsed() > THERMOMETER_INTERVAL)
            {
                let degrees = if self.model.is_cold { "17" } else { "23" };
                self.broker.publish("room", &["-q", "0", "-m", degrees]).await;
                measured = Some(Instant::now());
            }
            let differences = self.differences();
            if differences.is_empty() {
                self.slowest = self.slowest.max(quiet.elapsed());
                return;
            }
            sleep(wait.pause().unwrap_or_else(|| panic!("{differences:#?}"))).await;
        }
    }

    fn differences(&self) -> Vec<String> {
        let (problems, heard) = (self.user().run(&["status"]).out, self.devices.last("devices/"));
        let mut differences = Vec::new();
        for (rule, expected) in self.model.outcomes() {
            let found = Outcome {
                payload: heard.get(&rule.topic()).filter(|_| expected.payload.is_some()).cloned(),
                is_problem: problems.contains(&format!("The automation {} ", rule.name)),
            };
            if found != expected {
                differences.push(format!("{}: expected {expected:?}, found {found:?}", rule.name));
            }
        }
        let (rings, presses) = (self.devices.count("devices/bell"), self.model.presses);
        if rings != presses {
            differences.push(format!("bell: {rings} rings for {presses} presses"));
        }
        differences
    }
}
