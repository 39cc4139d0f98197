//! `GET /v1/downloads/TICKET/NAME`: a file or a ZIP, for a client that cannot send a token.

use super::capsules::get::{SANDBOX, send};
use super::refusal::Reply;
use crate::admission::Permit;
use crate::host::Host;
use althing_capsules::download;
use althing_downloads::{Download, Ticket};
use althing_operations::{Context, GrantCheck};
use althing_protocol::{Error, Result};
use axum::body::Body;
use axum::extract::State;
use axum::http::{Version, header, request::Parts};
use axum::response::{IntoResponse, Response};
use std::sync::Arc;

const PDF: &str = "application/pdf";
/// Content types that are safe to display inline. Listed explicitly, because a wildcard would allow SVG and playlists.
const SHOWN_TYPES: &[&str] = &[
    PDF,
    "audio/aac",
    "audio/flac",
    "audio/m4a",
    "audio/mp4",
    "audio/mpeg",
    "audio/ogg",
    "audio/wav",
    "audio/webm",
    "audio/x-m4a",
    "audio/x-wav",
    "image/avif",
    "image/bmp",
    "image/gif",
    "image/heic",
    "image/heif",
    "image/jpeg",
    "image/png",
    "image/tiff",
    "image/webp",
    "video/3gpp",
    "video/mp4",
    "video/mpeg",
    "video/ogg",
    "video/quicktime",
    "video/webm",
    "video/x-m4v",
    "video/x-matroska",
];
/// Policy for media files. A browser tab wraps the file in a generated page, which must be able to fetch it again.
const MEDIA_POLICY: &str = "sandbox allow-same-origin allow-downloads; default-src 'none'; media-src 'self'; \
    img-src 'self'; style-src 'unsafe-inline'";
/// Policy for PDFs. Omits `sandbox`, which disables plugins, including some browsers' PDF viewers.
const PDF_POLICY: &str = "default-src 'none'; object-src 'self'; style-src 'unsafe-inline'";

/// Response headers that control how a browser handles a download.
struct Treatment {
    content_type: &'static str,
    disposition: &'static str,
    policy: &'static str,
}

impl Treatment {
    fn saved(content_type: &'static str) -> Self {
        Self { content_type, disposition: "attachment", policy: SANDBOX }
    }

    /// Picks a safe content type instead of sending the stored one. The dashboard trusts same-origin scripts, so no
    /// file may be served as a script.
    fn of_file(stored_type: &str, inline: bool) -> Self {
        let essence = stored_type.split(';').next().unwrap_or_default().trim();
        match SHOWN_TYPES.iter().copied().find(|known| known.eq_ignore_ascii_case(essence)) {
            Some(content_type) if inline => {
                let policy = if content_type == PDF { PDF_POLICY } else { MEDIA_POLICY };
                Self { content_type, disposition: "inline", policy }
            }
            known => Self::saved(known.unwrap_or("application/octet-stream")),
        }
    }

    fn apply(self, ticket: &Ticket, response: Response) -> Response {
        if !response.status().is_success() {
            return response;
        }
        let disposition =
            format!("{}; filename*=UTF-8''{}", self.disposition, ticket.encoded_name());
        let headers = [
            (header::CONTENT_TYPE, self.content_type),
            (header::CONTENT_DISPOSITION, &disposition),
            (header::CONTENT_SECURITY_POLICY, self.policy),
            // Links in a PDF must not leak the ticket URL.
            (header::REFERRER_POLICY, "no-referrer"),
        ];
        (headers, response).into_response()
    }
}

pub(super) async fn serve(State(host): State<Arc<Host>>, head: Parts) -> Reply<Response> {
    let ticket = {
        let _permit = host.admission.requests.take()?;
        host.features.downloads.ticket(head.uri.path()).await?
    };
    let answer = |context, place| answer(&host, context, place, &ticket, &head);
    Ok(host.stream("download.get", ticket.caller(), GrantCheck::BeforeAnswer, answer).await?)
}

async fn answer(
    host: &Host,
    context: Context,
    place: Permit,
    ticket: &Ticket,
    head: &Parts,
) -> Result<Response> {
    match host.features.downloads.open(&context, ticket).await? {
        Download::File { found, inline } => {
            let treatment = Treatment::of_file(&found.show(&context).content_type, inline);
            Ok(treatment.apply(ticket, send(host, &context, place, &found, head).await?))
        }
        Download::Zip(_) if head.version == Version::HTTP_10 => Err(Error::invalid(
            "ZIP: HTTP/1.0 cannot tell a broken download from a whole one; use HTTP/1.1, also in a proxy",
        )),
        Download::Zip(body) => {
            let body = Body::from_stream(download(body, place));
            let response = ([(header::ACCEPT_RANGES, "none")], body).into_response();
            Ok(Treatment::saved("application/zip").apply(ticket, response))
        }
    }
}
