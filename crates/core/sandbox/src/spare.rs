//! Starts and wipes interpreter instances off the apply thread.
//!
//! For Python or JavaScript, the two together take longer than a short call. Instantiation takes no input, so it can
//! happen before the call arrives. A spare instance is used once, like any other, and a call that finds none starts its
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

/// A smaller component starts faster than another thread wakes.
pub(crate) const COMPONENT_BYTES_MIN: u64 = 1 << 20;
/// One wipe and one start.
const CHORES_MAX: usize = 2;
/// A smaller pool means that memory or address space is scarce.
const POOL_SLOTS_MIN: u32 = 32;

/// The slots that a pool for so many `calls` needs in addition: one for each chore that waits, one for the chore in
/// progress, and one for the spare instance. With none, there are no spare instances.
pub(crate) fn slots(calls: u32) -> u32 {
    if calls >= POOL_SLOTS_MIN { CHORES_MAX as u32 + 2 } else { 0 }
}

/// All inputs of an instantiation.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Order {
    image: Hash,
    memory_bytes_max: u64,
}

/// An instance that has been started but not called.
pub(crate) struct Spare {
    pub(crate) store: Store<State>,
    pub(crate) instance: Instance,
}

#[derive(Default)]
struct Shelf {
    ready: Option<(Order, Spare)>,
    last_asked: Option<Order>,
}

enum Chore {
    Start(Image, Order),
    Wipe(Store<State>),
}

/// The spare instance of one engine. The thread starts with the first chore, and exits when this value is dropped.
#[derive(Default)]
pub(crate) struct Spares {
    shelf: Arc<Mutex<Shelf>>,
    chores: OnceLock<Option<SyncSender<Chore>>>,
}

impl Spares {
    /// The spare instance, if it fits. A program that is called twice in a row gets a spare one for its next call.
    pub(crate) fn take(&self, image: &Image, memory_bytes_max: u64) -> Option<Spare> {
        let order = Order { image: image.hash(), memory_bytes_max };
        let mut shelf = lock(&self.shelf);
        let spare = shelf.ready.take_if(|(ready, _)| *ready == order);
        let is_repeated = shelf.last_asked.replace(order) == Some(order);
        drop(shelf);
        if is_repeated || spare.is_some() {
            self.hand_over(Chore::Start(image.clone(), order));
        }
        spare.map(|(_, spare)| spare)
    }

    /// Drops `store`, whose host was taken out.
    pub(crate) fn wipe(&self, store: Store<State>) {
        self.hand_over(Chore::Wipe(store));
    }

    /// If the thread is behind, the chore is dropped here. That wipes a store too.
    fn hand_over(&self, chore: Chore) {
        if let Some(chores) = self.chores.get_or_init(|| self.spawn()) {
            let _ = chores.try_send(chore);
        }
    }

    fn spawn(&self) -> Option<SyncSender<Chore>> {
        let (sender, chores) = mpsc::sync_channel(CHORES_MAX);
        let shelf = Arc::clone(&self.shelf);
        let work = move || chores.into_iter().for_each(|chore: Chore| chore.run(&shelf));
        let thread = thread::Builder::new().name("althing-spare".into());
        // Start functions are guest code, so they need a guest-sized stack.
        thread.stack_size(limits::THREAD_STACK_BYTES).spawn(work).ok().map(|_| sender)
    }
}

impl Chore {
    fn run(self, shelf: &Mutex<Shelf>) {
        match self {
            Self::Start(image, order) => start(&image, order, shelf),
            Self::Wipe(store) => drop(store),
        }
    }
}

fn start(image: &Image, order: Order, shelf: &Mutex<Shelf>) {
    if lock(shelf).ready.as_ref().is_some_and(|(ready, _)| *ready == order) {
        return;
    }
    let linked = image.linked();
    let mut store = linked.store(State::new(Box::new(NoHost), order.memory_bytes_max), None);
    // After a failure, the call starts an instance of its own, and reports the reason.
    if let Ok(instance) = linked.instantiate(&mut store, 0) {
        // Named, so that it is wiped after the lock is released.
        let _replaced = lock(shelf).ready.replace((order, Spare { store, instance }));
    }
}

fn lock(shelf: &Mutex<Shelf>) -> MutexGuard<'_, Shelf> {
    shelf.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Call, Engine, EngineOptions, Export, Finished};
    use std::time::Duration;

    /// Asks for two more pages at its start. A call returns the size of its memory, and then all that an earlier call
    /// may have left: a global, bytes in the first and in the last page, and an element of the table.
    const LOOKS: &str = r#"(component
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
        let bytes = wat::parse_str(LOOKS.replace("PADDING", &padding)).unwrap();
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

    /// Calls `image` until a spare instance for such a call is ready. A busy thread skips some starts.
    fn provide_spare(image: &Image, pages_max: u64) {
        let shelf = &image.linked().spares.as_ref().unwrap().shelf;
        let fits = |(order, _): &(Order, Spare)| order.memory_bytes_max == pages_max << 16;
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
