//! Tests that nodes without models forward requests to members that have them.

use super::{ModelServer, install_without_grants, refuses};
use crate::capsules::HttpClients as _;
use althing_harness::{Cluster, Machine, User};
use althing_testing::{until, until_some};
use serde_json::json;

const WITHOUT_MODELS: &str = "ai.run_models=false";
const ASK: [&str; 5] = ["ai", "ask", "Rye bread", "--prompt", "Name the food"];

/// Narrows the test cluster's allow-all grant to callers, so that the leader cannot index files before the test does.
async fn grant_only_to_callers(founder: &User) {
    let second = until_some("the second member names its caller", async || {
        founder.json(&["members"])["members"][1]["labels"]["local"].as_str().map(str::to_owned)
    })
    .await;
    founder.says(&["grant", &format!("key:{second}"), "*/*"]);
    let all = founder.json(&["grants"]);
    let to_any = all["grants"].as_array().unwrap().iter().find(|grant| grant["subject"] == "any");
    founder.says(&["revoke", &to_any.unwrap()["id"].to_string()]);
}

#[tokio::test]
async fn node_without_models_forwards_to_a_member_that_has_them() {
    let mut cluster = Cluster::with(1, &[WITHOUT_MODELS]).await;
    let small = &cluster.machines[0].user;
    install_without_grants(small);
    refuses(small, &["ai", "embed", "bread"], "conflict", "ai.run_models");
    refuses(small, &ASK, "conflict", "no node has an endpoint");

    let server = ModelServer::start(|_| r#"{"food": "bread"}"#.into());
    let settings = server.settings();
    cluster.add_as("learner", Machine::new(&settings.each_ref().map(String::as_str))).await;
    let large = cluster.machines[1].number("member").await;
    let small = &cluster.machines[0].user;
    until("the member is reached", async || small.run(&["ai", "provider"]).code == 0).await;
    let labelled = small.json(&["ai", "classify", "Rye bread", "-l", "travel", "-l", "food"]);
    assert!(labelled["result"]["label"] == "food" && labelled["member"] == large, "{labelled}");
    let answer = small.json(&ASK);
    assert!(answer["result"]["food"] == "bread" && answer["member"] == large, "{answer}");
    assert!(small.run(&ASK).err.contains(&format!("on the machine of member {large}")));
    assert_eq!(server.requests().len(), 1);

    grant_only_to_callers(small).await;

    // The other member reads the PDF, and computes the embeddings.
    let pdf = althing_receipt_samples::sample(1, 1).unwrap();
    assert_eq!(small.run_with(&["file", "put", "-", "/a/scan"], &pdf.bytes).code, 0);
    let read = ["ocr", "--capsule", "/a/scan"];
    assert_eq!(small.says(&read), cluster.machines[1].user.says(&read));
    let indexed = small.json(&["ai", "index", "/a"]);
    assert!(indexed["indexed"] == 1 && indexed["unread"][0].is_null(), "{indexed}");
    let found = small.json(&["search", &small.says(&read)]);
    assert!(found["results"][0]["score"].as_f64().unwrap() > 0.9, "{found}");

    cluster.machines[1].kill();
    let silent = format!("member {large} is not responding");
    // Use HTTP directly, because the CLI would retry for 30 seconds.
    let http = cluster.machines[0].http();
    http.try_call("query:ai.generate_embedding.v1", json!({"text": "tea"})).refused(503, &silent);
}

#[tokio::test]
async fn only_one_member_needs_the_models_binary() {
    let mut cluster = Cluster::with(1, &["ai.program=/nowhere/althing-models"]).await;
    let pdf = althing_receipt_samples::sample(1, 1).unwrap();
    let read = ["ocr", "--capsule", "/scan"];
    let board = &cluster.machines[0].user;
    assert_eq!(board.run_with(&["file", "put", "-", "/scan"], &pdf.bytes).code, 0);
    refuses(board, &read, "conflict", "althing-models is missing");

    cluster.add_as("learner", Machine::new(&[])).await;
    let board = &cluster.machines[0].user;
    until("the desktop reads", async || board.run(&read).out.contains(&pdf.truth.merchant)).await;
}
