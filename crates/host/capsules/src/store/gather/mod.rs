//! Finds a chunk without knowing its layout: any copy will do, and so will enough shards on any members.
//!
//! A search starts with the local parts and the members that supplied the last chunk. If those are insufficient or
//! slow, it asks all members for their forms.

mod choice;
#[cfg(test)]
mod tests;

use super::{Chunk, Part, Store, pulse::until, shard};
use crate::{
    layout::{Form, Layout, Stripe},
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

/// Chunks that a node fetches at once. Pipes share the connection of the log, so their number is bounded.
pub(super) const FETCHES_MAX: usize = 8;

/// The other members that supplied the last chunk or offered a copy of it, each with its form.
#[derive(Clone, Default)]
pub(super) struct Trail(Arc<Mutex<Vec<Offer>>>);

impl Trail {
    pub(super) fn along(layout: &Layout, me: u64) -> Self {
        let others =
            layout.forms(false).filter(|(member, form)| *member != me && !form.is_parity());
        Self(Arc::new(Mutex::new(others.map(|(member, form)| Offer { member, form }).collect())))
    }

    /// A copy of this trail without the parity shards, since the member with the data may be back.
    pub(super) fn branch(&self) -> Self {
        let mut offers = self.0.lock().clone();
        offers.retain(|offer| !offer.form.is_parity());
        Self(Arc::new(Mutex::new(offers)))
    }
}

pub(super) struct Gathered {
    pub(super) bytes: Bytes,
    /// The forms whose local files are damaged.
    damaged: Vec<Form>,
}

impl Store {
    /// The verified stored bytes of a chunk. None if all members responded and their parts cannot rebuild it.
    pub(crate) async fn get(&self, name: Hash) -> Result<Option<Bytes>> {
        self.get_along(&self.trail, name).await
    }

    /// A read replaces damaged files of this node. It adds no file, because it does not know the layout.
    pub(super) async fn get_along(&self, trail: &Trail, name: Hash) -> Result<Option<Bytes>> {
        let Some(Gathered { bytes, damaged }) = self.gather(trail, name).await? else {
            return Ok(None);
        };
        if !damaged.is_empty() {
            // The reader gets the bytes even if the local write fails.
            drop(self.mend(Chunk { name, bytes: bytes.clone() }, damaged).await);
        }
        Ok(Some(bytes))
    }

    pub(super) async fn gather(&self, trail: &Trail, name: Hash) -> Result<Option<Gathered>> {
        if let Ok(Some(bytes)) = self.local_chunks.read(Part::copy(name)).await {
            return Ok(Some(Gathered { bytes: bytes.into(), damaged: Vec::new() }));
        }
        let _place = turn(&self.fetches, "fetches of chunks").await?;
        match Search::new(self, name).run(trail).await {
            // A part that moves may have left one member and reached another one between their answers.
            Ok(None) => Search::new(self, name).run(&Trail::default()).await,
            outcome => outcome,
        }
    }
}

/// A member, and the form that it is asked for. Without a form, it is asked which forms it has.
type Question = (u64, Option<Form>);

enum Answer {
    Forms(Vec<Form>),
    Part(Form, Option<Bytes>),
}

struct Search<'a> {
    store: &'a Store,
    name: Hash,
    /// Intact parts, each with the member that supplied it.
    parts: BTreeMap<Form, (u64, Bytes)>,
    /// Parts that the search has not asked for yet. Before the survey, they are guesses.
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
    fn new(store: &'a Store, name: Hash) -> Self {
        Self {
            store,
            name,
            parts: BTreeMap::new(),
            offers: Vec::new(),
            prompt: HashMap::new(),
            answers: FuturesUnordered::new(),
            has_surveyed: false,
            misfits: HashMap::new(),
            failure: None,
        }
    }

    async fn run(mut self, trail: &Trail) -> Result<Option<Gathered>> {
        let damaged = self.read_here().await;
        self.offers.clone_from(&trail.0.lock());
        self.offers.retain(|offer| !self.store.pulses.is_suspect(offer.member));
        self.offers.sort_by_cached_key(|offer| self.store.pulses.rank(offer.member, self.name));
        loop {
            if let Some((bytes, stripe)) = self.assemble().await? {
                self.leave_trail(trail, stripe);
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
                () = until(deadline) => self.give_up_on_late(),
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

    /// The number of parts that the next try needs.
    fn needed(&self, stripe: Option<Stripe>) -> usize {
        let shards = |stripe| self.misfits.get(&stripe).map_or(stripe.data.into(), |had| had + 1);
        stripe.map_or(1, shards)
    }

    /// The chunk and the stripe that it was rebuilt from, once there are enough parts.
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

    fn leave_trail(&self, trail: &Trail, stripe: Option<Stripe>) {
        let offers = self.parts.iter().map(|(&form, &(member, _))| Offer { member, form });
        let mut used = Vec::from_iter(offers);
        used.extend(self.offers.iter().filter(|offer| offer.form == Form::Copy));
        used.retain(|it| it.member != self.store.realm.me() && it.form.stripe() == stripe);
        self.store.trail.0.lock().clone_from(&used);
        *trail.0.lock() = used;
    }

    /// Asks for as many parts as are missing, and no more.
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

    /// Asks all other members which forms they have. Their answers replace the guesses.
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
            // If one guess is wrong, the chunk has another layout, and the other guesses are wrong too.
            // A guess may name a former member, so its failure says nothing about the chunk.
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

/// The chunk is not known to be lost, so a reader may try again.
fn out_of_reach(name: Hash, error: Error) -> Error {
    let message = format!(
        "chunk {name}: the responding members have too few copies or shards of it; {}",
        error.message
    );
    Error { message, ..error }
}
