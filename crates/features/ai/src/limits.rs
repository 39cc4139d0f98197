//! Limits for text AI. None of them affects the outcome of an instruction.

/// Maximum size of an input text.
pub const TEXT_BYTES_MAX: usize = 256 << 10;
/// Maximum number of labels per call.
pub const LABELS_MAX: usize = 64;
/// Maximum size of a label.
pub const LABEL_BYTES_MAX: usize = 256;
/// Maximum size of a prompt.
pub const PROMPT_BYTES_MAX: usize = 32 << 10;
/// Maximum size of a serialised schema.
pub const SCHEMA_BYTES_MAX: usize = 32 << 10;
/// Maximum number of JSON values in a schema, after expanding each `$ref`.
pub const SCHEMA_PARTS_MAX: usize = 4_096;
/// Maximum nesting depth of an expanded schema.
pub const SCHEMA_DEPTH_MAX: usize = 64;
/// Maximum size of an endpoint's response, which may include the model's reasoning.
pub const RESPONSE_BYTES_MAX: u64 = 1 << 20;
/// Maximum size of a language model's JSON answer.
pub const ANSWER_BYTES_MAX: usize = 64 << 10;
/// Tokens that a language model may spend on an answer.
pub const ANSWER_TOKENS_MAX: u32 = 4_096;
/// Maximum concurrent requests from one node to its endpoint.
pub const REQUESTS_MAX: usize = 4;
/// Running or waiting calls per node, counted separately for embeddings and prompts.
pub const QUEUE_CALLS_MAX: usize = 64;
/// Bytes cached in memory per node, counted separately for embeddings and answers.
pub const CACHE_BYTES_MAX: usize = 16 << 20;
/// Maximum entries indexed per call. Each may need OCR.
pub const INDEX_ENTRIES_MAX: usize = 8;
/// Maximum pages of one paper that are read for the search.
pub const PAPER_PAGES_MAX: u32 = 500;
/// A paper is given up after this many attempts at one page that ended without a result.
pub const PAGE_ATTEMPTS_MAX: u8 = 5;
/// Maximum bytes read from a text file or email for indexing.
pub const INDEX_BYTES_MAX: usize = 64 << 10;
