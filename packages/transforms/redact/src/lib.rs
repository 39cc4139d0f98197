//! Masks email addresses and card numbers with asterisks, preserving length. Rejects input that it cannot inspect.
//!
//! Before masking, `format` and `encoded` check the input in overlapping windows. The windows are at fixed offsets, so
//! the result does not depend on chunking.
//!
//! Both scanners work byte by byte, so chunk boundaries do not matter, and they buffer only potential matches. Card
//! numbers are masked first, because an address may contain one and still matches with asterisks.

mod card;
mod encoded;
mod format;
mod mail;

use althing_sdk::{
    Error, Result, ensure, transform,
    transform::{Args, Transform},
};
use card::Cards;
use mail::Addresses;

/// Replaces each matched byte.
const MASK: u8 = b'*';
/// Window size for the format and encoding checks.
const WINDOW_BYTES: usize = 3 << 10;
/// Anything up to this length is fully contained in some window.
const OVERLAP_BYTES: usize = 1 << 10;

/// The transform.
#[derive(Debug, Default)]
pub struct Redact {
    /// Whether non-text files may pass through unchanged (`other=pass`).
    may_pass: bool,
    /// The first window showed that the file is not text, and it is allowed to pass through.
    passes: bool,
    has_begun: bool,
    window: Vec<u8>,
    /// Number of newlines before the current window.
    lines: u64,
    searches: Searches,
}

impl Transform for Redact {
    fn new(args: &Args) -> Result<Self> {
        let other = args.get("other").unwrap_or("refuse");
        ensure!(
            matches!(other, "refuse" | "pass"),
            "argument `other`: is `{other}`; use `refuse` or `pass`"
        );
        Ok(Self { may_pass: other == "pass", ..Self::default() })
    }

    fn process(&mut self, mut input: &[u8], output: &mut Vec<u8>) -> Result<()> {
        while let Some((part, rest)) = input.split_at_checked(WINDOW_BYTES - self.window.len()) {
            self.window.extend(part);
            self.advance(false, output)?;
            input = rest;
        }
        self.window.extend(input);
        Ok(())
    }

    fn finish(&mut self, output: &mut Vec<u8>) -> Result<()> {
        self.advance(true, output)?;
        self.searches.end(output);
        Ok(())
    }
}

impl Redact {
    /// Checks the window, then masks the part that does not overlap the next one.
    fn advance(&mut self, is_last: bool, output: &mut Vec<u8>) -> Result<()> {
        if !std::mem::replace(&mut self.has_begun, true) {
            ensure!(!format::is_wide(&self.window), "it is UTF-16 or UTF-32; save it as UTF-8");
            self.passes = format::is_other(&self.window);
            ensure!(
                self.may_pass || !self.passes,
                "it is no plain text, so nothing in it can be masked; the argument `other: pass` lets such files \
                 through unchanged"
            );
        }
        if self.passes {
            output.append(&mut self.window);
            return Ok(());
        }
        let text = format::text(&self.window, is_last).map_err(|at| {
            let line = self.lines + line_ends(&self.window[..at]) + 1;
            Error::new(format!("line {line} is no text in UTF-8; save the file as UTF-8"))
        })?;
        if let Some(encoding) = encoded::find(text) {
            let (first, last) =
                (self.lines + 1, self.lines + line_ends(text.trim_end().as_bytes()) + 1);
            return Err(Error::new(format!(
                "lines {first} to {last} have {encoding}, which cannot be masked; decode the text first"
            )));
        }
        let end = if is_last {
            text.len()
        } else {
            text.floor_char_boundary(WINDOW_BYTES - OVERLAP_BYTES)
        };
        self.lines += line_ends(&self.window[..end]);
        self.searches.take(self.window.drain(..end).as_slice(), output);
        Ok(())
    }
}

fn line_ends(text: &[u8]) -> u64 {
    text.iter().filter(|byte| **byte == b'\n').count() as u64
}

/// Chains the card number and email address scanners.
#[derive(Debug, Default)]
struct Searches {
    cards: Cards,
    addresses: Addresses,
    /// Intermediate buffer, with only card numbers masked.
    between: Vec<u8>,
}

impl Searches {
    /// Masks a whole text.
    fn mask(text: &[u8]) -> Vec<u8> {
        let (mut searches, mut output) = (Self::default(), Vec::with_capacity(text.len()));
        searches.take(text, &mut output);
        searches.end(&mut output);
        output
    }

    fn take(&mut self, input: &[u8], output: &mut Vec<u8>) {
        self.cards.take(input, &mut self.between);
        self.addresses.take(&self.between, output);
        self.between.clear();
    }

    fn end(&mut self, output: &mut Vec<u8>) {
        self.cards.end(&mut self.between);
        self.take(&[], output);
        self.addresses.end(output);
    }
}

transform!(Redact);
