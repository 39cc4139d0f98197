//! Runs the embedding model.

use crate::limits::TOKENS_MAX;
use althing_protocol::{Error, Result};
use bytes::Bytes;
use rten::{Model, ModelOptions, RunOptions, ThreadPool};
use rten_tensor::{NdTensor, prelude::*};
use serde::{Deserialize, Serialize};
use std::{fmt::Display, sync::Arc};
use tokenizers::Tokenizer;

/// The meaning of one text.
#[derive(Serialize, Deserialize)]
pub(crate) struct Meaning {
    /// A vector of length 1.
    pub(crate) numbers: Vec<f32>,
    /// Whether the text goes on behind the part that the model has read.
    pub(crate) is_cut: bool,
}

pub(super) struct Engine {
    model: Model,
    tokenizer: Tokenizer,
    /// One thread, so that the log keeps the other cores.
    pool: Arc<ThreadPool>,
}

impl Engine {
    /// Blocks.
    pub(super) fn load(files: &[Bytes]) -> Result<Self> {
        let [model, tokenizer] = files else { return Err(failed("it wants two files")) };
        let mut tokenizer = Tokenizer::from_bytes(tokenizer).map_err(failed)?;
        // The file pads and cuts each text to 128 tokens.
        tokenizer.with_padding(None).with_truncation(None).map_err(failed)?;
        let model = ModelOptions::with_all_ops().prepack_weights(true).load(model.to_vec());
        let pool = Arc::new(ThreadPool::with_num_threads(1));
        Ok(Self { model: model.map_err(failed)?, tokenizer, pool })
    }

    /// Each text runs alone. The model rounds by the range of its whole input, so a batch would change a text's
    /// vector. Blocks.
    pub(super) fn read(&self, text: &str) -> Result<Meaning> {
        let encoding = self.tokenizer.encode_fast(text, true).map_err(failed)?;
        let mut tokens: Vec<i32> = encoding.get_ids().iter().map(|id| id.cast_signed()).collect();
        let is_cut = tokens.len() > TOKENS_MAX;
        if is_cut {
            // The last token marks the end.
            tokens.drain(TOKENS_MAX - 1..tokens.len() - 1);
        }
        let states = self.run(tokens)?;
        let width = states.size(2);
        // The mean of the tokens' states has the direction of their sum.
        let mut sum = vec![0.0_f32; width];
        for state in states.into_data().chunks(width.max(1)) {
            sum.iter_mut().zip(state).for_each(|(sum, number)| *sum += number);
        }
        let length = dot(&sum, &sum).sqrt();
        if !length.is_normal() {
            return Err(failed("its output has no direction"));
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
        let options = RunOptions::default().with_thread_pool(Some(Arc::clone(&self.pool)));
        let outputs = self.model.run_n(inputs, [node("last_hidden_state")?], Some(options));
        let [states] = outputs.map_err(failed)?;
        states.try_into().map_err(failed)
    }
}

pub(crate) fn dot(one: &[f32], other: &[f32]) -> f32 {
    one.iter().zip(other).map(|(a, b)| a * b).sum()
}

fn failed(reason: impl Display) -> Error {
    Error::internal(format!("embedding model: {reason}"))
}
