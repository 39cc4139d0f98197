//! Detached publisher signatures, stored next to the component.

use crate::values::{self, Source};
use althing_operations::sys::Signature;
use althing_protocol::{Error, ImageClaim, Result, SecretKey, v1};
use data_encoding::HEXLOWER_PERMISSIVE;
use serde::{Deserialize, Serialize};
use std::{
    fs,
    path::{Path, PathBuf},
};

/// File format version.
const FORMAT: u32 = 1;
/// Size limit for signature files, larger than any valid one.
const FILE_BYTES_MAX: usize = 64 << 10;

/// The JSON file. Program, image and version are included for readers, and for clear errors if they do not match the
/// package. The signature covers them.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct SignatureFile {
    format: u32,
    program: String,
    version: String,
    image: String,
    publisher: String,
    signature: String,
}

/// Returns the default signature path for the component `file`.
pub(crate) fn beside(file: &Path) -> PathBuf {
    file.with_extension("sig")
}

/// Reads the signature at `named` if given, otherwise the one next to `file` if it exists.
pub(crate) fn find(
    file: &Path,
    named: Option<&Path>,
    claim: ImageClaim<'_>,
) -> Result<Option<Signature>> {
    let beside = beside(file);
    let path = named.or_else(|| beside.exists().then_some(beside.as_path()));
    path.map(|path| read(path, claim)).transpose()
}

/// Reads the signature at `path`, and verifies it against `claim`.
///
/// # Errors
/// `not-found` for a missing file, `invalid` for a truncated or mismatched one, `denied` if the signature does not
/// verify.
pub(crate) fn read(path: &Path, claim: ImageClaim<'_>) -> Result<Signature> {
    let refused = |reason: &str| {
        Error::invalid(format!(
            "signature {}: {reason}; sign the component again with `althing sign`, or remove \
                 the file",
            path.display()
        ))
    };
    let text = Source::File(path.display().to_string()).read_text(FILE_BYTES_MAX)?;
    let written: SignatureFile = serde_json::from_str(&text)
        .map_err(|e| refused(&format!("is cut short or is not a signature: {e}")))?;
    if written.format != FORMAT {
        return Err(refused(&format!("has format {}, not {FORMAT}", written.format)));
    }
    let image = claim.image.to_string();
    for (what, signed, own) in [
        ("program", written.program.as_str(), claim.program),
        ("image", &written.image, &image),
        ("version", &written.version, claim.version),
    ] {
        if signed != own {
            return Err(refused(&format!("is for {what} {signed:?}, but the package has {own:?}")));
        }
    }
    let hex = |text: &str| {
        HEXLOWER_PERMISSIVE
            .decode(text.as_bytes())
            .map_err(|e| refused(&format!("is not hexadecimal: {e}")))
    };
    let publisher = hex(&written.publisher)?;
    let signature = hex(&written.signature)?;
    claim.verify(&v1::ImageSignature { publisher, signature }).map_err(|e| Error {
        message: format!("signature {}: {}", path.display(), e.message),
        ..e
    })?;
    Ok(Signature { publisher: written.publisher, signature: written.signature })
}

/// Signs `claim`, and writes the signature to `path` atomically.
pub(crate) fn write(path: &Path, key: &SecretKey, claim: ImageClaim<'_>) -> Result<Signature> {
    let signed = claim.sign(key);
    let hex = |bytes: &[u8]| HEXLOWER_PERMISSIVE.encode(bytes);
    let written = SignatureFile {
        format: FORMAT,
        program: claim.program.to_owned(),
        version: claim.version.to_owned(),
        image: claim.image.to_string(),
        publisher: hex(&signed.publisher),
        signature: hex(&signed.signature),
    };
    let mut text = serde_json::to_string_pretty(&written)
        .map_err(|e| Error::internal(format!("signature: not printable as JSON: {e}")))?;
    text.push('\n');
    let temp = path.with_extension("sig.new");
    fs::write(&temp, text).map_err(|e| values::file_error(&temp, &e))?;
    fs::rename(&temp, path).map_err(|e| values::file_error(path, &e))?;
    Ok(Signature { publisher: written.publisher, signature: written.signature })
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::{Hash, Kind};

    fn key(n: u8) -> SecretKey {
        SecretKey::from_seed(&[n; 32])
    }

    /// Reads a valid signature file after applying `change` to its text.
    fn changed(change: impl Fn(&str) -> String) -> Result<Signature> {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("counter.sig");
        let image = Hash::of(b"component");
        let claim = ImageClaim { program: "counter", image: &image, version: "1" };
        write(&path, &key(1), claim).unwrap();
        let text = fs::read_to_string(&path).unwrap();
        fs::write(&path, change(&text)).unwrap();
        read(&path, claim)
    }

    #[test]
    fn a_signature_round_trips() {
        let signature = changed(str::to_owned).unwrap();
        assert_eq!(signature.publisher, key(1).public().to_string());
    }

    #[test]
    fn a_truncated_file_is_refused() {
        let whole = changed(str::to_owned).unwrap();
        for keep in [0, 1, 40, 200] {
            let error = changed(|text| text[..keep].to_owned()).unwrap_err();
            assert!(error.message.contains("cut short"), "{error}");
        }
        let error = changed(|text| text.replace(&whole.signature, &whole.signature[2..]));
        assert!(error.unwrap_err().message.contains("63 bytes"));
    }

    #[test]
    fn error_identifies_the_mismatched_field() {
        let other = Hash::of(b"other").to_string();
        let own = Hash::of(b"component").to_string();
        for (from, to, words) in [
            ("\"counter\"", "\"other\"", "is for program \"other\""),
            (own.as_str(), other.as_str(), "is for image"),
            ("\"1\"", "\"2\"", "is for version \"2\""),
            ("\"format\": 1", "\"format\": 2", "format 2"),
            ("\"format\"", "\"formed\"", "formed"),
        ] {
            let error = changed(|text| text.replace(from, to)).unwrap_err();
            assert_eq!(error.kind, Kind::Invalid);
            assert!(error.message.contains(words), "{error}");
            assert!(error.message.contains("althing sign"), "{error}");
        }
    }

    #[test]
    fn wrong_publisher_key_is_rejected() {
        let own = key(1).public().to_string();
        let other = key(2).public().to_string();
        let error = changed(|text| text.replace(&own, &other)).unwrap_err();
        assert_eq!(error.kind, Kind::Denied);
        assert!(error.message.contains("did not sign"), "{error}");
    }
}
