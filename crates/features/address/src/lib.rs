//! A single address for the realm: its host name, the members that serve it, and their shared certificate authority
//! (CA).
//!
//! ```text
//!   /.althing/address                        names.rs       the owner's choice
//!   /.althing/nodes/address/members/ID       presence.rs    where each member listens
//!   /.althing/nodes/address/authority/N      authority.rs   the certificate that phones install, and its key, sealed
//!          │
//!          └─> Directory ──> the node's certificates and guard
//!                  │
//!                  ├───────> probe.rs whether other members reach this one
//!                  └───────> mdns/    answers for the name, and for those of apps (apps.rs)
//! ```
//!
//! Out of scope: listeners, tokens and the node's files.

mod address;
pub mod api;
mod apps;
mod authority;
pub mod certificates;
mod directory;
mod mdns;
mod names;
mod operations;
mod presence;
mod probe;
mod standing;

pub use address::{Address, Expiry, Listener, Location, OnChange};
pub use apps::app_label;
pub use authority::Authority;
pub use directory::{Directory, HTTPS_LABEL, Member};
pub use mdns::Discovery;
pub use names::Names;
pub use probe::{Reachability, peer_port::PeerPort};
pub use standing::{Silence, Standing};
