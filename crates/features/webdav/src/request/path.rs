//! Maps URLs to the realm's paths.

use althing_capsules::FilePath;
use althing_protocol::{Error, Result};
use percent_encoding::{
    AsciiSet, NON_ALPHANUMERIC, PercentEncode, percent_decode_str, utf8_percent_encode,
};

/// The URL path under which the node serves WebDAV.
pub const ROOT: &str = "/dav";

/// The files in which macOS keeps a folder's icon. Their names end in a carriage return, which no path may have.
const ICONS: [&str; 2] = ["Icon\r", "._Icon\r"];
/// What macOS itself stores for a carriage return on a drive that forbids it.
const RETURN_STAND_IN: &str = "\u{f00d}";

const ESCAPED: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'/').remove(b'-').remove(b'_').remove(b'.').remove(b'~');

/// Splits a URL into its authority, if it has one, and its path.
pub fn split_url(url: &str) -> (Option<&str>, &str) {
    let Some((_, rest)) = url.split_once("://").filter(|_| !url.starts_with('/')) else {
        return (None, url);
    };
    let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    (Some(authority), path)
}

/// Returns the folder around `path`. Neither has a trailing slash.
pub(crate) fn parent_of(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(parent, _)| parent)
}

/// Percent-encodes a path or a name. The result is safe in XML too.
pub(crate) fn encoded(path: &str) -> PercentEncode<'_> {
    utf8_percent_encode(path, ESCAPED)
}

/// A path as the client spelled it. A URL does not reliably say whether it means a file or a folder.
#[derive(Clone, Debug)]
pub(crate) struct UrlPath {
    /// Decoded and without a trailing slash, so the root is empty.
    pub(crate) bare: String,
    pub(crate) has_slash: bool,
}

impl UrlPath {
    pub(crate) fn parse(encoded: &str) -> Result<Self> {
        let invalid = |reason: &str| Error::invalid(format!("path {encoded:?}: {reason}"));
        let rest = encoded.strip_prefix(ROOT).filter(|it| it.is_empty() || it.starts_with('/'));
        let rest = rest.ok_or_else(|| invalid("is outside the drive; begin it with /dav/"))?;
        if rest.contains(['?', '#']) {
            return Err(invalid("has a query or a fragment; write ? as %3F, and # as %23"));
        }
        let mut bare = String::new();
        for segment in rest.split('/').filter(|segment| !segment.is_empty()) {
            let name = percent_decode_str(segment).decode_utf8();
            let name = name.map_err(|_| invalid("is not UTF-8; percent-encode it as UTF-8"))?;
            if name.contains('/') {
                return Err(invalid("has a slash within a name; choose another name"));
            }
            bare.push('/');
            match ICONS.contains(&&*name) {
                true => bare.push_str(&name.replace('\r', RETURN_STAND_IN)),
                false => bare.push_str(&name),
            }
        }
        if !bare.is_empty() {
            FilePath::parse(&bare)?;
        }
        Ok(Self { has_slash: bare.is_empty() || rest.ends_with('/'), bare })
    }

    pub(crate) fn href(&self) -> String {
        let slash = if self.has_slash { "/" } else { "" };
        format!("{ROOT}{}{slash}", encoded(&self.bare))
    }
}
