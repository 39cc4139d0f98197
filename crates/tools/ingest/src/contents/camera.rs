//! Asks the node about camera folders, where it decides which files are new.

use super::{local, plan::Put};
use althing_capsules::{
    api::{CAMERA_CHECK, CAMERA_LIST, CameraCheckInput},
    camera::{CameraFolder, LeftOut},
};
use althing_client::Client;
use althing_operations::{Freshness, Nothing};
use althing_protocol::{Error, Kind, Result};

/// Returns the camera folders that the caller may list.
pub async fn camera_folders(client: &Client, read: Freshness) -> Result<Vec<CameraFolder>> {
    match client.send(CAMERA_LIST, &Nothing {}, read).await {
        Err(error) if error.kind == Kind::Denied => Ok(Vec::new()),
        listed => Ok(listed?.folders.into()),
    }
}

/// Predicts whether the file would be left out, so that a tidied photo is not uploaded on every run.
pub(super) async fn check(client: &Client, read: Freshness, put: &Put) -> Result<Option<LeftOut>> {
    let file = put.file.clone();
    let hash = tokio::task::spawn_blocking(move || local::hash(&file)).await;
    let hash = hash.map_err(|error| Error::internal(format!("hashing a file: {error}")))??;
    let input = CameraCheckInput { path: put.path.clone(), hash };
    Ok(client.send(CAMERA_CHECK, &input, read).await?.left_out)
}
