//! Pipelines proposals to the log in intake order, without waiting for earlier ones to be applied.

use crate::{
    intake::{Answer, GROUP_MAX, Place, reply},
    replica::RealmLog,
};
use althing_protocol::Error;
use futures::{
    FutureExt, Stream, StreamExt,
    future::{BoxFuture, Fuse, FusedFuture},
    stream::{self, FuturesUnordered},
};
use std::pin::pin;
use tokio::sync::{OwnedSemaphorePermit, mpsc};

pub(crate) struct Proposal {
    pub(crate) entry: Vec<u8>,
    /// Channel for the outcomes, or `None` if no caller is waiting.
    pub(crate) answer: Option<Answer>,
    /// Released when the outcome is known.
    pub(crate) _permits: Option<[OwnedSemaphorePermit; 2]>,
    pub(crate) _place: Option<Place>,
}

/// Runs until the intake closes and all proposals have completed.
pub(crate) async fn run(
    log: RealmLog,
    passed: impl Stream<Item = Vec<Proposal>>,
    mut own: mpsc::Receiver<Proposal>,
) {
    let own = stream::poll_fn(move |context| own.poll_recv(context)).ready_chunks(GROUP_MAX);
    let mut groups = pin!(stream::select(passed, own));
    let mut running: FuturesUnordered<BoxFuture<'static, ()>> = FuturesUnordered::new();
    // Fast path for a single writer. The future set yields after each insertion, which wakes another worker thread.
    let mut lone = Fuse::<BoxFuture<'static, ()>>::terminated();
    loop {
        tokio::select! {
            group = groups.next() => {
                let Some(group) = group else { break };
                let mut proposing = propose(log.clone(), group).boxed();
                // Poll once now to enqueue the batch in the log, preserving order.
                if tokio::task::unconstrained(&mut proposing).now_or_never().is_none() {
                    match lone.is_terminated() {
                        true => lone = proposing.fuse(),
                        false => running.push(proposing),
                    }
                }
            }
            () = &mut lone => {}
            Some(()) = running.next() => {}
        }
    }
    if !lone.is_terminated() {
        running.push(lone.boxed());
    }
    while running.next().await.is_some() {}
}

async fn propose(log: RealmLog, group: Vec<Proposal>) {
    if group.is_empty() {
        return;
    }
    let mut entries = Vec::with_capacity(group.len());
    let mut waiting = Vec::with_capacity(group.len());
    for Proposal { entry, answer, _permits, _place } in group {
        entries.push(entry.into());
        waiting.push((answer, (_permits, _place)));
    }
    let mut results = match log.propose_all(entries).await {
        Ok(results) => results,
        Err(refusal) => waiting.iter().map(|_| Err(refusal.clone())).collect(),
    }
    .into_iter();
    for (answer, held) in waiting {
        let result = results.next().unwrap_or_else(|| Err(unanswered().into()));
        if let Some(answer) = answer {
            reply(answer, result.map(|(_, outcomes)| outcomes).map_err(Error::from));
        }
        drop(held);
    }
}

fn unanswered() -> Error {
    Error::unavailable(
        "the log did not respond, and the change may have taken effect; check before you try again, or send the \
         same envelope, which takes effect only once",
    )
}
