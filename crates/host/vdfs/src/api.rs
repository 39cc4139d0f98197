//! Typed handles for calling the VDFS operations from Rust.

pub use crate::{
    Entry,
    operations::{
        Changed, EntryInput,
        read::{EntryPage, SearchInput},
        sidecars::{
            ReadInput as SidecarReadInput, Sidecar, Sidecars, WriteInput as SidecarWriteInput,
        },
        unread::{Unread, UnreadInput},
        write::UpdateInput,
    },
};
pub use althing_capsules::api::Piece;

use althing_operations::Op;

/// Describes an entry.
pub const VDFS_GET_ENTRY: Op<EntryInput, Entry> = Op::new("query:vdfs.get_entry.v1");
/// Finds entries by text, type and metadata.
pub const VDFS_SEARCH: Op<SearchInput, EntryPage> = Op::new("query:vdfs.search.v1");
/// Counts the entries that an extension has yet to read.
pub const VDFS_COUNT_UNREAD: Op<UnreadInput, Unread> = Op::new("query:vdfs.count_unread.v1");
/// Sets and removes fields of metadata.
pub const VDFS_UPDATE_METADATA: Op<UpdateInput, Changed> =
    Op::new("action:vdfs.update_metadata.v1");
/// Writes a sidecar.
pub const VDFS_WRITE_SIDECAR: Op<SidecarWriteInput, Changed> =
    Op::new("action:vdfs.write_sidecar.v1");
/// Reads a byte range of a sidecar.
pub const VDFS_READ_SIDECAR: Op<SidecarReadInput, Piece> = Op::new("query:vdfs.read_sidecar.v1");
/// Lists the sidecars of an entry.
pub const VDFS_LIST_SIDECARS: Op<EntryInput, Sidecars> = Op::new("query:vdfs.list_sidecars.v1");
