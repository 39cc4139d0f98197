//! Serves the owner's custom pages from `DATA/pages`, along with their JavaScript client.
//!
//! Their scripts run in the dashboard's origin with the visitor's token. Files are therefore served only from the data
//! directory, since anyone who can write there already has this machine's token. No grant allows adding files.

use super::{page, refusal::Reply};
use crate::host::Host;
use althing_protocol::Error;
use axum::body::Body;
use axum::extract::State;
use axum::http::{Uri, header};
use axum::response::{IntoResponse, Redirect, Response};
use percent_encoding::percent_decode_str;
use std::{path::Path, sync::Arc};
use tokio::fs;
use tokio_util::codec::{BytesCodec, FramedRead};

/// The URL prefix of these pages.
pub(super) const PAGES: &str = "/pages/";

/// The JavaScript SDK's `althing/page` module, served so that pages do not need a bundler.
const CLIENT: [(&str, &str); 2] = [
    ("althing/index.js", include_str!("../../../../sdk/js/src/page/index.js")),
    ("althing/error.js", include_str!("../../../../sdk/js/src/page/error.js")),
];

pub(super) async fn file(State(host): State<Arc<Host>>, uri: Uri) -> Reply<Response> {
    let path = uri.path();
    if let Some(name) = name_in(path)
        && let Some(response) = answer(&host.features.own_pages, &name, &uri).await
    {
        return Ok(response);
    }
    let said =
        format!("path {path:?}: is not a readable file in the folder DATA/pages of this node");
    Err(Error::not_found(said).into())
}

async fn answer(folder: &Path, name: &str, uri: &Uri) -> Option<Response> {
    let body = match CLIENT.iter().find(|(ours, _)| *ours == name) {
        Some((_, text)) => Body::from(*text),
        None => {
            let path = folder.join(name);
            let kind = fs::metadata(&path).await.ok()?;
            if kind.is_dir() && !uri.path().ends_with('/') {
                // Add a trailing slash so that the page's relative URLs resolve correctly.
                return Some(Redirect::temporary(&format!("{}/", uri.path())).into_response());
            }
            // Open only regular files, because a named pipe would block a thread forever.
            let file = fs::File::open(kind.is_file().then_some(path)?).await.ok()?;
            Body::from_stream(FramedRead::new(file, BytesCodec::new()))
        }
    };
    Some((page::HEADERS, [(header::CONTENT_TYPE, page::kind_of(name))], body).into_response())
}

/// Maps a URL path to a file name. Rejects segments that start with a dot, which could escape the folder or expose
/// `.git`.
fn name_in(path: &str) -> Option<String> {
    let mut name = percent_decode_str(path.strip_prefix(PAGES)?).decode_utf8().ok()?.into_owned();
    if name.is_empty() || name.ends_with('/') {
        name.push_str("index.html");
    }
    name.split('/').all(|part| !part.is_empty() && !part.starts_with('.')).then_some(name)
}

#[cfg(test)]
mod tests {
    use super::name_in;

    #[test]
    fn url_path_cannot_escape_the_folder() {
        for (path, name) in [
            ("/pages/notes/", Some("notes/index.html")),
            ("/pages/notes/a%20b.js", Some("notes/a b.js")),
            ("/pages/../callers/local.token", None),
            ("/pages/%2e%2e%2fcallers/local.token", None),
            ("/pages//etc/passwd", None),
            ("/pages/%2Fetc/passwd", None),
            ("/pages/notes/.git/config", None),
            ("/pages/%ff", None),
        ] {
            assert_eq!(name_in(path).as_deref(), name, "{path}");
        }
    }
}
