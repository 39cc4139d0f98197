//! Manual corrections. They have their own namespace, which the extension never writes.

use crate::{
    read::tax_fits,
    receipt::{self, Doubt, Field, Receipt, Subject},
    settings::currency_code,
};
use serde_json::{Map, Value};

/// The maximum number of invalid fields reported per correction.
const FAULTS_MAX: usize = 8;

/// Applies `correction` to the values read from `content`. An invalid field is ignored and flagged for review. Returns
/// the corrected fields.
pub(crate) fn apply(
    correction: &Map<String, Value>,
    content: &str,
    receipt: &mut Receipt,
) -> Vec<Subject> {
    let mut corrected = Vec::new();
    let fault = |(name, value): (&String, &Value)| {
        let fault = apply_field(name, value, receipt, &mut corrected).err()?;
        Some(format!("the correction of {}: {fault}", receipt::name(name)))
    };
    let mut faults: Vec<_> = correction.iter().filter_map(fault).collect();
    faults.truncate(FAULTS_MAX);
    if correction.get("content").is_some_and(|corrected| corrected != content) {
        faults.push("the file has changed since its correction; confirm or undo it".into());
    }
    receipt.needs_review.retain(|doubt| !corrected.contains(&doubt.field));
    if corrected.contains(&Subject::Total) {
        ask_for_the_rest(receipt);
        if !corrected.contains(&Subject::Tax) {
            check_tax(receipt);
        }
    }
    receipt.needs_review.extend(faults.iter().map(|fault| Doubt::new(Subject::Correction, fault)));
    corrected
}

/// Rechecks the tax, which was read against a different total.
fn check_tax(receipt: &mut Receipt) {
    if let (Some(tax), Some(total)) = (&receipt.tax, &receipt.total)
        && !tax_fits(tax.value, total.value)
    {
        let doubt = Doubt::new(Subject::Tax, "the tax does not fit the corrected total");
        receipt.needs_review.push(doubt.between([tax.value]));
    }
}

/// The user has entered the total of an unreadable file, so only the missing values still need review.
fn ask_for_the_rest(receipt: &mut Receipt) {
    let doubts = &mut receipt.needs_review;
    doubts.retain(|doubt| doubt.field != Subject::File);
    for (field, is_missing) in
        [(Subject::Date, receipt.date.is_none()), (Subject::Currency, receipt.currency.is_none())]
    {
        if is_missing && doubts.iter().all(|doubt| doubt.field != field) {
            doubts.push(Doubt::new(field, "the value is missing"));
        }
    }
}

fn apply_field(
    name: &str,
    value: &Value,
    receipt: &mut Receipt,
    corrected: &mut Vec<Subject>,
) -> Result<(), String> {
    fn typed<T>(value: T) -> Option<Field<T>> {
        Some(Field::given_by("a correction", value))
    }
    let text = || value.as_str().map(receipt::name).filter(|t| !t.is_empty()).ok_or("wants a text");
    match name {
        "merchant" => receipt.merchant = typed(text()?),
        "date" => receipt.date = typed(text()?.parse()?),
        "total" => receipt.total = typed(text()?.parse()?),
        "tax" => receipt.tax = typed(text()?.parse()?),
        "currency" => receipt.currency = typed(currency_code(&text()?)?),
        "category" => receipt.category = typed(text()?),
        "duplicate" | "ignore" if !value.is_boolean() => return Err("wants true or false".into()),
        "duplicate" | "ignore" | "content" => {}
        _ => return Err("a receipt has no such field; remove it".into()),
    }
    corrected.extend(serde_json::from_value::<Subject>(name.into()).ok());
    Ok(())
}
