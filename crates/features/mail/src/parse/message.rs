//! Walks a message's MIME parts.
//!
//! `mail-parser` is used only for headers, because its own traversal has no depth limit, and does not report what is
//! damaged. Each nesting level scans its bytes once.

use super::{
    decode,
    head::{self, HEAD_BYTES_MAX, Head, Label},
    html, tnef,
};
use althing_media_kinds::Format;
use althing_protocol::{charset::Encoding, text_of};
use std::borrow::Cow;

/// Maximum parts per message, including those in attached messages and `winmail.dat`.
pub(super) const PARTS_MAX: usize = 2_000;
/// The maximum nesting depth of parts.
pub(super) const DEPTH_MAX: usize = 16;
/// Maximum size of the text in a response.
pub(super) const TEXT_BYTES_MAX: usize = 512 << 10;
/// Limit on the total decoded size of attached messages and `winmail.dat`, which are held in memory for parsing.
pub(super) const UNPACKED_BYTES_MAX: usize = 128 << 20;
const FAULTS_MAX: usize = 20;
const ANY_TYPE: &str = "application/octet-stream";
const OUTLOOK_MSG: &[u8] = b"\xD0\xCF\x11\xE0";

#[derive(Default)]
pub(super) struct Message {
    pub(super) head: Head,
    pub(super) text: String,
    pub(super) files: Vec<File>,
    pub(super) faults: Vec<String>,
}

pub(super) struct File {
    pub(super) name: String,
    pub(super) content_type: String,
    pub(super) content_id: Option<String>,
    pub(super) is_inline: bool,
    pub(super) bytes: Vec<u8>,
}

impl Message {
    /// Parses as much as possible. The error explains why `bytes` are not a mail.
    pub(super) fn read(bytes: Vec<u8>) -> Result<Self, String> {
        let bytes = normalise(bytes)?;
        let mail = without_preface(&bytes);
        let head = Head::read(head::split(mail).0).ok_or(
            "is not an email: it does not begin with headers like From: and Subject: in ASCII or after a byte order mark; give an .eml file",
        )?;
        let mut walk = Walk::default();
        let mut text = walk.part(mail, "text/plain", 0);
        if text.len() > TEXT_BYTES_MAX {
            text.truncate(text.floor_char_boundary(TEXT_BYTES_MAX));
            walk.fault(format!(
                "the text has more than {TEXT_BYTES_MAX} bytes; the rest is left out"
            ));
        }
        Ok(Self { head, text, files: walk.files, faults: walk.faults })
    }
}

/// Undoes the changes that editors and shells make to a file.
fn normalise(mut bytes: Vec<u8>) -> Result<Vec<u8>, String> {
    if bytes.is_empty() {
        return Err("is empty; give an .eml file".into());
    }
    if bytes.starts_with(OUTLOOK_MSG) {
        return Err("is in Outlook's format .msg; save the mail as an .eml file".into());
    }
    // Each part has a charset of its own, unless an editor has saved the whole file as text.
    if Encoding::for_bom(&bytes).is_some() {
        let text = text_of("the file", &bytes);
        bytes = text.map_err(|error| format!("is not an email; {}", error.message))?.into_bytes();
    }
    if !bytes.trim_ascii_end().contains(&b'\n') {
        bytes.iter_mut().filter(|byte| **byte == b'\r').for_each(|byte| *byte = b'\n');
    }
    Ok(bytes)
}

/// Skips empty lines and an mbox's first line.
fn without_preface(bytes: &[u8]) -> &[u8] {
    let mail = bytes.trim_ascii_start();
    match mail.iter().position(|byte| *byte == b'\n') {
        Some(end) if mail.starts_with(b"From ") => &mail[end + 1..],
        _ => mail,
    }
}

#[derive(Default)]
struct Walk {
    files: Vec<File>,
    faults: Vec<String>,
    parts: usize,
    unpacked_bytes: usize,
}

impl Walk {
    fn fault(&mut self, fault: String) {
        if self.faults.len() < FAULTS_MAX && !self.faults.contains(&fault) {
            self.faults.push(fault);
        }
    }

    /// Increments the part count. Returns false if it exceeds the limit.
    fn admits_part(&mut self) -> bool {
        self.parts += 1;
        if self.parts > PARTS_MAX {
            self.fault(format!("the mail has more than {PARTS_MAX} parts; the rest is left out"));
        }
        self.parts <= PARTS_MAX
    }

    /// Returns whether `bytes` can be unpacked within the limits. If not, they are kept as a single file.
    fn may_open(&mut self, bytes: &[u8], is_copy: bool, depth: usize) -> bool {
        self.unpacked_bytes += if is_copy { bytes.len() } else { 0 };
        let may = depth < DEPTH_MAX && self.unpacked_bytes <= UNPACKED_BYTES_MAX;
        if !may {
            self.fault("parts are nested too deeply; they are kept as one attachment".into());
        }
        may
    }

    /// Collects the files of `part`, and returns its text.
    fn part(&mut self, part: &[u8], default_type: &str, depth: usize) -> String {
        let (head, body) = head::split(part);
        if head.len() > HEAD_BYTES_MAX {
            self.fault(format!(
                "headers have more than {HEAD_BYTES_MAX} bytes; the rest is left out"
            ));
        }
        if !body.is_empty() && head.len() + body.len() == part.len() {
            self.fault("no empty line ends the headers; the rest is read as the body".into());
        }
        if str::from_utf8(head).is_err() {
            self.fault("headers are not valid UTF-8; some characters are replaced".into());
        }
        let mut label = Label::read(head);
        let kind = label.content_type.get_or_insert_with(|| default_type.into()).clone();
        if let Some(subtype) = kind.strip_prefix("multipart/")
            && self.may_open(body, false, depth)
        {
            return self.multipart(subtype, &label, body, depth + 1);
        }
        let bytes = decode::body(&label.encoding, body).unwrap_or_else(|| {
            let name = label.name.as_deref().unwrap_or("a part");
            self.fault(format!("{name} has damaged base64, and stays encoded"));
            Cow::Borrowed(body)
        });
        let is_copy = matches!(bytes, Cow::Owned(_));
        let is_body = !label.is_attached && (label.name.is_none() || depth == 0);
        match kind.as_str() {
            "message/rfc822" | "message/global" if self.may_open(&bytes, is_copy, depth) => {
                return self.part(&bytes, "text/plain", depth + 1);
            }
            "text/plain" if is_body => {
                return plain(&self.text(label.charset.as_deref(), &bytes));
            }
            "text/html" if is_body => return self.html_text(label.charset.as_deref(), &bytes),
            _ if bytes.starts_with(tnef::SIGNATURE) && self.may_open(&bytes, is_copy, depth) => {
                return self.winmail(label, &bytes);
            }
            _ => self.file(label, bytes.into_owned()),
        }
        String::new()
    }

    fn multipart(&mut self, subtype: &str, label: &Label, body: &[u8], depth: usize) -> String {
        let (parts, has_end) = parts_of(body, label.boundary.as_deref().unwrap_or_default());
        if parts.is_empty() {
            self.fault(
                "the mail is marked as multipart but has no parts; it is read as text".into(),
            );
            return plain(&self.text(None, body));
        }
        if !has_end && parts.len() <= PARTS_MAX {
            self.fault("the mail has no end marker; its last part may be cut off".into());
        }
        let default_type = if subtype == "digest" { "message/rfc822" } else { "text/plain" };
        let mut texts = Vec::new();
        for part in parts {
            if !self.admits_part() {
                break;
            }
            texts
                .extend(Some(self.part(part, default_type, depth)).filter(|text| !text.is_empty()));
        }
        // Mail clients display the last alternative. The first is often just a link.
        if subtype == "alternative" { texts.pop().unwrap_or_default() } else { texts.join("\n\n") }
    }

    fn winmail(&mut self, label: Label, bytes: &[u8]) -> String {
        let tnef::Contents { text, html, files, is_whole } = tnef::read(bytes, PARTS_MAX + 1);
        for (name, data) in files {
            if let Some(data) = data
                && self.admits_part()
            {
                let name = head::file_name(&name);
                self.file(Label { name, ..Label::default() }, data.to_vec());
            }
        }
        if !is_whole {
            self.fault("winmail.dat could not be read whole, and stays an attachment".into());
            self.file(label, bytes.to_vec());
        }
        html.map_or_else(|| plain(&text), |html| self.html_text(None, html))
    }

    fn text<'a>(&mut self, charset: Option<&str>, bytes: &'a [u8]) -> Cow<'a, str> {
        let decode::Text { text, fault } = decode::text(charset, bytes);
        if let Some(fault) = fault {
            self.fault(fault);
        }
        text
    }

    fn html_text(&mut self, charset: Option<&str>, bytes: &[u8]) -> String {
        plain(&html::text(&self.text(charset, bytes)))
    }

    fn file(&mut self, label: Label, bytes: Vec<u8>) {
        let name = label.name.as_deref().unwrap_or_default();
        let seen = Format::of(name, &bytes);
        let declared = label.content_type.as_deref().filter(|declared| *declared != ANY_TYPE);
        let named = Format::of_name(name).map(Format::media_type);
        let content_type = seen.map(Format::media_type).or(declared).or(named).unwrap_or(ANY_TYPE);
        let ending = seen.map_or("", Format::ending);
        self.files.push(File {
            content_type: content_type.into(),
            name: label.name.unwrap_or_else(|| format!("attachment{ending}")),
            is_inline: label.is_inline || (label.content_id.is_some() && !label.is_attached),
            content_id: label.content_id,
            bytes,
        });
    }
}

/// Splits `body` at `boundary`, stopping one part past the limit. Also returns whether the closing boundary was found.
fn parts_of<'a>(body: &'a [u8], boundary: &str) -> (Vec<&'a [u8]>, bool) {
    let mut parts = Vec::new();
    let mut start = None;
    let mut at = 0;
    for line in body.split_inclusive(|byte| *byte == b'\n') {
        let rest = line.strip_prefix(b"--").and_then(|line| line.strip_prefix(boundary.as_bytes()));
        if let Some(rest @ (b"" | b"--")) = rest.map(<[u8]>::trim_ascii_end)
            && !boundary.is_empty()
        {
            parts.extend(start.map(|start| without_line_end(&body[start..at])));
            if rest == b"--" || parts.len() > PARTS_MAX {
                return (parts, rest == b"--");
            }
            start = Some(at + line.len());
        }
        at += line.len();
    }
    parts.extend(start.map(|start| &body[start..]));
    (parts, false)
}

/// The line break before a boundary belongs to the boundary.
fn without_line_end(part: &[u8]) -> &[u8] {
    part.strip_suffix(b"\r\n").or_else(|| part.strip_suffix(b"\n")).unwrap_or(part)
}

/// Normalizes line endings to LF, and removes terminal control characters.
fn plain(text: &str) -> String {
    let is_dropped = |c: char| (c.is_control() && !matches!(c, '\n' | '\t')) || c == '\u{feff}';
    text.replace(is_dropped, "").trim_matches('\n').trim_end().into()
}
