use super::*;
use crate::testing::{
    component,
    three::{Three, end, until},
};

#[tokio::test(flavor = "multi_thread")]
async fn voters_compile_an_image_before_any_entry_references_it() {
    let Three { dir: _dir, first, second, third } = Three::new().await;
    let hash = second.core.blobs.put(&component(1)).unwrap();
    // Hold the fetch lock so that this member cannot become ready.
    let turn = third.core.cluster.fetching.lock().await;
    let progress = async || distribute(&second.core, &hash, &[3]).await.unwrap();
    let expected = ["member 1 is ready", "member 2 is ready", "member 3 has 0 bytes of it"];
    until("two are ready", async || progress().await == expected).await;
    // An activation does not depend on any particular member.
    quorum_has(&second.core, &hash).await.unwrap();
    assert_eq!(readiness(&third.core, &hash.0).await.unwrap()[0], 0);
    drop(turn);
    until("all are ready", async || progress().await.is_empty()).await;
    assert_eq!(readiness(&third.core, &hash.0).await.unwrap()[..], [1]);

    end(third).await;
    let report = progress().await;
    assert!(report[2].starts_with("member 3 did not report its status"), "{report:?}");
    end(first).await;
    end(second).await;
}
