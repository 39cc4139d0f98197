//! Reads a policy file and uploads its `file://` images. Nodes never read local files referenced by a policy.

use super::{Proposal, rule};
use crate::{commands::capsule::upload, context::Remote, values::Source};
use althing_capsules::{api::PolicySetInput, path::IMAGES};
use althing_operations::edit::Patch;
use althing_protocol::{Kind, Result, prefix::escape};
use althing_transforms::{Policy, Transform, limits::IMAGE_BYTES_MAX};
use std::{collections::BTreeMap, path::Path};

const POLICY_BYTES_MAX: usize = 4 << 20;

/// A policy file. Only its `fields` count; the others have their defaults in `policy`.
pub(super) struct Written {
    pub(super) policy: Policy,
    pub(super) fields: Vec<&'static str>,
}

impl Proposal {
    pub(super) fn read(&self) -> Result<Written> {
        let source = Source::file_or_stdin(&self.file);
        let text = source.read_text(POLICY_BYTES_MAX)?;
        let policy = Policy::parse(&text).map_err(|error| error.at(source.name()))?;
        Ok(Written { policy, fields: Policy::fields_in(&text) })
    }

    /// Uploads the images of `policy`, and returns the input for setting or testing it.
    pub(super) async fn upload(
        &self,
        remote: &Remote,
        written: &Written,
    ) -> Result<PolicySetInput> {
        let Written { policy, fields } = written;
        // Read all files first, so that a missing one does not leave orphaned uploads on the node.
        let mut modules = BTreeMap::new();
        for transform in &policy.transform {
            let module = self.module(remote, transform).await?;
            modules.extend(module.map(|module| (&transform.image, module)));
        }
        let mut uploads = BTreeMap::new();
        for (image, module) in modules {
            uploads.insert(image.clone(), upload(&remote.client, IMAGES, module).await?.name);
        }
        Ok(PolicySetInput {
            prefix: escape(&self.prefix),
            policy: Patch::part_of(policy, fields.iter().copied()),
            replace: self.replace,
            uploads,
            sign: remote.signs(),
            ..PolicySetInput::default()
        })
    }

    /// Reads the module for `transform`. Returns `None` if the node can resolve it without an upload.
    async fn module(&self, remote: &Remote, transform: &Transform) -> Result<Option<Vec<u8>>> {
        let Some(file) = transform.image.strip_prefix("file://") else { return Ok(None) };
        let path = Path::new(&self.file).with_file_name("").join(file);
        let error = match Source::File(path.display().to_string()).read(IMAGE_BYTES_MAX as usize) {
            Ok(module) => return Ok(Some(module)),
            Err(error) => error,
        };
        let remedy = match error.kind {
            Kind::NotFound if self.is_pinned(remote, transform).await? => return Ok(None),
            Kind::NotFound => "; `althing packages build NAME` makes a shipped transform",
            _ => "",
        };
        let message = format!("transform {}: {}{remedy}", transform.name, error.message);
        Err(error.reworded(message))
    }

    /// Whether the policy that applies at the prefix already pins a module with the same hash as `transform`.
    async fn is_pinned(&self, remote: &Remote, transform: &Transform) -> Result<bool> {
        let now = rule(remote, &self.prefix).await?;
        let is_same =
            |pinned: &Transform| pinned.verification.sha256 == transform.verification.sha256;
        Ok(now.policy.transform.iter().any(is_same))
    }
}
