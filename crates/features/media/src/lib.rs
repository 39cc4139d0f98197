//! Thumbnails and capture dates for pictures and videos.
//!
//! ```text
//!   operations ─> thumbnails ─> a sidecar, or the cache of the capsules ─┐
//!        └──────> timeline/, files ─> item: chooses a file's date        ├─> decoder ─> althing-models, on any member
//!   the leader:   dates/ ─> the facts of each capsule ───────────────────┘
//!
//!   companions, takeout: the files that belong to a photo, and are hidden with it
//!   cover: a folder's picture and counts
//!   discretion: which photos show without being asked for
//!   pair: which picture and video form a Live Photo
//! ```
//!
//! The node never parses pictures itself. Out of scope: tokens, HTTP, extensions and file formats.

pub mod api;
mod clutter;
mod companions;
mod cover;
mod dates;
mod decoder;
mod discretion;
mod files;
mod item;
mod media_file;
mod operations;
mod pair;
mod period;
mod takeout;
mod thumbnails;
mod timeline;

pub use althing_media_kinds::MediaKind;
pub use companions::CompanionNames;
pub use dates::{ExportedXmp, XMP_SUFFIXES, xmp_paths};
pub use period::Period;
pub use thumbnails::SIDECAR;

use althing_capsules::Capsules;
use althing_context::{Feature, NodeContext, RunningNode, Runs};
use althing_ocr::Runner;
use althing_operations::Operation;
use althing_vdfs::Tree;
use decoder::Decoder;
use std::sync::{Arc, Weak};

/// The per-node service for pictures and videos.
pub struct Media {
    node: NodeContext,
    capsules: Arc<Capsules>,
    tree: Arc<Tree>,
    decoder: Arc<Decoder>,
    thumbnails: thumbnails::Queue,
    timelines: timeline::Cache,
}

impl Media {
    /// Registers the peer service for requests from other members. A worker is started on first use.
    pub fn new(node: NodeContext, tree: &Arc<Tree>, runner: &Arc<Runner>) -> Arc<Self> {
        let media = Arc::new(Self {
            node,
            capsules: Arc::clone(&runner.capsules),
            tree: Arc::clone(tree),
            decoder: Decoder::start(runner),
            thumbnails: thumbnails::Queue::new(),
            timelines: timeline::Cache::new(),
        });
        media.capsules.attach_companion_finder(Arc::<Self>::downgrade(&media));
        media
    }
}

impl Feature for Media {
    fn name(&self) -> &'static str {
        "pictures and videos"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        operations::all(&self)
    }

    fn start(self: Arc<Self>, _: Weak<dyn RunningNode>) {
        self.node.work("making tiles", Runs::OnMembers, &self, thumbnails::Maker::new);
        self.node.work("reading dates", Runs::OnLeader, &self, dates::Reader::new);
    }
}
