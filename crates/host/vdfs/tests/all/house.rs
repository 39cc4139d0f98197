//! The household that the tests of the owner's rules and of the migration share.

use althing_capsules::{Announced, Attributes, Capsules, body_of, camera::Delivery};
use althing_protocol::grant::NOBODY;
use althing_test_host::{TestHost, TestNode, context, key};
use althing_vdfs::Tree;
use serde_json::{Value, json};
use std::{collections::BTreeMap, sync::Arc};

pub(super) const ANN: u8 = 2;
pub(super) const BEN: u8 = 3;

/// A realm in which Ann and Ben share all files but their homes.
pub(super) struct House {
    pub(super) node: TestNode,
    pub(super) capsules: Arc<Capsules>,
}

pub(super) fn home(person: u8) -> String {
    format!("/home/{person}")
}

impl House {
    pub(super) async fn start() -> Self {
        let node = TestHost::new(Vec::new()).with_capsules().node().await;
        let capsules = node.storing_capsules().await;
        node.offer(&Tree::new(&capsules), althing_vdfs::operations);
        for person in [ANN, BEN] {
            let subject = format!("key:{}", key(person).public());
            for (subject, prefix) in
                [(&*subject, String::new()), (&subject, home(person)), (NOBODY, home(person))]
            {
                let method = "get|list|put|delete";
                let grant = json!({
                    "subject": subject, "program": "sys", "method": method, "prefix": prefix,
                    "exclusive": subject == NOBODY,
                });
                node.call("action:grant.add.v1", grant).await;
            }
        }
        Self { node, capsules }
    }

    pub(super) async fn call(&self, person: u8, operation: &str, input: Value) -> Value {
        let output = self.node.call_as(person, operation, input.clone()).await;
        output.unwrap_or_else(|error| panic!("{operation} {input}: {error}"))
    }

    /// Calls `operation` until it has no further step.
    pub(super) async fn in_steps(&self, person: u8, operation: &str, mut input: Value) {
        loop {
            input["after"] = self.call(person, operation, input.clone()).await["next"].take();
            if input["after"].is_null() {
                return;
            }
        }
    }

    /// Uploads as the page does if `once`, and else as the command line does. Returns whether the file was stored.
    pub(super) async fn put(&self, person: u8, path: &str, content: &str, once: bool) -> bool {
        let (capsules, context) = (&self.capsules, context(&self.node.realm, person));
        let body = body_of(content.into());
        let received =
            capsules.receive(&context, path, false, Announced::default(), body).await.unwrap();
        let change = capsules.seal(&context, &received, Attributes::default()).await.unwrap();
        let delivery = Delivery { once, ..Delivery::default() };
        capsules.deliver(&context, change, delivery).await.unwrap().left_out.is_none()
    }

    /// The UUIDs of the files that `person` sees, by path.
    pub(super) async fn files(&self, person: u8) -> BTreeMap<String, String> {
        let input = json!({"recursive": true, "limit": 1_000});
        let list = self.call(person, "query:capsule.list.v1", input).await;
        list["capsules"]
            .as_array()
            .unwrap()
            .iter()
            .map(|it| (text(&it["path"]), text(&it["id"])))
            .collect()
    }

    pub(super) async fn paths(&self, person: u8) -> Vec<String> {
        self.files(person).await.into_keys().collect()
    }

    /// The paths of the versions that `person` sees in the trash.
    pub(super) async fn trash(&self, person: u8) -> Vec<String> {
        let list = self.call(person, "query:trash.list.v1", json!({"limit": 1_000})).await;
        list["versions"].as_array().unwrap().iter().map(|it| text(&it["path"])).collect()
    }
}

pub(super) fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}
