//! Queries a model for a receipt's uncertain values. `read::proposal` validates the response.

use crate::{
    read::{Proposal, Scan, weigh},
    receipt::{Advice, Doubt, Receipt, Subject, name},
    settings::Settings,
};
use althing_sdk::extension::{Client, Kind, Result, ops};
use serde::Deserialize as _;
use serde_json::json;

/// The input limit of small models.
const TEXT_CHARS_MAX: usize = 8_000;
const ASKED: [Subject; 4] = [Subject::Merchant, Subject::Date, Subject::Total, Subject::Currency];
const PROMPT: &str = "The text is a receipt. Give the seller's name as merchant, the day of the \
    purchase as date (YYYY-MM-DD), the price of the whole purchase as total (digits and a decimal \
    point), and the ISO 4217 code as currency. If the text lacks a value, give an empty string.";

/// Merges the model's values into `receipt` if they pass the checks.
///
/// On error, `receipt` is unchanged and a retry may succeed. An unusable answer is not an error.
pub(crate) fn consult(
    client: &Client,
    settings: &Settings,
    scan: &Scan,
    receipt: &mut Receipt,
) -> Result<()> {
    let has_doubt = receipt.needs_review.iter().any(|doubt| ASKED.contains(&doubt.field));
    if !settings.asks_model || !has_doubt || scan.text.trim().is_empty() {
        return Ok(());
    }
    let text = json!({"type": "string"});
    let asked = client.send(&ops::ClassifyText {
        text: scan.text.chars().take(TEXT_CHARS_MAX).collect(),
        prompt: Some(PROMPT.into()),
        schema: Some(json!({
            "type": "object",
            "properties": {"merchant": text, "date": text, "total": text, "currency": text},
            "required": ASKED,
            "additionalProperties": false,
        })),
        ..Default::default()
    });
    let mut advice = Advice::default();
    let proposal = asked.and_then(|answer| {
        (advice.provider, advice.model) = (name(&answer.provider), name(&answer.model));
        Ok(Proposal::deserialize(answer.result)?)
    });
    match proposal {
        Ok(proposal) => weigh(&proposal, scan, settings, receipt, &mut advice),
        Err(error) if error.kind() == Kind::Invalid => {
            advice.refused.push(Doubt::new(Subject::File, error.message()));
        }
        Err(error) => return Err(error),
    }
    receipt.model = Some(advice);
    Ok(())
}
