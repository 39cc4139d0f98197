//! Simulates clients that each send one envelope at a time, on a virtual clock.

use super::*;
use std::{collections::VecDeque, time::Duration};

const STEP: Duration = Duration::from_micros(50);
const STEPS: u32 = 20_000;
const COMMIT: Duration = Duration::from_micros(400);
/// The time from applying a client's envelope to the arrival of its next one.
const AT_LEADER: Duration = Duration::from_micros(300);
const THROUGH_FOLLOWER: Duration = Duration::from_micros(900);

#[derive(Clone, Copy)]
struct Client {
    cost: Cost,
    round_trip: Duration,
}

fn client(cost_us: u64, round_trip: Duration) -> Client {
    Client { cost: Cost::of_call(Duration::from_micros(cost_us)), round_trip }
}

fn id(client: usize) -> EnvelopeId {
    EnvelopeId { author: PublicKey([client as u8; 32]), session: 1, sequence: 1 }
}

struct Proposed {
    client: usize,
    applied_at: Instant,
}

/// Returns how many envelopes of each client were applied.
fn simulate(clients: &[Client]) -> Vec<f64> {
    let start = Instant::now();
    let mut schedule = Schedule::default();
    let mut arrives_at = vec![Some(start); clients.len()];
    let mut applied = vec![0.0; clients.len()];
    let mut log = VecDeque::<Proposed>::new();
    for now in (0..STEPS).map(|step| start + STEP * step) {
        let mut is_woken = schedule.deadline().is_some_and(|deadline| deadline <= now);
        while log.front().is_some_and(|next| next.applied_at <= now) {
            let client = log.pop_front().unwrap().client;
            schedule.line.note_work(clients[client].cost.time);
            schedule.line.finish(id(client), now);
            arrives_at[client] = Some(now + clients[client].round_trip);
            applied[client] += 1.0;
            is_woken = true;
        }
        let arrivals: Vec<_> = (0..clients.len())
            .filter(|client| arrives_at[*client].take_if(|at| *at <= now).is_some())
            .map(|client| Pending { id: id(client), cost: clients[client].cost, item: client })
            .collect();
        if !is_woken && arrivals.is_empty() {
            continue;
        }
        for Released { item: client, .. } in schedule.admit(arrivals.into_iter(), |_| false, now) {
            let begins = log.back().map_or(now, |last| last.applied_at).max(now + COMMIT);
            log.push_back(Proposed { client, applied_at: begins + clients[client].cost.time });
        }
    }
    applied
}

/// The fractions of their own rates that a writer and 64 callers keep beside each other.
#[derive(Debug)]
struct Kept {
    writer: f64,
    callers: f64,
}

fn kept(writer: Client, caller: Client) -> Kept {
    let callers = [caller; 64];
    let together = simulate(&[&[writer], &callers[..]].concat());
    Kept {
        writer: together[0] / simulate(&[writer])[0],
        callers: together[1..].iter().sum::<f64>() / simulate(&callers).iter().sum::<f64>(),
    }
}

#[test]
fn a_lone_writer_and_slow_callers_both_keep_a_share() {
    for cost_us in [200, 500, 2_000, 20_000] {
        for route in [AT_LEADER, THROUGH_FOLLOWER] {
            let kept = kept(client(0, route), client(cost_us, route));
            assert!(kept.writer >= 0.3 && kept.callers >= 0.3, "{cost_us} us, {route:?}: {kept:?}");
        }
    }
}

#[test]
fn cheap_calls_do_not_pause_for_a_writer() {
    let kept = kept(client(0, AT_LEADER), client(100, AT_LEADER));
    assert!(kept.callers > 0.99, "{kept:?}");
}

#[test]
fn cheap_calls_pass_slow_ones_during_a_pause() {
    let mut clients = vec![client(100, AT_LEADER)];
    clients.extend([client(2_000, AT_LEADER); 64]);
    let without_writer = simulate(&clients)[0];
    clients.push(client(0, AT_LEADER));
    assert!(simulate(&clients)[0] >= without_writer);
}

#[test]
fn a_rare_write_costs_slow_callers_little() {
    let kept = kept(client(0, Duration::from_millis(100)), client(500, AT_LEADER));
    assert!(kept.callers > 0.95, "{kept:?}");
}
