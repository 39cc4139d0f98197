//! Our counters: the same contract in three languages, and an actor.

use super::caller::{Request, Side, counter_name};
use crate::{Bench, node::Node, say};
use althing_operations::Freshness;
use anyhow::Result;
use serde_json::{Value, json};

/// Ledger supply, large enough never to run out.
const ISSUED: u64 = 1 << 40;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Program {
    Rust,
    JavaScript,
    Python,
    /// One ledger actor per counter, incremented by transferring 1 to an account.
    Actor,
}

impl Program {
    fn name(self) -> &'static str {
        match self {
            Self::Rust => "a contract in Rust",
            Self::JavaScript => "a contract in JavaScript",
            Self::Python => "a contract in Python",
            Self::Actor => "an actor in Rust",
        }
    }

    fn guest(self) -> &'static str {
        match self {
            Self::Rust => "counter",
            Self::JavaScript => "counter-js",
            Self::Python => "counter-python",
            Self::Actor => "ledger",
        }
    }

    /// Whether the guest bundles an interpreter, which is slow to compile.
    pub(super) fn has_interpreter(self) -> bool {
        matches!(self, Self::JavaScript | Self::Python)
    }

    /// Sets up the program for `clients` clients, which all call it with `token`.
    pub(super) async fn deploy(
        self,
        bench: &Bench,
        node: &Node,
        token: &str,
        clients: usize,
    ) -> Result<Side> {
        say(format_args!("   {}", self.guest()));
        node.deploy(&bench.guest(self.guest()))?;
        if self == Self::Actor {
            open_ledgers(node, clients).await?;
        }
        let host = node.endpoint().url.trim_start_matches("http://").to_owned();
        let token = token.to_owned();
        Ok(Side {
            name: self.name(),
            host: host.clone(),
            processes: vec![node.process.id()],
            increment: Box::new(move |counter| {
                Request::new(&host, "/v1/call", Some(&token), Some(self.increment(counter)))
            }),
            value_at: match self {
                Self::Actor => "/output/state/accounts/till",
                _ => "/output/output",
            },
        })
    }

    fn increment(self, counter: &str) -> Value {
        if self == Self::Actor {
            let transfer = json!({"transfer": {"from": "vault", "to": "till", "amount": 1}});
            let input = json!({"actor": counter, "message": transfer});
            return json!({"operation": "action:actor.request.v1", "input": input});
        }
        let input =
            json!({"program": self.guest(), "method": "increment", "args": {"name": counter}});
        json!({"operation": "action:program.call.v1", "input": input})
    }
}

async fn open_ledgers(node: &Node, clients: usize) -> Result<()> {
    let client = node.client(None).await?;
    let messages = [
        json!({"open": {"account": "vault"}}),
        json!({"open": {"account": "till"}}),
        json!({"issue": {"to": "vault", "amount": ISSUED}}),
    ];
    for actor in (0..clients).map(counter_name) {
        let spawn = json!({"actor": actor, "program": Program::Actor.guest()});
        client.call("action:actor.spawn.v1", spawn, Freshness::default()).await?;
        for message in &messages {
            let request = json!({"actor": actor, "message": message});
            client.call("action:actor.request.v1", request, Freshness::default()).await?;
        }
    }
    Ok(())
}
