//! The counter client, shared by all systems under test. Only the requests differ.

use crate::{
    http::Connection,
    load::{self, Done},
};
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use std::time::Instant;

/// A counter service under test.
pub(super) struct Side {
    pub(super) name: &'static str,
    pub(super) host: String,
    /// Process ids, for measuring CPU time.
    pub(super) processes: Vec<u32>,
    /// Builds the request that increments the named counter.
    pub(super) increment: Box<dyn Fn(&str) -> Request>,
    /// JSON pointer to the new value in a response.
    pub(super) value_at: &'static str,
}

impl Side {
    /// Connects and warms up `clients` clients, each with its own counter.
    pub(super) async fn callers(&self, clients: usize) -> Result<Vec<Caller>> {
        let callers = load::connect((0..clients).map(|at| Caller::connect(self, at))).await;
        callers.with_context(|| format!("calling {}", self.name))
    }
}

/// The name of the counter that belongs to a client.
pub(super) fn counter_name(client: usize) -> String {
    format!("counter-{client}")
}

/// A reusable POST request.
pub(super) struct Request {
    head: String,
    body: String,
}

impl Request {
    pub(super) fn new(host: &str, path: &str, token: Option<&str>, body: Option<Value>) -> Self {
        let mut head = format!("POST {path} HTTP/1.1\r\nhost: {host}\r\n");
        if let Some(token) = token {
            head += &format!("authorization: Bearer {token}\r\n");
        }
        if body.is_some() {
            head += "content-type: application/json\r\n";
        }
        let body = body.map(|body| body.to_string()).unwrap_or_default();
        head += &format!("content-length: {}\r\n\r\n", body.len());
        Self { head, body }
    }

    /// A request without a body. `headers` are complete lines, and include the host.
    pub(super) fn empty(path: &str, headers: &str) -> Self {
        let head = format!("POST {path} HTTP/1.1\r\n{headers}content-length: 0\r\n\r\n");
        Self { head, body: String::new() }
    }

    pub(super) async fn send(&self, connection: &mut Connection) -> Result<Value> {
        let answer = connection.ask(&self.head, self.body.as_bytes()).await?;
        serde_json::from_slice(answer).context("an answer is not JSON")
    }
}

pub(super) struct Caller {
    connection: Connection,
    increment: Request,
    value_at: &'static str,
    count: Count,
}

impl Caller {
    async fn connect(side: &Side, at: usize) -> Result<Self> {
        Ok(Self {
            connection: Connection::open(&side.host).await?,
            increment: (side.increment)(&counter_name(at)),
            value_at: side.value_at,
            count: Count::default(),
        })
    }
}

impl load::Client for Caller {
    async fn next(&mut self) -> Result<Done> {
        let begun = Instant::now();
        let answer = self.increment.send(&mut self.connection).await?;
        let took = begun.elapsed();
        let value = answer.pointer(self.value_at).and_then(Value::as_u64);
        self.count.advance(value.with_context(|| format!("no value of a counter in {answer}"))?)?;
        Ok(Done { count: 1, took })
    }
}

/// The value of a client's counter. Earlier rounds have incremented it, so it is taken from the first response.
#[derive(Default)]
struct Count(Option<u64>);

impl Count {
    /// Checks that the counter rose by exactly one, to catch lost writes, duplicate responses and shared counters.
    fn advance(&mut self, value: u64) -> Result<()> {
        if let Some(last) = self.0.replace(value) {
            ensure!(value == last + 1, "a counter went from {last} to {value}");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_counter_must_advance_by_one() {
        let takes = |values: [u64; 3]| {
            let mut count = Count::default();
            values.into_iter().all(|value| count.advance(value).is_ok())
        };
        assert!(takes([7, 8, 9]));
        assert!(!takes([7, 8, 8]) && !takes([7, 8, 10]) && !takes([7, 8, 1]));
    }
}
