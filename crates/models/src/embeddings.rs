//! Runs the embedding model.

use althing_models_wire::{Meaning, limits::TOKENS_MAX};
use althing_protocol::{Error, Result};
use rten::{Model, ModelOptions};
use rten_tensor::{NdTensor, prelude::*};
use std::fmt::Display;
use tokenizers::{EncodeOptions, Override, Tokenizer};

pub(super) struct Engine {
    model: Model,
    tokenizer: Tokenizer,
}

impl Engine {
    pub(super) fn load(model: Vec<u8>, tokenizer: &[u8]) -> Result<Self> {
        let tokenizer = tokenizers::from_bytes(tokenizer).map_err(failed)?;
        let model = ModelOptions::with_all_ops().prepack_weights(true).load(model);
        Ok(Self { model: model.map_err(failed)?, tokenizer })
    }

    /// Embeds one text at a time. The model quantizes by the range of its whole input, so batching would change the
    /// vector.
    pub(super) fn read(&self, text: &str) -> Result<Meaning> {
        // The tokenizer's own settings pad and truncate to 128 tokens.
        let mut options = EncodeOptions::default();
        options.padding = Override::Off;
        options.truncation = Override::Off;
        let encodings = self.tokenizer.encode(text, &options).wait().map_err(failed)?;
        let ids = encodings.iter().flat_map(|encoding| encoding.ids());
        let mut tokens: Vec<i32> = ids.map(|id| id.cast_signed()).collect();
        let is_cut = tokens.len() > TOKENS_MAX;
        if is_cut {
            // Preserve the end-of-sequence token.
            tokens.drain(TOKENS_MAX - 1..tokens.len() - 1);
        }
        let states = self.run(tokens)?;
        let width = states.size(2);
        // Mean pooling. Summing is enough, since only the direction matters.
        let mut sum = vec![0.0_f32; width];
        for state in states.into_data().chunks(width.max(1)) {
            sum.iter_mut().zip(state).for_each(|(sum, number)| *sum += number);
        }
        let length = sum.iter().map(|number| number * number).sum::<f32>().sqrt();
        if !length.is_normal() {
            return Err(failed("its output vector is zero or not finite"));
        }
        Ok(Meaning { numbers: sum.into_iter().map(|number| number / length).collect(), is_cut })
    }

    fn run(&self, tokens: Vec<i32>) -> Result<NdTensor<f32, 3>> {
        let count = tokens.len();
        let node = |name| self.model.node_id(name).map_err(failed);
        let row = |numbers: Vec<i32>| NdTensor::from_data([1, count], numbers);
        let inputs = vec![
            (node("input_ids")?, row(tokens).into()),
            (node("attention_mask")?, row(vec![1; count]).into()),
            (node("token_type_ids")?, row(vec![0; count]).into()),
        ];
        let outputs = self.model.run_n(inputs, [node("last_hidden_state")?], None);
        let [states] = outputs.map_err(failed)?;
        states.try_into().map_err(failed)
    }
}

fn failed(reason: impl Display) -> Error {
    Error::internal(format!("embedding model: {reason}"))
}
