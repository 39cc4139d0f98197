//! Classifies text by embedding similarity to each label, without a language model.

use crate::{
    embeddings::Embeddings,
    limits::{LABEL_BYTES_MAX, LABELS_MAX},
};
use althing_protocol::{Error, Result, limits::within};
use althing_realm::Freshness;
use serde::{Deserialize, Serialize};
use std::iter;

/// The `result` of a classification by labels.
#[derive(Debug, Serialize, Deserialize)]
pub struct Labelled {
    /// The nearest label.
    pub label: String,
    /// All labels, the nearest first.
    pub scores: Vec<LabelScore>,
    /// Whether the model has read only the beginning of the text.
    pub truncated: bool,
}

/// The similarity of a label to a text.
#[derive(Debug, Serialize, Deserialize)]
pub struct LabelScore {
    /// The label.
    pub label: String,
    /// The cosine similarity, from -1 to 1. It is not a probability.
    pub score: f64,
}

/// Ranks `labels` by similarity to `text`. Also returns the member that ran the model.
pub(crate) async fn classify(
    embeddings: &Embeddings,
    text: &str,
    labels: &[String],
    read: Freshness,
) -> Result<(u64, Labelled)> {
    check(labels)?;
    let texts: Vec<&str> = labels.iter().map(String::as_str).chain(iter::once(text)).collect();
    let (member, mut meanings) = embeddings.of(&texts, read).await?;
    let text = meanings.pop().ok_or_else(|| Error::internal("embedding: is missing"))?;
    let scores = labels.iter().zip(meanings).map(|(label, meaning)| {
        let cosine: f32 = text.numbers.iter().zip(&meaning.numbers).map(|(a, b)| a * b).sum();
        LabelScore { label: label.clone(), score: (f64::from(cosine) * 1e4).round() / 1e4 }
    });
    let mut scores: Vec<_> = scores.collect();
    scores.sort_by(|a, b| b.score.total_cmp(&a.score));
    let label = scores.first().map(|best| best.label.clone()).unwrap_or_default();
    Ok((member, Labelled { label, scores, truncated: text.is_cut }))
}

fn check(labels: &[String]) -> Result<()> {
    within("number of labels", labels.len(), 2..=LABELS_MAX)?;
    for (at, label) in labels.iter().enumerate() {
        if label.trim().is_empty() || label.len() > LABEL_BYTES_MAX {
            return Err(Error::invalid(format!(
                "label {}: must be non-empty text of at most {LABEL_BYTES_MAX} bytes",
                at + 1
            )));
        }
        if labels[..at].contains(label) {
            return Err(Error::invalid(format!("label {label:?}: is listed twice; remove one")));
        }
    }
    Ok(())
}
