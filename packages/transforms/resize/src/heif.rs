//! Distinguishes HEIF images, such as HEIC and AVIF, from videos, which use the same container with different brands.

/// Header size limit, enough for 253 brands. Real files list only a few.
const HEAD_BYTES_MAX: usize = 1024;
/// Generic HEIF brands, followed by codec-specific ones.
const BRANDS: &str = "mif1 mif2 mif3 msf1 miaf heic heix heim heis hevc hevx hevm hevs \
    avif avis avio avci avcs jpeg jpgs j2ki j2is vvic vvis evbi evbs evmi evms";

/// The length of the box that lists the brands, or 0 if `head` does not begin with one.
pub(crate) fn head_bytes(head: &[u8]) -> usize {
    match head.split_first_chunk() {
        Some((length, rest)) if rest.starts_with(b"ftyp") => match u32::from_be_bytes(*length) {
            // These lengths are either invalid or special ("to end of file", "64-bit length follows").
            0..12 => HEAD_BYTES_MAX,
            length => HEAD_BYTES_MAX.min(length as usize),
        },
        _ => 0,
    }
}

/// Checks both the major and compatible brands, since cameras may list a vendor brand first.
pub(crate) fn is_heif(head: &[u8]) -> bool {
    let mut words = head.chunks(4).take(head_bytes(head) / 4);
    words.any(|word| BRANDS.split(' ').any(|brand| brand.as_bytes() == word))
}
