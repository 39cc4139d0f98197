//! PDFs and pictures of one small receipt.

use hayro::{
    PixmapSettings, RenderCache, hayro_syntax::Pdf, vello_cpu::color::palette::css::TRANSPARENT,
};
use image::{DynamicImage, ImageFormat, RgbaImage};
use std::{io::Cursor, ops::RangeInclusive};

pub(crate) const TEXT: &str = "Bäckerei Sonne\nRoggenbrot 3,40\nSUMME 5,85";
/// The amounts come first, so the rows can only be reconstructed from positions.
pub(crate) const RECEIPT: &str = r"BT /F 10 Tf 110 60 Td (5,85) Tj 0 15 Td (3,40) Tj
    -90 15 Td (B\344ckerei Sonne) Tj 0 -15 Td (Roggenbrot) Tj 0 -15 Td (SUMME) Tj ET";

/// A PDF builder. Fields named after a PDF dictionary add entries to it.
#[derive(Default)]
pub(crate) struct Sample {
    /// The content stream of each page.
    pub(crate) pages: Vec<String>,
    /// Extra PDF objects, numbered from 4.
    pub(crate) objects: Vec<String>,
    pub(crate) height: Option<u32>,
    pub(crate) catalog: String,
    pub(crate) font: &'static str,
    pub(crate) resources: &'static str,
    pub(crate) trailer: String,
}

pub(crate) fn stream(entries: &str, data: &str) -> String {
    format!("<< {entries} /Length {} >>\nstream\n{data}\nendstream", data.len())
}

/// Builds a character map from `codes` to characters starting at `first`. Other codes map to Latin-1.
fn character_map(codes: RangeInclusive<u8>, first: u16) -> String {
    let (low, high) = codes.into_inner();
    let before = low - 1;
    let after = high + 1;
    let map = format!(
        "begincmap 1 begincodespacerange <00> <ff> endcodespacerange 3 beginbfrange \
         <20> <{before:02x}> <0020> <{low:02x}> <{high:02x}> <{first:04x}> \
         <{after:02x}> <ff> <{after:04x}> endbfrange endcmap"
    );
    stream("", &map)
}

impl Sample {
    pub(crate) fn of(content: &str) -> Self {
        Self { pages: vec![stream("", content)], ..Self::default() }
    }

    /// The receipt, rotated counterclockwise around the centre of its page.
    pub(crate) fn turned(degrees: f64) -> Self {
        let (sin, cos) = degrees.to_radians().sin_cos();
        let turn = format!("{cos:.4} {sin:.4} {:.4} {cos:.4} 75 75 cm 1 0 0 1 -75 -75 cm", -sin);
        Self::of(&format!("{turn} {RECEIPT}"))
    }

    /// Builds the receipt with a text layer that maps ASCII to characters starting at `first`.
    pub(crate) fn scrambled(first: u16) -> Self {
        let objects = vec![character_map(b'!'..=b'~', first)];
        Self { font: "/ToUnicode 4 0 R", objects, ..Self::of(RECEIPT) }
    }

    pub(crate) fn pdf(self) -> Vec<u8> {
        let Self { pages, objects, height, catalog, font, resources, trailer } = self;
        let mut all = vec![
            format!("<< /Type /Catalog /Pages 2 0 R {catalog} >>"),
            String::new(),
            format!("<< /Subtype /Type1 /BaseFont /Helvetica /Encoding /WinAnsiEncoding {font} >>"),
        ];
        all.extend(objects);
        let count = pages.len();
        let height = height.unwrap_or(150);
        let mut kids = String::new();
        for content in pages {
            all.push(content);
            all.push(format!(
                "<< /Type /Page /Parent 2 0 R /MediaBox [0 0 150 {height}] /Contents {} 0 R \
                 /Resources << /Font << /F 3 0 R >> {resources} >> >>",
                all.len()
            ));
            kids += &format!("{} 0 R ", all.len());
        }
        all[1] = format!("<< /Type /Pages /Count {count} /Kids [{kids}] >>");
        let mut body = "%PDF-1.7\n".to_owned();
        let mut table = "0000000000 65535 f \n".to_owned();
        for (object, number) in all.iter().zip(1..) {
            table += &format!("{:010} 00000 n \n", body.len());
            body += &format!("{number} 0 obj\n{object}\nendobj\n");
        }
        let size = all.len() + 1;
        let start = body.len();
        let trailer = format!("trailer\n<< /Size {size} /Root 1 0 R {trailer} >>");
        format!("{body}xref\n0 {size}\n{table}{trailer}\nstartxref\n{start}\n%%EOF\n").into()
    }

    /// Renders the first page at 144 dpi. The background is white for JPEG and transparent black otherwise.
    pub(crate) fn picture(self, format: ImageFormat) -> Vec<u8> {
        let pdf = Pdf::new(self.pdf()).unwrap();
        let settings = PixmapSettings { x_scale: 2.0, y_scale: 2.0, bg_color: TRANSPARENT };
        let page = &pdf.pages()[0];
        let cache = RenderCache::new();
        let drawn =
            hayro::render(page, &cache, &Default::default(), &Default::default(), &settings);
        let bytes = drawn.data_as_u8_slice().to_vec();
        let mut pixels =
            RgbaImage::from_raw(drawn.width().into(), drawn.height().into(), bytes).unwrap();
        if format == ImageFormat::Jpeg {
            pixels.pixels_mut().for_each(|pixel| pixel.0 = [255 - pixel[3]; 4]);
        }
        let mut file = Cursor::new(Vec::new());
        DynamicImage::from(pixels).write_to(&mut file, format).unwrap();
        file.into_inner()
    }
}

/// A PDF with a scan of the receipt, and a caption as its only text.
pub(crate) fn scan() -> Vec<u8> {
    scan_in(&format!("{PICTURE} BT /F 10 Tf 20 20 Td (Scanned) Tj ET"))
}

/// Draws the scan over the whole page.
pub(crate) const PICTURE: &str = "q 150 0 0 150 0 0 cm /I Do Q";

/// Builds a PDF from `content`, which can draw the scan and make text transparent with `/Clear gs`.
pub(crate) fn scan_in(content: &str) -> Vec<u8> {
    scanned(content).pdf()
}

/// A scan whose hidden text has Thai letters in place of `letters`.
pub(crate) fn scan_with_thai_for(letters: RangeInclusive<u8>) -> Vec<u8> {
    let mut sample = scanned(&format!("{PICTURE} 3 Tr {RECEIPT}"));
    sample.objects.push(character_map(letters, 0x0e01));
    Sample { font: "/ToUnicode 5 0 R", ..sample }.pdf()
}

fn scanned(content: &str) -> Sample {
    let jpeg = data_encoding::HEXUPPER.encode(&Sample::of(RECEIPT).picture(ImageFormat::Jpeg));
    let entries = "/Subtype /Image /Width 300 /Height 300 /ColorSpace /DeviceRGB \
                   /BitsPerComponent 8 /Filter [/ASCIIHexDecode /DCTDecode]";
    let resources = "/XObject << /I 4 0 R >> /ExtGState << /Clear << /ca 0 >> >>";
    let objects = vec![stream(entries, &format!("{jpeg}>"))];
    Sample { objects, resources, ..Sample::of(content) }
}
