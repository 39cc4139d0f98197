//! Replaces e-mail addresses and card numbers in text by as many asterisks.
//!
//! Both searches take one byte after another, so it does not matter where a chunk ends. They hold back no
//! more than a candidate may have. Card numbers go first: an address may contain one, and asterisks are
//! allowed in an address.

mod card;
mod mail;

use althing_sdk::{
    Result, transform,
    transform::{Args, Transform},
};
use card::Cards;
use mail::Addresses;

/// A found byte becomes this.
const MASK: u8 = b'*';

/// The transform.
#[derive(Debug, Default)]
pub struct Redact {
    cards: Cards,
    addresses: Addresses,
    /// A chunk without its card numbers.
    between: Vec<u8>,
}

impl Transform for Redact {
    fn new(_: &Args) -> Result<Self> {
        Ok(Self::default())
    }

    fn process(&mut self, input: &[u8], output: &mut Vec<u8>) -> Result<()> {
        self.cards.take(input, &mut self.between);
        self.addresses.take(&self.between, output);
        self.between.clear();
        Ok(())
    }

    fn finish(&mut self, output: &mut Vec<u8>) -> Result<()> {
        self.cards.end(&mut self.between);
        self.addresses.take(&self.between, output);
        self.between.clear();
        self.addresses.end(output);
        Ok(())
    }
}

transform!(Redact);
