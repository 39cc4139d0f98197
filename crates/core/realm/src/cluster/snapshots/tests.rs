use super::*;
use crate::testing::{put, realm};
use tempfile::TempDir;

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupted_transfer_clears_its_progress() {
    let dir = TempDir::new().unwrap();
    let realm = realm(&dir.path().join("realm")).await;
    put(&realm, "a", 3).await;
    let sent = crate::transfer::offer_state(&realm.core).await.unwrap();
    let to = dir.path().join("to");
    let genesis = realm.core.store.genesis();
    let receiver = || Receiver::open(&to, &genesis, sent.offer().clone(), u64::MAX).unwrap();
    let bytes = sent.offer().bytes;
    let received = watch::Sender::new(None);
    let part = || Ok(sent.chunk(0, 9).unwrap());
    let cut = || Err(Error::unavailable("the sender has gone"));

    let shown = received.subscribe();
    let look = || *shown.borrow();
    let chunks = stream::iter(0..).map(|n| match n {
        0 => part(),
        _ => {
            assert_eq!(look(), Some((9, bytes)));
            cut()
        }
    });
    let error = receive_remaining(receiver(), bytes, &received, chunks).await.unwrap_err();
    assert_eq!((error.message.as_str(), look()), ("the sender has gone", None));

    // Drop the transfer midway to simulate a lost connection.
    let mut left = Box::pin(receive_remaining(receiver(), bytes, &received, stream::pending()));
    assert!(futures::poll!(&mut left).is_pending());
    drop(left);
    assert_eq!(look(), None);

    let rest = stream::iter([Ok(sent.chunk(9, usize::MAX).unwrap())]);
    let file = receive_remaining(receiver(), bytes, &received, rest).await.unwrap();
    assert_eq!((file.position, look()), (sent.offer().position(), None));
    realm.shutdown().await.unwrap();
}
