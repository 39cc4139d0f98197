//! The limits of AI for texts. None of them decides the outcome of an instruction.

/// Bytes of a text.
pub const TEXT_BYTES_MAX: usize = 256 << 10;
/// Labels of one call.
pub const LABELS_MAX: usize = 64;
/// Bytes of a label.
pub const LABEL_BYTES_MAX: usize = 256;
/// Bytes of a prompt.
pub const PROMPT_BYTES_MAX: usize = 32 << 10;
/// Bytes of a schema as JSON.
pub const SCHEMA_BYTES_MAX: usize = 32 << 10;
/// JSON values in a schema, once each `$ref` is replaced by its target.
pub const SCHEMA_PARTS_MAX: usize = 4_096;
/// Levels of that schema.
pub const SCHEMA_DEPTH_MAX: usize = 64;
/// Bytes of the response of an endpoint, which may include the model's reasoning.
pub const RESPONSE_BYTES_MAX: u64 = 1 << 20;
/// Bytes of the JSON that a language model answers.
pub const ANSWER_BYTES_MAX: usize = 64 << 10;
/// Tokens that a language model may spend on an answer.
pub const ANSWER_TOKENS_MAX: u32 = 4_096;
/// Requests that one node has open at its endpoint.
pub const REQUESTS_MAX: usize = 4;
/// Running or waiting calls per node, counted separately for embeddings and prompts.
pub const QUEUE_CALLS_MAX: usize = 64;
/// Bytes cached in memory per node, counted separately for embeddings and answers.
pub const CACHE_BYTES_MAX: usize = 16 << 20;
/// Entries that one call indexes. Each may need OCR.
pub const INDEX_ENTRIES_MAX: usize = 8;
/// Bytes that indexing reads of a text or a mail.
pub const INDEX_BYTES_MAX: usize = 64 << 10;
