//! Writes a single-page PDF from top to bottom. Lengths are in points.

use crate::scan::Scan;
use data_encoding::HEXLOWER;

const MARGIN: f32 = 16.0;
const FONT_SIZE: f32 = 9.5;
const ROW_HEIGHT: f32 = 13.5;
const COLUMN_WIDTH: f32 = 70.0;

/// One of the standard fonts of PDF, which need not be embedded.
#[derive(Clone, Copy)]
pub(crate) struct Font {
    /// Regular and bold.
    names: [&'static str; 2],
    /// The widths of a digit and of a comma, in ems. These two are enough to align amounts.
    digit: f32,
    comma: f32,
}

impl Font {
    pub(crate) const COURIER: Self =
        Self { names: ["Courier", "Courier-Bold"], digit: 0.6, comma: 0.6 };
    pub(crate) const HELVETICA: Self =
        Self { names: ["Helvetica", "Helvetica-Bold"], digit: 0.556, comma: 0.278 };
    pub(crate) const TIMES: Self =
        Self { names: ["Times-Roman", "Times-Bold"], digit: 0.5, comma: 0.25 };

    fn width(self, text: &str) -> f32 {
        let ems = text.chars().map(|c| if " .,:/'".contains(c) { self.comma } else { self.digit });
        ems.sum::<f32>() * FONT_SIZE
    }
}

#[derive(Clone)]
pub(crate) struct Page {
    width: f32,
    font: Font,
    /// The distance of the last row from the top.
    depth: f32,
    content: String,
    /// Each row's cells, kept for rendering the page as HTML.
    pub(crate) rows: Vec<Vec<String>>,
}

impl Page {
    pub(crate) fn new(width: f32, font: Font) -> Self {
        Self { width, font, depth: MARGIN, content: String::new(), rows: Vec::new() }
    }

    /// Adds a row with a left-aligned label and right-aligned columns.
    pub(crate) fn row(&mut self, label: &str, columns: &[String]) {
        self.row_in("Regular", label, columns);
    }

    pub(crate) fn bold_row(&mut self, label: &str, columns: &[String]) {
        self.row_in("Bold", label, columns);
    }

    fn row_in(&mut self, face: &str, label: &str, columns: &[String]) {
        self.rows.push([&[label.to_owned()], columns].concat());
        self.depth += ROW_HEIGHT;
        self.text(face, MARGIN, -self.depth, label);
        for (text, place) in columns.iter().zip((0..columns.len()).rev()) {
            let right = self.width - MARGIN - place as f32 * COLUMN_WIDTH;
            self.text(face, right - self.font.width(text), -self.depth, text);
        }
    }

    fn text(&mut self, face: &str, x: f32, y: f32, text: &str) {
        // WinAnsiEncoding is Latin-1 with a few more signs.
        let code = |c| if c == '€' { 0x80 } else { u8::try_from(c).unwrap_or(b'?') };
        let hex = text.chars().fold(String::new(), |hex, c| hex + &format!("{:02x}", code(c)));
        self.content += &format!("BT /{face} {FONT_SIZE} Tf {x:.1} {y:.1} Td <{hex}> Tj ET\n");
    }

    /// Draws a logo of large, slanted letters in a frame.
    pub(crate) fn logo(&mut self, letters: &str) {
        self.depth += 3.0 * ROW_HEIGHT;
        let y = -self.depth;
        self.content +=
            &format!("q 2.5 0 0.8 2.5 {MARGIN} {y:.1} cm 0 0 30 13 re S 1 0 0 1 3 3 cm\n");
        self.text("Bold", 0.0, 0.0, letters);
        self.content += "Q\n";
    }

    pub(crate) fn rule(&mut self) {
        self.depth += ROW_HEIGHT / 2.0;
        let y = -self.depth;
        let right = self.width - MARGIN;
        self.content += &format!("0.4 w {MARGIN} {y:.1} m {right} {y:.1} l S\n");
    }

    pub(crate) fn finish(self) -> Vec<u8> {
        self.finish_with("null".into())
    }

    /// The page as a scanner saves it: `scan`, with poor OCR output as invisible text.
    pub(crate) fn finish_scanned(self, scan: &Scan) -> Vec<u8> {
        let mut page = Self::new(self.width, self.font);
        let width = self.width;
        let height = self.depth + 2.0 * MARGIN;
        page.content = format!("q {width} 0 0 {height} 0 -{height} cm /Scan Do Q 3 Tr\n");
        for row in &self.rows {
            let misread =
                |text: &String| text.replace('8', "3").replace('6', "5").replace('B', "8");
            let cells: Vec<_> = row.iter().map(misread).collect();
            page.row(&cells[0], &cells[1..]);
        }
        page.depth = self.depth;
        let hex = HEXLOWER.encode(&scan.jpeg) + ">";
        page.finish_with(format!(
            "<< /Subtype /Image /Width {} /Height {} /ColorSpace /DeviceGray /BitsPerComponent 8 \
             /Filter [/ASCIIHexDecode /DCTDecode] /Length {} >>\nstream\n{hex}\nendstream",
            scan.width,
            scan.height,
            hex.len()
        ))
    }

    fn finish_with(self, picture: String) -> Vec<u8> {
        let width = self.width;
        let height = self.depth + 2.0 * MARGIN;
        let content = format!("1 0 0 1 0 {height} cm\n{}", self.content);
        let [regular, bold] = self.font.names.map(|name| {
            format!(
                "<< /Type /Font /Subtype /Type1 /BaseFont /{name} /Encoding /WinAnsiEncoding >>"
            )
        });
        file(&[
            "<< /Type /Catalog /Pages 2 0 R >>".into(),
            "<< /Type /Pages /Kids [3 0 R] /Count 1 >>".into(),
            format!(
                "<< /Type /Page /Parent 2 0 R /MediaBox [0 0 {width} {height}] /Contents 4 0 R \
                 /Resources << /Font << /Regular 5 0 R /Bold 6 0 R >> /XObject << /Scan 7 0 R >> >> >>"
            ),
            format!("<< /Length {} >>\nstream\n{content}\nendstream", content.len()),
            regular,
            bold,
            picture,
        ])
    }
}

/// Serialises the PDF objects, numbered from 1, and their xref table.
fn file(objects: &[String]) -> Vec<u8> {
    let size = objects.len() + 1;
    let mut body = "%PDF-1.4\n".to_owned();
    let mut table = format!("xref\n0 {size}\n0000000000 65535 f \n");
    for (object, number) in objects.iter().zip(1..) {
        table += &format!("{:010} 00000 n \n", body.len());
        body += &format!("{number} 0 obj\n{object}\nendobj\n");
    }
    let start = body.len();
    format!("{body}{table}trailer\n<< /Size {size} /Root 1 0 R >>\nstartxref\n{start}\n%%EOF\n")
        .into()
}
