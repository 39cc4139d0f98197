//! Inboxes, the delivery queue, and dead letters.
//!
//! Inboxes are FIFO. An actor with mail has one slot in the realm's queue and receives one message per slot. Slots are
//! numbered by turn, and a program gets one per turn: the first unserved turn after its previous slot. Fuel used by its
//! actors delays its next slot. So a program with many or slow actors gets the same share of the queue as a program
//! with a single actor.
//!
//! ```text
//!   turn      5      6      7      8
//!   many     m/1    m/2    m/3    m/4     four actors of one program
//!   few      f/1                          arrives during turn 4, and does not wait for all of them
//! ```

use super::{Actors, records};
use crate::{Fault, Halt};
use althing_protocol::{ActorId, Error, PublicKey, Result, limits, v1};
use prost::Message;
use std::{fmt, ops::Bound};
use v1::actor_sender::Sender;

/// A quota that all actors of a realm share. A program may hold at most as much as is still free. So no program can
/// take the whole quota, however long its actors are paused.
pub(super) struct SharedQuota<'a> {
    pub(super) what: &'static str,
    pub(super) program: &'a str,
    /// This program's usage. `all` is the total for all programs, including this one.
    pub(super) own: u64,
    pub(super) all: u64,
    /// The limit for all programs together.
    pub(super) most: u64,
}

impl SharedQuota<'_> {
    /// Checks that the program may use `more` of the quota. `thing` and `remedy` are included in the error.
    pub(super) fn check(&self, more: u64, thing: fmt::Arguments<'_>, remedy: &str) -> Result<()> {
        let Self { what, program, own, all, most } = self;
        let left = most.saturating_sub(*all);
        if own.saturating_add(more) <= left {
            return Ok(());
        }
        Err(Error::exhausted(format!(
            "{thing}: program {program} has {own} {what} and wants {more} more; of the {most} of the realm \
             {left} are left, and no program has more than is left; {remedy}"
        )))
    }
}

/// The actor, program and realm records that change when mail is queued or dequeued. Read and written together.
pub(super) struct Mailbox {
    pub(super) info: v1::ActorInfo,
    pub(super) share: v1::ActorShare,
    pub(super) queue: v1::ActorQueue,
}

impl Mailbox {
    /// Checks that another message of this size fits within the queue limits.
    fn check_room(&self, bytes: u64) -> Result<()> {
        let Self { info, share, queue } = self;
        let actor = &info.actor;
        let program = &info.program;
        let full = |whose: String, waiting: u64| {
            Err(Error::exhausted(format!(
                "messages for {whose}: {waiting} wait, which is the limit; send again once some are \
                 delivered"
            )))
        };
        if info.waiting >= limits::ACTOR_WAITING_MAX {
            return full(format!("actor {actor}"), info.waiting);
        }
        if share.waiting >= limits::PROGRAM_WAITING_MAX {
            return full(format!("actors of program {program}"), share.waiting);
        }
        let thing = format_args!("message to actor {actor}");
        let remedy = "send again once some are delivered; `althing actor list` shows for whom they wait, \
                      and an actor of a program that is disabled gets none";
        let what = "messages that wait";
        let own = share.waiting;
        let all = queue.waiting;
        let room = SharedQuota { what, program, own, all, most: limits::ACTORS_WAITING_MAX };
        room.check(1, thing, remedy)?;
        let what = "bytes of messages that wait";
        let own = share.waiting_bytes;
        let all = queue.waiting_bytes;
        let room = SharedQuota { what, program, own, all, most: limits::ACTORS_WAITING_BYTES_MAX };
        room.check(bytes, thing, remedy)
    }

    /// Delays the program's next turn in proportion to the fuel that a delivery used.
    pub(super) fn charge(&mut self, fuel: u64) {
        self.share.turn = self.share.turn.saturating_add(fuel / limits::ACTOR_TURN_FUEL);
    }

    fn count_queued(&mut self, bytes: u64) {
        let Self { info, share, queue } = self;
        info.next_mail += 1;
        info.waiting += 1;
        share.waiting += 1;
        share.waiting_bytes += bytes;
        queue.waiting += 1;
        queue.waiting_bytes += bytes;
    }

    fn count_dequeued(&mut self, bytes: u64) {
        let Self { info, share, queue } = self;
        info.waiting = info.waiting.saturating_sub(1);
        share.waiting = share.waiting.saturating_sub(1);
        share.waiting_bytes = share.waiting_bytes.saturating_sub(bytes);
        queue.waiting = queue.waiting.saturating_sub(1);
        queue.waiting_bytes = queue.waiting_bytes.saturating_sub(bytes);
    }
}

impl Actors<'_> {
    /// Builds a message that originates in this entry, rather than from another message.
    pub(super) fn mail(&self, sender: Sender, message: Vec<u8>) -> v1::ActorMail {
        let from = Some(v1::ActorSender { sender: Some(sender) });
        v1::ActorMail { from, message, index: self.at.index, ..Default::default() }
    }

    /// Queues a message from `author` in an actor's inbox.
    pub(super) fn send(
        &mut self,
        author: &PublicKey,
        args: v1::ActorSend,
    ) -> Result<v1::ActorSent, Fault> {
        let mail = self.mail(Sender::Key(author.0.to_vec()), args.message);
        Ok(v1::ActorSent { waiting: self.post(&args.actor, &mail)? })
    }

    /// Puts `mail` into the inbox of `to`. Returns the number of waiting messages, including this one. Writes nothing
    /// on failure.
    ///
    /// # Errors
    /// `not-found` for an unknown actor; `conflict` for a stopped actor; `exhausted` if too many messages are pending.
    pub(crate) fn post(&mut self, to: &str, mail: &v1::ActorMail) -> Result<u64, Fault> {
        // A guest can pass any string as `to`.
        ActorId::new(to)?;
        let info = self.receiver(to)?;
        let mut mailbox = self.mailbox(info)?;
        let mail = mail.encode_to_vec();
        mailbox.check_room(mail.len() as u64)?;
        let number = mailbox.info.next_mail;
        mailbox.count_queued(mail.len() as u64);
        self.scope.put(records::numbered_key(records::INBOX, to, number), mail)?;
        self.enqueue(&mut mailbox)?;
        self.put_mailbox(&mailbox)?;
        Ok(mailbox.info.waiting)
    }

    /// Puts `mail` into the inbox of `to`, or stores it as a dead letter if that fails.
    pub(super) fn post_or_letter(&mut self, to: &str, mail: v1::ActorMail) -> Result<(), Fault> {
        match Fault::outcome(self.post(to, &mail))? {
            Ok(_waiting) => Ok(()),
            Err(error) => self.letter(to, mail, &error),
        }
    }

    pub(super) fn mailbox(&self, info: v1::ActorInfo) -> Result<Mailbox, Halt> {
        let share = self.share(&info.program)?;
        let queue = self.queue()?;
        Ok(Mailbox { info, share, queue })
    }

    pub(super) fn put_mailbox(&mut self, mailbox: &Mailbox) -> Result<(), Fault> {
        let Mailbox { info, share, queue } = mailbox;
        self.put_info(info)?;
        self.put_share(&info.program, share)?;
        self.put_queue(queue)
    }

    /// Queues the actor if it has mail. Stores and returns the updated `info`.
    pub(super) fn requeue(&mut self, info: v1::ActorInfo) -> Result<v1::ActorInfo, Fault> {
        let mut mailbox = self.mailbox(info)?;
        self.enqueue(&mut mailbox)?;
        self.put_mailbox(&mailbox)?;
        Ok(mailbox.info)
    }

    /// Adds the actor to the delivery queue if it has mail and is not already queued. The caller writes the records.
    pub(super) fn enqueue(&mut self, mailbox: &mut Mailbox) -> Result<(), Fault> {
        let Mailbox { info, share, queue } = mailbox;
        if info.turn != 0 || info.waiting == 0 {
            return Ok(());
        }
        share.turn = share.turn.max(queue.turn).saturating_add(1);
        // Turn 0 means that the actor is not queued.
        info.turn = share.turn;
        queue.placed += 1;
        queue.ready += 1;
        Ok(self.scope.put(records::ready_key(info.turn, &info.actor), *b"")?)
    }

    /// Removes the actor from the queue, and marks its turn as served. The caller writes the records.
    pub(super) fn dequeue(&mut self, mailbox: &mut Mailbox) -> Result<(), Fault> {
        let Mailbox { info, queue, .. } = mailbox;
        self.scope.delete(records::ready_key(info.turn, &info.actor))?;
        queue.turn = queue.turn.max(info.turn);
        queue.ready = queue.ready.saturating_sub(1);
        info.turn = 0;
        Ok(())
    }

    /// Takes the oldest message out of the inbox, and reschedules the timer that sent it. The caller writes the
    /// records.
    pub(super) fn take(&mut self, mailbox: &mut Mailbox) -> Result<v1::ActorMail, Fault> {
        let info = &mailbox.info;
        let number = info.next_mail.saturating_sub(info.waiting);
        let mail = records::mail(self.scope, &info.actor, number)?
            .ok_or_else(|| records::missing("mail", &info.actor))?;
        self.scope.delete(records::numbered_key(records::INBOX, &info.actor, number))?;
        self.wake_timer(&mailbox.info.actor, number, &mail)?;
        mailbox.count_dequeued(mail.encoded_len() as u64);
        Ok(mail)
    }

    /// Stores a dead letter. At the program's limit, the program's oldest letter is deleted. At the realm's limit, the
    /// oldest letter of all is deleted.
    pub(crate) fn letter(
        &mut self,
        actor: &str,
        mail: v1::ActorMail,
        error: &Error,
    ) -> Result<(), Fault> {
        let program = self.program_of(actor, &mail)?;
        self.make_room_for_letter(&program)?;
        let mut queue = self.queue()?;
        let mut share = self.share(&program)?;
        let letter = queue.next_letter;
        let record = v1::ActorLetter {
            letter,
            actor: actor.to_owned(),
            mail: Some(mail),
            failure: Some(error.into()),
            index: self.at.index,
            timestamp_us: self.at.timestamp_us,
            program,
        };
        self.put(records::letter_key(letter), &record)?;
        self.scope.put(records::letter_of_key(&record.program, letter), *b"")?;
        queue.next_letter += 1;
        queue.letters += 1;
        share.letters += 1;
        self.put_queue(&queue)?;
        self.put_share(&record.program, &share)
    }

    /// Returns the program whose quota a dead letter counts against. A sending actor is charged, so that it cannot
    /// exhaust the receiver's quota.
    fn program_of(&self, actor: &str, mail: &v1::ActorMail) -> Result<String, Halt> {
        if let Some(v1::ActorSender { sender: Some(Sender::Actor(of)) }) = &mail.from {
            return Ok(of.program.clone());
        }
        Ok(self.info(actor)?.map(|info| info.program).unwrap_or_default())
    }

    fn make_room_for_letter(&mut self, program: &str) -> Result<(), Fault> {
        let mut queue = self.queue()?;
        let mut share = self.share(program)?;
        // The scans start at `first_letter`, to skip the deleted rows at the front.
        let number = if share.letters >= limits::PROGRAM_LETTERS_MAX {
            let start = records::numbered(program, share.first_letter);
            let number =
                self.first_number(records::LETTER_OF, &start, &records::of_actor(program))?;
            share.first_letter = number + 1;
            self.put_share(program, &share)?;
            number
        } else if queue.letters >= limits::ACTOR_LETTERS_MAX {
            let start = queue.first_letter.to_be_bytes();
            let number = self.first_number(records::LETTER, &start, b"")?;
            queue.first_letter = number + 1;
            self.put_queue(&queue)?;
            number
        } else {
            return Ok(());
        };
        let letter = records::letter(self.scope, number)?;
        self.drop_letter(&letter.ok_or_else(|| Halt::new("state: a dead letter is missing"))?)
    }

    fn first_number(&self, keyspace: &str, start: &[u8], prefix: &[u8]) -> Result<u64, Halt> {
        let page = self.scope.scan(keyspace, Bound::Included(start), prefix, 1, usize::MAX)?;
        let first =
            page.pairs.first().ok_or_else(|| Halt::new("state: dead letters are missing"))?;
        records::number_of(&first.0)
    }

    fn drop_letter(&mut self, letter: &v1::ActorLetter) -> Result<(), Fault> {
        let program = &letter.program;
        let number = letter.letter;
        self.scope.delete(records::letter_key(number))?;
        self.scope.delete(records::letter_of_key(program, number))?;
        let mut queue = self.queue()?;
        let mut share = self.share(program)?;
        queue.letters = queue.letters.saturating_sub(1);
        share.letters = share.letters.saturating_sub(1);
        if share.letters == 0 {
            share.first_letter = 0;
        }
        self.put_queue(&queue)?;
        self.put_share(program, &share)
    }

    /// Resets the turn of a removed program. Its dead letters still count.
    pub(super) fn forget_share(&mut self, program: &str) -> Result<(), Fault> {
        let share = v1::ActorShare { turn: 0, ..self.share(program)? };
        self.put_share(program, &share)
    }

    /// Sends a dead letter again, with its original sender.
    pub(super) fn retry(&mut self, args: &v1::ActorRetry) -> Result<v1::ActorSent, Fault> {
        let found = records::letter(self.scope, args.letter)?;
        let letter = found.filter(|letter| letter.actor == args.actor).ok_or_else(|| {
            Error::not_found(format!(
                "dead letter {} of actor {1}: is not kept; `althing actor letters {1}` lists them",
                args.letter, args.actor
            ))
        })?;
        self.drop_letter(&letter)?;
        // An explicit retry starts a new message chain.
        let mail = v1::ActorMail { hops: 0, spent: 0, ..letter.mail.unwrap_or_default() };
        Ok(v1::ActorSent { waiting: self.post(&args.actor, &mail)? })
    }
}
