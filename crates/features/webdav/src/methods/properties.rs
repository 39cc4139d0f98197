//! The properties of files and folders, as XML.

use super::proppatch::{OWNCLOUD, WINDOWS, children};
use crate::{Agent, files::Entry};
use althing_capsules::path;
use althing_protocol::{Error, Result};
use dav_server::ls::DavLock;
use std::fmt::{self, Display, Write};
use xml::escape::escape_str_pcdata;
use xmltree::Element;

const SUPPORTED_LOCKS: &str = "<D:lockentry><D:lockscope><D:exclusive/></D:lockscope>\
    <D:locktype><D:write/></D:locktype></D:lockentry><D:lockentry><D:lockscope><D:shared/></D:lockscope>\
    <D:locktype><D:write/></D:locktype></D:lockentry>";

const PROPERTIES: [Property; 14] = [
    Property::new("D:creationdate", Value::IsoTime),
    Property::new("D:getcontentlength", Value::Size),
    Property::new("D:getcontenttype", Value::ContentType),
    Property::new("D:getetag", Value::Etag),
    Property::new("D:getlastmodified", Value::HttpTime),
    Property::new("D:lockdiscovery", Value::Locks),
    Property::new("D:resourcetype", Value::Kind),
    Property::new("D:supportedlock", Value::SupportedLocks),
    Property::new("D:quota-available-bytes", Value::FreeBytes),
    Property::new("D:quota-used-bytes", Value::UsedBytes),
    Property::new("O:checksums", Value::Checksums),
    Property::new("Z:Win32CreationTime", Value::HttpTime),
    Property::new("Z:Win32FileAttributes", Value::Attributes),
    Property::new("Z:Win32LastModifiedTime", Value::HttpTime),
];

struct Property {
    /// `D` is the prefix of WebDAV's namespace, `O` that of ownCloud, and `Z` that of Windows.
    tag: &'static str,
    value: Value,
}

#[derive(Clone, Copy, PartialEq)]
enum Value {
    Attributes,
    Checksums,
    ContentType,
    Etag,
    FreeBytes,
    HttpTime,
    IsoTime,
    Kind,
    Locks,
    Size,
    SupportedLocks,
    UsedBytes,
}

impl Property {
    const fn new(tag: &'static str, value: Value) -> Self {
        Self { tag, value }
    }

    fn is_named_by(&self, element: &Element) -> bool {
        let prefix = match element.namespace.as_deref() {
            Some("DAV:") => "D:",
            Some(OWNCLOUD) => "O:",
            Some(WINDOWS) => "Z:",
            _ => return false,
        };
        self.tag.strip_prefix(prefix) == Some(element.name.as_str())
    }

    fn is_quota(&self) -> bool {
        matches!(self.value, Value::FreeBytes | Value::UsedBytes)
    }

    fn is_in_allprop(&self, agent: Agent) -> bool {
        let is_for_windows = self.tag.starts_with("Z:") && agent == Agent::Windows;
        !self.is_quota() && (self.tag.starts_with("D:") || is_for_windows)
    }
}

/// The properties that a request asks for.
pub(super) struct Wanted {
    properties: Vec<Property>,
    has_only_names: bool,
    /// `dav-server` reports that macOS misreads this number without leading zeros.
    pads_used_bytes: bool,
    pub(super) free_bytes: Option<u64>,
}

impl Wanted {
    pub(super) fn parse(xml: &str, agent: Agent) -> Result<Self> {
        let invalid =
            || Error::invalid("XML body: expected a propfind with prop, allprop or propname");
        let xml = if xml.is_empty() { "<propfind xmlns='DAV:'><allprop/></propfind>" } else { xml };
        let root = Element::parse(xml.as_bytes()).map_err(|_| invalid())?;
        let [has_list, has_all, has_only_names] =
            ["prop", "allprop", "propname"].map(|name| root.get_child(name).is_some());
        let is_propfind = root.name == "propfind" && root.namespace.as_deref() == Some("DAV:");
        if !(is_propfind && (has_list || has_all || has_only_names)) {
            return Err(invalid());
        }
        let is_wanted = |property: &Property| {
            has_only_names
                || (has_all && property.is_in_allprop(agent))
                || children(&root).flat_map(children).any(|it| property.is_named_by(it))
        };
        Ok(Self {
            properties: PROPERTIES.into_iter().filter(is_wanted).collect(),
            has_only_names,
            pads_used_bytes: agent == Agent::Mac,
            free_bytes: None,
        })
    }

    pub(super) fn has_quota(&self) -> bool {
        self.properties.iter().any(Property::is_quota)
    }

    pub(super) fn has_locks(&self) -> bool {
        self.properties.iter().any(|property| property.value == Value::Locks)
    }

    /// Appends the `response` element for `entry`.
    pub(super) fn write(
        &self,
        out: &mut String,
        href: &str,
        entry: &Entry,
        locks: &[DavLock],
    ) -> fmt::Result {
        out.extend(["<D:response><D:href>", href, "</D:href><D:propstat><D:prop>"]);
        for property in self.properties.iter().filter(|it| self.exists(it.value, entry)) {
            out.extend(["<", property.tag, ">"]);
            if !self.has_only_names {
                self.write_value(out, property.value, entry, locks)?;
            }
            out.extend(["</", property.tag, ">"]);
        }
        out.write_str("</D:prop><D:status>HTTP/1.1 200 OK</D:status></D:propstat></D:response>")
    }

    fn exists(&self, value: Value, entry: &Entry) -> bool {
        match value {
            Value::Size => !entry.is_folder(),
            Value::Checksums => entry.checksums.is_some(),
            Value::Etag => entry.etag.is_some(),
            Value::FreeBytes | Value::UsedBytes => self.free_bytes.is_some(),
            _ => true,
        }
    }

    fn write_value(
        &self,
        out: &mut String,
        value: Value,
        entry: &Entry,
        locks: &[DavLock],
    ) -> fmt::Result {
        match value {
            Value::Attributes => write!(out, "{:08x}", windows_attributes(entry)),
            Value::Checksums => write!(
                out,
                "<O:checksum>{}</O:checksum>",
                entry.checksums.as_deref().unwrap_or_default()
            ),
            Value::ContentType if entry.is_folder() => out.write_str("httpd/unix-directory"),
            Value::ContentType => out.write_str(&escape_str_pcdata(&entry.content_type)),
            Value::Etag => write!(out, "\"{}\"", entry.etag.as_deref().unwrap_or_default()),
            Value::FreeBytes => write!(out, "{}", self.free_bytes.unwrap_or_default()),
            Value::HttpTime => out.write_str(&entry.http_date()),
            Value::IsoTime => write!(out, "{}", entry.modified),
            Value::Kind if entry.is_folder() => out.write_str("<D:collection/>"),
            Value::Kind => Ok(()),
            Value::Locks => locks.iter().try_for_each(|lock| write_lock(out, lock)),
            Value::SupportedLocks => out.write_str(SUPPORTED_LOCKS),
            Value::UsedBytes if self.pads_used_bytes => write!(out, "{:014}", entry.size),
            // A folder's total would count other people's private files.
            Value::Size | Value::UsedBytes => write!(out, "{}", entry.size),
        }
    }
}

fn windows_attributes(entry: &Entry) -> u32 {
    const HIDDEN: u32 = 0x02;
    const DIRECTORY: u32 = 0x10;
    const ARCHIVE: u32 = 0x20;
    let kind = if entry.is_folder() { DIRECTORY } else { ARCHIVE };
    if path::name(&entry.path).starts_with('.') { kind | HIDDEN } else { kind }
}

fn write_lock(out: &mut String, lock: &DavLock) -> fmt::Result {
    let scope = if lock.shared { "shared" } else { "exclusive" };
    let depth = if lock.deep { "infinity" } else { "0" };
    let seconds = lock.timeout.unwrap_or_default().as_secs();
    write!(
        out,
        "<D:activelock><D:lockscope><D:{scope}/></D:lockscope><D:locktype><D:write/></D:locktype>\
         <D:depth>{depth}</D:depth><D:timeout>Second-{seconds}</D:timeout>"
    )?;
    write_href(out, "locktoken", &lock.token)?;
    write_href(out, "lockroot", lock.path.with_prefix().as_url_string())?;
    if let Some(owner) = lock.owner.as_deref() {
        let href = owner.get_child("href");
        let text = href.unwrap_or(owner).get_text().unwrap_or_default();
        let text = escape_str_pcdata(&text);
        match href {
            Some(_) => write_href(out, "owner", text)?,
            None => write!(out, "<D:owner>{text}</D:owner>")?,
        }
    }
    out.write_str("</D:activelock>")
}

fn write_href(out: &mut String, name: &str, href: impl Display) -> fmt::Result {
    write!(out, "<D:{name}><D:href>{href}</D:href></D:{name}>")
}
