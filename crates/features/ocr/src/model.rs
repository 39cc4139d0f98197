//! The supported models. File hashes are pinned, so the files can come from any source.

use althing_capsules::path::MODELS;
use althing_protocol::{Error, Kind, Result};
use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256};

/// SPDX licence identifier for all models.
pub const LICENCE: &str = "Apache-2.0";
/// URL of the licence text.
pub const LICENCE_URL: &str = "https://www.apache.org/licenses/LICENSE-2.0";

/// A model and its download location.
#[derive(Debug)]
pub struct Model {
    /// The name in commands and operations.
    pub name: &'static str,
    /// The model's upstream name.
    pub title: &'static str,
    /// The model's authors.
    pub makers: &'static str,
    /// The model's files, in load order.
    pub files: [File; 2],
    /// How messages refer to the model.
    noun: &'static str,
    hub: &'static str,
}

/// One file of a model.
#[derive(Debug)]
pub struct File {
    /// The file name, which is the same on the hub, on mirrors and in local folders.
    pub name: &'static str,
    /// The number of bytes.
    pub size: u64,
    hub_folder: &'static str,
    sha256: &'static str,
}

/// All models.
pub static ALL: [&Model; 2] = [&OCR, &EMBEDDINGS];

/// The OCR model: a line detector and a text recogniser.
pub static OCR: Model = Model {
    name: "ocr",
    title: "PP-OCRv6 small",
    makers: "PaddleOCR, converted to ONNX by RapidOCR",
    noun: "OCR model",
    hub: "https://www.modelscope.cn/models/RapidAI/RapidOCR/resolve/v3.10.0/onnx/PP-OCRv6",
    files: [
        File {
            name: "PP-OCRv6_det_small.onnx",
            size: 9_929_594,
            hub_folder: "det/",
            sha256: "090f04abcd9d9a7498bc4ebf677e4cb9bdce1fe4197ddb7e529f1ef44e1ff94f",
        },
        File {
            name: "PP-OCRv6_rec_small.onnx",
            size: 21_234_383,
            hub_folder: "rec/",
            sha256: "6f327246b50388f3c176ae304bd95767ea6dc0c9ae92153ef8cbe210b3c14884",
        },
    ],
};

/// The text embedding model: a network with 8-bit weights, and its tokenizer.
pub static EMBEDDINGS: Model = Model {
    name: "embeddings",
    title: "all-MiniLM-L6-v2",
    makers: "Sentence Transformers, converted to ONNX by Xenova",
    noun: "embedding model",
    hub: "https://huggingface.co/Xenova/all-MiniLM-L6-v2/resolve/main",
    files: [
        File {
            name: "model_quantized.onnx",
            size: 22_972_370,
            hub_folder: "onnx/",
            sha256: "afdb6f1a0e45b715d0bb9b11772f032c399babd23bfc31fed1c170afc848bdb1",
        },
        File {
            name: "tokenizer.json",
            size: 711_661,
            hub_folder: "",
            sha256: "da0e79933b9ed51798a3ae27893d3c5fa4a201126cef75586296df9b4d2c62a0",
        },
    ],
};

/// Looks up a model by name.
///
/// # Errors
/// Returns `not-found`, listing the available models.
pub fn named(name: &str) -> Result<&'static Model> {
    ALL.into_iter().find(|model| model.name == name).ok_or_else(|| {
        let names = ALL.map(|model| model.name).join(" and ");
        Error::not_found(format!("model {name:?}: unknown; the models are {names}"))
    })
}

impl Model {
    /// The address of `file` at the model hub.
    pub fn url(&self, file: &File) -> String {
        format!("{}/{}{}", self.hub, file.hub_folder, file.name)
    }

    /// The host name of the model hub.
    pub fn site(&self) -> &'static str {
        let address = self.hub.trim_start_matches("https://");
        address.split_once('/').map_or(address, |(host, _)| host)
    }

    /// Returns the realm path at which `file` is stored.
    pub fn path(&self, file: &File) -> String {
        format!("{MODELS}/{}/{}", self.name, file.name)
    }

    /// Compares `bytes` with the pinned hash of `file`.
    ///
    /// # Errors
    /// Returns `invalid` on a mismatch, quoting both hashes.
    pub fn check(&self, file: &File, bytes: &[u8]) -> Result<()> {
        let found = HEXLOWER.encode(&Sha256::digest(bytes));
        if found == file.sha256 {
            return Ok(());
        }
        let name = file.name;
        let pinned = file.sha256;
        let url = self.url(file);
        Err(Error::invalid(format!(
            "model file {name}: has the SHA-256 {found}, not {pinned}; get the file from {url}"
        )))
    }

    /// Returns the error to report when this model is not installed.
    pub fn missing(&self) -> Error {
        let Self { noun, name, .. } = self;
        Error::conflict(format!(
            "needs the {noun}, which is not installed; run `althing models install {name}`"
        ))
    }

    /// Wraps a model load error. Maps `invalid` to `conflict`, since the caller's input is not at fault.
    pub fn broken(&self, error: Error) -> Error {
        let Self { noun, name, .. } = self;
        let kind = if error.kind == Kind::Invalid { Kind::Conflict } else { error.kind };
        let remedy = format!("if this persists, run `althing models install {name} --force`");
        Error::new(kind, format!("the {noun} failed to load ({}); {remedy}", error.message))
    }
}

#[cfg(test)]
mod tests {
    use super::{EMBEDDINGS, OCR};

    #[test]
    fn each_model_names_its_own_download_site() {
        assert_eq!(OCR.site(), "www.modelscope.cn");
        assert_eq!(EMBEDDINGS.site(), "huggingface.co");
    }
}
