//! Typed handles for calling the VDFS operations from Rust.

pub use crate::{
    Entry,
    operations::{
        Changed, EntryInput,
        moves::CheckMoveInput,
        read::{EntryPage, SearchInput},
        sidecars::{
            ReadInput as SidecarReadInput, Sidecar, Sidecars, WriteInput as SidecarWriteInput,
        },
        unread::{Unread, UnreadInput},
        write::UpdateInput,
    },
    words::{WordMatches, WordsInput},
};
pub use althing_capsules::{
    api::Piece,
    moves::{HideInput, HideStep, MoveCheck, MoveFailure, MoveInput, MoveStep, Route, UnhideInput},
};

use althing_operations::Op;

/// Describes an entry.
pub const VDFS_GET_ENTRY: Op<EntryInput, Entry> = Op::new("query:vdfs.get_entry.v1");
/// Finds entries by text, type and metadata.
pub const VDFS_SEARCH: Op<SearchInput, EntryPage> = Op::new("query:vdfs.search.v1");
/// Finds papers by the words in them.
pub const VDFS_SEARCH_WORDS: Op<WordsInput, WordMatches> = Op::new("query:vdfs.search_words.v1");
/// Counts the entries that an extension has yet to read.
pub const VDFS_COUNT_UNREAD: Op<UnreadInput, Unread> = Op::new("query:vdfs.count_unread.v1");
/// Sets and removes fields of metadata.
pub const VDFS_UPDATE_METADATA: Op<UpdateInput, Changed> =
    Op::new("action:vdfs.update_metadata.v1");
/// Says what a move would replace and expose.
pub const VDFS_CHECK_MOVE: Op<CheckMoveInput, MoveCheck> = Op::new("query:vdfs.check_move.v1");
/// Moves a file or a folder.
pub const VDFS_MOVE_FILES: Op<MoveInput, MoveStep> = Op::new("action:vdfs.move_files.v1");
/// Hides a file or a folder.
pub const VDFS_HIDE: Op<HideInput, HideStep> = Op::new("action:vdfs.hide.v1");
/// Puts a hidden file or folder back.
pub const VDFS_UNHIDE: Op<UnhideInput, HideStep> = Op::new("action:vdfs.unhide.v1");
/// Writes a sidecar.
pub const VDFS_WRITE_SIDECAR: Op<SidecarWriteInput, Changed> =
    Op::new("action:vdfs.write_sidecar.v1");
/// Reads a byte range of a sidecar.
pub const VDFS_READ_SIDECAR: Op<SidecarReadInput, Piece> = Op::new("query:vdfs.read_sidecar.v1");
/// Lists the sidecars of an entry.
pub const VDFS_LIST_SIDECARS: Op<EntryInput, Sidecars> = Op::new("query:vdfs.list_sidecars.v1");
