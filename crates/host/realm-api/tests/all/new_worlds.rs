//! Tests that a realm with old semantics takes no images until it has switched.

use crate::{
    common::{call, output},
    nodes::{found_at, founder, run},
};
use althing_protocol::{Cause, SEMANTICS, sys, v1};
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn intake_reports_the_required_switch_and_writes_no_entry() {
    let dir = tempfile::tempdir().unwrap();
    let realm = found_at(dir.path(), 1).await;
    // Opens the session, which is an entry of its own.
    run(&realm, sys::put("/before", "1")).await;
    let head = realm.head();
    let mut stages = Vec::new();
    for program in ["wc", "placement"] {
        let component = althing_testing::component(&format!("guests/{program}"));
        let stage = sys::stage(&v1::Stage {
            program: program.into(),
            image: realm.blobs().put(&component).unwrap().0.to_vec(),
            manifest: Some(v1::Manifest::default()),
            signature: None,
        });
        let error = realm.submit_as(&founder(), vec![stage.clone()]).await.unwrap_err();
        assert!(error.is(Cause::SemanticsTooOld), "{error}");
        stages.push(stage);
    }
    // The node may append an entry announcing its address at any time.
    for entry in realm.entries(head.index + 1, 100, usize::MAX).await.unwrap() {
        let summary = althing_realm_api::show_entry(&realm, &entry).unwrap().summary;
        assert!(!summary.contains("stage"), "{summary}");
    }

    call(&realm, &founder(), "action:semantics.raise.v1", json!({"to": SEMANTICS})).await.unwrap();
    for stage in stages {
        output(&run(&realm, stage).await);
    }
    realm.shutdown().await.unwrap();
}
