//! Operations on the Unicode spelling of names.

use super::with;
use crate::{Capsules, api, need, path::rooted, records::Records, spelling::Twin};
use althing_operations::{Among, Context, Nothing, Operation};
use althing_protocol::Result;
use althing_realm::access::{ReadCheck, Visible};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

pub(super) fn operations(capsules: &Arc<Capsules>) -> Vec<Operation> {
    vec![
        Operation::needing(
            api::SPELLING_RESOLVE,
            "Returns the Unicode spelling that a new grant for a path must use.",
            need("grants", ""),
            with(capsules, resolve),
        )
        .example(json!({"path": "/photos/Büro"})),
        Operation::needing(
            api::SPELLING_TWINS,
            "Lists the files and folders whose names exist in two Unicode forms.",
            need("list", "/"),
            with(capsules, twins),
        )
        .example(json!({})),
    ]
}

/// The path to look up.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SpellingInput {
    /// A path in any Unicode form. It need not exist.
    pub path: String,
}

/// How the realm spells a path.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Spelling {
    /// The path, with each known name in its stored form.
    pub path: String,
    /// Other spellings of the path that are in use too.
    pub twins: Vec<String>,
}

async fn resolve(
    capsules: Arc<Capsules>,
    context: Context,
    input: SpellingInput,
) -> Result<Spelling> {
    capsules.spelling_for_grant(&context, &input.path).await
}

impl Capsules {
    /// Returns the spellings that a new grant for `path` must cover.
    pub async fn spelling_for_grant(
        self: &Arc<Self>,
        context: &Context,
        path: &str,
    ) -> Result<Spelling> {
        // A grant for a deleted folder must cover its trash, unless the name is in use again.
        let path = self.resolve_among(context, &rooted(path), Among::History).await?;
        let path = self.resolve(context, &path).await?;
        let twins = self.twins_of(context, path.clone()).await?;
        Ok(Spelling { path, twins })
    }
}

/// The names that exist in two Unicode forms.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Twins {
    /// The twins that the caller may list.
    pub twins: Visible<Twin>,
    /// Whether other people's private folders have more.
    pub has_hidden: bool,
}

async fn twins(capsules: Arc<Capsules>, context: Context, _: Nothing) -> Result<Twins> {
    capsules.records.catch_up(context.read).await?;
    let all = capsules.records.inspect(context.read, Records::twins).await?;
    let count = all.len();
    let check = ReadCheck::of_list(&capsules.realm, &context, "/")?;
    let twins = check.filter(all, |twin| twin.path.clone());
    Ok(Twins { has_hidden: twins.len() < count, twins })
}
