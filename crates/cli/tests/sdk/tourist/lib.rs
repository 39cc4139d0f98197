//! A test extension that exercises the SDK. A write under `/orders` selects the test, which panics on failure.

pub(crate) mod filing;
pub(crate) mod tour;

use althing_sdk::{extension, extension::*, info};

pub(crate) struct Tourist {
    orders: u32,
}

impl Extension for Tourist {
    fn init(_: &Client) -> Result<Self> {
        Ok(Self { orders: 0 })
    }

    fn on_event(&mut self, client: &Client, event: Event) -> Result<Progress> {
        let Event::Entry(Change { path, kind, .. }) = event else { return Ok(Progress::Done) };
        match path.as_str() {
            "/orders/tour" => tour::run(client).unwrap(),
            "/orders/ocr" => read_a_pdf_beyond_the_payload(client),
            "/orders/flood" => call_beyond_the_rate(client),
            "/orders/panic" => panic!("as ordered"),
            mail if mail.ends_with(".eml") => {
                _ = filing::file(client.read_capsule(mail)?, client).unwrap()
            }
            _ => {}
        }
        self.orders += 1;
        info!("done: {kind:?} {path}");
        Ok(Progress::Done)
    }

    fn cleanup(self, _: &Client) {
        info!("cleaned up after {} orders", self.orders);
    }
}

extension!(Tourist);

fn read_a_pdf_beyond_the_payload(client: &Client) {
    let text = "The parcel arrives on Monday morning";
    assert_eq!(client.ocr(pdf(text).as_bytes(), OcrOptions::default()).unwrap().text, text);
}

/// Builds a one-line PDF, padded to exceed this extension's payload and reply limits.
pub(crate) fn pdf(text: &str) -> String {
    let stream = format!("{} BT /F 12 Tf 20 50 Td ({text}) Tj ET", " ".repeat(10_000));
    format!(
        "%PDF-1.4\n1 0 obj <</Type/Catalog/Pages 2 0 R>> endobj\n\
         2 0 obj <</Type/Pages/Kids[3 0 R]/Count 1>> endobj\n\
         3 0 obj <</Type/Page/Parent 2 0 R/MediaBox[0 0 300 100]/Contents 4 0 R\
         /Resources<</Font<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>>>>>>> endobj\n\
         4 0 obj <</Length {}>> stream\n{stream}\nendstream endobj\ntrailer <</Root 1 0 R>>\n%%EOF",
        stream.len()
    )
}

/// Exceeds the rate limit by 200 calls, which takes two seconds at the default rate.
fn call_beyond_the_rate(client: &Client) {
    let begun_us = client.now_us();
    for _ in 0..client.config().limits.calls_per_minute + 200 {
        let answer = client.call::<_, ()>(ops::GetEntry::NAME, &0);
        assert_eq!(answer.unwrap_err().kind(), Kind::Invalid);
    }
    assert!(client.now_us() - begun_us > 1_000_000);
}
