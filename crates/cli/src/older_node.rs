//! Explains errors caused by the node being older than the CLI.

use althing_client::Client;
use althing_node::outputs::node::Pong;
use althing_operations::{Freshness, Nothing, Op, is_unknown_to_node};
use althing_protocol::{Build, Error};
use std::cmp::Ordering;

/// The ping query, which requires no grant.
const PING: Op<Nothing, Pong> = Op::new("query:node.ping.v1");

/// Rewords the `error` from `operation` if an outdated node is the cause. The kind is unchanged.
pub(crate) async fn explain(client: &Client, operation: &str, error: Error) -> Error {
    if !is_unknown_to_node(operation, &error) {
        return error;
    }
    match build_of(client).await {
        Some(node) => reworded(operation, error, &node, &Build::current()),
        None => error,
    }
}

async fn build_of(client: &Client) -> Option<Build> {
    client.send(PING, &Nothing {}, Freshness::Local).await.ok()?.version.parse().ok()
}

fn reworded(operation: &str, error: Error, node: &Build, own: &Build) -> Error {
    // Two different commits with the same version cannot be ordered.
    let relation = match node.version.cmp(&own.version) {
        Ordering::Less => "newer than the node",
        Ordering::Equal if node.commit != own.commit => "from a different commit than the node",
        _ => return error,
    };
    let message = format!(
        "this command line is {relation}, which does not understand its request ({operation}): the node runs \
         {node}, and the command line is {own}; restart the node with the new binary, or use the `althing` that \
         the node runs"
    );
    Error { message, ..error }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_operations::unknown_operation;
    use althing_protocol::Kind;

    const OPERATION: &str = "query:new.v1";

    #[test]
    fn version_hint_is_added_only_if_the_node_may_be_older() {
        let unknown = unknown_operation(OPERATION, [].into_iter());
        assert!(is_unknown_to_node(OPERATION, &unknown));
        assert!(!is_unknown_to_node(OPERATION, &Error::not_found("key /a: does not exist")));
        let own = "0.1.1+1a2b3c4d".parse().unwrap();
        for (node, words) in [
            ("0.1.0", "is newer than the node"),
            ("0.1.1+5e6f7a8b", "is from a different commit than the node"),
            ("0.1.1+1a2b3c4d.unoptimised", "does not exist"),
            ("0.1.2+5e6f7a8b", "does not exist"),
        ] {
            let error = reworded(OPERATION, unknown.clone(), &node.parse().unwrap(), &own);
            assert!(error.kind == Kind::NotFound && error.message.contains(words), "{error}");
        }
    }
}
