//! The model that this version runs. Its hashes are pinned, so any source of the files will do.

use althing_capsules::path::MODELS;
use althing_protocol::{Error, Result};
use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256};

/// The name in commands and operations.
pub const NAME: &str = "ocr";
/// The name that the makers gave the model.
pub const TITLE: &str = "PP-OCRv6 small";
/// The makers.
pub const MAKERS: &str = "PaddleOCR, converted to ONNX by RapidOCR";
/// The licence, as an identifier of SPDX.
pub const LICENCE: &str = "Apache-2.0";
/// The text of the licence.
pub const LICENCE_URL: &str = "https://www.apache.org/licenses/LICENSE-2.0";

const HUB: &str = "https://www.modelscope.cn/models/RapidAI/RapidOCR/resolve/v3.10.0/onnx/PP-OCRv6";

/// One file of the model.
pub struct File {
    /// The name at the hub, in a mirror and in a folder.
    pub name: &'static str,
    /// The number of bytes.
    pub size: u64,
    hub_folder: &'static str,
    sha256: &'static str,
}

/// The detector, which finds lines, and the recogniser, which reads them.
pub static FILES: [File; 2] = [
    File {
        name: "PP-OCRv6_det_small.onnx",
        size: 9_929_594,
        hub_folder: "det",
        sha256: "090f04abcd9d9a7498bc4ebf677e4cb9bdce1fe4197ddb7e529f1ef44e1ff94f",
    },
    File {
        name: "PP-OCRv6_rec_small.onnx",
        size: 21_234_383,
        hub_folder: "rec",
        sha256: "6f327246b50388f3c176ae304bd95767ea6dc0c9ae92153ef8cbe210b3c14884",
    },
];

impl File {
    /// The address at the model hub.
    pub fn url(&self) -> String {
        format!("{HUB}/{}/{}", self.hub_folder, self.name)
    }

    /// The path of the capsule in the realm.
    pub fn path(&self) -> String {
        format!("{MODELS}/{NAME}/{}", self.name)
    }

    /// Compares `bytes` with the pinned hash.
    ///
    /// # Errors
    /// `invalid`, with both hashes.
    pub fn check(&self, bytes: &[u8]) -> Result<()> {
        let found = HEXLOWER.encode(&Sha256::digest(bytes));
        if found == self.sha256 {
            return Ok(());
        }
        let (name, pinned, url) = (self.name, self.sha256, self.url());
        Err(Error::invalid(format!(
            "model file {name}: has the SHA-256 {found}, not {pinned}; get the file from {url}"
        )))
    }
}

pub(crate) fn missing() -> Error {
    Error::conflict("needs the OCR model, which is not installed; run `althing models install ocr`")
}
