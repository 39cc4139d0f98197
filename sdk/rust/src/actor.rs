//! Actors: JSON state that changes in response to messages.
//!
//! An actor defines a state type, a message type, and a handler that computes the next state:
//!
//! ```
//! use althing_sdk::{Actor, Result, actor, data};
//!
//! data! {
//!     /// The messages that a counter accepts.
//!     pub enum Message {
//!         Add {
//!             #[schemars(range(min = 1, max = 1000))]
//!             by: u32,
//!         },
//!         Reset,
//!     }
//!
//!     /// A counter's state.
//!     #[derive(Default)]
//!     pub struct State {
//!         #[schemars(range(max = 5000))]
//!         pub count: u32,
//!     }
//! }
//!
//! struct Counter;
//!
//! impl Actor for Counter {
//!     type Message = Message;
//!     type State = State;
//!
//!     fn init() -> State {
//!         State::default()
//!     }
//!
//!     fn handle(message: Message, mut state: State) -> Result<State> {
//!         match message {
//!             Message::Add { by } => state.count += by,
//!             Message::Reset => state.count = 0,
//!         }
//!         Ok(state)
//!     }
//! }
//!
//! actor!(Counter);
//!
//! // The same code runs natively, on a stage in memory:
//! use althing_sdk::{serde_json::json, testing::Stage};
//! let mut stage = Stage::new();
//! stage.spawn::<Counter>("one").unwrap();
//! assert_eq!(stage.send("one", json!({"add": {"by": 2}})), Ok(json!({"count": 2})));
//! let error = stage.send("one", json!({"add": {"by": 1001}})).unwrap_err();
//! assert!(error.contains("`add.by`: 1001, wants at most 1000"), "{error}");
//! ```
//!
//! **Contracts.** Before a message is handled, `message_contract` checks it and `state_contract` checks the state.
//! Afterwards, `state_contract` checks the new state in a fresh instance. The JSON is automatically validated against
//! the type's schema: its shape, and schemars attributes such as `range`, `length` and `extend("maxProperties" = 10)`.
//! Use [`Actor::message_contract`] and [`Actor::state_contract`] for rules that a schema cannot express. If a check
//! fails, nothing is stored or sent, and the outcome contains the reason.
//!
//! **An actor has no other inputs**: no clock, randomness or keyspace, and it knows neither the sender nor its own id.
//! Anything it needs must be in a message.
//!
//! **Numbers are JSON numbers.** Above 2^53, not every integer is representable, so use strings for larger ones.
//! `range(max = 9_007_199_254_740_991_u64)` catches this early.

mod event;
mod instance;
mod macros;

pub use event::{Change, Event, NewValue};
pub use instance::{Instance, migrate_text};

use crate::{Error, Result};
use schemars::JsonSchema;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;

/// The behaviour of an actor.
pub trait Actor {
    /// The actor's state.
    type State: Serialize + DeserializeOwned + JsonSchema;
    /// The messages that the actor accepts.
    type Message: DeserializeOwned + JsonSchema;

    /// Returns the initial state.
    fn init() -> Self::State;

    /// Returns the state after `message`. Messages passed to [`send`] are sent once the new state is stored.
    ///
    /// # Errors
    /// Prefer rejecting a message in `message_contract`. An error here costs the whole fuel limit, but a rejection does
    /// not.
    fn handle(message: Self::Message, state: Self::State) -> Result<Self::State>;

    /// Checks whether an actor in `state` accepts `message`, which already matches its schema.
    ///
    /// # Errors
    /// The reason for rejecting the message.
    fn message_contract(message: &Self::Message, state: &Self::State) -> Result<()> {
        let _ = (message, state);
        Ok(())
    }

    /// Checks that `state`, which already matches its schema, is valid.
    ///
    /// # Errors
    /// The reason for rejecting the state.
    fn state_contract(state: &Self::State) -> Result<()> {
        let _ = state;
        Ok(())
    }
}

/// An actor that can migrate states from its other versions.
pub trait MigrateState: Actor {
    /// Converts `state` to this version's format. `from_version` comes from the previous manifest. From semantics 3,
    /// this runs once for each change of version. Before that, a rollback also calls it on the restored version.
    ///
    /// All actors are migrated before any runs the new version. If a migration fails or its result is rejected, all of
    /// them stay on the previous version.
    ///
    /// # Errors
    /// If the state cannot be migrated.
    fn migrate(state: Value, from_version: &str) -> Result<Self::State>;
}

/// Sends a message to an actor once [`Actor::handle`] has returned and its state is stored. One call may send 64
/// messages, 256 KiB in total. Sending outside `handle` fails the call.
///
/// # Errors
/// If `message` cannot be serialised as JSON.
pub fn send(actor: &str, message: &impl Serialize) -> Result<()> {
    let text = serde_json::to_string(message)
        .map_err(|e| Error::new(format!("message to {actor}: {e}")))?;
    crate::host::send(actor, &text);
    Ok(())
}

/// Helpers for the component's exports.
#[cfg(target_arch = "wasm32")]
#[doc(hidden)]
pub mod guest {
    use crate::host;

    /// Runs a contract check, and logs the reason if it fails.
    pub fn verdict(ask: impl FnOnce() -> Result<(), String>) -> bool {
        host::enter_actor();
        ask().inspect_err(|reason| host::log_line(reason)).is_ok()
    }

    /// Returns the result, or logs the error and traps.
    pub fn or_trap<T>(ask: impl FnOnce() -> Result<T, String>) -> T {
        host::enter_actor();
        ask().unwrap_or_else(|reason| {
            host::log_line(&reason);
            core::arch::wasm32::unreachable()
        })
    }
}
