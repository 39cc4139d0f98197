//! Passes a baton between actors, to show what actor messages cost and that a chain of them terminates.
//!
//! ```json
//! to first:  {"next": {"runner": "second"}}
//! to second: {"next": {"runner": "first"}}
//! to first:  {"run": {"legs": 10}}
//! ```

use althing_sdk::{Actor, Result, actor, data, ensure};

data! {
    /// A message to a runner.
    pub enum Message {
        /// Sets the runner that receives the baton next.
        Next { runner: String },
        /// Takes the baton and passes it on for this many more legs.
        Run {
            #[schemars(range(min = 0, max = 1_000_000))]
            legs: u32,
        },
    }

    /// A runner.
    #[derive(Default)]
    pub struct State {
        /// The runner that receives the baton next.
        pub next: Option<String>,
        /// How many times this runner has had the baton.
        #[schemars(range(min = 0))]
        pub runs: u64,
    }
}

/// The actor.
pub struct Relay;

impl Actor for Relay {
    type Message = Message;
    type State = State;

    fn init() -> State {
        State::default()
    }

    fn handle(message: Message, mut state: State) -> Result<State> {
        match message {
            Message::Next { runner } => state.next = Some(runner),
            Message::Run { legs } => {
                state.runs += 1;
                if let (Some(next), Some(legs)) = (&state.next, legs.checked_sub(1)) {
                    actor::send(next, &Message::Run { legs })?;
                }
            }
        }
        Ok(state)
    }

    fn message_contract(message: &Message, state: &State) -> Result<()> {
        let goes_on = matches!(message, Message::Run { legs: 1.. });
        ensure!(!goes_on || state.next.is_some(), "nobody is next; say who with `next`");
        Ok(())
    }
}

actor!(Relay);
