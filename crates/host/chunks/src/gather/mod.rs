//! Retrieves a chunk from any copy or any sufficient set of shards, regardless of its layout.
//!
//! Tries local parts and the previous chunk's sources first. If those are insufficient or slow, queries all members for
//! what they store.

mod choice;
#[cfg(test)]
mod tests;

use crate::{
    Chunk, Part, Store,
    layout::{Form, Layout, Stripe},
    pulse::until,
    shard,
    tasks::turn,
};
use althing_protocol::{Error, Hash, Result};
use althing_realm::blocking;
use bytes::Bytes;
use choice::{Offer, choose};
use futures::{FutureExt, StreamExt, future::BoxFuture, stream::FuturesUnordered};
use parking_lot::Mutex;
use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
};
use tokio::time::Instant;

/// Maximum concurrent chunk fetches.
pub(crate) const FETCHES_MAX: usize = 8;

/// Location hint for the next fetch: the members that supplied the previous chunk or offered a copy, and their forms.
#[derive(Clone, Default)]
pub(crate) struct LocationHint(Arc<Mutex<Vec<Offer>>>);

impl LocationHint {
    pub(crate) fn along(layout: &Layout, me: u64) -> Self {
        let others =
            layout.forms(false).filter(|(member, form)| *member != me && !form.is_parity());
        Self(Arc::new(Mutex::new(others.map(|(member, form)| Offer { member, form }).collect())))
    }

    /// Clones the hint without parity shards, since the member with the data shard may be online again.
    pub(crate) fn branch(&self) -> Self {
        let mut offers = self.0.lock().clone();
        offers.retain(|offer| !offer.form.is_parity());
        Self(Arc::new(Mutex::new(offers)))
    }
}

/// Why a chunk is wanted.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// Somebody is waiting, so a late member's part is also requested elsewhere.
    Read,
    /// Asks another member only if one fails. A second request would cross this node's slow link, too.
    Repair,
}

pub(crate) struct Gathered {
    pub(crate) bytes: Bytes,
    /// Local copies or shards found to be corrupt.
    damaged: Vec<Form>,
}

impl Store {
    /// Fetches and verifies an encoded chunk. Returns `None` if all members responded and it still cannot be rebuilt.
    pub async fn get(&self, name: Hash) -> Result<Option<Bytes>> {
        self.get_along(&self.trail, name).await
    }

    /// Fetches a chunk using the hint `trail` and repairs corrupt local parts. Missing parts are not created, as the
    /// layout is unknown here.
    pub(crate) async fn get_along(
        &self,
        trail: &LocationHint,
        name: Hash,
    ) -> Result<Option<Bytes>> {
        let Some(Gathered { bytes, damaged }) = self.gather(trail, name, Purpose::Read).await?
        else {
            return Ok(None);
        };
        if !damaged.is_empty() {
            // A failed repair must not fail the read.
            drop(self.mend(Chunk { name, bytes: bytes.clone() }, damaged).await);
        }
        Ok(Some(bytes))
    }

    pub(crate) async fn gather(
        &self,
        trail: &LocationHint,
        name: Hash,
        purpose: Purpose,
    ) -> Result<Option<Gathered>> {
        if let Ok(Some(bytes)) = self.local_chunks.read(Part::copy(name)).await {
            return Ok(Some(Gathered { bytes: bytes.into(), damaged: Vec::new() }));
        }
        let _place = turn(&self.fetches, "fetches of chunks").await?;
        match Search::new(self, name, purpose).run(trail).await {
            // Retry once: a part may have moved between two members while they were being queried.
            Ok(None) => Search::new(self, name, purpose).run(&LocationHint::default()).await,
            outcome => outcome,
        }
    }
}

/// A request to a member for a copy or shard, or, if `None`, for a list of those it stores.
type Question = (u64, Option<Form>);

enum Answer {
    Forms(Vec<Form>),
    Part(Form, Option<Bytes>),
}

struct Search<'a> {
    store: &'a Store,
    name: Hash,
    purpose: Purpose,
    /// Intact parts, each with the member that supplied it.
    parts: BTreeMap<Form, (u64, Bytes)>,
    /// Candidate parts not yet requested. These are only guesses until all members have been queried.
    offers: Vec<Offer>,
    /// Pending requests that are not overdue, with their deadlines. A late response is still used.
    prompt: HashMap<Question, Instant>,
    answers: FuturesUnordered<BoxFuture<'a, (Question, Result<Answer>)>>,
    has_surveyed: bool,
    /// For each stripe whose shards decoded to the wrong bytes, the number of shards used.
    misfits: HashMap<Stripe, usize>,
    failure: Option<Error>,
}

impl<'a> Search<'a> {
    fn new(store: &'a Store, name: Hash, purpose: Purpose) -> Self {
        Self {
            store,
            name,
            purpose,
            parts: BTreeMap::new(),
            offers: Vec::new(),
            prompt: HashMap::new(),
            answers: FuturesUnordered::new(),
            has_surveyed: false,
            misfits: HashMap::new(),
            failure: None,
        }
    }

    async fn run(mut self, trail: &LocationHint) -> Result<Option<Gathered>> {
        let damaged = self.read_here().await;
        self.offers.clone_from(&trail.0.lock());
        self.offers.retain(|offer| !self.store.pulses.is_suspect(offer.member));
        self.offers.sort_by_cached_key(|offer| self.store.pulses.rank(offer.member, self.name));
        loop {
            if let Some((bytes, stripe)) = self.assemble().await? {
                self.update_hint(trail, stripe);
                return Ok(Some(Gathered { bytes, damaged }));
            }
            self.ask_for_more()?;
            let deadline = self.prompt.values().min().copied();
            tokio::select! {
                biased;
                answered = self.answers.next() => match answered {
                    Some((question, answer)) => self.take(question, answer),
                    None => break,
                },
                () = until(deadline), if self.purpose == Purpose::Read => self.give_up_on_late(),
            }
        }
        self.failure.map_or(Ok(None), |error| Err(out_of_reach(self.name, error)))
    }

    /// Reads the local parts. Returns the forms whose files are damaged.
    async fn read_here(&mut self) -> Vec<Form> {
        let store = self.store;
        let mut damaged = Vec::new();
        let forms = store.local_chunks.forms(vec![self.name]).await;
        for form in forms.map_err(|error| self.failure = Some(error)).unwrap_or_default().concat() {
            match store.local_chunks.read(Part { name: self.name, form }).await {
                Ok(Some(bytes)) => drop(self.parts.insert(form, (store.realm.me(), bytes.into()))),
                unread => {
                    damaged.push(form);
                    self.failure = unread.err().or(self.failure.take());
                }
            }
        }
        damaged
    }

    /// Returns the number of parts required for the next decoding attempt.
    fn needed(&self, stripe: Option<Stripe>) -> usize {
        let shards = |stripe| self.misfits.get(&stripe).map_or(stripe.data.into(), |had| had + 1);
        stripe.map_or(1, shards)
    }

    /// Rebuilds the chunk if there are enough parts, and returns it with the stripe used.
    async fn assemble(&mut self) -> Result<Option<(Bytes, Option<Stripe>)>> {
        let mut stripes = BTreeMap::<_, shard::Shards>::new();
        for (form, (_, bytes)) in &mut self.parts {
            let Form::Shard { stripe, index } = *form else {
                return Ok(Some((std::mem::take(bytes), None)));
            };
            stripes.entry(stripe).or_default().insert(index, bytes.clone());
        }
        for (stripe, shards) in stripes {
            let name = self.name;
            let count = shards.len();
            if count >= self.needed(Some(stripe)) {
                match blocking(move || Ok(shard::join(name, stripe, &shards))).await? {
                    Some(bytes) => return Ok(Some((bytes.into(), Some(stripe)))),
                    None => drop(self.misfits.insert(stripe, count)),
                }
            }
        }
        Ok(None)
    }

    fn update_hint(&self, trail: &LocationHint, stripe: Option<Stripe>) {
        let offers = self.parts.iter().map(|(&form, &(member, _))| Offer { member, form });
        let mut used = Vec::from_iter(offers);
        used.extend(self.offers.iter().filter(|offer| offer.form == Form::Copy));
        used.retain(|it| it.member != self.store.realm.me() && it.form.stripe() == stripe);
        self.store.trail.0.lock().clone_from(&used);
        *trail.0.lock() = used;
    }

    /// Requests exactly as many parts as are still needed.
    fn ask_for_more(&mut self) -> Result<()> {
        let is_suspect = |member| self.store.pulses.is_suspect(member);
        let coming = self.prompt.keys().filter_map(|(_, form)| *form);
        let counted = self.parts.keys().copied().chain(coming).collect();
        let chosen = choose(&self.offers, &counted, |stripe| self.needed(stripe), is_suspect);
        let Some(chosen) = chosen else { return self.survey() };
        let may_get_better =
            self.prompt.keys().any(|(member, form)| form.is_none() && !is_suspect(*member));
        if may_get_better && chosen.iter().any(|offer| offer.form.is_parity()) {
            return Ok(());
        }
        self.offers.retain(|offer| !chosen.contains(offer));
        chosen.into_iter().for_each(|offer| self.ask((offer.member, Some(offer.form))));
        Ok(())
    }

    /// Queries all other members for their copies and shards, discarding the guessed locations.
    fn survey(&mut self) -> Result<()> {
        if !std::mem::replace(&mut self.has_surveyed, true) {
            self.offers.clear();
            let members = self.store.placement()?.members;
            let me = self.store.realm.me();
            let others = members.into_iter().filter(|member| *member != me);
            others.for_each(|member| self.ask((member, None)));
        }
        Ok(())
    }

    fn ask(&mut self, question @ (member, form): Question) {
        let store = self.store;
        let name = self.name;
        let answer = async move {
            Ok(match form {
                Some(form) => {
                    Answer::Part(form, store.fetch_at(member, Part { name, form }).await?)
                }
                None => Answer::Forms(store.forms_at(member, &[name]).await?.concat()),
            })
        };
        self.answers.push(answer.map(move |answer| (question, answer)).boxed());
        self.prompt.insert(question, store.pulses.read_deadline(member));
    }

    fn take(&mut self, question @ (member, _): Question, answer: Result<Answer>) {
        self.prompt.remove(&question);
        match answer {
            Ok(Answer::Forms(forms)) => {
                let forms = forms.into_iter().filter(|form| form.is_possible());
                self.offers.extend(forms.map(|form| Offer { member, form }));
            }
            Ok(Answer::Part(form, Some(bytes))) => drop(self.parts.insert(form, (member, bytes))),
            // One wrong guess implies a different layout, so discard all guesses. Ignore the error, since the guess may
            // refer to a former member.
            _ if !self.has_surveyed => self.offers.clear(),
            Ok(Answer::Part(_, None)) => {}
            Err(error) => self.failure = Some(error),
        }
    }

    fn give_up_on_late(&mut self) {
        let now = Instant::now();
        for ((member, _), _) in self.prompt.extract_if(|_, deadline| *deadline <= now) {
            self.store.pulses.suspect(member);
        }
    }
}

/// Builds a retryable error for a chunk that is unreachable but not known to be lost.
fn out_of_reach(name: Hash, error: Error) -> Error {
    let message = format!(
        "chunk {name}: the responding members have too few copies or shards of it; {}",
        error.message
    );
    Error { message, ..error }
}
