//! Tests the fault tolerance predictions in the cluster status.

use super::*;
use althing_address::{HTTPS_LABEL, PeerPort, Reachability};
use althing_context::Duty;

fn live(facts: &mut Facts, id: usize) -> &mut MemberNow {
    facts.members[id - 1].shown.live.as_mut().unwrap()
}

/// Partitions members 2 and 3 from each other. Both can still reach member 1.
fn part(facts: &mut Facts) {
    for (id, other) in [(2, 3), (3, 2)] {
        let live = live(facts, id);
        (live.reaches, live.misses) = (Some(vec![1]), vec![other]);
    }
}

fn texts(facts: &Facts, absent: &[u64]) -> Vec<String> {
    let effects = outlook::without(facts, &absent.iter().copied().collect());
    effects.into_iter().map(|effect| effect.text).collect()
}

#[test]
fn partitioned_voters_do_not_count_as_spare() {
    let told = told(part, 3);
    assert_eq!(told[1], "3 machines agree. Without kitchen-pi, nothing can be written.");
    assert!(told[2].starts_with("members-apart: desktop and attic cannot reach"), "{told:?}");
    let mut facts = well(3);
    part(&mut facts);
    assert_eq!((House::of(&facts).spare, texts(&facts, &[2])), (0, vec![]));
}

#[test]
fn voter_that_is_not_replicating_does_not_count_as_spare() {
    let told = told(|facts| live(facts, 3).stalled_ms = Some(60_000), 3);
    assert_eq!(told[1], "3 machines agree. Without kitchen-pi, nothing can be written.");
    assert!(
        told[2].starts_with("member-3-stalled: attic is not accepting log entries."),
        "{told:?}"
    );
}

#[test]
fn clock_is_reported_wrong_only_if_a_majority_agrees_on_the_time() {
    let problem = |seconds: [i64; 3]| {
        let shift = |facts: &mut Facts| {
            for (id, seconds) in (1..).zip(seconds) {
                live(facts, id).clock_us = Some(seconds * 1_000_000);
            }
        };
        told(shift, 3).get(2).and_then(|problem| Some(problem.split_once(':')?.0.to_owned()))
    };
    assert_eq!(problem([0, 0, 60]), None);
    assert_eq!(problem([0, 0, 100]).unwrap(), "member-3-clock");
    assert_eq!(problem([0, -100, 0]).unwrap(), "member-2-clock");
    assert_eq!(problem([0, -100, 100]).unwrap(), "clocks-differ");
}

#[test]
fn outlook_is_unknown_if_members_do_not_report() {
    let unreported = |facts: &mut Facts| {
        for id in [2, 3] {
            live(facts, id).reaches = None;
            facts.reports.remove(&(id as u64));
        }
    };
    let told = told(unreported, 3);
    assert_eq!(told[0], "Nothing needs you, as far as this machine can tell.");
    assert!(told[1].starts_with("3 machines agree. Whether one may fail is unknown: "), "{told:?}");
}

#[test]
fn duty_stops_when_its_last_machine_fails() {
    let mut facts = well(5);
    for id in [2, 3] {
        facts.reports.get_mut(&id).unwrap().duties = vec![Duty::new("backup", "it stops")];
    }
    assert_eq!((texts(&facts, &[2]), texts(&facts, &[2, 3])), (vec![], vec!["it stops".into()]));
    silence(&mut facts, 3, MINUTE_US);
    assert!(House::of(&facts).rest.ends_with("nothing is lost. Without desktop, it stops."));
}

#[test]
fn offline_machine_does_not_mask_an_orphaned_backup_schedule() {
    let mut facts = well(4);
    facts.schedule = Some(althing_backup::schedule::Scheduled { member: 9, ..Default::default() });
    silence(&mut facts, 4, MINUTE_US);
    facts.reports.remove(&4);
    let is_reported =
        |facts: &Facts| House::of(facts).needs.iter().any(|it| it.id == "backup-orphaned");
    assert!(is_reported(&facts));
    facts.reports.get_mut(&2).unwrap().duties = vec![Duty::new("backup", "it stops")];
    assert!(!is_reported(&facts));
}

#[test]
fn sole_owner_and_sole_voter_are_reported() {
    let mut facts = well(2);
    (facts.members[1].is_owner, facts.has_recovery_key) = (false, true);
    facts.members[1].shown.role = "learner".into();
    live(&mut facts, 2).is = "learner".into();
    let texts = texts(&facts, &[1]);
    assert_eq!(texts[..2], ["the last writes may be lost", "nothing can be written"]);
    assert!(texts[2].contains("`althing own`"), "{texts:?}");
}

#[test]
fn each_machine_shows_the_problems_of_the_others() {
    let full = althing_capsules::Report { full: true, paths: 1, ..Default::default() };
    let told =
        told(|facts| facts.reports.get_mut(&3).unwrap().needs.extend(capsules::problems(&full)), 3);
    assert!(
        told[2].starts_with("capsules-full@3: At attic: This machine cannot store more"),
        "{told:?}"
    );
}

#[test]
fn a_learner_that_is_often_off_is_not_a_problem() {
    let asleep = |is_marked: bool| {
        move |facts: &mut Facts| {
            let laptop = &mut facts.members[3].shown;
            laptop.role = "learner".into();
            laptop.labels.extend(is_marked.then(|| ("often_off".into(), "yes".into())));
            live(facts, 4).is = "learner".into();
            silence(facts, 4, MINUTE_US);
        }
    };
    assert_eq!(told(asleep(true), 4), told(|_| {}, 3));
    assert!(told(asleep(false), 4)[2].contains("set node.often_off there"));
}

#[test]
fn rejected_node_reports_one_problem_and_advises_keeping_the_disk() {
    let refused = |facts: &mut Facts| {
        [2, 3].into_iter().for_each(|id| silence(facts, id, MINUTE_US));
        (facts.leader, facts.refusal) = (None, Some("key ab: was member 1".into()));
    };
    let told = told(refused, 3);
    assert!(told.len() == 3 && told[2].contains("keep this disk"), "{told:?}");
    assert!(!told[2].contains("recover"), "{told:?}");
}

#[test]
fn frequent_elections_report_the_slow_machine_and_the_timeout_setting() {
    let ms = std::time::Duration::from_millis;
    let elections = |count| {
        let elections =
            althing_realm::Elections { count, timeout: ms(250), slowest: Some((3, ms(900))) };
        told(|facts| facts.elections = elections, 3)
    };
    assert_eq!(elections(5).len(), 2);
    let problem = &elections(92)[2];
    assert!(
        problem.contains("from attic, took 900 ms")
            && problem.ends_with("timings.election_ms 1000]"),
        "{problem}"
    );
}

#[test]
fn files_without_a_backup_are_not_reported_as_healthy() {
    let told = told(|facts| facts.capsules.paths = 235, 1);
    assert_eq!(told[0], "Nothing is broken, but the files have no backup.");
}

#[test]
fn node_is_not_reported_healthy_while_counting_files() {
    let told = told(|facts| facts.capsules.is_stale = true, 1);
    assert_eq!(told[0], "Nothing needs you, as far as this machine can tell.");
}

#[test]
fn two_unset_clocks_do_not_outvote_the_correct_one() {
    for (me, now_us) in [(1, NOW_US), (2, 0)] {
        let mut facts = Facts { me, now_us, ..well(3) };
        for (id, offset_us) in [(1, 0), (2, -(NOW_US as i64)), (3, -(NOW_US as i64))] {
            live(&mut facts, id).clock_us = Some(offset_us);
        }
        let titles = Vec::from_iter(House::of(&facts).needs.into_iter().map(|it| it.title));
        assert_eq!(titles, ["The clock of desktop is not set", "The clock of attic is not set"]);
    }
}

#[test]
fn only_a_member_that_was_reached_stands_in_for_phones() {
    use Reachability::{Reachable, Unknown, Unreachable};
    for (third, expected) in [
        (Reachable, None),
        (Unknown, Some(EffectKind::Unknown)),
        (Unreachable, Some(EffectKind::Stops)),
    ] {
        let mut facts = well(3);
        for (member, reachability) in facts.members.iter_mut().zip([Reachable, Unreachable, third])
        {
            member.shown.labels.insert(HTTPS_LABEL.into(), "pi.lan:3000".into());
            facts.reports.get_mut(&member.shown.id).unwrap().reachability = reachability;
        }
        let effects = outlook::without(&facts, &[1].into());
        assert_eq!(effects.iter().find(|it| it.part == "phones").map(|it| it.kind), expected);
    }
}

#[test]
fn removal_is_suggested_only_once_a_later_member_has_the_same_address() {
    for (address, expected) in [("10.0.0.4:3001", false), ("10.0.0.2:3001", true)] {
        let mut facts = well(4);
        facts.members[1].shown.address = Some("10.0.0.2:3001".into());
        facts.members[3].shown.address = Some(address.into());
        silence(&mut facts, 2, 10 * MINUTE_US);
        let away = House::of(&facts).needs.into_iter().find(|it| it.id == "member-2-away").unwrap();
        assert_eq!(away.remedy.contains("althing member remove 2"), expected, "{}", away.remedy);
    }
}

#[test]
fn two_closed_ports_end_the_promise_although_their_connection_lasts() {
    let mut facts = well(3);
    for member in &mut facts.members {
        member.shown.address = Some(format!("10.0.0.{}:3001", member.shown.id));
    }
    for (id, may_fail) in [(2, 1), (3, 0)] {
        facts.reports.get_mut(&id).unwrap().needs.push(Problem::new(PeerPort::PROBLEM, "", "", ""));
        assert_eq!(House::of(&facts).may_fail, may_fail);
    }
    assert_eq!(texts(&facts, &[1]), ["neither desktop nor attic has an open port for the other"]);
}
