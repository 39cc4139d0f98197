//! Resizes images of every format and checks the decoded output.

#![allow(clippy::unwrap_used)]

use althing_sdk::{Result, transform::testing};
use image::{
    ColorType, DynamicImage, ExtendedColorType, GenericImageView as _, GrayImage,
    ImageDecoder as _, ImageEncoder, ImageFormat, Luma, Rgb, RgbImage, Rgba, RgbaImage,
    codecs::{
        jpeg::{JpegDecoder, JpegEncoder},
        png::PngEncoder,
        webp::WebPEncoder,
    },
    metadata::Orientation,
};
use resize::Resize;
use std::io::Cursor;

const RED: [u8; 3] = [255, 0, 0];
const GREEN: [u8; 3] = [0, 255, 0];
const BLUE: [u8; 3] = [0, 0, 255];
const GREY: [u8; 3] = [128, 128, 128];

fn run(args: &[(&str, &str)], file: &[u8]) -> Result<Vec<u8>> {
    testing::run::<Resize>(args, file, 1000)
}

/// Pads the file, so that the result may be larger than the simple test image.
fn padded(file: &[u8]) -> Vec<u8> {
    [file, &[0; 20_000]].concat()
}

fn has(file: &[u8], text: &str) -> bool {
    file.windows(text.len()).any(|bytes| bytes == text.as_bytes())
}

/// Resizes `file` to fit a box, and decodes the result.
fn resized(width: &str, height: &str, file: &[u8]) -> DynamicImage {
    let output = run(&[("width", width), ("height", height)], &padded(file)).unwrap();
    assert_eq!(image::guess_format(&output).unwrap(), image::guess_format(file).unwrap());
    image::load_from_memory(&output).unwrap()
}

fn file(image: impl Into<DynamicImage>, format: ImageFormat) -> Vec<u8> {
    let mut file = Cursor::new(Vec::new());
    image.into().write_to(&mut file, format).unwrap();
    file.into_inner()
}

/// Creates an image with red, green, blue and grey quadrants, from top left to bottom right.
fn quarters(width: u32, height: u32) -> RgbImage {
    RgbImage::from_fn(width, height, |x, y| {
        Rgb(match (x < width / 2, y < height / 2) {
            (true, true) => RED,
            (false, true) => GREEN,
            (true, false) => BLUE,
            (false, false) => GREY,
        })
    })
}

/// The colour at the centre of each quarter. JPEG preserves them only approximately.
fn colours(image: &DynamicImage) -> [[u8; 3]; 4] {
    let (width, height) = image.dimensions();
    [(1, 1), (3, 1), (1, 3), (3, 3)].map(|(x, y)| {
        let Rgba([red, green, blue, _]) = image.get_pixel(width * x / 4, height * y / 4);
        let nearest = |colour: &[u8; 3]| {
            let pairs = colour.iter().zip([red, green, blue]);
            pairs.map(|(a, b)| u32::from(a.abs_diff(b))).sum::<u32>()
        };
        [RED, GREEN, BLUE, GREY].into_iter().min_by_key(nearest).unwrap()
    })
}

/// EXIF data with an orientation, and a link to a second directory for a preview.
fn exif(orientation: u8) -> Vec<u8> {
    let mut exif = b"II*\0\x08\0\0\0\x01\0".to_vec();
    exif.extend([0x12, 0x01, 3, 0, 1, 0, 0, 0, orientation, 0, 0, 0]);
    exif.extend([26, 0, 0, 0]);
    exif.extend([0; 6]);
    exif
}

fn with_exif(mut encoder: impl ImageEncoder, image: &RgbImage, orientation: u8) {
    encoder.set_exif_metadata(exif(orientation)).unwrap();
    encoder.write_image(image, image.width(), image.height(), ExtendedColorType::Rgb8).unwrap();
}

#[test]
fn all_formats_shrink() {
    for format in [ImageFormat::Jpeg, ImageFormat::Png, ImageFormat::WebP] {
        let small = resized("40", "40", &file(quarters(160, 80), format));
        assert_eq!((small.dimensions(), colours(&small)), ((40, 20), [RED, GREEN, BLUE, GREY]));
    }
}

#[test]
fn all_orientations_become_upright() {
    let [a, b, c, d] = [RED, GREEN, BLUE, GREY];
    let expected = [
        [a, b, c, d],
        [b, a, d, c],
        [d, c, b, a],
        [c, d, a, b],
        [a, c, b, d],
        [c, a, d, b],
        [d, b, c, a],
        [b, d, a, c],
    ];
    let image = quarters(160, 80);
    for (orientation, expected) in (1..).zip(expected) {
        let (mut jpeg, mut png, mut webp) = (Vec::new(), Vec::new(), Vec::new());
        with_exif(JpegEncoder::new(&mut jpeg), &image, orientation);
        with_exif(PngEncoder::new(&mut png), &image, orientation);
        with_exif(WebPEncoder::new_lossless(&mut webp), &image, orientation);
        for file in [jpeg, png, webp] {
            // The bounding box applies after rotation.
            let small = resized("40", "1000", &file);
            let dimensions = if orientation < 5 { (40, 20) } else { (40, 80) };
            assert_eq!(
                (small.dimensions(), colours(&small)),
                (dimensions, expected),
                "{orientation}"
            );
            let turned = resized("1000", "1000", &file);
            assert_eq!(colours(&turned), expected, "{orientation}, not shrunk");
        }
    }
}

#[test]
fn exif_is_kept_and_updated() {
    let mut jpeg = Vec::new();
    with_exif(JpegEncoder::new(&mut jpeg), &quarters(16, 8), 6);
    let output = run(&[("width", "4")], &padded(&jpeg)).unwrap();
    let mut decoder = JpegDecoder::new(Cursor::new(output)).unwrap();
    assert_eq!(decoder.orientation().unwrap(), Orientation::NoTransforms);
    // The orientation is reset and the preview removed.
    let mut expected = exif(1);
    expected[22] = 0;
    expected.truncate(26);
    assert_eq!(decoder.exif_metadata().unwrap(), Some(expected));
}

/// `quarters` images generated by Pillow, with a date and with a location in GPS, the maker note and XMP. The JPEG is
/// progressive, and the WebP is lossy.
const GEOTAGGED: [&[u8]; 4] = [
    include_bytes!("place.jpg"),
    include_bytes!("place.png"),
    include_bytes!("place.webp"),
    include_bytes!("place.heic"),
];

#[test]
fn the_location_is_removed_and_the_date_is_kept() {
    for file in GEOTAGGED {
        for width in ["40", "1000"] {
            let output = run(&[("width", width)], file).unwrap();
            assert!(!has(&output, "Hidden Valley") && has(&output, "2025:03:18"), "{width}");
            let kept = run(&[("width", width), ("place", "keep")], file).unwrap();
            assert!(has(&kept, "Hidden Valley"), "{width}");
        }
    }
    // Phones append a video to a photo.
    let moving = [GEOTAGGED[0], b"a video of Hidden Valley"].concat();
    assert!(!has(&run(&[("width", "1000")], &moving).unwrap(), "Hidden Valley"));
}

/// Returns the geotagged HEIC fixture with its brands replaced by `major` and, in the last position, `compatible`.
fn branded(major: &str, compatible: &str) -> Vec<u8> {
    let mut file = GEOTAGGED[3].to_vec();
    let end = usize::from(file[3]);
    file[8..end].fill(0);
    file[8..12].copy_from_slice(major.as_bytes());
    file[end - 4..end].copy_from_slice(compatible.as_bytes());
    file
}

#[test]
fn the_location_is_removed_from_each_heif_brand() {
    for brand in ["msf1", "mif1", "mif2", "heim", "heis", "hevc", "hevx", "avci", "vvic"] {
        for file in [branded(brand, "isom"), branded("ACME", brand)] {
            for chunk_bytes in [1, 1000] {
                let output = testing::run::<Resize>(&[("width", "9")], &file, chunk_bytes).unwrap();
                assert!(!has(&output, "Hidden Valley") && has(&output, "2025:03:18"), "{brand}");
            }
        }
    }
    let video = b"\0\0\0\x14ftypmp42\0\0\0\0isom\0\0\0\x0cmdatheic";
    assert_eq!(run(&[("width", "9")], video).unwrap(), video);
}

#[test]
fn a_heif_whose_metadata_cannot_be_found_is_rejected() {
    let sequence = b"\0\0\0\x10ftypmsf1\0\0\0\0\0\0\0\x08moov";
    let error = run(&[("width", "9")], sequence).unwrap_err();
    assert!(error.message().contains("place=keep"), "{error}");
    assert_eq!(run(&[("width", "9"), ("place", "keep")], sequence).unwrap(), sequence);
}

#[test]
fn removing_location_only_exif_leaves_a_valid_file() {
    // Pillow wrote this file with GPS as its only metadata.
    let output = run(&[("width", "9")], include_bytes!("only-place.avif")).unwrap();
    let meta = heic_rs::meta::parse(&output).unwrap();
    let item = meta.items.iter().find(|item| &item.item_type == b"Exif").unwrap();
    let notes = meta.item_data(&output, item.id).unwrap();
    let start = 4 + u32::from_be_bytes(notes[..4].try_into().unwrap()) as usize;
    assert_eq!(::exif::Reader::new().read_raw(notes[start..].into()).unwrap().fields().len(), 0);
    assert!(!has(&output, "Hidden Valley"));
    let moving = run(&[("width", "9")], include_bytes!("moving-place.avif")).unwrap();
    assert!(!has(&moving, "Hidden Valley"));
}

#[test]
fn a_tiff_or_raw_photo_that_may_reveal_its_location_is_rejected() {
    let tiff = include_bytes!("only-place.tif");
    for file in [&tiff[..], b"FUJIFILMCCD-RAW 0201", b"\0\0\0\x18ftypcrx and so on"] {
        let error = run(&[("width", "9")], file).unwrap_err();
        assert!(error.to_string().contains("place=keep"), "{error}");
        assert_eq!(run(&[("width", "9"), ("place", "keep")], file).unwrap(), file);
    }
    assert_eq!(run(&[("width", "9")], &exif(1)).unwrap(), exif(1));
}

#[test]
fn a_photo_that_fits_keeps_its_pixels() {
    for file in &GEOTAGGED[..3] {
        let output = run(&[("width", "1000")], file).unwrap();
        assert_eq!(
            image::load_from_memory(&output).unwrap(),
            image::load_from_memory(file).unwrap()
        );
    }
    let pixels = |file: &[u8]| heic_rs::decode(file, &Default::default()).unwrap().data;
    assert_eq!(pixels(&run(&[("width", "9")], GEOTAGGED[3]).unwrap()), pixels(GEOTAGGED[3]));
}

#[test]
fn output_is_never_larger_than_the_input() {
    for file in GEOTAGGED {
        for width in ["159", "120", "40"] {
            let output = run(&[("width", width), ("quality", "100")], file).unwrap();
            assert!(output.len() <= file.len(), "{width}: {} of {}", output.len(), file.len());
        }
    }
    let lossy = run(&[("width", "80")], GEOTAGGED[2]).unwrap();
    let small = image::load_from_memory(&lossy).unwrap();
    assert!(has(&lossy, "VP8 "));
    assert_eq!((small.dimensions(), colours(&small)), ((80, 40), [RED, GREEN, BLUE, GREY]));
}

#[test]
fn a_progressive_jpeg_is_decoded_at_a_smaller_size() {
    for (width, decoded) in [(81, 160), (80, 80), (61, 80), (42, 60), (40, 40), (20, 20)] {
        let decoder = pictures::Format::Jpeg.decoder(GEOTAGGED[0]).unwrap().unwrap();
        let enough = pictures::Size { width, height: width / 2 };
        let pixels = pictures::Pixels::decode(decoder, GEOTAGGED[0], enough).unwrap();
        assert_eq!(pixels.size.width, decoded);
        assert_eq!(pixels.bytes.len() as u32, decoded * decoded / 2 * 3);
        let small = resized(&width.to_string(), "1000", GEOTAGGED[0]);
        assert_eq!(colours(&small), [RED, GREEN, BLUE, GREY], "{width}");
    }
}

#[test]
fn cmyk_is_converted_with_its_profile() {
    for file in [&include_bytes!("press.jpg")[..], include_bytes!("press-ycck.jpg")] {
        let small = resized("128", "128", file).into_rgb8();
        for wanted in [[0, 166, 80], [44, 47, 146]] {
            let near =
                small.pixels().filter(|pixel| (0..3).all(|at| pixel[at].abs_diff(wanted[at]) < 12));
            assert!(near.count() > 100, "{wanted:?}");
        }
    }
}

#[test]
fn an_image_that_fits_is_unchanged() {
    for format in [ImageFormat::Jpeg, ImageFormat::Png, ImageFormat::WebP] {
        let dot = file(quarters(1, 1), format);
        assert_eq!(run(&[("height", "1")], &dot).unwrap(), dot);
        let image = file(quarters(30, 20), format);
        assert_eq!(run(&[("width", "30")], &image).unwrap(), image);
    }
}

#[test]
fn colour_of_transparent_pixels_does_not_bleed() {
    // Opaque red next to fully transparent green.
    let image = RgbaImage::from_fn(90, 90, |x, _| {
        Rgba(if x < 45 { [255, 0, 0, 255] } else { [0, 255, 0, 0] })
    });
    let small = resized("10", "10", &file(image, ImageFormat::Png)).into_rgba8();
    assert_eq!((small[(0, 5)], small[(9, 5)][3]), (Rgba([255, 0, 0, 255]), 0));
    let edge = small.pixels().filter(|pixel| (1..255).contains(&pixel[3]));
    assert!(edge.clone().count() > 0);
    for pixel in edge {
        assert!(pixel[0] > 250 && pixel[1] < 5, "{pixel:?}");
    }
}

#[test]
fn grey_stays_grey_and_cmyk_becomes_rgb() {
    let grey = GrayImage::from_pixel(64, 64, Luma([90]));
    for format in [ImageFormat::Jpeg, ImageFormat::Png] {
        let small = resized("8", "8", &file(grey.clone(), format));
        assert_eq!(small.color(), ColorType::L8);
        assert!(small.into_luma8()[(4, 4)][0].abs_diff(90) < 3);
    }
    // 16-bit samples are reduced to 8 bits.
    let deep = DynamicImage::from(grey).into_luma_alpha16();
    let small = resized("8", "8", &file(deep, ImageFormat::Png));
    assert_eq!((small.color(), small.get_pixel(4, 4)), (ColorType::La8, Rgba([90, 90, 90, 255])));
    // A CMYK image generated by Pillow: red on the left, cyan on the right.
    let small = resized("16", "16", include_bytes!("cmyk.jpg")).into_rgb8();
    let (left, right) = (small[(3, 4)].0, small[(12, 4)].0);
    assert!(left[0] > 200 && left[1] < 60 && left[2] < 60, "{left:?}");
    assert!(right[0] < 60 && right[1] > 200 && right[2] > 200, "{right:?}");
}

#[test]
fn non_image_files_pass_through() {
    let long = b"RIFF....WAVE and so on ".repeat(1000);
    for other in [&b""[..], b"x", b"\x89PNG", b"GIF89a and the rest", &long] {
        for chunk_bytes in [1, 64 << 10] {
            let output = testing::run::<Resize>(&[("width", "9")], other, chunk_bytes).unwrap();
            assert_eq!(output, other);
        }
    }
}

#[test]
fn corrupt_images_are_rejected() {
    for format in [ImageFormat::Jpeg, ImageFormat::Png, ImageFormat::WebP] {
        let whole = file(quarters(160, 80), format);
        for end in [12, whole.len() / 2, whole.len() - 20] {
            assert!(run(&[("width", "9")], &whole[..end]).is_err(), "{format:?} cut after {end}");
        }
    }
    // A few bytes that claim to be 65,535 x 65,535 pixels.
    let mut jpeg = file(quarters(16, 8), ImageFormat::Jpeg);
    let frame = jpeg.windows(2).position(|marker| marker == [0xFF, 0xC0]).unwrap();
    jpeg[frame + 5..frame + 9].fill(0xFF);
    let error = run(&[("width", "9")], &jpeg).unwrap_err();
    assert!(error.message().contains("65535 x 65535"), "{error}");
}

#[test]
fn arguments_are_checked() {
    let refused = |args: &[(&str, &str)], words: &str| {
        let error = run(args, b"").unwrap_err();
        assert!(error.message().contains(words), "{args:?}: {error}");
    };
    refused(&[], "is missing");
    refused(&[("width", "0")], "begin at 1");
    refused(&[("width", "9"), ("place", "no")], "`place`");
    refused(&[("width", "big")], "`width`");
    refused(&[("width", "9"), ("quality", "101")], "`quality`");
}
