//! Helpers for building and running WAT test guests.

use althing_protocol::{Error, Result};
use althing_transforms::{Body, Chain, Policy, Transforms};
use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use std::time::{Duration, Instant};
use tempfile::TempDir;

pub(crate) const LOOP: &str = "(loop $on (br $on)) unreachable";

/// A module with a memory of `pages`, an `alloc` that always returns 1024, and `rest`.
pub(crate) fn module(pages: u32, rest: &str) -> Vec<u8> {
    let text = format!(
        r#"(module (memory (export "memory") {pages})
             (func (export "alloc") (param i32) (result i32) i32.const 1024)
             (func (export "dealloc") (param i32 i32))
             {rest})"#
    );
    wat::parse_str(text).unwrap()
}

/// Builds a `process` export from `body`, with parameters `$at` and `$len`.
pub(crate) fn process(body: &str) -> String {
    format!(r#"(func (export "process") (param $at i32) (param $len i32) (result i64) {body})"#)
}

/// Builds a `process` export that returns `len` bytes at address `at`.
pub(crate) fn gives(at: &str, len: &str) -> String {
    process(&format!(
        "(i64.or (i64.shl (i64.extend_i32_u {at}) (i64.const 32)) (i64.extend_i32_u {len}))"
    ))
}

pub(crate) fn same() -> String {
    gives("(local.get $at)", "(local.get $len)")
}

pub(crate) struct Host {
    pub(crate) transforms: Transforms,
    _cache: TempDir,
}

impl Host {
    pub(crate) fn new() -> Self {
        Self::with_call_time(Duration::MAX)
    }

    pub(crate) fn with_call_time(time: Duration) -> Self {
        let cache = tempfile::tempdir().unwrap();
        Self {
            transforms: Transforms::new(cache.path()).unwrap().with_call_time(time),
            _cache: cache,
        }
    }

    /// Builds a chain of `images`, appending the YAML `lines` to each transform's config.
    pub(crate) fn chain(&self, images: &[Vec<u8>], lines: &str) -> Result<Chain> {
        let transforms = (0..images.len()).flat_map(|n| {
            let policy = format!("transform:\n- name: t{n}\n  image: '{n}'\n{lines}");
            Policy::parse(&policy).unwrap().transform
        });
        self.transforms
            .chain(transforms.collect(), |t| Ok(images[t.image.parse::<usize>().unwrap()].clone()))
    }
}

/// Streams `bytes` in buffers that are misaligned with chunk boundaries.
pub(crate) fn body(bytes: &[u8]) -> Body {
    let pieces: Vec<_> = bytes.chunks(100_003).map(Bytes::copy_from_slice).collect();
    stream::iter(pieces).map(Ok).boxed()
}

pub(crate) async fn length(body: Body) -> Result<usize> {
    body.try_fold(0, |sum, piece| async move { Ok(sum + piece.len()) }).await
}

pub(crate) struct Run {
    pub(crate) result: Result<()>,
    pub(crate) output: Vec<u8>,
}

#[tokio::main(flavor = "current_thread")]
pub(crate) async fn run(images: &[Vec<u8>], lines: &str, input: &[u8]) -> Run {
    let mut output = Vec::new();
    let read = async {
        let mut pieces = Host::new().chain(images, lines)?.stream(body(input));
        while let Some(piece) = pieces.try_next().await? {
            assert!((1..=64 << 10).contains(&piece.len()));
            output.extend_from_slice(&piece);
        }
        Ok(())
    };
    Run { result: read.await, output }
}

pub(crate) fn fails(image: Vec<u8>, lines: &str) -> Error {
    run(&[image], lines, b"some input").result.unwrap_err()
}

#[track_caller]
pub(crate) fn says(error: &Error, words: &str) {
    assert!(error.message.contains(words), "{words:?} is not in: {error}");
}

/// Waits for `condition`. Gives up before the call deadline, so that a guest timeout cannot make the test pass.
pub(crate) async fn until(condition: impl Fn() -> bool) {
    let begun = Instant::now();
    while !condition() {
        assert!(begun.elapsed().as_secs() < 30, "the condition does not come true");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}
