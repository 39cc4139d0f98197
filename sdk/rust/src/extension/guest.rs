//! The imports and exports of the component, for [`extension!`](crate::extension!).

use super::{Client, Event, Extension, Host, Progress, deliver};
use crate::{
    Error, Result,
    bindings::{
        clocks::wasi::clocks::{monotonic_clock, wall_clock},
        extension::{
            althing::extension::host,
            exports::althing::extension::{events, start, stop},
        },
    },
};
use std::{any::Any, cell::RefCell, marker::PhantomData, time::Duration};

thread_local! {
    /// The running extension and its client. Type-erased, because a static cannot be generic.
    static RUNNING: RefCell<Box<dyn Any>> = RefCell::new(Box::new(()));
}

/// The exports of the extension `E`.
pub struct Exports<E>(PhantomData<E>);

impl<E: Extension + 'static> start::Guest for Exports<E> {
    fn init(config: String) -> Result<(), String> {
        let client = connect(&config)?;
        let extension = E::init(&client).map_err(Error::into_text)?;
        RUNNING.set(Box::new((extension, client)));
        Ok(())
    }
}

impl<E: Extension + 'static> events::Guest for Exports<E> {
    fn on_event(topic: String, payload: String) -> Result<Progress, String> {
        let handled = RUNNING.with_borrow_mut(|running| {
            let (extension, client) =
                running.downcast_mut::<(E, Client)>().ok_or("on-event: came before init")?;
            deliver(extension, client, Event::parse(&topic, &payload)?)
        });
        handled.map_err(Error::into_text)
    }
}

impl<E: Extension + 'static> stop::Guest for Exports<E> {
    fn cleanup() {
        if let Ok(running) = RUNNING.replace(Box::new(())).downcast::<(E, Client)>() {
            let (extension, client) = *running;
            extension.cleanup(&client);
        }
    }
}

/// Sets up logging, and creates the instance's client.
pub(super) fn connect(config: &str) -> Result<Client, String> {
    crate::host::enter_extension();
    let config = serde_json::from_str(config).map_err(|error| format!("config: {error}"))?;
    Ok(Client::new(Node, config).into_current())
}

struct Node;

impl Host for Node {
    fn call(&self, method: &str, payload: &str) -> Result<String, String> {
        host::call(method, None, payload)
    }

    fn sleep(&self, time: Duration) {
        monotonic_clock::subscribe_duration(time.as_nanos().try_into().unwrap_or(u64::MAX)).block();
    }

    fn now_us(&self) -> u64 {
        let now = wall_clock::now();
        now.seconds * 1_000_000 + u64::from(now.nanoseconds / 1_000)
    }
}
