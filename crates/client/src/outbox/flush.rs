//! Sends queued commands one at a time, because none may run after an earlier one is rejected.

use super::{
    Command, Outbox, State,
    folder::{CommandFile, Front},
    record::SessionCursor,
};
use crate::{Client, retry::Tried, session::Fate};
use althing_protocol::{Batch, Cause, Error, Kind, Result, v1, verify};
use futures::{FutureExt, future::BoxFuture};
use serde_json::Value;
use std::time::Duration;
use tokio::time::Instant;

/// Poll interval while waiting for another process to finish its flush.
const LOCK_POLL: Duration = Duration::from_millis(20);

/// A command that a flush has processed.
#[derive(Debug)]
pub struct Report<'a> {
    /// The command's number.
    pub id: u64,
    /// The command.
    pub command: &'a Command,
    /// The action's output, or `None` if the outcome is unknown.
    pub output: Option<&'a Value>,
}

/// The totals of a completed flush.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Flushed {
    /// Number of commands applied and removed from the outbox.
    pub done: u64,
    /// Number of commands left in [`State::Unknown`].
    pub unknown: u64,
    /// Number of commands still queued for other realms.
    pub elsewhere: u64,
}

impl Outbox {
    /// Sends the commands for the realm of `client`, in order. Call it before `client` signs anything
    /// else: a sent command may own the next sequence number of the key's session.
    ///
    /// # Errors
    /// Fails at the first command that is rejected, corrupt or unanswered, leaving it and all later commands queued.
    /// Returns `conflict` if another process keeps flushing for longer than the response timeout.
    pub fn flush<'a>(
        &'a self,
        client: &'a Client,
        report: &'a mut (dyn FnMut(Report<'_>) + Send),
    ) -> BoxFuture<'a, Result<Flushed>> {
        async move {
            let all = self.folder.places()?;
            if all.is_empty() {
                return Ok(Flushed::default());
            }
            let realm = client.realm().await?;
            let own: Vec<_> = all.iter().filter(|place| place.realm == realm).copied().collect();
            let counts =
                Flushed { elsewhere: (all.len() - own.len()) as u64, ..Flushed::default() };
            if own.is_empty() {
                return Ok(counts);
            }
            let front = self.lock_front(client.options.answer_timeout).await?;
            let flush = Flush { outbox: self, client, front };
            let counts = flush.all(own, counts, report).await;
            self.folder.sync().and(counts)
        }
        .boxed()
    }

    /// Opens the key's session if needed and records it for [`Self::push`].
    ///
    /// # Errors
    /// `denied` when the key holds no grant in the realm.
    pub fn open_session<'a>(&'a self, client: &'a Client) -> BoxFuture<'a, Result<()>> {
        async move {
            let session = client.session(client.key()?).await?;
            let tail = self.folder.lock_tail()?;
            let mut head = tail.head()?;
            let url = &client.endpoint.url;
            head.remember(SessionCursor::new(&session.realm, url, session.number, session.next()));
            tail.set_head(&head)
        }
        .boxed()
    }

    async fn lock_front(&self, patience: Duration) -> Result<Front<'_>> {
        let begun = Instant::now();
        loop {
            match self.folder.try_lock_front()? {
                Some(front) => return Ok(front),
                None if begun.elapsed() > patience => return Err(self.busy()),
                None => tokio::time::sleep(LOCK_POLL).await,
            }
        }
    }

    /// Builds the error for a flush that stopped at command `id`. The reason goes last because a permission error ends
    /// with a command to copy.
    fn stopped(&self, id: u64, command: Option<&Command>, error: &Error) -> Error {
        let flush = self.hint("flush");
        let drop = self.hint(&format!("drop {id}"));
        let advice = match command.map(Command::state) {
            Some(State::Refused) => {
                format!("was refused; fix the cause and run {flush}, or run {drop}")
            }
            Some(State::Waiting) => format!("was not sent; run {flush} again, or run {drop}"),
            Some(State::Sent | State::Unknown) => {
                format!("has no outcome yet; run {flush} again, or run {drop}")
            }
            Some(State::Partial) => format!("took effect only in part; to continue, run {drop}"),
            None => format!("cannot be read; to continue, run {drop}"),
        };
        let title = command.map(|command| format!(" ({})", command.title)).unwrap_or_default();
        let message = format!(
            "outbox of {}: command {id}{title} {advice}. No later command was sent. The reason: {}",
            self.name, error.message
        );
        Error { message, ..error.clone() }
    }
}

/// The result of sending an envelope.
enum Verdict {
    /// The command was applied and returned this output.
    Done(Value),
    /// The session is closed, or the sequence number is used up. The envelope can no longer run.
    Unseated { error: Error, may_have_run: bool },
    /// The command remains queued in this state.
    Stays(State, Error),
}

struct Flush<'a> {
    outbox: &'a Outbox,
    client: &'a Client,
    front: Front<'a>,
}

impl Flush<'_> {
    async fn all(
        &self,
        places: Vec<CommandFile>,
        mut counts: Flushed,
        report: &mut (dyn FnMut(Report<'_>) + Send),
    ) -> Result<Flushed> {
        let outbox = self.outbox;
        for place in places {
            let id = place.id;
            let found = outbox.folder.read(place).map_err(|e| outbox.stopped(id, None, &e))?;
            // The previous lock holder may already have sent the command.
            let Some(mut command) = found else { continue };
            let output = self.one(place, &mut command).await;
            let output = output.map_err(|e| outbox.stopped(id, Some(&command), &e))?;
            // Report before deleting, so that a crash cannot lose the output.
            report(Report { id, command: &command, output: output.as_ref() });
            if output.is_some() {
                self.front.remove(place)?;
                counts.done += 1;
            } else {
                counts.unknown += 1;
            }
        }
        Ok(counts)
    }

    /// Returns the command's output, or `None` if its outcome is permanently unknown.
    async fn one(&self, place: CommandFile, command: &mut Command) -> Result<Option<Value>> {
        let verdict = match command.state() {
            State::Unknown => return Ok(None),
            State::Partial => {
                return Err(Error::from(&command.failure.clone().unwrap_or_default()));
            }
            State::Sent => {
                let tried = self.client.send_envelope(&command.envelope).await;
                // The earlier flush's attempt may have run even if this one is rejected.
                self.judge(command, Tried { is_refused: false, ..tried }).await?
            }
            State::Waiting | State::Refused => match self.send_fresh(place, command).await? {
                Verdict::Unseated { may_have_run: false, .. } => {
                    self.mark(place, command, State::Waiting, None)?;
                    self.send_fresh(place, command).await?
                }
                verdict => verdict,
            },
        };
        let (state, error) = match verdict {
            Verdict::Done(output) => return Ok(Some(output)),
            Verdict::Unseated { error, may_have_run: true } => (State::Unknown, error),
            Verdict::Unseated { error, may_have_run: false } => (State::Waiting, error),
            Verdict::Stays(state, error) => (state, error),
        };
        self.mark(place, command, state, Some(&error))?;
        if state == State::Unknown { Ok(None) } else { Err(error) }
    }

    /// Sends a command that definitely has not run, using the session's next sequence numbers.
    async fn send_fresh(&self, place: CommandFile, command: &mut Command) -> Result<Verdict> {
        let key = self.client.key()?;
        let batch = Batch::decode(&command.envelope)?;
        // Only re-sign what this key already signed for this realm.
        if batch.realm != place.realm || verify(&command.envelope, &key.public()).is_err() {
            return Err(Error::denied("the key did not sign this command for this realm"));
        }
        let session = self.client.session(key).await?;
        let numbers = session.take(batch.instructions.len()).await;
        if (batch.session, batch.sequence) != (session.number, numbers.sequence) {
            command.envelope = session.sign(key, numbers.sequence, batch.instructions);
        }
        self.mark(place, command, State::Sent, None)?;
        let tried = self.client.send_envelope(&command.envelope).await;
        numbers.settle(Fate::of(&tried.answer, tried.is_refused));
        let verdict = self.judge(command, tried).await?;
        if matches!(verdict, Verdict::Unseated { .. }) {
            self.client.forget(&session).await;
        }
        Ok(verdict)
    }

    async fn judge(&self, command: &Command, tried: Tried<Vec<v1::Outcome>>) -> Result<Verdict> {
        let (state, error) = match tried.answer {
            Ok(outcomes) => match failures(&outcomes)[..] {
                [] => {
                    let action = self.client.actions.resolve(&command.operation)?;
                    return action.render(&outcomes).map(Verdict::Done);
                }
                [first, ref others @ ..] if others.len() + 1 < outcomes.len() => {
                    let see = format!("see `althing log show {}`", outcomes[0].index);
                    return Ok(Verdict::Stays(State::Partial, Error::from(first).at(see)));
                }
                [first, ..] => (State::Refused, first.into()),
            },
            Err(error) if tried.is_refused => (State::Refused, error),
            Err(error) => (State::Sent, error),
        };
        let Batch { author, session, .. } = Batch::decode(&command.envelope)?;
        let is_unseated = match error.kind {
            Kind::NotFound => !self.client.is_open(&author, session).await?,
            Kind::Conflict => error.is(Cause::AlreadyDecided),
            _ => false,
        };
        Ok(match is_unseated {
            true => Verdict::Unseated { error, may_have_run: !tried.is_refused },
            false => Verdict::Stays(state, error),
        })
    }

    fn mark(
        &self,
        place: CommandFile,
        command: &mut Command,
        state: State,
        error: Option<&Error>,
    ) -> Result<()> {
        command.set_state(state);
        command.failure = error.map(v1::Failure::from);
        self.front.replace(place, command)
    }
}

fn failures(outcomes: &[v1::Outcome]) -> Vec<&v1::Failure> {
    outcomes
        .iter()
        .filter_map(|outcome| match &outcome.result {
            Some(v1::outcome::Result::Failure(failure)) => Some(failure),
            _ => None,
        })
        .collect::<Vec<_>>()
}
