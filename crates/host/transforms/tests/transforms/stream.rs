//! Tests streaming through a chain: ordering, errors, backpressure and termination.

use crate::common::*;
use althing_protocol::{Error, Kind};
use althing_transforms::{
    Body,
    limits::{CHUNK_BYTES, RUNNING_MAX, TRANSFORMS_MAX},
};
use bytes::Bytes;
use futures::{FutureExt as _, StreamExt as _, stream};
use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering::Relaxed},
};

/// Returns a stream that yields one chunk and then stalls.
fn stalling() -> Body {
    body(&vec![1; CHUNK_BYTES]).chain(stream::pending()).boxed()
}

/// Wraps `input` to count its items. The stream holds a reference to the counter until dropped.
fn counted(input: Body) -> (Body, Arc<AtomicUsize>) {
    let count = Arc::new(AtomicUsize::new(0));
    let held = Arc::clone(&count);
    (input.inspect(move |_| _ = held.fetch_add(1, Relaxed)).boxed(), count)
}

fn endless() -> Body {
    stream::repeat(Ok(Bytes::from(vec![1; CHUNK_BYTES]))).boxed()
}

#[test]
fn bytes_pass_through_a_chain_unchanged_and_in_order() {
    let input: Vec<u8> = (0..3 * CHUNK_BYTES + 7).map(|n| (n % 251) as u8).collect();
    let modules = vec![module(3, &same()); 3];
    for input in [&input[..], &input[..1], &[]] {
        let run = run(&modules, "", input);
        run.result.unwrap();
        assert!(run.output == input, "{} bytes", input.len());
    }
}

#[test]
fn a_failure_in_mid_chain_ends_the_stream_with_an_error() {
    // This guest traps on its second chunk.
    let once = process(
        "(if (i32.load (i32.const 0)) (then unreachable)) (i32.store (i32.const 0) (i32.const 1)) \
         (i64.or (i64.shl (i64.extend_i32_u (local.get $at)) (i64.const 32)) (i64.extend_i32_u (local.get $len)))",
    );
    let chain = [module(3, &same()), module(3, &once), module(3, &same())];
    let run = run(&chain, "", &vec![1; 3 * CHUNK_BYTES]);
    let error = run.result.unwrap_err();
    assert!(
        error.kind == Kind::GuestFailed && error.message.starts_with("transform t1: "),
        "{error}"
    );
    assert!(run.output.len() <= CHUNK_BYTES);
}

#[test]
fn an_empty_chain_changes_nothing() {
    let input = vec![7; 3 * CHUNK_BYTES];
    assert!(run(&[], "", &input).output == input);
}

#[tokio::test]
async fn output_and_errors_are_delivered_while_the_input_is_stalled() {
    let start =
        |code: String| Host::new().chain(&[module(2, &code)], "").unwrap().stream(stalling());
    assert_eq!(start(same()).next().await.unwrap().unwrap().len(), CHUNK_BYTES);
    assert_eq!(length(start(process("unreachable"))).await.unwrap_err().kind, Kind::GuestFailed);
}

#[tokio::test]
async fn a_failing_input_ends_the_stream_with_an_error() {
    let chain = Host::new().chain(&vec![module(2, &same()); 2], "").unwrap();
    let error = Error::unavailable("chunk: is gone").retry_after_ms(7);
    let input = endless().take(3).chain(stream::iter([Err(error.clone())]));
    assert_eq!(length(chain.stream(input.boxed())).await, Err(error));
    let panics = endless().inspect(|_| panic!("on purpose"));
    says(&length(chain.stream(panics.boxed())).await.unwrap_err(), "before the end");
}

#[tokio::test]
async fn slow_reader_applies_backpressure_to_the_input() {
    let (input, count) = counted(endless());
    let mut output = Host::new().chain(&[module(2, &same())], "").unwrap().stream(input);
    for read in 0..200 {
        output.next().await.unwrap().unwrap();
        tokio::time::sleep(std::time::Duration::from_millis(1)).await;
        assert!(count.load(Relaxed) <= read + 64);
    }
}

#[tokio::test]
async fn stuck_guest_does_not_block_the_reader_and_stops_when_output_is_dropped() {
    let host = Host::new();
    let other = host.chain(&[module(2, &same())], "").unwrap();
    for (code, input) in [(process(LOOP), endless()), (same(), endless()), (same(), stalling())] {
        let (input, count) = counted(input);
        let mut output = host.chain(&vec![module(2, &code); 2], "").unwrap().stream(input);
        assert!(output.next().now_or_never().is_none());
        assert_eq!(length(other.stream(endless().take(500).boxed())).await, Ok(500 * CHUNK_BYTES));
        until(|| host.transforms.running() == 2).await;
        drop(output);
        until(|| host.transforms.running() == 0 && Arc::strong_count(&count) == 1).await;
    }
}

#[tokio::test]
async fn concurrent_transforms_are_limited() {
    let host = Host::new();
    let chain = host.chain(&vec![module(2, &same()); TRANSFORMS_MAX], "").unwrap();
    let mut open: Vec<_> =
        (0..RUNNING_MAX / TRANSFORMS_MAX).map(|_| chain.stream(stalling())).collect();
    for output in &mut open {
        output.next().await.unwrap().unwrap();
    }
    assert_eq!(length(chain.stream(body(b"a"))).await.unwrap_err().kind, Kind::Exhausted);
    drop(open);
    until(|| host.transforms.running() == 0).await;
    assert_eq!(length(chain.stream(body(b"a"))).await, Ok(1));
}
