//! Virtual clocks that only advance when a guest waits on a pollable.
//!
//! Both clocks report the entry's timestamp plus the time slept in this call, at microsecond resolution. The monotonic
//! clock does not start at zero, so guests can subtract from it without underflow. Slept time does not carry over to
//! the next call.

use super::{Datetime, Entered, Pollable, State, broken, handles, interface, offer_plain, price};
use std::time::Duration;
use wasmtime::{
    Result, StoreContextMut,
    component::{Linker, Resource, ResourceType},
};

const NS_PER_US: u64 = 1_000;

impl State {
    fn now_us(&self) -> u64 {
        self.host.context().timestamp_us.saturating_add(self.wasi.slept_us)
    }

    /// The monotonic clock saturates at `u64::MAX`, where every pollable is ready.
    fn now_ns(&self) -> u64 {
        self.now_us().saturating_mul(NS_PER_US)
    }

    /// Advances the clocks to `ns`, unless they are already past it.
    fn sleep_until(&mut self, ns: u64) {
        let late_us = ns.div_ceil(NS_PER_US).saturating_sub(self.now_us());
        self.wasi.slept_us = self.wasi.slept_us.saturating_add(late_us);
    }

    pub(super) fn pollable(&mut self, ready_ns: u64) -> Result<Resource<Pollable>> {
        self.wasi.pollables.push(Pollable { ready_ns }).map_err(handles)
    }

    fn ready_ns(&self, pollable: &Resource<Pollable>) -> Result<u64> {
        Ok(self.wasi.pollables.get(pollable).map_err(handles)?.ready_ns)
    }

    /// The indices of the pollables that are ready, after sleeping until the first of them is.
    fn poll(&mut self, pollables: &[Resource<Pollable>]) -> Result<Vec<u32>> {
        let ready: Vec<u64> =
            pollables.iter().map(|pollable| self.ready_ns(pollable)).collect::<Result<_>>()?;
        let Some(first_ns) = ready.iter().min() else {
            return Err(broken("polled an empty list, which would never be ready"));
        };
        self.sleep_until(*first_ns);
        let now_ns = self.now_ns();
        let indices = (0_u32..).zip(ready).filter(|(_, ready_ns)| *ready_ns <= now_ns);
        Ok(indices.map(|(index, _)| index).collect())
    }
}

pub(super) fn define(linker: &mut Linker<State>) -> Result<()> {
    let wall = &mut interface(linker, "clocks/wall-clock")?;
    let datetime = |us| Datetime::from(Duration::from_micros(us));
    offer_plain(wall, "wall-clock.now", price::CLOCK, move |on, (): ()| {
        Ok(datetime(on.store.data().now_us()))
    })?;
    offer_plain(wall, "wall-clock.resolution", price::CLOCK, move |_, (): ()| Ok(datetime(1)))?;
    monotonic(linker)?;
    poll(linker)
}

fn monotonic(linker: &mut Linker<State>) -> Result<()> {
    let clock = &mut interface(linker, "clocks/monotonic-clock")?;
    offer_plain(clock, "monotonic-clock.now", price::CLOCK, |on, (): ()| {
        Ok(on.store.data().now_ns())
    })?;
    offer_plain(clock, "monotonic-clock.resolution", price::CLOCK, |_, (): ()| Ok(NS_PER_US))?;
    offer_plain(clock, "monotonic-clock.subscribe-instant", price::POLLABLE, |on, (ns,)| {
        on.tell("when", ns);
        on.store.data_mut().pollable(ns)
    })?;
    offer_plain(clock, "monotonic-clock.subscribe-duration", price::POLLABLE, |on, (ns,)| {
        on.tell("when", ns);
        let state = on.store.data_mut();
        state.pollable(state.now_ns().saturating_add(ns))
    })
}

fn poll(linker: &mut Linker<State>) -> Result<()> {
    type This = (Resource<Pollable>,);
    type All = (Vec<Resource<Pollable>>,);
    let mut poll = interface(linker, "io/poll")?;
    let drop = |mut store: StoreContextMut<'_, State>, rep| {
        let pollable = Resource::<Pollable>::new_own(rep);
        store.data_mut().wasi.pollables.delete(pollable).map_err(handles)?;
        Ok(())
    };
    poll.resource("pollable", ResourceType::host::<Pollable>(), drop)?;
    poll.func_wrap("[method]pollable.ready", |store, (this,): This| {
        let on = Entered::new(store, "pollable.ready", price::POLLABLE)?;
        let state = on.store.data();
        Ok((state.ready_ns(&this)? <= state.now_ns(),))
    })?;
    poll.func_wrap("[method]pollable.block", |store, (this,): This| {
        let mut on = Entered::new(store, "pollable.block", price::POLLABLE)?;
        let ready_ns = on.store.data().ready_ns(&this)?;
        on.store.data_mut().sleep_until(ready_ns);
        Ok(())
    })?;
    offer_plain(&mut poll, "poll.poll", price::POLLABLE, |on, (pollables,): All| {
        // The handle limit bounds the list, because the engine counts each borrow as a handle.
        on.charge(price::POLLED.saturating_mul(pollables.len() as u64))?;
        on.store.data_mut().poll(&pollables)
    })
}
