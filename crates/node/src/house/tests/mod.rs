//! Tests the status text generated for various cluster states.

mod failures;

use super::*;
use crate::names::{of_machines, tests::member};
use althing_realm::{Fork, ForkSide, MemberNow};

/// 2026-03-04 17:00:51 UTC.
const NOW_US: u64 = 1_772_643_651_000_000;
const MINUTE_US: u64 = 60_000_000;

/// Builds a cluster of `voters` healthy voters. The first is the leader and the reporting node.
fn well(voters: u64) -> Facts {
    let named = ["kitchen-pi", "desktop", "attic", "nas", "garage"];
    let shown: Vec<_> =
        (1..=voters).map(|id| member(id, &[("host", named[id as usize - 1])])).collect();
    let names = of_machines(&shown);
    let facts = |mut shown: MemberShown| {
        let is = if shown.id == 1 { "leader" } else { "voter" };
        shown.live = Some(MemberNow {
            is: is.into(),
            behind: Some(0),
            heard_ms_ago: Some(shown.id * 100),
            reaches: Some((1..=voters).collect()),
            history: Comparison::Same,
            ..MemberNow::default()
        });
        let name = names[&shown.id].clone();
        MemberFacts { shown, name, silent_since_us: None, unfit_since_us: None, is_owner: true }
    };
    Facts {
        name: "home".into(),
        realm: "ab".repeat(32),
        me: 1,
        index: 1_234,
        now_us: NOW_US,
        disk_free_bytes: Some(120 << 20),
        leader: Some(1),
        members: shown.into_iter().map(facts).collect(),
        reports: (1..=voters).map(|id| (id, complete())).collect(),
        ..Facts::default()
    }
}

fn complete() -> survey::MemberReport {
    let holding = althing_capsules::Holding { has_room: true, ..Default::default() };
    survey::MemberReport {
        holding,
        duties: Vec::new(),
        needs: Vec::new(),
        reachability: Default::default(),
    }
}

fn silence(facts: &mut Facts, id: usize, us: u64) {
    let member = &mut facts.members[id - 1];
    member.silent_since_us = Some(NOW_US - us);
    let live = member.shown.live.as_mut().unwrap();
    (live.silent_ms, live.heard_ms_ago) = (Some(us / 1_000), Some(us / 1_000));
}

fn unfit(facts: &mut Facts, id: usize, cause: UnfitCause, why: &str, us: u64) {
    let member = &mut facts.members[id - 1];
    member.unfit_since_us = Some(NOW_US - us);
    let live = member.shown.live.as_mut().unwrap();
    (live.unfit, live.unfit_cause) = (Some(why.into()), Some(cause.name().into()));
}

/// Renders the status as lines: the headline, the rest of the summary, then each problem in full.
fn told(change: impl FnOnce(&mut Facts), voters: u64) -> Vec<String> {
    let mut facts = well(voters);
    change(&mut facts);
    let house = House::of(&facts);
    let problem = |problem: &Problem| {
        let command = problem.command.as_deref().unwrap_or("-");
        format!(
            "{}: {}. {} {} [{command}]",
            problem.id, problem.title, problem.reason, problem.remedy
        )
    };
    [house.sentence.clone(), house.rest.clone()]
        .into_iter()
        .chain(house.needs.iter().map(problem))
        .collect()
}

#[test]
fn healthy_cluster_has_no_problems() {
    for (voters, rest) in [
        (
            1,
            "This machine knows of no other members. With three machines, one may fail, and nothing is lost.",
        ),
        (2, "2 machines agree. Both are needed."),
        (3, "3 machines agree. One of them may fail, and nothing is lost."),
        (5, "5 machines agree. Two of them may fail, and nothing is lost."),
    ] {
        assert_eq!(told(|_| {}, voters), ["All is well.", rest]);
    }
}

#[test]
fn machine_counts_as_agreeing_only_after_its_history_is_verified() {
    let with = |history| {
        told(|facts| facts.members[2].shown.live.as_mut().unwrap().history = history, 3).join(" ")
    };
    for (history, words) in [
        (Comparison::NotCompared, "The history of attic was not compared."),
        (Comparison::WentBack, "attic was started from an old copy of its data"),
        (Comparison::OtherResults, "attic gets different results"),
    ] {
        let said = with(history);
        assert!(said.contains("2 of 3 machines agree.") && said.contains(words), "{said}");
    }
}

#[test]
fn an_old_copy_gets_no_advice_to_recover_once_the_realm_has_split() {
    let mut facts = well(3);
    facts.members[1].shown.live.as_mut().unwrap().history = Comparison::WentBack;
    facts.members[1].unfit_since_us = Some(NOW_US - 2 * MINUTE_US);
    let advises_recovery =
        |facts: &Facts| history::problems(facts).any(|it| it.remedy.contains("recover --alone"));
    assert!(advises_recovery(&facts));
    let side = |member| ForkSide { member, last: 21, last_us: NOW_US };
    facts.forks.push(Fork { shared: 20, ours: side(1), theirs: side(3) });
    assert!(!advises_recovery(&facts));
}

#[test]
fn machine_that_has_not_answered_yet_is_not_called_well() {
    let mut facts = well(3);
    let unheard =
        MemberNow { is: "voter".into(), behind: Some(facts.index), ..MemberNow::default() };
    facts.members[2].shown.live = Some(unheard);
    facts.reports.remove(&3);
    let house = House::of(&facts);
    let attic = &house.machines[2];
    assert_eq!((attic.state, attic.says.as_str()), (State::CatchingUp, "has not answered yet"));
    assert_eq!(house.sentence, "Nothing needs you, as far as this machine can tell.");
    assert_eq!((house.may_fail, attic.behind), (0, None));
}

#[test]
fn a_waiting_machine_stops_writes_only_if_no_other_one_leads() {
    for (place, stops_writes) in [(0, true), (2, false)] {
        let wait = |facts: &mut Facts| {
            facts.members[place].shown.live.as_mut().unwrap().history = Comparison::Waiting;
        };
        let rest = &told(wait, 3)[1];
        assert_eq!(rest.starts_with("Nothing can be written"), stops_writes, "{rest}");
        assert!(!rest.contains("may fail"), "{rest}");
    }
}

#[test]
fn offline_machine_is_reported_with_time_and_impact() {
    let remedy = "Start the machine. If it is gone for good, first check what depends on it. [althing status \
                  --without 3]";
    assert_eq!(
        told(|facts| silence(facts, 3, 2 * MINUTE_US), 3),
        [
            "One thing needs you.".to_owned(),
            "2 of 3 machines agree. If one more fails, nothing can be written.".to_owned(),
            format!(
                "member-3-away: attic is offline. It has not responded since 16:58 UTC. If one more \
                 machine fails, nothing can be written. {remedy}"
            ),
        ]
    );
    let long = told(|facts| silence(facts, 3, 3 * 24 * 60 * MINUTE_US), 5);
    assert_eq!(long[1], "4 of 5 machines agree. One more may fail, and nothing is lost.");
    assert_eq!(
        long[2],
        format!(
            "member-3-away: attic is offline. It has not responded since 2026-03-01 17:00 UTC. {remedy}"
        )
    );
}

#[test]
fn a_lost_quorum_is_reported_first() {
    let change = |facts: &mut Facts| {
        silence(facts, 2, MINUTE_US);
        silence(facts, 3, MINUTE_US);
        (facts.leader, facts.leaderless_since_us) = (None, Some(NOW_US - MINUTE_US));
    };
    let told = told(change, 3);
    assert_eq!(told[0], "Three things need you.");
    assert_eq!(told[1], "1 of 3 machines is responding, and writes need 2.");
    assert_eq!(
        told[2],
        "no-leader: Nothing can be written. Of 3 voting machines, one is responding. Writes need 2. \
         Start the machines that are offline. If they are running, all addresses may have changed: start this node \
         with `--meet`, as `althing up --help` shows. If they are gone for good, stop this node, and see \
         what `althing recover --alone --dry-run` would lose. [althing members]"
    );
    assert!(
        told[3].starts_with("member-2-away: desktop is offline. ") && !told[3].contains("one more")
    );
    assert!(!told[3].contains("remove"), "no removal is decided");
}

#[test]
fn an_election_is_a_problem_only_if_it_takes_too_long() {
    let since = |us: u64| {
        move |facts: &mut Facts| {
            (facts.leader, facts.leaderless_since_us) = (None, Some(NOW_US - us));
            facts.waits_for = Some("a leader; too few voters reach each other".into());
        }
    };
    assert_eq!(told(since(2_000_000), 3)[0], "All is well.");
    assert_eq!(
        told(since(MINUTE_US), 3)[2],
        "no-leader: Nothing can be written. There has been no leader since 16:59 UTC. This machine is waiting for a \
         leader; too few voters reach each other. Check that all machines are running, and can reach each other. \
         [althing members]"
    );
}

#[test]
fn faults_that_a_machine_reports_are_shown() {
    for (id, cause, why, us, expected) in [
        (
            1,
            UnfitCause::DiskLow,
            "too little of its disk is free",
            0,
            "member-1-disk: The disk of kitchen-pi is nearly full. Only 120 MiB are free. It refuses writes until \
             there is more room. Delete or move what is not needed there. [-]",
        ),
        (
            2,
            UnfitCause::DiskLow,
            "too little of its disk is free",
            0,
            "member-2-disk: The disk of desktop is nearly full. It refuses writes until there is more \
             room. Delete or move what is not needed there. [-]",
        ),
        (
            2,
            UnfitCause::WrongClock,
            "its clock is 61 s ahead of that of the majority; set it right",
            0,
            "member-2-clock: The clock of desktop is wrong. Its clock is 61 s ahead of that of the \
             majority; set it right. Turn on network time on that machine. \
             [timedatectl set-ntp true]",
        ),
        (
            3,
            UnfitCause::AwaitsImage,
            "it waits for image abc",
            2 * MINUTE_US,
            "member-3-unfit: attic cannot lead. It waits for image abc. Check its node's messages, then restart it. \
             [-]",
        ),
    ] {
        assert_eq!(told(|facts| unfit(facts, id, cause, why, us), 3)[2..], [expected]);
    }
    let short = |facts: &mut Facts| {
        unfit(facts, 3, UnfitCause::AwaitsImage, "it waits for image abc", MINUTE_US / 6)
    };
    assert_eq!(told(short, 3)[0], "All is well.");
    let compiles = |us| {
        move |facts: &mut Facts| unfit(facts, 3, UnfitCause::Compiling, "it compiles image abc", us)
    };
    assert_eq!(told(compiles(30 * MINUTE_US), 3)[0], "All is well.");
    assert!(told(compiles(61 * MINUTE_US), 3)[2].starts_with("member-3-unfit"));
}

#[test]
fn stopped_node_reports_only_that_it_stopped() {
    let stop = |has_diverged| {
        move |facts: &mut Facts| {
            silence(facts, 2, MINUTE_US);
            facts.stopped = Some("the disk failed".into());
            facts.has_diverged = has_diverged;
        }
    };
    let stopped = told(stop(false), 3);
    assert_eq!(
        stopped[2..],
        [
            "stopped: kitchen-pi has stopped. The disk failed. Fix the cause, then start its node as \
          before. [-]"
        ]
    );
    assert!(told(stop(true), 3)[2].ends_with("[althing repair]"));
}

#[test]
fn dead_letters_are_reported_until_the_newest_is_a_day_old() {
    let letters = |count: u64, hours: u64| {
        let newest_us = Some(NOW_US - hours * 3_600_000_000);
        told(move |facts| (facts.letters, facts.newest_letter_us) = (count, newest_us), 1)
    };
    assert!(letters(1, 0)[2].starts_with("dead-letters: One message was not delivered. "));
    assert!(letters(12, 23)[2].starts_with("dead-letters: 12 messages were not delivered. "));
    assert_eq!(letters(12, 24), told(|_| {}, 1));
}

#[test]
fn status_describes_each_machines_role() {
    let mut facts = well(5);
    silence(&mut facts, 2, 51_000_000);
    unfit(&mut facts, 3, UnfitCause::WrongClock, "its clock is wrong", 0);
    facts.members[3].shown.live.as_mut().unwrap().behind = Some(48_000);
    facts.members[4].shown.role = "learner".into();
    facts.members[4].shown.live.as_mut().unwrap().is = "learner".into();
    let house = House::of(&facts);
    let says = house.machines.iter().map(|machine| (machine.state, machine.says.as_str()));
    let expected = [
        (State::Well, "leads"),
        (State::Away, "away"),
        (State::Unfit, "its clock is wrong"),
        (State::CatchingUp, "catching up"),
        (State::Well, "follows"),
    ];
    assert_eq!(says.collect::<Vec<_>>(), expected);
    assert_eq!((house.voters, house.answering, house.spare), (4, 3, 0));
}

#[test]
fn idle_cluster_status_does_not_change() {
    let mut facts = well(3);
    silence(&mut facts, 3, MINUTE_US);
    let before = House::of(&facts);
    facts.now_us += MINUTE_US;
    facts.index += 100;
    facts.members[1].shown.live.as_mut().unwrap().behind = Some(12);
    let after = House::of(&facts);
    assert!(before != after && before.noticeable() == after.noticeable());
    facts.members[2].silent_since_us = None;
    assert!(House::of(&facts).noticeable() != after.noticeable());
}

#[test]
fn status_json_has_the_fields_clients_use() {
    let document = serde_json::to_value(House::of(&well(1))).unwrap();
    let machine = &document["machines"][0];
    assert_eq!((&machine["state"], &machine["says"]), (&"well".into(), &"leads".into()));
    assert_eq!(machine["heard_us"], NOW_US - 100_000);
    assert_eq!((&document["spare"], &document["needs"]), (&0.into(), &serde_json::json!([])));
}

#[test]
fn silent_sensors_are_reported_unless_their_machine_is_offline() {
    let quiet = |plugin: &str, id: u64, us: u64| Silence {
        node: "attic".into(),
        machine: Some(format!("{id:064x}")),
        plugin: plugin.into(),
        since_us: NOW_US - us,
        reason: None,
    };
    let unplugged =
        Silence { reason: Some("no device answers".into()), ..quiet("dht22", 3, 2 * MINUTE_US) };
    let failing = told(|facts| facts.silences = vec![unplugged], 3);
    assert!(
        failing.iter().any(|text| text.contains("dht22 at attic has no values")),
        "{failing:?}"
    );
    let trapped = Silence { reason: Some("it trapped".into()), ..quiet("dht22", 3, 0) };
    let at_once = told(|facts| facts.silences = vec![trapped], 3);
    assert_eq!((&*at_once[0], at_once.len()), ("The sensor dht22 at attic has no values.", 2));
    let one = told(|facts| facts.silences = vec![quiet("bme680", 3, 2 * MINUTE_US)], 3);
    assert_eq!(
        one[2..],
        [
            "silent-attic/bme680: bme680 at attic is silent. No reading of bme680 has arrived since 16:58 UTC. \
          Check the sensor. If it is gone for good, delete its readings; their history stays. \
          [althing kv del --prefix /readings/attic/bme680/]"
        ]
    );
    let two = vec![quiet("bme680", 3, 2 * MINUTE_US), quiet("dht22", 3, 3 * MINUTE_US)];
    let many = told(|facts| facts.silences = two.clone(), 3);
    assert!(many[2].starts_with("silent-attic: Two sensors at attic are silent. "), "{many:?}");
    let each = "/readings/attic/bme680/; althing kv del --prefix /readings/attic/dht22/]";
    assert!(many[2].ends_with(each), "{many:?}");
    for (unheard_us, words) in
        [(0, "Two sensors at attic"), (MINUTE_US, "The spoke attic is offline")]
    {
        let spoke = althing_spokes::SpokeShown {
            name: "attic".into(),
            key: String::new(),
            heard_us: NOW_US - unheard_us,
        };
        let problems = told(|facts| (facts.silences, facts.spokes) = (two.clone(), vec![spoke]), 3);
        assert!(problems.len() == 3 && problems[2].contains(words), "{problems:?}");
    }
    let away = told(
        |facts| {
            silence(facts, 3, MINUTE_US);
            facts.silences = two.clone();
        },
        3,
    );
    assert_eq!(away.len(), 3, "{away:?}");
    let soon = told(|facts| facts.silences = vec![quiet("bme680", 3, MINUTE_US)], 3);
    assert_eq!(soon[0], "All is well.");
}

#[test]
fn report_marks_masked_or_unchecked_problems_as_unknown() {
    let mut facts = well(3);
    assert!(report::of(&facts).unknown.is_empty());
    silence(&mut facts, 2, MINUTE_US);
    facts.unknown.problem_ids.push("backup-*");
    let report = report::of(&facts);
    let covered = ["member-2-disk", "backup-key", "member-3-disk"].map(|id| report.covers(id));
    assert_eq!(covered, [false, false, true]);
}

#[test]
fn report_identifies_the_machine_with_a_full_disk() {
    let mut facts = well(3);
    (facts.me, facts.capsules.full, facts.capsules.paths) = (3, true, 1);
    let problem = &report::of(&facts).needs[0];
    assert!(problem.id == "capsules-full@3" && problem.title.ends_with("(attic)"), "{problem:?}");
}

#[test]
fn failure_to_read_status_data_is_reported() {
    let mut facts = well(1);
    let failed = Err(althing_protocol::Error::internal("the disk fails"));
    facts.silences = facts.unknown.unless("sensors", failed, &["silent-*"]);
    let house = House::of(&facts);
    assert_ne!(house.sentence, "All is well.");
    let problem = &house.needs[0];
    assert!(
        problem.title.ends_with("sensors") && problem.reason.contains("disk fails"),
        "{problem:?}"
    );
}

#[test]
fn board_is_required_only_if_sensors_are_configured() {
    let dir = tempfile::tempdir().unwrap();
    let check = |text: &str, effect: Option<&str>| {
        let problem = board::problem(dir.path(), &toml::from_str(text).unwrap());
        let reason = effect.map(|effect| format!("Its board.kind is \"none\", so {effect}."));
        assert_eq!(problem.map(|problem| problem.reason), reason, "{text}");
    };
    check("", None);
    check("cluster.role = 'hub'\nplugins.dht22.enabled = false", None);
    check("plugins.dashboard.enabled = true", None);
    check("cluster.role = 'spoke'\nboard.kind = 'machine'", None);
    check("cluster.role = 'spoke'", Some("this spoke measures nothing"));
    check("plugins.dht22.pin = 5", Some("[plugins.dht22] has no effect"));
    check("polling.interval_seconds = 1", Some("[polling] has no effect"));
    check("board.fan = 18", Some("the rest of [board] has no effect"));
    std::fs::create_dir(dir.path().join("plugins")).unwrap();
    std::fs::write(dir.path().join("plugins/dht22.py"), "").unwrap();
    check("", Some("the plugin dht22 does not run"));
    check("plugins.dht22.enabled = false", None);
}
