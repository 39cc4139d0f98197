//! The systems whose built-in clients need answers of their own.

use http::{HeaderMap, header};

/// The kind of client that has sent a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Agent {
    /// The drive of macOS, through which all its programs go.
    Mac,
    /// The drive of Windows, or Microsoft Office.
    Windows,
    /// Any other client.
    Other,
}

impl Agent {
    /// Goes by the header `User-Agent`.
    pub fn of(headers: &HeaderMap) -> Self {
        let name = headers.get(header::USER_AGENT).and_then(|it| it.to_str().ok());
        match name.unwrap_or_default() {
            name if name.contains("WebDAVFS") => Self::Mac,
            name if name.contains("Microsoft") || name.starts_with("DavClnt") => Self::Windows,
            _ => Self::Other,
        }
    }
}
