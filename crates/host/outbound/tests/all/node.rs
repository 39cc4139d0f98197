//! A node with capsules, credentials and HTTP.

use althing_outbound::Outbound;
use althing_protocol::v1;
use althing_test_host::{TestHost, TestNode};
use std::{ops::Deref, sync::Arc};

pub(crate) struct Node {
    node: TestNode,
    pub(crate) outbound: Arc<Outbound>,
}

impl Deref for Node {
    type Target = TestNode;

    fn deref(&self) -> &TestNode {
        &self.node
    }
}

impl Node {
    /// Starts a single-node realm with permission to hold leases.
    pub(crate) async fn new() -> Self {
        Self::found(althing_context::lease::grants()).await
    }

    pub(crate) async fn found(grants: Vec<v1::Grant>) -> Self {
        Self::of(TestHost::new(grants).with_capsules().node().await)
    }

    /// Adds another voter to the realm.
    pub(crate) async fn invite(&self, number: u8) -> Self {
        Self::of(self.node.invite(number).await)
    }

    fn of(node: TestNode) -> Self {
        let capsules = node.capsules();
        Self { outbound: node.add(|context| Outbound::new(context, &capsules)), node }
    }
}
