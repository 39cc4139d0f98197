//! The first step of an install: stores a package without running it.

use super::{Edit, NameInput, Owner};
use crate::{
    Extension, Extensions, Manifest, Parts, api,
    application::contract::{self, ContractPart},
    fence,
    http::visitors,
    limits::EXTENSIONS_MAX,
    permit,
    record::{FOLDER, Record, Version},
    schedule::ZonedSchedule,
    signer::{self, Signer},
};
use althing_capsules::{Capsules, Upload, collect};
use althing_operations::{Freshness, Nothing, Operation, text};
use althing_protocol::{Error, Hash, ImageClaim, Result, limits::IMAGE_BYTES_MAX, v1};
use althing_realm::{View, blocking};
use data_encoding::HEXLOWER_PERMISSIVE;
use futures::FutureExt;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

pub(super) fn operations(extensions: &Arc<Extensions>) -> Vec<Operation> {
    vec![
        extensions.action(
            api::EXTENSION_STAGE,
            "Validates and stores a package, to be activated with action:extension.activate.v1.",
            json!({"manifest": {"name": "notes"}, "upload": {"name": "first", "size": 1024}}),
            stage,
        ),
        extensions.action(
            api::EXTENSION_DISCARD,
            "Deletes the staged version of an extension.",
            json!({"name": "notes"}),
            discard,
        ),
    ]
}

/// A package.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StageInput {
    /// The manifest.
    pub manifest: Manifest,
    /// The component, as an upload for the path `/.althing/extensions`.
    pub upload: Upload,
    /// The output of `althing sign`.
    pub signature: Option<Signature>,
}

/// A publisher's signature of name, component and version.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Signature {
    /// The publisher's public key, in hexadecimal.
    pub publisher: String,
    /// The signature, in hexadecimal.
    pub signature: String,
}

impl Signature {
    /// The publisher, if the signature is valid.
    fn verify(&self, manifest: &Manifest, image: &Hash) -> Result<String> {
        let publisher = text::public_key("publisher", &self.publisher)?.0.to_vec();
        let signature = HEXLOWER_PERMISSIVE.decode(self.signature.as_bytes());
        let signature = signature.map_err(|_| {
            Error::invalid("signature: is not hexadecimal; sign the component again")
        })?;
        let claim = ImageClaim { program: &manifest.name, image, version: &manifest.version };
        Ok(claim.verify(&v1::ImageSignature { publisher, signature })?.to_string())
    }
}

async fn stage(Owner { extensions, context }: Owner, input: StageInput) -> Result<Extension> {
    let (capsules, StageInput { manifest, upload, signature }) = (&extensions.capsules, input);
    let received = capsules.uploaded(&context, FOLDER, &upload).await?;
    manifest.check()?;
    // The previous release could not read the record.
    if manifest.contract.is_some() || manifest.http.as_ref().is_some_and(|it| it.uploads) {
        extensions.realm().check_upgraded("an app with a contract or with uploads")?;
    }
    check_visitors(&extensions, &manifest).await?;
    let schedules = manifest.schedules.clone().into_iter();
    let schedules = blocking(move || schedules.map(ZonedSchedule::resolve).collect()).await?;
    let turn = extensions.turn_to_compile().await?;
    let mut bytes =
        collect("component", capsules.received_bytes(&received), IMAGE_BYTES_MAX).await?;
    let (image, parts, bytes) =
        blocking(move || Ok((Hash::of(&bytes), Parts::detach(&mut bytes)?, bytes))).await?;
    let tasks = Vec::from_iter(parts.tasks.into_keys());
    let asked = permit::resolve(&manifest, &tasks, extensions.running_node()?.registry())?;
    if manifest.http.is_some() {
        let mut permits = asked.iter().flat_map(|request| &request.permits);
        let checked = permits.try_for_each(|permit| fence::check_app(&permit.need()));
        checked.map_err(|error| Error::invalid(error.message).at("manifest"))?;
    }
    let publisher = signature.map(|signature| signature.verify(&manifest, &image)).transpose()?;
    let (compiled, _) = extensions.compile(turn, &manifest, bytes).await?;
    let contract = prepare_contract(&extensions, &manifest, parts.contract).boxed().await?;

    let name = manifest.name.clone();
    let old = extensions.inspect(Freshness::Linearizable, &name, old_or_new).await?;
    let version = Version {
        manifest,
        image: image.to_string(),
        publisher,
        asked,
        schedules,
        only_serves: compiled.only_serves(),
        has_storage: compiled.has_storage(),
        contract,
        tasks,
    };
    let component = capsules.keep(&received, &version.component_path())?;
    let edit = Edit { extensions: Arc::clone(&extensions), context, name, old };
    if version.is_app() {
        edit.reserve_packages().await?;
    }
    let record = Record { staged: Some(version), ..edit.old.clone() };
    capsules.commit(&edit.context, record.replacing(&edit.old, &edit.name).and(component)).await?;
    edit.show().await
}

/// Compiles an application's contract, so that its faults show before the owner is asked.
async fn prepare_contract(
    extensions: &Extensions,
    manifest: &Manifest,
    image: Vec<u8>,
) -> Result<Option<ContractPart>> {
    if manifest.contract.is_none() {
        let is_plain = image.is_empty();
        let error =
            Error::invalid("manifest: lacks [contract], but the package has one; add that line");
        return if is_plain { Ok(None) } else { Err(error) };
    }
    let (part, image) = blocking(move || Ok((ContractPart::of(&image)?, image))).await?;
    contract::prepare(extensions.realm(), image).await?;
    Ok(Some(part))
}

/// Fails if the manifest lists a key that activation would not give a grant.
async fn check_visitors(extensions: &Extensions, manifest: &Manifest) -> Result<()> {
    let Some(http) = &manifest.http else { return Ok(()) };
    // The token may have just been created on another member.
    extensions.realm().view(Freshness::Linearizable).await?;
    let (table, now_us) = extensions.realm().grants()?;
    match http.visitors.iter().find(|it| visitors::expiry_us(&table, it, now_us).is_none()) {
        Some(subject) => Err(Error::invalid(format!(
            "manifest: http.visitors: {subject} is not a person's valid token; remove it, or name a role"
        ))),
        None => Ok(()),
    }
}

fn old_or_new(capsules: &Capsules, view: &View, name: &str) -> Result<Record> {
    if let Some(old) = Record::get(view, name)? {
        return Ok(old);
    }
    if Record::names(view)?.len() >= EXTENSIONS_MAX {
        return Err(Error::conflict(format!(
            "extensions: the realm has {EXTENSIONS_MAX}, which is the limit; remove one"
        )));
    }
    // Reject unrelated keys that hold the role: a rotation would treat them as old keys and move their grants.
    let signer = Signer::of(capsules, view, name)?;
    match signer.holders().iter().find(|key| !signer.is_own(key)) {
        Some(key) => Err(Error::conflict(format!(
            "extension {name}: the role {} is already assigned to key {key}; remove the role, or choose another name",
            signer::role(name)
        ))),
        None => Ok(Record::default()),
    }
}

async fn discard(owner: Owner, NameInput { name }: NameInput) -> Result<Nothing> {
    let edit = owner.edit(&name).await?;
    if edit.old.active.is_none() {
        edit.retire().await?;
    }
    edit.write(&Record { staged: None, ..edit.old.clone() }).await.map(|()| Nothing {})
}
