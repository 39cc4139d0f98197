//! Wraps a receipt in an email, as a PDF attachment or an HTML body.

use crate::{pdf::Page, purchase::Purchase};
use data_encoding::{BASE64, BASE64_MIME};

const MONTHS: [&str; 4] = ["Jan", "Feb", "Mar", "Apr"];

/// `id` must be unique among all samples.
pub(crate) fn of(purchase: &Purchase, page: Page, id: &str, is_attached: bool) -> Vec<u8> {
    let labels = &purchase.locale.labels;
    let word = |text: &str| format!("=?utf-8?b?{}?=", BASE64.encode(text.as_bytes()));
    let date = purchase.date(&format!("DD {} YYYY", MONTHS[purchase.month - 1]));
    let head = format!(
        "From: {} <till@shop.example>\r\nTo: you@home.example\r\nSubject: {}\r\n\
         Date: {date} 18:00:00 +0000\r\nMessage-ID: <{id}@shop.example>\r\nMIME-Version: 1.0\r\n",
        word(&purchase.merchant),
        word(&format!("{} {id}", labels.invoice)),
    );
    let (kind, page) = if is_attached {
        let disposition = "Content-Disposition: attachment; filename=receipt.pdf";
        ("mixed", part(&format!("application/pdf\r\n{disposition}"), &page.finish()))
    } else {
        ("alternative", part("text/html; charset=utf-8", html(&page).as_bytes()))
    };
    let note = part("text/plain; charset=utf-8", labels.thanks.as_bytes());
    format!("{head}Content-Type: multipart/{kind}; boundary=part\r\n\r\n{note}{page}--part--\r\n")
        .into()
}

fn part(content_type: &str, bytes: &[u8]) -> String {
    let body = BASE64_MIME.encode(bytes);
    format!(
        "--part\r\nContent-Type: {content_type}\r\nContent-Transfer-Encoding: base64\r\n\r\n{body}"
    )
}

fn html(page: &Page) -> String {
    let mut html = "<html><style>td + td { text-align: right }</style><table>\n".to_owned();
    for row in &page.rows {
        let cells: Vec<_> = row.iter().map(|cell| cell.replace('&', "&amp;")).collect();
        html += &format!("<tr><td>{}</td></tr>\n", cells.join("</td><td>"));
    }
    html + "</table></html>\n"
}
