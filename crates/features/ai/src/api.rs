//! The operations on texts, with their inputs and outputs.

pub use crate::{
    Indexed,
    operations::{
        Classified, ClassifyInput, EmbedInput, Embedding, IndexInput, Providers, SearchInput,
    },
    papers::operation::{FailedPaper, PapersRead, ReadPapersInput},
};
pub use althing_vdfs::similar::Similar;

use althing_operations::{Nothing, Op};

/// Labels a text, or answers a prompt about it.
pub const AI_CLASSIFY_TEXT: Op<ClassifyInput, Classified> = Op::new("query:ai.classify_text.v1");
/// Computes the embedding of a text.
pub const AI_GENERATE_EMBEDDING: Op<EmbedInput, Embedding> =
    Op::new("query:ai.generate_embedding.v1");
/// Reports which provider would receive a prompt.
pub const AI_PROVIDERS: Op<Nothing, Providers> = Op::new("query:ai.providers.v1");
/// Runs a semantic search.
pub const VDFS_SEARCH_SIMILAR: Op<SearchInput, Similar> = Op::new("query:vdfs.search_similar.v1");
/// Reads papers and stores their words.
pub const VDFS_READ_PAPERS: Op<ReadPapersInput, PapersRead> = Op::new("action:vdfs.read_papers.v1");
/// Computes and stores embeddings for files.
pub const VDFS_INDEX_ENTRIES: Op<IndexInput, Indexed> = Op::new("action:vdfs.index_entries.v1");
