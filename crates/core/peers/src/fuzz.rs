//! `cargo xtask fuzz peers`. The input is a greeting and then the frames of one stream, without TLS and yamux.

use crate::{
    Kind,
    frame::{PIECE_BYTES, Reader, Tag, Writer, decode_failure, encode_failure},
    greeting::{self, Greeting, Verdict},
    header::{Form, Header},
};
use althing_fuzz::{Target, Trickle, piece_bytes};
use althing_protocol::{Cause, Error, RealmId};
use bytes::Bytes;
use futures::executor::block_on;
use std::sync::Arc;

/// What a peer has sent, up to the first error.
#[derive(Debug, PartialEq)]
struct Sent {
    greeting: Greeting,
    frames: Vec<(Tag, Bytes)>,
}

#[test]
fn fuzz_target() {
    let error = Error::unavailable("café: is full").because(Cause::DiskFull).retry_after_ms(9);
    let seeds = vec![
        seed(Verdict::Welcome, Form::Call, Tag::Data, b"question"),
        seed(Verdict::Welcome, Form::Pipe, Tag::Data, &[7; PIECE_BYTES]),
        seed(Verdict::Yield, Form::Pipe, Tag::Failure, &encode_failure(&error)),
        seed(Verdict::Refused(error), Form::Pipe, Tag::End, b""),
    ];
    // The reader may reserve 64 times the bytes that have arrived, but not the 16 MiB that a frame may claim.
    Target { check, seeds, input_bytes_max: 16 << 10, allocation_bytes_max: 2 << 20 }.run();
}

fn seed(verdict: Verdict, form: Form, tag: Tag, body: &[u8]) -> Vec<u8> {
    let header = Header { form, kind: Kind(1), realm: RealmId([3; 32]) };
    let frames = vec![(Tag::Data, header.encode().into()), (tag, body.to_vec().into())];
    block_on(write(&Sent { greeting: Greeting { boot: 1, verdict }, frames }))
}

fn check(input: &[u8]) -> bool {
    let whole = block_on(read(input, usize::MAX));
    assert_eq!(whole, block_on(read(input, piece_bytes(input))));
    let Some(sent) = whole else { return false };

    let written = block_on(write(&sent));
    assert_eq!(block_on(read(&written, usize::MAX)).as_ref(), Some(&sent));
    for (_, body) in sent.frames.iter().filter(|(tag, _)| *tag == Tag::Failure) {
        let error = decode_failure(body);
        assert_eq!(decode_failure(&encode_failure(&error)), error);
    }
    let Some((_, first)) = sent.frames.first() else { return false };
    let Some(header) = Header::decode(first) else { return false };
    assert_eq!(header.encode(), *first);
    true
}

async fn read(input: &[u8], piece_bytes: usize) -> Option<Sent> {
    let mut stream = Trickle::new(input, piece_bytes);
    let greeting = greeting::read(&mut stream).await.ok()?;
    let mut reader = Reader::new(stream, Arc::default());
    let mut frames = Vec::new();
    while let Ok(frame) = reader.frame().await {
        frames.push(frame);
    }
    Some(Sent { greeting, frames })
}

async fn write(sent: &Sent) -> Vec<u8> {
    let mut bytes = Vec::new();
    greeting::write(&mut bytes, &sent.greeting).await.unwrap();
    let mut writer = Writer::new(&mut bytes, Arc::default());
    for (tag, body) in &sent.frames {
        writer.send(*tag, body.clone()).await.unwrap();
    }
    bytes
}
