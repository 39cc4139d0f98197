//! WASI clocks and sleep. A sleeping guest blocks only its own thread.

use super::{handles, interface};
use crate::State;
use althing_sandbox::wasi::{Datetime, Pollable};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use wasmtime::{
    Result, StoreContextMut,
    component::{Linker, Resource, ResourceType},
};

impl<T> State<T> {
    fn now_ns(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }

    pub(super) fn pollable(&mut self, ready_ns: u64) -> Result<Resource<Pollable>> {
        self.handles.push(Pollable { ready_ns }).map_err(handles)
    }

    fn ready_ns(&self, pollable: &Resource<Pollable>) -> Result<u64> {
        Ok(self.handles.get(pollable).map_err(handles)?.ready_ns)
    }

    fn sleep_until(&self, ns: u64) -> Result<()> {
        let time = Duration::from_nanos(ns.saturating_sub(self.now_ns()));
        if !time.is_zero() && self.stop.sleep(time) {
            return Err(wasmtime::Error::msg("was stopped while sleeping"));
        }
        Ok(())
    }

    /// Sleeps until a pollable is ready, then returns the indices of all ready ones.
    fn poll(&mut self, pollables: &[Resource<Pollable>]) -> Result<Vec<u32>> {
        let ready: Vec<u64> =
            pollables.iter().map(|pollable| self.ready_ns(pollable)).collect::<Result<_>>()?;
        let Some(first_ns) = ready.iter().min() else {
            return Err(wasmtime::Error::msg("polled an empty list, which is never ready"));
        };
        self.sleep_until(*first_ns)?;
        let now_ns = self.now_ns().max(*first_ns);
        let indices = (0_u32..).zip(ready).filter(|(_, ready_ns)| *ready_ns <= now_ns);
        Ok(indices.map(|(index, _)| index).collect())
    }
}

pub(super) fn define<T: 'static>(linker: &mut Linker<State<T>>) -> Result<()> {
    let mut wall = interface(linker, "clocks/wall-clock")?;
    wall.func_wrap("now", |_, (): ()| {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        Ok((Datetime::from(now),))
    })?;
    wall.func_wrap("resolution", |_, (): ()| Ok((Datetime::from(Duration::from_nanos(1)),)))?;
    monotonic(linker)?;
    poll(linker)
}

fn monotonic<T: 'static>(linker: &mut Linker<State<T>>) -> Result<()> {
    let mut clock = interface(linker, "clocks/monotonic-clock")?;
    clock.func_wrap("now", |store, (): ()| Ok((store.data().now_ns(),)))?;
    clock.func_wrap("resolution", |_, (): ()| Ok((1_u64,)))?;
    clock.func_wrap("subscribe-instant", |mut store, (when_ns,): (u64,)| {
        Ok((store.data_mut().pollable(when_ns)?,))
    })?;
    clock.func_wrap("subscribe-duration", |mut store, (duration_ns,): (u64,)| {
        let state = store.data_mut();
        Ok((state.pollable(state.now_ns().saturating_add(duration_ns))?,))
    })
}

fn poll<T: 'static>(linker: &mut Linker<State<T>>) -> Result<()> {
    type This = (Resource<Pollable>,);
    let mut poll = interface(linker, "io/poll")?;
    let drop = |mut store: StoreContextMut<'_, State<T>>, rep| {
        store.data_mut().handles.delete(Resource::<Pollable>::new_own(rep)).map_err(handles)?;
        Ok(())
    };
    poll.resource("pollable", ResourceType::host::<Pollable>(), drop)?;
    poll.func_wrap("[method]pollable.ready", |store, (this,): This| {
        let state = store.data();
        Ok((state.ready_ns(&this)? <= state.now_ns(),))
    })?;
    poll.func_wrap("[method]pollable.block", |store, (this,): This| {
        let state = store.data();
        state.sleep_until(state.ready_ns(&this)?)
    })?;
    poll.func_wrap("poll", |mut store, (pollables,): (Vec<Resource<Pollable>>,)| {
        Ok((store.data_mut().poll(&pollables)?,))
    })
}
