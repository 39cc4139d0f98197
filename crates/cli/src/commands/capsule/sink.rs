//! Local destinations for a download.

use super::batch::Progress;
use crate::{
    local_files::{Writer, refused},
    prelude::*,
};
use althing_client::Download;
use std::{
    fs,
    io::{self, Write as _},
    os::fd::AsFd as _,
    path::Path,
    time::SystemTime,
};
use tokio::{fs::File, io::AsyncWriteExt as _};

/// Maximum number of bytes printed to a terminal.
const SHOWN_BYTES_MAX: usize = 4 << 20;

/// Prints the download as text, sanitised so that it cannot control the terminal.
pub(super) async fn to_terminal(mut download: Download<'_>) -> Outcome {
    let mut bytes = Vec::new();
    while let Some(piece) = download.next().await? {
        bytes.extend_from_slice(&piece);
        if piece.contains(&0) || bytes.len() > SHOWN_BYTES_MAX {
            return Err(Error::invalid(
                "FILE: is missing, and the content is binary or too long for a terminal; name a file, \
                 or use a pipe",
            )
            .into());
        }
    }
    for line in String::from_utf8_lossy(&bytes).lines() {
        let cells: Vec<_> = line.split('\t').map(printable).collect();
        writeln!(io::stdout(), "{}", cells.join("\t")).map_err(|error| Stop::of_stdout(&error))?;
    }
    Ok(())
}

pub(super) async fn to_stdout(download: Download<'_>, progress: &Progress) -> Outcome {
    let failed = |error| Stop::of_stdout(&error);
    // Bypass `Stdout`, whose line buffering would scan all data for newlines.
    let stdout = io::stdout().as_fd().try_clone_to_owned().map_err(failed)?;
    copy(download, &mut File::from_std(stdout.into()), progress, failed).await.map(drop)
}

/// Writes to a file named by the user, which may be a link, a pipe or a device. Returns the number of bytes.
pub(super) async fn to_named(
    download: Download<'_>,
    writer: &Writer,
    path: &Path,
    time: SystemTime,
    progress: &Progress,
) -> Result<u64> {
    let failed = refused(path);
    match fs::metadata(path) {
        Ok(found) if found.is_file() => {
            to_file(download, writer, &path.canonicalize().map_err(failed)?, time, progress).await
        }
        Ok(_) => {
            copy(download, &mut File::create(path).await.map_err(&failed)?, progress, failed).await
        }
        Err(_) => to_file(download, writer, path, time, progress).await,
    }
}

/// Creates or replaces the file at `path`. Returns the number of bytes.
pub(super) async fn to_file(
    download: Download<'_>,
    writer: &Writer,
    path: &Path,
    time: SystemTime,
    progress: &Progress,
) -> Result<u64> {
    let failed = refused(path);
    let unfinished = writer.begin(path)?;
    let mut file = File::from_std(unfinished.file().try_clone().map_err(&failed)?);
    let bytes = copy(download, &mut file, progress, &failed).await?;
    file.sync_data().await.map_err(failed)?;
    unfinished.finish(time).map(|()| bytes)
}

async fn copy<E: From<Error>>(
    mut download: Download<'_>,
    file: &mut File,
    progress: &Progress,
    failed: impl Fn(io::Error) -> E,
) -> Result<u64, E> {
    let mut bytes = 0;
    while let Some(piece) = download.next().await? {
        file.write_all(&piece).await.map_err(&failed)?;
        bytes += piece.len() as u64;
        progress.set(bytes);
    }
    file.flush().await.map_err(failed)?;
    Ok(bytes)
}
