//! Tells HEIC, AVIF and other HEIF files from videos, which have the same container with other brands.

/// Room for 253 brands. Real files list a handful.
const HEAD_BYTES_MAX: usize = 1024;
/// The generic brands, and then those of each codec.
const BRANDS: &str = "mif1 mif2 mif3 msf1 miaf heic heix heim heis hevc hevx hevm hevs \
    avif avis avio avci avcs jpeg jpgs j2ki j2is vvic vvis evbi evbs evmi evms";

/// The length of the box that lists the brands, or 0 if `head` does not begin with one.
pub(crate) fn head_bytes(head: &[u8]) -> usize {
    match head.split_first_chunk() {
        Some((length, rest)) if rest.starts_with(b"ftyp") => match u32::from_be_bytes(*length) {
            // These lengths stand for "up to the end" and "see the next 64 bits", or are wrong.
            0..12 => HEAD_BYTES_MAX,
            length => HEAD_BYTES_MAX.min(length as usize),
        },
        _ => 0,
    }
}

/// A camera may put a brand of its own first, so the compatible brands count too.
pub(crate) fn is_heif(head: &[u8]) -> bool {
    let mut words = head.chunks(4).take(head_bytes(head) / 4);
    words.any(|word| BRANDS.split(' ').any(|brand| brand.as_bytes() == word))
}
