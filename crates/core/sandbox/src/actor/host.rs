//! The host of an actor, which collects log lines and sent messages.

use super::Sent;
use crate::{
    host::{CallContext, EMPTY_CONTEXT, Host, Level},
    state::State,
};
use althing_protocol::{
    ActorId,
    limits::{ACTOR_SENDS_BYTES_MAX, ACTOR_SENDS_MAX},
};
use std::any::Any;

/// The log lines and sent messages of one run.
#[derive(Debug, Default)]
pub(crate) struct ActorHost {
    pub(super) logs: Vec<String>,
    pub(super) sends: Vec<Sent>,
    sends_bytes: usize,
}

impl ActorHost {
    /// Queues a message until the run ends. If a limit is exceeded, returns a message fragment starting with "sent".
    pub(crate) fn send(&mut self, to: ActorId, message: Vec<u8>) -> Result<(), String> {
        const HINT: &str = "send fewer, or let those who get them send on";
        if self.sends.len() == ACTOR_SENDS_MAX {
            return Err(format!("sent more than {ACTOR_SENDS_MAX} messages; {HINT}"));
        }
        self.sends_bytes += to.as_str().len() + message.len();
        if self.sends_bytes > ACTOR_SENDS_BYTES_MAX {
            return Err(format!("sent more than {ACTOR_SENDS_BYTES_MAX} bytes in all; {HINT}"));
        }
        self.sends.push(Sent { to: to.as_str().to_owned(), message });
        Ok(())
    }
}

/// An actor has no caller and no time: its WASI clocks start at zero, and its seed is zero.
impl Host for ActorHost {
    fn context(&self) -> &CallContext {
        EMPTY_CONTEXT
    }

    fn log(&mut self, _: Level, text: &str) {
        self.logs.push(text.to_owned());
    }
}

impl State {
    /// Downcasts the host to `ActorHost`. Never called from contract imports.
    pub(crate) fn actor(&mut self) -> &mut ActorHost {
        let host: &mut dyn Any = &mut *self.host;
        match host.downcast_mut() {
            Some(host) => host,
            None => unreachable!("only actors have an actor's functions"),
        }
    }
}
