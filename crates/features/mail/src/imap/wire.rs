//! Reads IMAP lines and literals, with size limits and timeouts.
//!
//! Responses are framed before parsing, so a bogus length cannot trigger an allocation, and deeply nested lists cannot
//! overflow the stack.

use althing_operations::text::on_one_line;
use althing_protocol::{Error, Result};
use imap_proto::{AttributeValue, Response, Status};
use std::{io, panic::catch_unwind, time::Duration};
use tokio::{
    io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader},
    time::{Instant, timeout, timeout_at},
};

/// Larger messages are skipped. Common providers accept 35 MiB or less.
pub const MESSAGE_BYTES_MAX: usize = 48 << 20;
/// Maximum size of a response, excluding literals.
const TEXT_BYTES_MAX: usize = 64 << 10;
/// Maximum opening brackets per response. The parser recurses on each, and the client never requests nested data.
const BRACKETS_MAX: usize = 32;
/// The timeout for a whole command, as a multiple of the idle timeout between bytes.
const COMMAND_SILENCES_MAX: u32 = 20;
const BUFFER_BYTES: usize = 64 << 10;
/// Maximum length of a server message quoted in an error.
const QUOTE_CHARS_MAX: usize = 200;
/// Prefixes of status responses, which have an optional code followed by human-readable text.
const STATUSES: [&str; 5] = ["* OK", "* NO", "* BAD", "* BYE", "* PREAUTH"];

pub(super) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// A framed IMAP connection.
pub(super) struct Wire {
    stream: BufReader<Box<dyn Stream>>,
    pub(super) silence: Duration,
    commands: u64,
    /// Whether the server has reported a new message since this flag was last cleared.
    pub(super) has_news: bool,
    /// Secrets to redact from errors.
    pub(super) secrets: Vec<zeroize::Zeroizing<String>>,
}

/// The bytes of one response.
pub(super) struct Frame {
    bytes: Vec<u8>,
    is_nested: bool,
    /// Whether an oversized literal was replaced with an empty one.
    pub(super) is_cut: bool,
}

/// A command's completion, or a continuation request.
#[derive(Debug, PartialEq)]
pub(super) enum Ending {
    Done,
    GoOn,
    /// The command was rejected, with the server's message.
    Refused(String),
}

impl Frame {
    /// The words before the first literal.
    fn words(&self) -> impl Iterator<Item = &[u8]> {
        let line = self.bytes.split(|byte| *byte == b'\n').take(1);
        line.flat_map(|line| line.split(|byte| b" ()".contains(byte)))
    }

    fn is_about_a_message(&self) -> bool {
        self.words().nth(2).is_some_and(|word| word.eq_ignore_ascii_case(b"FETCH"))
    }

    /// Parses the frame. For a malformed message response, recovers the UID so that only that message fails.
    fn parsed(&self) -> Option<Response<'_>> {
        let parsed = (!self.is_nested).then(|| catch_unwind(|| self.parse()).ok()?);
        parsed.flatten().or_else(|| {
            let uid = self.words().skip_while(|word| !word.eq_ignore_ascii_case(b"UID")).nth(1)?;
            let uid = AttributeValue::Uid(str::from_utf8(uid).ok()?.parse().ok()?);
            self.is_about_a_message().then(|| Response::Fetch(0, vec![uid]))
        })
    }

    /// Works around a parser panic on non-ASCII text after a status code, as in `* OK [UIDNEXT 5]Über`. Only the code
    /// is needed, so this parses an ASCII-only copy.
    fn parse(&self) -> Option<Response<'_>> {
        let is_status = STATUSES.iter().any(|status| self.starts_with(status));
        if !is_status || self.bytes.is_ascii() {
            return Response::parse(&self.bytes).ok().map(|(_, response)| response);
        }
        let to_ascii = |byte: &u8| if byte.is_ascii() { *byte } else { b'?' };
        let copy: Vec<_> = self.bytes.iter().map(to_ascii).collect();
        Response::parse(&copy).ok().map(|(_, response)| response.into_owned())
    }

    fn starts_with(&self, start: &str) -> bool {
        self.bytes.get(..start.len()).is_some_and(|own| own.eq_ignore_ascii_case(start.as_bytes()))
    }
}

impl Wire {
    pub(super) fn new(stream: Box<dyn Stream>, silence: Duration) -> Self {
        let stream = BufReader::with_capacity(BUFFER_BYTES, stream);
        Self { stream, silence, commands: 0, has_news: false, secrets: Vec::new() }
    }

    /// Returns the inner stream, discarding buffered bytes so that plaintext cannot be injected into the TLS session.
    pub(super) fn into_stream(self) -> Box<dyn Stream> {
        self.stream.into_inner()
    }

    /// Sends a command, and hands each untagged response to `take`.
    pub(super) async fn command(
        &mut self,
        command: &str,
        take: impl FnMut(Response<'_>, &Frame) -> Result<()>,
    ) -> Result<Ending> {
        self.commands += 1;
        self.send(&zeroize::Zeroizing::new(format!("a{} {command}", self.commands)), take).await
    }

    /// Sends a continuation line for the current command.
    pub(super) async fn send(
        &mut self,
        line: &str,
        mut take: impl FnMut(Response<'_>, &Frame) -> Result<()>,
    ) -> Result<Ending> {
        let most = self.silence * COMMAND_SILENCES_MAX;
        let tag = format!("a{} ", self.commands);
        let exchange = async {
            let line = zeroize::Zeroizing::new([line.as_bytes(), b"\r\n"].concat());
            self.stream.write_all(&line).await.map_err(broken)?;
            self.stream.flush().await.map_err(broken)?;
            loop {
                let frame = self.frame().await?;
                if frame.starts_with("+") {
                    return Ok(Ending::GoOn);
                } else if frame.starts_with(&format!("{tag}OK")) {
                    return Ok(Ending::Done);
                } else if frame.starts_with(&tag) {
                    return Ok(Ending::Refused(self.quote(&frame.bytes[tag.len()..])));
                } else if let Some(response) = self.untagged(&frame)? {
                    take(response, &frame)?;
                }
            }
        };
        timeout(most, exchange).await.map_err(|_| slow(most))?
    }

    /// Reads the server greeting.
    pub(super) async fn greeting(&mut self) -> Result<()> {
        let frame = self.unasked().await?;
        self.untagged(&frame)?;
        frame.starts_with("* OK").then_some(()).ok_or_else(foreign)
    }

    /// Reads one unsolicited response. Returns false if none has started by `until`.
    pub(super) async fn listen(&mut self, until: Instant) -> Result<bool> {
        let Ok(filled) = timeout_at(until, self.stream.fill_buf()).await else { return Ok(false) };
        filled.map_err(broken)?;
        let frame = self.unasked().await?;
        self.untagged(&frame).map(|_| true)
    }

    async fn unasked(&mut self) -> Result<Frame> {
        let most = self.silence * COMMAND_SILENCES_MAX;
        timeout(most, self.frame()).await.map_err(|_| slow(most))?
    }

    /// Servers send extensions that the parser does not know, so unparsable responses are skipped.
    fn untagged<'a>(&mut self, frame: &'a Frame) -> Result<Option<Response<'a>>> {
        if !frame.starts_with("* ") {
            return Err(foreign());
        }
        let response = frame.parsed();
        match &response {
            Some(Response::Data { status: Status::Bye, .. }) => {
                return Err(Error::unavailable(format!(
                    "the server has ended the connection ({}); try again later",
                    self.quote(&frame.bytes[2..])
                )));
            }
            Some(Response::MailboxData(imap_proto::MailboxDatum::Exists(_))) => {
                self.has_news = true
            }
            // Fail here, or the cursor would skip the message.
            None if frame.is_about_a_message() => {
                return Err(Error::unavailable(
                    "the server describes a message in a way that IMAP does not allow; read its log",
                ));
            }
            _ => {}
        }
        Ok(response)
    }

    async fn frame(&mut self) -> Result<Frame> {
        // Yield so that a flood of responses cannot starve lease renewal, which runs in the same task.
        tokio::task::coop::consume_budget().await;
        let mut bytes = Vec::new();
        let mut is_cut = false;
        let mut text_left = TEXT_BYTES_MAX;
        let mut literals_left = MESSAGE_BYTES_MAX;
        let mut brackets = 0;
        loop {
            let start = bytes.len();
            self.line(&mut bytes, text_left).await?;
            text_left -= bytes.len() - start;
            quote_missing_date(&mut bytes[start..]);
            brackets += bytes[start..].iter().filter(|byte| **byte == b'(').count();
            let Some((at, size)) = literal(&bytes[start..]) else {
                return Ok(Frame { bytes, is_nested: brackets > BRACKETS_MAX, is_cut });
            };
            if size <= literals_left {
                literals_left -= size;
                self.exactly(size, Some(&mut bytes)).await?;
            } else {
                is_cut = true;
                bytes.truncate(start + at);
                bytes.extend_from_slice(b"{0}\r\n");
                self.exactly(size, None).await?;
            }
        }
    }

    /// Appends one line of at most `bytes_max` bytes, including the line ending.
    async fn line(&mut self, bytes: &mut Vec<u8>, bytes_max: usize) -> Result<()> {
        let mut bounded = (&mut self.stream).take(bytes_max as u64);
        let read = timeout(self.silence, bounded.read_until(b'\n', bytes)).await;
        match read.map_err(|_| silent(self.silence))?.map_err(broken)? {
            1.. if bytes.ends_with(b"\n") => Ok(()),
            read if read == bytes_max => Err(foreign()),
            _ => Err(closed()),
        }
    }

    /// Reads exactly `size` bytes. Allocates as data arrives, rather than trusting the declared size.
    async fn exactly(&mut self, mut size: usize, mut kept: Option<&mut Vec<u8>>) -> Result<()> {
        while size > 0 {
            let filled = timeout(self.silence, self.stream.fill_buf()).await;
            let piece = filled.map_err(|_| silent(self.silence))?.map_err(broken)?;
            let count = piece.len().min(size);
            if count == 0 {
                return Err(closed());
            }
            if let Some(kept) = &mut kept {
                kept.extend_from_slice(&piece[..count]);
            }
            self.stream.consume(count);
            size -= count;
        }
        Ok(())
    }

    fn quote(&self, words: &[u8]) -> String {
        let words = String::from_utf8_lossy(&words[..words.len().min(TEXT_BYTES_MAX)]).into_owned();
        let secrets = self.secrets.iter().filter(|secret| !secret.is_empty());
        let words = secrets.fold(words, |words, secret| words.replace(secret.as_str(), "..."));
        // Replace characters that are special in errors: a semicolon starts the remedy, and backticks mark a command.
        on_one_line(&words.trim().replace(';', ",").replace('`', "'"), QUOTE_CHARS_MAX)
    }
}

/// The parser panics on a NIL date, so replace it with a string that is read as an unknown day.
fn quote_missing_date(line: &mut [u8]) {
    const NIL: &[u8] = b"INTERNALDATE NIL";
    if let Some(at) = line.windows(NIL.len()).position(|some| some.eq_ignore_ascii_case(NIL)) {
        line[at..at + NIL.len()].copy_from_slice(b"INTERNALDATE \"-\"");
    }
}

/// If `line` ends with `{SIZE}`, returns the offset of the brace and the size.
fn literal(line: &[u8]) -> Option<(usize, usize)> {
    let line = line.strip_suffix(b"}\r\n")?;
    let at = line.iter().rposition(|byte| *byte == b'{')?;
    Some((at, str::from_utf8(&line[at + 1..]).ok()?.parse().ok()?))
}

const REMEDY: &str = "check that the server is running, and that every member can reach it";

pub(super) fn silent(silence: Duration) -> Error {
    Error::unavailable(format!("the server has not answered for {} s; {REMEDY}", silence.as_secs()))
}

fn slow(most: Duration) -> Error {
    let seconds = most.as_secs();
    Error::unavailable(format!(
        "the server's response did not finish within {seconds} s; raise the timeout"
    ))
}

fn closed() -> Error {
    Error::unavailable(
        "the server has closed the connection; if its port requires TLS, use imaps://",
    )
}

pub(super) fn broken(error: io::Error) -> Error {
    match error.kind() {
        io::ErrorKind::UnexpectedEof => closed(),
        _ => Error::unavailable(format!("the connection has failed ({error}); {REMEDY}")),
    }
}

pub(super) fn foreign() -> Error {
    Error::unavailable("the response is not IMAP; check the address and its port")
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{prelude::*, test_runner::RngSeed};

    /// Runs a command against a server that sends `answer` and then stalls. Returns the size of each body.
    async fn ask(answer: impl AsyncRead + Send + Unpin + 'static) -> Result<Vec<Option<usize>>> {
        let (quiet, _open) = tokio::io::duplex(1);
        let stream = tokio::io::join(answer.chain(quiet), tokio::io::sink());
        let mut wire = Wire::new(Box::new(stream), Duration::from_millis(500));
        let mut sizes = vec![];
        wire.secrets.push("sesame".to_owned().into());
        let ending = wire.command("X", |response, frame| {
            let Response::Fetch(_, values) = response else { return Ok(()) };
            if let [AttributeValue::BodySection { data: Some(data), .. }] = &values[..] {
                sizes.push((!frame.is_cut).then_some(data.len()));
            }
            Ok(())
        });
        match ending.await? {
            Ending::Refused(words) => Err(Error::invalid(words)),
            _ => Ok(sizes),
        }
    }

    fn text(text: impl Into<String>) -> io::Cursor<String> {
        io::Cursor::new(text.into())
    }

    #[tokio::test]
    async fn an_oversized_message_is_skipped_and_the_next_one_is_read() {
        let size = MESSAGE_BYTES_MAX + 1;
        let huge = text(format!("* 1 FETCH (BODY[] {{{size}}}\r\n"))
            .chain(tokio::io::repeat(b'x').take(size as u64));
        let rest = text(")\r\n* 2 FETCH (BODY[] {5}\r\n{1}\r\n)\r\na1 OK\r\n");
        assert_eq!(ask(huge.chain(rest)).await, Ok(vec![None, Some(5)]));
    }

    #[tokio::test]
    async fn an_unknown_response_is_skipped() {
        assert_eq!(ask(text("* XNEWS 1\r\na1 ok done\r\n")).await, Ok(vec![]));
    }

    #[tokio::test]
    async fn misbehaving_server_produces_a_descriptive_error() {
        let nested = format!("* 1 FETCH (BODYSTRUCTURE {}\r\n", "(".repeat(TEXT_BYTES_MAX / 2));
        for (answer, cause) in [
            (nested.as_str(), "does not allow"),
            ("* 1 FETCH (BODY[] {4000000000}\r\nshort", "has not answered"),
            ("* 1 FETCH (BODY[] {2}\r\nlonger\r\nthan said)\r\n", "does not allow"),
            (&"x".repeat(TEXT_BYTES_MAX + 1), "not IMAP"),
            (&"* {0}\r\n".repeat(TEXT_BYTES_MAX), "not IMAP"),
            ("HTTP/1.1 400 Bad Request\r\n", "not IMAP"),
            ("* BYE going down\r\n", "(BYE going down)"),
            ("a1 BAD LOGIN sesame; run `rm`\r\n", "BAD LOGIN ..., run 'rm'"),
        ] {
            let error = ask(text(answer)).await.unwrap_err();
            assert!(error.message.contains(cause), "{error}");
        }
    }

    #[tokio::test]
    async fn parses_status_code_followed_by_non_ascii_text() {
        let error = ask(text("* BYE [ALERT]Überlastet\r\n")).await.unwrap_err();
        assert!(error.message.contains("(BYE [ALERT]Überlastet)"), "{error}");
    }

    /// Parses the message responses in `answer`, stopping at the first error.
    fn described(answer: Vec<u8>) -> Vec<Vec<String>> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        let stream = tokio::io::join(io::Cursor::new(answer), tokio::io::sink());
        let mut wire = Wire::new(Box::new(stream), Duration::from_secs(60));
        let mut all = vec![];
        drop(runtime.block_on(wire.command("X", |response, _| {
            if let Response::Fetch(_, values) = response {
                all.push(values.iter().map(|value| format!("{value:?}")).collect());
            }
            Ok(())
        })));
        all
    }

    const SOUND: &str = "* 1 FETCH (UID 1)\r\n";
    const ODD: &str = "* 2 FETCH (UID 2 INTERNALDATE nil RFC822.SIZE 9)\r\n* 3 FETCH (UID 3 ?)\r\n\
        * OK [UIDNEXT 5] so\r\n* 4 FETCH (UID 4 BODY[] {4}\r\nmail FLAGS (\\Seen))\r\na1 OK\r\n";

    #[test]
    fn missing_date_or_malformed_line_does_not_drop_messages() {
        let all = described(ODD.into());
        assert_eq!(all[0], ["Uid(2)", "InternalDate(\"-\")", "Rfc822Size(9)"]);
        assert_eq!(all[1], ["Uid(3)"]);
        assert_eq!(all.len(), 3);
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]
        #[test]
        fn corruption_does_not_affect_earlier_responses(edits in prop::collection::vec((0..ODD.len(), any::<u8>()), 0..8)) {
            let mut odd = ODD.as_bytes().to_vec();
            edits.iter().for_each(|(at, byte)| odd[*at] = *byte);
            let all = described([SOUND.as_bytes(), &odd[..]].concat());
            prop_assert_eq!(all[0].concat(), "Uid(1)");
        }
    }

    #[tokio::test]
    async fn an_endless_response_is_cut_off() {
        let (ours, mut theirs) = tokio::io::duplex(64);
        tokio::spawn(async move { while theirs.write_all(b"* OK wait\r\n").await.is_ok() {} });
        let mut wire = Wire::new(Box::new(ours), Duration::from_millis(50));
        let error = wire.command("X", |_, _| Ok(())).await.unwrap_err();
        assert_eq!(error.kind, althing_protocol::Kind::Unavailable);
    }
}
