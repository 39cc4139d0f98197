//! Operations to classify text, embed text and list providers.

use super::{LOCAL, check_text};
use crate::{Ai, PromptProvider, api, labels, prompts::Question};
use althing_ocr::model::EMBEDDINGS;
use althing_operations::{
    Context, Nothing, Operation, Quantifier, RequiredGrant, Requirement, with,
};
use althing_protocol::{Error, Result};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::sync::Arc;

const NODE: &str = "node";
const LABELS: &str = "ai_labels";
const PROMPT: &str = "ai_prompt";
const EMBED: &str = "ai_embed";

pub(super) fn operations(ai: &Arc<Ai>) -> [Operation; 3] {
    [
        Operation::query(
            api::AI_CLASSIFY_TEXT,
            "Chooses a label for a text, or has a language model answer a prompt about it in JSON.",
            Requirement::of(Quantifier::One, NODE, &[LABELS, PROMPT]),
            |input: &ClassifyInput| {
                Ok(RequiredGrant::new(NODE, if input.prompt.is_some() { PROMPT } else { LABELS }))
            },
            with(ai, classify),
        )
        .example(json!({"text": "Rye bread 3.40, butter 2.45", "labels": ["food", "travel"]})),
        Operation::needing(
            api::AI_GENERATE_EMBEDDING,
            "Turns a text into numbers. Texts of similar meaning get similar numbers.",
            RequiredGrant::new(NODE, EMBED),
            with(ai, embed),
        )
        .example(json!({"text": "Rye bread"})),
        Operation::needing(
            api::AI_PROVIDERS,
            "Shows where a text with a prompt would be sent. Sends nothing to the endpoint.",
            RequiredGrant::new(NODE, PROMPT),
            with(ai, providers),
        )
        .example(json!({})),
    ]
}

/// A text, with either `labels` or a `prompt`.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ClassifyInput {
    /// The text, up to 256 KiB.
    pub text: String,
    /// 2 to 64 words or phrases. The text stays on the realm's nodes. Requires `node/ai_labels`.
    pub labels: Option<Vec<String>>,
    /// The task for the language model. The text goes to the endpoint. Requires `node/ai_prompt`.
    pub prompt: Option<String>,
    /// With a prompt: the JSON schema that the answer must match.
    pub schema: Option<Value>,
    /// If false, the call fails rather than send the text to an endpoint on another machine. Default: true.
    pub may_leave: Option<bool>,
}

/// The result of classifying a text.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Classified {
    /// With labels: `{label, scores: [{label, score}], truncated}`. With a prompt: the model's JSON.
    pub result: Value,
    /// `local`, or scheme, host and port of the endpoint.
    pub provider: String,
    /// The name of the model.
    pub model: String,
    /// The member that ran the model, or that asked the endpoint.
    pub member: u64,
}

async fn classify(ai: Arc<Ai>, context: Context, input: ClassifyInput) -> Result<Classified> {
    let ClassifyInput { text, labels, prompt, schema, may_leave } = input;
    check_text(&text)?;
    match (labels, prompt, schema) {
        (Some(labels), None, None) => {
            let (member, result) =
                labels::classify(&ai.embeddings, &text, &labels, context.read).await?;
            let provider = LOCAL.into();
            let model = EMBEDDINGS.title.into();
            Ok(Classified { result: json!(result), provider, model, member })
        }
        (None, Some(prompt), schema) => {
            let may_leave = may_leave.unwrap_or(true);
            ai.prompts.classify(Question { text, prompt, schema, may_leave }).await
        }
        _ => Err(Error::invalid("input: give either labels, or a prompt with or without a schema")),
    }
}

/// The text to embed.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EmbedInput {
    /// The text, up to 256 KiB. The model reads the first 256 tokens, which are about 190 English words.
    pub text: String,
}

/// The embedding of a text.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Embedding {
    /// 384 numbers. Their squares add up to 1, so the dot product of two embeddings is their cosine similarity.
    pub embedding: Vec<f32>,
    /// Whether the model read only the beginning of the text.
    pub truncated: bool,
    /// Always `local`.
    pub provider: String,
    /// The name of the model.
    pub model: String,
    /// The member that ran the model.
    pub member: u64,
}

async fn embed(ai: Arc<Ai>, context: Context, input: EmbedInput) -> Result<Embedding> {
    check_text(&input.text)?;
    let (member, meaning) = ai.embeddings.of_one(&input.text, context.read).await?;
    let provider = LOCAL.into();
    let model = EMBEDDINGS.title.into();
    Ok(Embedding { embedding: meaning.numbers, truncated: meaning.is_cut, provider, model, member })
}

/// Where a text with a prompt would be sent.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Providers {
    /// The member that handled this query.
    pub member: u64,
    /// The endpoint that would get the text now.
    pub prompts: PromptProvider,
}

async fn providers(ai: Arc<Ai>, _: Context, _: Nothing) -> Result<Providers> {
    Ok(Providers { member: ai.capsules.realm().me(), prompts: ai.prompts.provider().await? })
}
