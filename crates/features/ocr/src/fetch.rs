//! Fetches model files on the user's machine. Nodes never download anything.

use crate::model::{File, Model};
use althing_protocol::{Error, Result};
use std::{
    io, iter,
    path::{Path, PathBuf},
    time::Duration,
};
use tokio::io::AsyncReadExt;

/// Idle timeout for downloads.
const SILENCE_MAX: Duration = Duration::from_secs(30);

/// A source of model files.
#[derive(Debug)]
pub enum Origin {
    /// The model hub.
    Hub,
    /// The address of a folder on a web server.
    Mirror(String),
    /// A local folder.
    Folder(PathBuf),
}

impl Origin {
    /// Parses the URL or path of a folder, or of a model file in that folder.
    ///
    /// # Errors
    /// Returns `invalid` for a file that is not part of the model.
    pub fn parse(model: &Model, from: &str) -> Result<Self> {
        let folder =
            model.files.iter().find_map(|file| from.strip_suffix(file.name)).unwrap_or(from);
        if from.starts_with("http://") || from.starts_with("https://") {
            Ok(Self::Mirror(folder.trim_end_matches('/').to_owned()))
        } else if Path::new(folder).is_file() {
            Err(Error::invalid(format!(
                "{from}: is not one of the model's files; {}",
                manual_download_hint(model)
            )))
        } else {
            Ok(Self::Folder(folder.into()))
        }
    }

    /// The address or path of `file`.
    pub fn place(&self, model: &Model, file: &File) -> String {
        match self {
            Self::Hub => model.url(file),
            Self::Mirror(folder) => format!("{folder}/{}", file.name),
            Self::Folder(folder) => folder.join(file.name).display().to_string(),
        }
    }

    /// Reads or downloads `file`, calling `progress` with the size of each downloaded chunk.
    ///
    /// # Errors
    /// Returns `not-found` if a local read fails, `unavailable` if a download fails, or `invalid` on a hash mismatch.
    pub async fn fetch(
        &self,
        model: &Model,
        file: &File,
        progress: impl Fn(u64),
    ) -> Result<Vec<u8>> {
        let place = self.place(model, file);
        let failure = |error: &dyn std::error::Error| {
            let cause = iter::successors(Some(error), |&error| error.source()).last();
            format!("{place}: {}; {}", cause.unwrap_or(error), manual_download_hint(model))
        };
        let bytes = match self {
            Self::Folder(_) => {
                read(&place, file.size).await.map_err(|error| Error::not_found(failure(&error)))?
            }
            Self::Hub | Self::Mirror(_) => download(&place, file.size, progress)
                .await
                .map_err(|error| Error::unavailable(failure(&error.without_url())))?,
        };
        model.check(file, &bytes)?;
        Ok(bytes)
    }
}

/// Reads a file, stopping once it exceeds `size`, since the hash could no longer match.
async fn read(path: &str, size: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    tokio::fs::File::open(path).await?.take(size + 1).read_to_end(&mut bytes).await?;
    Ok(bytes)
}

/// Downloads a file, with the same size cut-off as [`read`].
async fn download(url: &str, size: u64, progress: impl Fn(u64)) -> reqwest::Result<Vec<u8>> {
    // This only fails if a crypto provider is already installed.
    #[expect(deprecated, reason = "the other provider needs cmake")]
    let _ = rustls::crypto::ring::default_provider().install_default();
    let client = reqwest::Client::builder()
        .user_agent(concat!("althing/", env!("CARGO_PKG_VERSION")))
        .connect_timeout(SILENCE_MAX)
        .read_timeout(SILENCE_MAX)
        .build()?;
    let mut response = client.get(url).send().await?.error_for_status()?;
    let mut bytes = Vec::new();
    while bytes.len() as u64 <= size
        && let Some(piece) = response.chunk().await?
    {
        progress(piece.len() as u64);
        bytes.extend_from_slice(&piece);
    }
    Ok(bytes)
}

fn manual_download_hint(model: &Model) -> String {
    let urls = model.files.each_ref().map(|file| model.url(file)).join(" and ");
    format!(
        "put {urls} into one folder, and run `althing models install {} --from FOLDER`",
        model.name
    )
}
