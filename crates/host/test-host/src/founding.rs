//! Creates test realms and adds nodes to them.

use crate::{OWNER, TestNode, key, until, until_some};
use althing_protocol::{Contact, JoinToken, SEMANTICS, SecretKey, sys, v1};
use althing_realm::{Founding, Identity, Options, Realm};
use tempfile::TempDir;

/// The settings of a test's realm.
#[derive(Clone)]
pub struct TestHost {
    /// Extra grants, in addition to those of the founder and the `node` role.
    pub grants: Vec<v1::Grant>,
    /// The initial semantics version.
    pub semantics: u32,
    /// Seed number for the first node's key.
    pub node_key: u8,
    /// Changes the options of each node before its realm is made or opened.
    pub adjust: fn(&mut Options),
}

impl TestHost {
    /// Creates settings for a realm with the newest semantics version.
    pub fn new(grants: Vec<v1::Grant>) -> Self {
        Self { grants, semantics: SEMANTICS, node_key: 101, adjust: |_| {} }
    }

    /// Adds the grants that [`TestNode::capsules`] needs.
    pub fn with_capsules(mut self) -> Self {
        self.grants.extend(althing_context::access::grants(&[key(OWNER).public()]));
        self
    }

    /// Starts a single-node realm.
    pub async fn node(self) -> TestNode {
        let dir = TempDir::new().unwrap();
        let secret = key(self.node_key);
        let founder = key(OWNER).public();
        let node = secret.public();
        let founding = Founding { name: "test".into(), founder, node, grants: self.grants.clone() };
        Realm::create_at(&self.options(&dir, &secret), founding, self.semantics).unwrap();
        TestNode::open(self, dir, secret).await
    }

    /// Starts a cluster and waits until every voter sees the full membership.
    pub async fn cluster(self, voters: u8) -> Vec<TestNode> {
        let mut nodes = vec![self.node().await];
        for number in 2..=voters {
            nodes.push(nodes[0].invite(number).await);
        }
        let knows_all =
            |node: &TestNode| node.realm.standing().unwrap().members.voters.len() == nodes.len();
        until("all nodes vote", async || nodes.iter().all(knows_all)).await;
        nodes
    }

    pub(crate) fn options(&self, dir: &TempDir, secret: &SecretKey) -> Options {
        let listen = Some("127.0.0.1:0".parse().unwrap());
        let address = "127.0.0.1:0".into();
        let mut options = Options {
            identity: Some(Identity { key: secret.clone(), listen, address, labels: Vec::new() }),
            guest_instances_max: 16,
            disk_low_water_bytes: 0,
            ..Options::new(dir.path().join("realm"))
        };
        (self.adjust)(&mut options);
        options
    }
}

impl TestNode {
    /// Adds a voter that uses test key `100 + number`.
    pub async fn invite(&self, number: u8) -> Self {
        let own = || self.realm.members().unwrap().into_iter().find(|it| it.id == self.realm.me());
        let known = async || own().map(|it| it.address).filter(|address| !address.is_empty());
        let address = until_some("the node has an address", known).await;
        let invite = key(200 + number).public().0.to_vec();
        let role = v1::MemberRole::Voter.into();
        self.submit(sys::member_invite(&v1::MemberInvite { invite, role, expires_us: u64::MAX }))
            .await;
        let contacts = vec![Contact { address, key: self.key.public() }];
        let token = JoinToken { realm: self.realm.id(), secret: key(200 + number), contacts };
        let dir = TempDir::new().unwrap();
        let secret = key(100 + number);
        Realm::join(&self.host.options(&dir, &secret), &token).await.unwrap();
        Self::open(self.host.clone(), dir, secret).await
    }
}
