//! Files an email: creates an entry, then attaches the email and a model's analysis of its PDF.

use althing_sdk::extension::*;

pub(crate) fn file(mail: Vec<u8>, client: &Client) -> Result<Uuid> {
    let scan = client.ocr(&extract_pdf(&mail)?, OcrOptions::default())?;
    let values = client.classify_text(&scan.text, "Give the total as JSON.")?;
    let input = CreateEntryInput { name: "A mail", path: "/receipts/mail.eml", entry_type: "Mail" };
    let id = client.create_entry(input)?;
    for (name, bytes) in [("email.json", mail), ("receipt.json", values.to_string().into())] {
        client.write_sidecar(id, name, &bytes)?;
    }
    Ok(id)
}
