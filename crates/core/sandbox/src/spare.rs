//! Creates and tears down interpreter instances on a background thread instead of the apply thread.
//!
//! For Python or JavaScript, instantiation and teardown take longer than a short call. Instantiation does not depend on
//! the call, so it can be done in advance. Spare instances are still single-use, and a call that finds none creates its
//! own.

use crate::{Image, host::NoHost, limits, state::State};
use althing_protocol::Hash;
use std::{
    sync::{
        Arc, Mutex, MutexGuard, OnceLock, PoisonError,
        mpsc::{self, SyncSender},
    },
    thread,
};
use wasmtime::{Store, component::Instance};

/// Minimum component size for pre-instantiation. Smaller ones instantiate faster than a thread wakes up.
pub(crate) const COMPONENT_BYTES_MIN: u64 = 1 << 20;
/// Background queue capacity: one teardown and one instantiation.
const QUEUED_TASKS_MAX: usize = 2;
/// Minimum pool size for pre-instantiation. A smaller pool means that memory or address space is scarce.
const POOL_SLOTS_MIN: u32 = 32;

/// Returns the extra slots needed in a pool sized for `calls`: one per queued task, one for the running task and one
/// for the spare instance. Zero disables spares.
pub(crate) fn slots(calls: u32) -> u32 {
    if calls >= POOL_SLOTS_MIN { QUEUED_TASKS_MAX as u32 + 2 } else { 0 }
}

/// All inputs of an instantiation.
#[derive(Clone, Copy, PartialEq, Eq)]
struct InstanceKey {
    image: Hash,
    memory_bytes_max: u64,
}

/// An instance that has been started but not called.
pub(crate) struct Spare {
    pub(crate) store: Store<State>,
    pub(crate) instance: Instance,
}

#[derive(Default)]
struct SpareSlot {
    ready: Option<(InstanceKey, Spare)>,
    last_asked: Option<InstanceKey>,
}

enum BackgroundTask {
    Start(Image, InstanceKey),
    Wipe(Store<State>),
}

/// Manages an engine's spare instance. The background thread starts on first use and exits on drop.
#[derive(Default)]
pub(crate) struct Spares {
    shelf: Arc<Mutex<SpareSlot>>,
    chores: OnceLock<Option<SyncSender<BackgroundTask>>>,
}

impl Spares {
    /// Takes the spare instance if it matches. Calling a program twice in a row prepares a spare for its next call.
    pub(crate) fn take(&self, image: &Image, memory_bytes_max: u64) -> Option<Spare> {
        let order = InstanceKey { image: image.hash(), memory_bytes_max };
        let mut shelf = lock(&self.shelf);
        let spare = shelf.ready.take_if(|(ready, _)| *ready == order);
        let is_repeated = shelf.last_asked.replace(order) == Some(order);
        drop(shelf);
        if is_repeated || spare.is_some() {
            self.hand_over(BackgroundTask::Start(image.clone(), order));
        }
        spare.map(|(_, spare)| spare)
    }

    /// Drops `store` in the background. Its host must already have been removed.
    pub(crate) fn wipe(&self, store: Store<State>) {
        self.hand_over(BackgroundTask::Wipe(store));
    }

    /// Queues a background task. If the queue is full, the task is dropped inline, along with any store it owns.
    fn hand_over(&self, chore: BackgroundTask) {
        if let Some(chores) = self.chores.get_or_init(|| self.spawn()) {
            let _ = chores.try_send(chore);
        }
    }

    fn spawn(&self) -> Option<SyncSender<BackgroundTask>> {
        let (sender, chores) = mpsc::sync_channel(QUEUED_TASKS_MAX);
        let shelf = Arc::clone(&self.shelf);
        let work = move || chores.into_iter().for_each(|chore: BackgroundTask| chore.run(&shelf));
        let thread = thread::Builder::new().name("althing-spare".into());
        // Start functions are guest code, so they need a guest-sized stack.
        thread.stack_size(limits::THREAD_STACK_BYTES).spawn(work).ok().map(|_| sender)
    }
}

impl BackgroundTask {
    fn run(self, shelf: &Mutex<SpareSlot>) {
        match self {
            Self::Start(image, order) => start(&image, order, shelf),
            Self::Wipe(store) => drop(store),
        }
    }
}

fn start(image: &Image, order: InstanceKey, shelf: &Mutex<SpareSlot>) {
    if lock(shelf).ready.as_ref().is_some_and(|(ready, _)| *ready == order) {
        return;
    }
    let linked = image.linked();
    let mut store = linked.store(State::new(Box::new(NoHost), order.memory_bytes_max), None);
    // Ignore failures: the call will instantiate again and report the error.
    if let Ok(instance) = linked.instantiate(&mut store, 0) {
        // Bind the old instance so that it is dropped after the lock is released.
        let _replaced = lock(shelf).ready.replace((order, Spare { store, instance }));
    }
}

fn lock(shelf: &Mutex<SpareSlot>) -> MutexGuard<'_, SpareSlot> {
    shelf.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Call, Engine, EngineOptions, Export, Finished};
    use std::time::Duration;

    /// A guest that grows by two pages on start. Each call returns its memory size and anything a previous call could
    /// have leaked: a global, bytes in the first and last page, and a table element.
    const LEAK_PROBE: &str = r#"(component
      (core module $guest
        (memory (export "memory") 1)
        (table 1 funcref)
        (global $seen (mut i32) (i32.const 0))
        (func $start (drop (memory.grow (i32.const 2))))
        (start $start)
        (func (export "realloc") (param i32 i32 i32 i32) (result i32) (i32.const 1024))
        (func $look (export "look") (param i32 i32 i32 i32) (result i32) (local $last i32)
          (local.set $last (i32.sub (i32.mul (memory.size) (i32.const 65536)) (i32.const 1)))
          (i32.store8 (i32.const 32) (memory.size))
          (i32.store8 (i32.const 33) (global.get $seen))
          (i32.store8 (i32.const 34) (i32.load8_u (i32.const 500)))
          (i32.store8 (i32.const 35) (i32.load8_u (local.get $last)))
          (i32.store8 (i32.const 36) (i32.eqz (ref.is_null (table.get (i32.const 0)))))
          (global.set $seen (i32.const 1))
          (i32.store8 (i32.const 500) (i32.const 1))
          (i32.store8 (local.get $last) (i32.const 1))
          (table.set (i32.const 0) (ref.func $look))
          (drop (memory.grow (i32.const 1)))
          (i32.store (i32.const 20) (i32.const 32))
          (i32.store (i32.const 24) (i32.const 5))
          (i32.const 16)))
      (core instance $guest (instantiate $guest))
      (type $method (func (param "method" string) (param "args" (list u8))
        (result (result (list u8) (error string)))))
      (func $look (type $method) (canon lift (core func $guest "look")
        (memory (core memory $guest "memory")) (realloc (core func $guest "realloc"))))
      (export "apply" (func $look))
      (export "query" (func $look))
      (@custom "padding" "PADDING"))"#;

    fn image(instances_max: u32) -> Image {
        let padding = " ".repeat(COMPONENT_BYTES_MIN as usize);
        let bytes = wat::parse_str(LEAK_PROBE.replace("PADDING", &padding)).unwrap();
        let engine = Engine::new(&EngineOptions { instances_max, ..Default::default() }).unwrap();
        engine.load(&Hash::of(&bytes), &bytes).unwrap()
    }

    fn look(image: &Image, pages_max: u64) -> Finished {
        let call = Call {
            export: Export::Apply,
            method: "look",
            args: &[],
            fuel: 100_000,
            memory_bytes_max: pages_max << 16,
            output_bytes_max: 100,
            deadline: None,
        };
        image.call(NoHost, call).1.unwrap()
    }

    /// Calls `image` until a matching spare is ready, since a busy background thread skips some requests.
    fn provide_spare(image: &Image, pages_max: u64) {
        let shelf = &image.linked().spares.as_ref().unwrap().shelf;
        let fits = |(order, _): &(InstanceKey, Spare)| order.memory_bytes_max == pages_max << 16;
        for _ in 0..10_000 {
            look(image, pages_max);
            thread::sleep(Duration::from_millis(1));
            if lock(shelf).ready.as_ref().is_some_and(fits) {
                return;
            }
        }
        panic!("no spare instance is started");
    }

    #[test]
    fn a_spare_instance_is_fresh_and_uses_the_calls_limits() {
        let without = image(POOL_SLOTS_MIN - 1);
        let with = image(POOL_SLOTS_MIN);
        assert!(without.linked().spares.is_none());
        assert_eq!(look(&without, 3).output.unwrap(), [3, 0, 0, 0, 0]);
        assert_eq!(look(&without, 2).output.unwrap(), [1, 0, 0, 0, 0]);
        // More calls than the pool has slots.
        for (of_spare, of_call) in [(4, 4), (3, 3), (2, 2), (4, 2), (2, 4)].repeat(10) {
            provide_spare(&with, of_spare);
            assert_eq!(look(&with, of_call), look(&without, of_call));
        }
    }
}
