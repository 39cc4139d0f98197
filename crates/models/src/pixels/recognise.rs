//! Reads one line. For each step along the line, the model outputs a probability for each character.

use super::{Picture, failed};
use crate::{geometry::Strip, layout::Piece};
use althing_protocol::Result;
use rten::Model;
use rten_tensor::{NdTensor, prelude::*};

/// The height of the model's input, in pixels.
const HEIGHT: usize = 48;
/// Pixels per model step.
const STEP: usize = 8;
/// Maximum input width, about 250 characters. Longer lines are compressed to fit.
const WIDTH_MAX: usize = 4096;

pub(super) struct Recogniser {
    model: Model,
    /// The text of each class. Class 0 is the blank between two characters.
    alphabet: Vec<String>,
}

impl Recogniser {
    pub(super) fn new(model: Model) -> Result<Self> {
        let listed = model.metadata().get("character").ok_or_else(|| failed("no alphabet"))?;
        let alphabet = [""].into_iter().chain(listed.lines()).chain([" "]);
        Ok(Self { alphabet: alphabet.map(str::to_owned).collect(), model })
    }

    pub(super) fn knows(&self, character: char) -> bool {
        character.is_ascii() || self.alphabet.iter().any(|known| known.starts_with(character))
    }

    pub(super) fn read(&self, picture: &Picture, strip: Strip) -> Result<Piece> {
        let width = ((strip.aspect() * HEIGHT as f64) as usize).clamp(2 * STEP, WIDTH_MAX);
        let input = picture.cut(strip, width.next_multiple_of(STEP), HEIGHT);
        let output = self.model.run_one(input.into(), None).map_err(failed)?;
        let output: NdTensor<f32, 3> = output.try_into().map_err(failed)?;
        if output.size(2) != self.alphabet.len() {
            return Err(failed("its output size does not match its alphabet"));
        }
        let steps: Vec<_> = output.into_data().chunks(self.alphabet.len()).map(likeliest).collect();
        let mut text = String::new();
        let mut sum = 0.0;
        let mut count = 0;
        // Collapse repeats, because one character may span several steps.
        for run in steps.chunk_by(|a, b| a.0 == b.0) {
            let character = &self.alphabet[run[0].0];
            text.extend(character.chars().map(narrow));
            if !character.trim().is_empty() {
                sum += run.iter().map(|step| f64::from(step.1)).fold(0.0, f64::max);
                count += 1;
            }
        }
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        Ok(Piece { text, strip, confidence: sum / f64::from(count.max(1)) })
    }
}

fn likeliest(probabilities: &[f32]) -> (usize, f32) {
    let classes = probabilities.iter().copied().enumerate();
    classes.fold((0, 0.0), |best, class| if class.1 > best.1 { class } else { best })
}

/// Converts full-width forms to ASCII. The model emits them by mistake for widely spaced print.
fn narrow(character: char) -> char {
    match character {
        '\u{ff01}'..='\u{ff5e}' => char::from((u32::from(character) - 0xfee0) as u8),
        _ => character,
    }
}
