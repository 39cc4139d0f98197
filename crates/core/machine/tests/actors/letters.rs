//! Dead letters: undeliverable messages and their reasons.

use crate::{
    bank::{Bank, PROGRAM},
    common::output,
    keeper::set_queue,
};
use althing_protocol::{Kind, actor, limits, v1};
use prost::Message;

/// Sends a message and asserts that it results in a dead letter for `to` with the given error.
fn check(sent: (&str, &str), to: &str, text: &str, kind: Kind, words: &str) -> Bank {
    let mut bank = Bank::new(&["a", "b"]);
    bank.send(&[sent]);
    let letters = bank.letters();
    assert_eq!(letters.len(), 1);
    let (receiver, said, error) = &letters[0];
    assert_eq!((receiver.as_str(), said.as_str(), error.kind), (to, text, kind), "{error}");
    assert!(error.message.contains(words), "{error}");
    bank
}

#[test]
fn dead_letters_record_the_receiver_and_the_reason() {
    let violation = Kind::ContractViolation;
    check(
        ("a", "-200 b"),
        "a",
        "-200 b",
        violation,
        "message contract refused the message: not enough",
    );
    check(("a", "#"), "a", "#", violation, "state contract refused the state");
    check(("a", "{"), "a", "{", Kind::GuestFailed, "`handle` returned");
    check(("a", "!b"), "a", "!b", Kind::GuestFailed, "handle");
    check(("a", "l"), "a", "l", Kind::Exhausted, "fuel");
    // The receiver does not exist, but the sender's step still counts.
    let bank = check(("a", "-1 nobody"), "nobody", "+1", Kind::NotFound, "does not exist");
    assert_eq!(bank.state("a"), "99");
}

#[test]
fn dead_letters_can_be_retried() {
    let mut bank = check(("a", "-1 late"), "late", "+1", Kind::NotFound, "does not exist");
    assert_eq!(bank.fails(actor::retry("late", 0)).kind, Kind::NotFound);
    assert_eq!(bank.fails(actor::retry("a", 0)).kind, Kind::NotFound);
    bank.spawn(PROGRAM, &["late"]);
    let sent = v1::ActorSent::decode(&output(&bank.one(actor::retry("late", 0)))[..]).unwrap();
    assert_eq!(sent.waiting, 1);
    assert_eq!(bank.state("late"), "101");
    assert!(bank.letters().is_empty());
    assert_eq!(bank.fails(actor::retry("late", 0)).kind, Kind::NotFound);
    bank.prove("late");
}

#[test]
fn dead_letters_can_be_filtered_by_actor() {
    let mut bank = Bank::new(&["a", "b"]);
    bank.send(&[("a", "?"), ("b", "?"), ("a", "#"), ("b", "#")]);
    let view = bank.world.view();
    let machine = &bank.world.machine;
    let page = machine.actor_letters(&view, Some("b"), None, 1).unwrap();
    assert_eq!((page.letters.len(), page.letters[0].actor.as_str()), (1, "b"));
    let rest = machine.actor_letters(&view, Some("b"), page.next, 10).unwrap();
    assert_eq!((rest.letters.len(), rest.next), (1, None));
}

#[test]
fn the_newest_dead_letter_is_listed_last() {
    let mut bank = Bank::new(&["a", "b"]);
    let newest = |bank: &Bank| bank.world.machine.newest_actor_letter(&bank.world.view()).unwrap();
    assert_eq!(newest(&bank), None);
    bank.send(&[("a", "?"), ("b", "?")]);
    let listed = bank.world.machine.actor_letters(&bank.world.view(), None, None, 10).unwrap();
    assert_eq!((listed.letters.len(), newest(&bank).as_ref()), (2, listed.letters.last()));
}

#[test]
fn the_oldest_dead_letters_are_evicted_at_the_limit() {
    let mut bank = Bank::new(&["a"]);
    bank.send(&[("a", "*3 x")]);
    bank.settle();
    set_queue(&mut bank.world, |queue| queue.letters = limits::ACTOR_LETTERS_MAX);
    bank.send(&[("a", "*2 x")]);
    bank.settle();
    let queue = bank.queue();
    assert_eq!((queue.letters, queue.first_letter), (limits::ACTOR_LETTERS_MAX, 2));
    let view = bank.world.view();
    let letters = bank.world.machine.actor_letters(&view, None, None, 10).unwrap().letters;
    assert_eq!(letters.iter().map(|letter| letter.letter).collect::<Vec<_>>(), [2, 3, 4]);
}
