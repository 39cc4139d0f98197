//! Finds the image of a placement program, and runs it.

use super::{Decision, Decisions, Facts, Labels, NodeFacts, Scheme};
use crate::Stripe;
use althing_protocol::{Error, Hash, Result, v1::image_info::Kind};
use althing_realm::View;
use althing_sandbox::{Image, placement as guest};
use althing_transforms::{Compression, Encryption};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

/// Fetches are rate-limited, because each one asks all members and is logged if it fails.
const FETCH_EVERY: Duration = Duration::from_secs(10);

impl Decisions {
    /// Looks up the active image of placement program `program`. Blocks.
    pub(crate) fn placement_image(&self, view: &View, program: &str) -> Result<Hash> {
        let about = |fault: &str| format!("program {program}: {fault}");
        let Some(info) = self.records.realm.program(view, program)? else {
            return Err(Error::not_found(about(
                "is not in this realm; `althing deploy` adds it, or install the bundled one with \
                 `althing packages install placement`",
            )));
        };
        match info.active {
            None => Err(Error::not_found(about("is staged but not active; activate it"))),
            Some(active) if active.kind() != Kind::Placement => Err(Error::invalid(about(
                "is not a placement program; `althing new placement NAME` makes one",
            ))),
            Some(_) if info.disabled.is_some() => {
                Err(Error::conflict(about(&format!("is disabled; run `althing enable {program}`"))))
            }
            Some(active) => Hash::try_from(active.image.as_slice()),
        }
    }

    /// Loads the compiled placement program `hash`. Starts fetching the image if it is missing locally. Blocks.
    pub(crate) fn placement_program(&self, hash: &Hash) -> Result<Arc<Image>> {
        let missing = || {
            Error::not_found(format!("image {hash} is not on member {}", self.records.realm.me()))
        };
        let asked = *self.fetched.lock();
        if asked.is_some_and(|(last, at)| last == *hash && at.elapsed() < FETCH_EVERY)
            && matches!(self.records.realm.blobs().size(hash), Ok(None))
        {
            return Err(missing());
        }
        let image = self.records.realm.image(hash).map_err(|error| match error.kind {
            althing_protocol::Kind::NotFound => {
                *self.fetched.lock() = Some((*hash, Instant::now()));
                missing()
            }
            _ => error,
        })?;
        if image.kind() != althing_sandbox::Kind::Placement {
            return Err(Error::invalid(format!(
                "image {hash}: is not a placement program; `althing new placement NAME` makes one"
            )));
        }
        Ok(image)
    }

    /// Runs the image on `facts`. The inner error is a deterministic program failure; the outer one is local to this
    /// node. Blocks.
    pub(crate) fn ask_image(&self, hash: &Hash, facts: &Facts) -> Result<Result<Decision>> {
        let image = self.placement_program(hash)?;
        let facts = lower(facts);
        let answer = self.records.realm.run_guest(move |_| {
            image.decide(&facts).map_err(|halt| Error::unavailable(halt.to_string()))
        })?;
        Ok(answer.map(lift))
    }
}

fn lower(Facts { capsule, nodes, args }: &Facts) -> guest::Facts {
    let label = |(name, value): (&String, &String)| guest::Label {
        name: name.clone(),
        value: value.clone(),
    };
    let labels = |labels: &Labels| labels.iter().map(label).collect::<Vec<_>>();
    let node = |node: &NodeFacts| guest::Node {
        id: node.id,
        labels: labels(&node.labels),
        free_bytes: node.free_bytes,
        is_absent: node.is_absent,
    };
    guest::Facts {
        capsule: guest::Capsule {
            path: capsule.path.clone(),
            size: capsule.size,
            content_type: capsule.content_type.clone(),
            labels: labels(&capsule.labels),
            reads_a_day: capsule.reads_a_day,
        },
        nodes: nodes.iter().map(node).collect(),
        args: labels(args),
    }
}

fn lift(decision: guest::Decision) -> Decision {
    let pair = |guest::Label { name, value }| (name, value);
    Decision {
        scheme: match decision.scheme {
            guest::Scheme::Replicate(copies) => Scheme::Replicate(copies),
            guest::Scheme::Erasure(guest::Stripe { data, parity }) => {
                Scheme::Erasure(Stripe { data, parity })
            }
        },
        require: decision.require.into_iter().map(pair).collect(),
        avoid: decision.avoid.into_iter().map(pair).collect(),
        spread_by: decision.spread_by,
        compression: decision.compression.map(|compression| match compression {
            guest::Compression::None => Compression::None,
            guest::Compression::Zstd => Compression::Zstd,
            guest::Compression::Lz4 => Compression::Lz4,
        }),
        encryption: decision.encryption.map(|encryption| match encryption {
            guest::Encryption::None => Encryption::None,
            guest::Encryption::Aes => Encryption::Aes256Gcm,
            guest::Encryption::Chacha => Encryption::ChaCha20Poly1305,
        }),
    }
}
