//! Operations on the realm keys.

use super::{of_owner, with};
use crate::{Capsules, Concluded, access::write_need, api, keys::Secret, path::RESERVED};
use althing_operations::{Context, Nothing, Operation};
use althing_protocol::{Error, Hash, Result};
use althing_realm::Freshness;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

pub(super) fn operations(capsules: &Arc<Capsules>) -> Vec<Operation> {
    vec![
        Operation::local_action(
            api::KEYS_ROTATE,
            "Creates a new realm key that only the current members get. A realm without keys is not changed.",
            of_owner(),
            |input: &RotateInput| Ok(write_need(RESERVED, input.sign)),
            with(capsules, rotate),
        ),
        Operation::local_action(
            api::KEYS_EXPORT,
            "Returns the realm keys unencrypted. Anyone who has them can read the chunks of this realm.",
            of_owner(),
            |_: &Nothing| Ok(write_need(RESERVED, false)),
            with(capsules, export),
        ),
        Operation::local_action(
            api::KEYS_IMPORT,
            "Gives exported realm keys to the members, and rotates the keys.",
            of_owner(),
            |input: &ImportInput| Ok(write_need(RESERVED, input.sign)),
            with(capsules, import),
        )
        .example(json!({"export": {"realm": "ab".repeat(32), "keys": ["cd".repeat(32)]}})),
    ]
}

/// Options for key rotation.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RotateInput {
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

async fn rotate(
    capsules: Arc<Capsules>,
    context: Context,
    input: RotateInput,
) -> Result<Concluded> {
    let rotate = |this: &Capsules, view: &_| this.keyring.rotate(view, Vec::new());
    let change = capsules.inspect(Freshness::Linearizable, rotate).await?;
    capsules.conclude(&context, change.unwrap_or_default(), input.sign).await
}

/// The unencrypted realm keys.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Export {
    /// The id of the realm.
    pub realm: String,
    /// The keys in hexadecimal, the oldest first.
    pub keys: Vec<String>,
}

async fn export(capsules: Arc<Capsules>, _: Context, _: Nothing) -> Result<Export> {
    let (_, keys) = capsules.keyring.provide().await?;
    let keys = keys.all().iter().map(|key| Hash(*key.expose()).to_string()).collect();
    Ok(Export { realm: capsules.realm.id().to_string(), keys })
}

/// Keys to restore.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ImportInput {
    /// The output of `action:keys.export.v1`.
    pub export: Export,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

async fn import(
    capsules: Arc<Capsules>,
    context: Context,
    input: ImportInput,
) -> Result<Concluded> {
    let realm = capsules.realm.id();
    if input.export.realm.parse() != Ok(realm) {
        return Err(Error::invalid(format!(
            "keys: belong to another realm; import an export of realm {realm}"
        )));
    }
    // The parser's error would include the secret.
    let parse = |text: &String| text.parse().ok().map(|Hash(bytes)| Secret::new(bytes));
    let secrets: Option<Vec<_>> = input.export.keys.iter().map(parse).collect();
    let secrets = secrets.filter(|all| !all.is_empty()).ok_or_else(|| {
        Error::invalid("keys: expected keys of 64 hexadecimal digits; the export is damaged")
    })?;
    let rotate = |this: &Capsules, view: &_| this.keyring.rotate(view, secrets);
    let change = capsules.inspect(Freshness::Linearizable, rotate).await?.ok_or_else(|| {
        Error::conflict(
            "keys: the realm's current state has no files; restore a later snapshot first",
        )
    })?;
    capsules.conclude(&context, change, input.sign).await
}
