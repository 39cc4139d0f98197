//! Makes the first recovery key in two steps, so that backups are never encrypted to words that nobody has seen.

use crate::{Backups, api};
use althing_operations::{Context, Nothing, Operation, RequiredGrant, text, with};
use althing_protocol::{Error, Result, SYS, SecretKey, sys};
use althing_realm::{Freshness, blocking_with};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A recovery key that is not valid yet.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct RecoveryDraft {
    /// The 24 words to write down. No node stores them.
    pub words: Vec<String>,
    /// The public key for action:recovery.adopt.v1.
    pub key: String,
}

/// The key whose words are written down.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RecoveryInput {
    /// The public key, in hexadecimal.
    pub key: String,
}

pub(crate) fn all(backups: &Arc<Backups>) -> Vec<Operation> {
    vec![
        Operation::needing(
            api::RECOVERY_DRAFT,
            "Makes the words of a recovery key. They become valid once action:recovery.adopt.v1 has their key.",
            RequiredGrant::new(SYS, "grant"),
            with(backups, |_, _, _: Nothing| async { draft() }),
        ),
        Operation::needing(
            api::RECOVERY_ADOPT,
            "Makes a key the recovery key of a realm that has none. That key may do everything.",
            RequiredGrant::new(SYS, "grant"),
            with(backups, adopt),
        ),
    ]
}

fn draft() -> Result<RecoveryDraft> {
    let key = SecretKey::from_seed(&rand::random());
    let words = super::words(&key)?.into_iter().map(str::to_owned).collect();
    Ok(RecoveryDraft { words, key: key.public().to_string() })
}

async fn adopt(backups: Arc<Backups>, context: Context, input: RecoveryInput) -> Result<Nothing> {
    let key = text::public_key("key", &input.key)?;
    let realm = &backups.node.realm;
    let view = realm.view(Freshness::Linearizable).await?;
    let present = blocking_with(realm, move |realm| realm.grant_list(&view)).await?;
    match super::among(&present) {
        Some(known) if known == key => {}
        Some(_) => {
            return Err(Error::conflict(
                "recovery key: the realm has one already, so throw these words away; `althing key recovery --replace` \
                 replaces it",
            ));
        }
        None => {
            context
                .submit_each(super::grants(&key, &present).iter().map(sys::grant).collect())
                .await?;
        }
    }
    Ok(Nothing {})
}
