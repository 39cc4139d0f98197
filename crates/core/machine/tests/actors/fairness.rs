//! Tests that programs cannot starve each other of queue turns, mail quota, dead letter quota or tick fuel.

use crate::{
    account::{account, migrating},
    bank::{Bank, PROGRAM, quoted},
    common::{failure, founder, output},
};
use althing_protocol::{Error, Kind, actor, limits, sys, v1};
use althing_state::{Key, Writes};
use prost::Message;

const OTHER: &str = "other";

/// Creates a realm with the actors `many` in one program and the actor `few` in another.
fn beside(many: &[&str], few: &str) -> Bank {
    let mut bank = Bank::new(many);
    bank.deploy(OTHER, &account(), "1");
    bank.spawn(OTHER, &[few]);
    bank
}

/// Returns the number of messages delivered to an actor.
fn got(bank: &Bank, id: &str) -> usize {
    bank.info(id).step as usize - 1
}

fn share(bank: &Bank, program: &str) -> v1::ActorShare {
    let stored = bank.world.view().get(&Key::new("actor.share", program.as_bytes())).unwrap();
    v1::ActorShare::decode(&*stored.unwrap_or_default()).unwrap()
}

/// Overwrites the counts of waiting mail, for `PROGRAM` and for the realm.
fn set_waiting(bank: &mut Bank, change: impl FnOnce(&mut v1::ActorShare, &mut v1::ActorQueue)) {
    let mut share = share(bank, PROGRAM);
    let mut queue = bank.queue();
    change(&mut share, &mut queue);
    let mut writes = Writes::new();
    writes.put(Key::new("actor.share", PROGRAM.as_bytes()), share.encode_to_vec());
    writes.put(Key::new("actor.meta", b"queue"), queue.encode_to_vec());
    bank.world.tip.merge(writes);
}

fn refused(bank: &mut Bank, to: &str) -> Error {
    let error = bank.fails(actor::send(to, quoted(".")));
    assert_eq!(error.kind, Kind::Exhausted, "{error}");
    error
}

#[test]
fn a_program_gets_one_slot_per_turn_however_many_actors_it_has() {
    let many: Vec<String> = (0..60).map(|n| format!("m/{n:02}")).collect();
    let many: Vec<&str> = many.iter().map(String::as_str).collect();
    let mut bank = beside(&many, "few");
    // Two messages for each of the many actors. The messages for `few` are sent last.
    let mut sent: Vec<(&str, &str)> = many.iter().flat_map(|id| [(*id, "."); 2]).collect();
    sent.extend([("few", "."); 100]);
    bank.send(&sent);
    let half = limits::ENTRY_DELIVERIES_MAX / 2;
    assert_eq!(got(&bank, "few"), half);
    assert_eq!(many.iter().map(|id| got(&bank, id)).sum::<usize>(), half);
    // Within a program, every actor gets one message before any gets a second.
    assert!(many.iter().all(|id| got(&bank, id) <= 1));
    bank.settle();
    assert_eq!(got(&bank, "few"), 100);
    assert!(many.iter().all(|id| got(&bank, id) == 2));
}

#[test]
fn a_late_arrival_does_not_wait_for_the_whole_queue() {
    let many: Vec<String> = (0..200).map(|n| format!("m/{n:03}")).collect();
    let many: Vec<&str> = many.iter().map(String::as_str).collect();
    let mut bank = beside(&many, "few");
    bank.send(&many.iter().map(|id| (*id, ".")).collect::<Vec<_>>());
    assert!(bank.queue().ready > 100);
    let index = bank.world.index;
    bank.send(&[("few", ".")]);
    assert_eq!((got(&bank, "few"), bank.steps("few")[1].index), (1, index + 2));
}

#[test]
fn a_program_that_uses_more_fuel_waits_longer() {
    let mut bank = beside(&[], "few");
    // Each message to `slow` uses the fuel of ten turns.
    let fuel = 10 * limits::ACTOR_TURN_FUEL;
    let image = bank.world.upload(&account());
    let manifest = Some(v1::Manifest { fuel_max: fuel, ..v1::Manifest::default() });
    let program = "slow".to_owned();
    let image = image.0.to_vec();
    let stage =
        v1::Stage { program: program.clone(), image: image.clone(), manifest, signature: None };
    output(&bank.one(sys::stage(&stage)));
    output(&bank.one(sys::activate(&v1::Activate { program, image })));
    bank.spawn("slow", &["slow"]);
    let mut sent = vec![("slow", "l"); 4];
    sent.extend([("few", "."); 45]);
    bank.send(&sent);
    // The second slow message comes ten turns after the first, and uses up the entry's fuel.
    assert_eq!((got(&bank, "slow"), got(&bank, "few")), (2, 12));
    bank.tick();
    assert_eq!((got(&bank, "slow"), got(&bank, "few")), (4, 34));
    bank.settle();
    assert_eq!((got(&bank, "slow"), got(&bank, "few")), (4, 45));
}

#[test]
fn paused_program_cannot_exhaust_the_mail_quota() {
    let mut bank = beside(&["a"], "o");
    output(&bank.one(sys::disable(PROGRAM)));
    bank.send(&[("a", "."), ("a", ".")]);
    assert_eq!(share(&bank, PROGRAM).waiting, 2);
    assert!(share(&bank, PROGRAM).waiting_bytes > 0);

    set_waiting(&mut bank, |share, _| share.waiting = limits::PROGRAM_WAITING_MAX);
    let error = refused(&mut bank, "a");
    assert!(error.message.contains("actors of program account: 16384 wait, which"), "{error}");
    bank.send(&[("o", ".")]);

    // A program's pending mail may not exceed the realm's remaining capacity.
    set_waiting(&mut bank, |share, queue| {
        share.waiting = 9;
        queue.waiting = limits::ACTORS_WAITING_MAX - 10;
    });
    bank.send(&[("a", ".")]);
    let error = refused(&mut bank, "a");
    let words =
        "account has 10 messages that wait and wants 1 more; of the 262144 of the realm 9 are";
    assert!(error.message.contains(words), "{error}");
    bank.send(&[("o", ".")]);

    // The realm is full and this program has no mail. The error reports the free capacity and suggests a command.
    set_waiting(&mut bank, |share, queue| {
        share.waiting = 0;
        queue.waiting = limits::ACTORS_WAITING_MAX;
    });
    let error = refused(&mut bank, "a");
    for words in ["message to actor a: ", "has 0 messages", "0 are left", "`althing actor list`"] {
        assert!(error.message.contains(words), "{error}");
    }

    // The same limit applies to bytes.
    let half = limits::ACTORS_WAITING_BYTES_MAX / 2;
    set_waiting(&mut bank, |share, queue| {
        (share.waiting, share.waiting_bytes) = (2, half);
        (queue.waiting, queue.waiting_bytes) = (2, half);
    });
    let error = refused(&mut bank, "a");
    let words = format!("account has {half} bytes of messages that wait");
    assert!(error.message.contains(&words), "{error}");
    let long = format!("\"{}\"", "x".repeat(limits::ACTOR_MESSAGE_BYTES_MAX - 2));
    output(&bank.one(actor::send("o", long)));
    assert_eq!(got(&bank, "o"), 3);
}

#[test]
fn delivery_releases_the_mail_quota() {
    let mut bank = beside(&["a"], "o");
    bank.send(&[("a", "*9 a"), ("o", "?"), ("a", "l")]);
    bank.settle();
    let queue = bank.queue();
    assert_eq!((queue.waiting, queue.waiting_bytes), (0, 0));
    for program in [PROGRAM, OTHER] {
        let share = share(&bank, program);
        assert_eq!((share.waiting, share.waiting_bytes), (0, 0), "{program}");
    }
}

/// Starts an upgrade of `PROGRAM`, and queues messages for `OTHER` that each use all the fuel of a tick.
fn busy_upgrade() -> Bank {
    let mut bank = Bank::new(&["a", "b"]);
    let image = bank.world.upload(&account());
    let fuel_max = limits::DELIVERIES_FUEL_MAX + 1;
    let manifest = Some(v1::Manifest { fuel_max, ..v1::Manifest::default() });
    let program = OTHER.to_owned();
    let image = image.0.to_vec();
    let stage =
        v1::Stage { program: program.clone(), image: image.clone(), manifest, signature: None };
    output(&bank.one(sys::stage(&stage)));
    output(&bank.one(sys::activate(&v1::Activate { program, image })));
    bank.spawn(OTHER, &["o"]);
    output(&bank.one(sys::disable(OTHER)));
    bank.send(&[("o", "l"); 6]);
    bank.deploy(PROGRAM, &migrating(), "2");
    output(&bank.one(sys::enable(OTHER)));
    bank
}

#[test]
fn deliveries_and_upgrades_of_a_tick_share_its_fuel() {
    let mut bank = busy_upgrade();
    let active = |bank: &Bank| {
        let program = bank.world.machine.program(&bank.world.view(), PROGRAM).unwrap().unwrap();
        program.active.unwrap().manifest.unwrap().version
    };
    // Tick until the sweep has queued `o` again, and `o` gets its first message.
    while got(&bank, "o") == 0 {
        bank.tick();
    }
    let mut ticks = 0;
    while bank.queue().upgrading > 0 {
        let before = got(&bank, "o");
        bank.tick();
        assert!(got(&bank, "o") - before <= 1, "one of them uses all fuel");
        ticks += 1;
        assert!(ticks < 10, "messages that use all fuel hold the upgrade up");
    }
    assert_eq!(active(&bank), "2");
    let delivered = got(&bank, "o");
    assert!((1..6).contains(&delivered), "nor does the upgrade hold them up: {delivered}");
}

#[test]
fn dead_letters_do_not_evict_those_of_other_programs() {
    let mut bank = beside(&["a"], "o");
    bank.send(&[("o", "?")]);
    // Letters to an unknown actor count against the sender's program.
    let most = limits::PROGRAM_LETTERS_MAX;
    while share(&bank, PROGRAM).letters < most {
        bank.send(&[("a", "*64 x"); 3]);
        bank.settle();
    }
    let first = share(&bank, PROGRAM).first_letter;
    bank.send(&[("a", "*10 x")]);
    bank.settle();
    let share_now = share(&bank, PROGRAM);
    assert_eq!((share_now.letters, bank.queue().letters), (most, most + 1));
    assert_eq!(share_now.first_letter, first.max(1) + 10, "its oldest went");
    let found = bank.world.machine.actor_letters(&bank.world.view(), Some("o"), None, 10).unwrap();
    let letter = found.letters[0].letter;
    output(&bank.one(actor::retry("o", letter)));
    assert_eq!(failure(&bank.one(actor::retry("x", first))).kind, Kind::NotFound);
    crate::audit::audit(&bank.world);
}

#[test]
fn removing_a_program_deletes_its_quota_record() {
    let mut bank = beside(&["a"], "o");
    bank.send(&[("o", ".")]);
    assert!(share(&bank, OTHER).turn > 0);
    output(&bank.one(actor::stop("o")));
    output(&bank.one(actor::remove("o")));
    output(&bank.one(sys::disable(OTHER)));
    let removed = bank.run(&founder(), vec![sys::remove(OTHER)]);
    output(&removed[0]);
    assert!(bank.world.view().get(&Key::new("actor.share", OTHER.as_bytes())).unwrap().is_none());
}
