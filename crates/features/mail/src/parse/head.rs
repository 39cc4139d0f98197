//! Parses message and MIME part headers.

use althing_protocol::charset::{UTF_8, decode_lossy};
use mail_parser::{AddressList, HeaderForm, HeaderName, MessageParser};
use schemars::JsonSchema;
use serde::Serialize;

/// The header size limit for one part. Later lines are ignored.
pub(crate) const HEAD_BYTES_MAX: usize = 256 << 10;
/// Maximum `?` and `*` characters per header (an encoded word has four). Lower for parts, since a message has many.
pub(crate) const MAIL_MARKS_MAX: usize = 4_000;
pub(super) const PART_MARKS_MAX: usize = 256;
/// Maximum file name length. Leaves space for a hash suffix within the usual 255-byte file system limit.
const NAME_BYTES_MAX: usize = 200;
/// Maximum length of a media type or Content-ID.
const LABEL_BYTES_MAX: usize = 127;

/// The headers of a mail.
#[derive(Clone, Default, Serialize, JsonSchema)]
pub(super) struct Head {
    /// The Message-ID, without its angle brackets.
    pub(super) message_id: Option<String>,
    /// The subject.
    pub(super) subject: Option<String>,
    /// The sender's time and zone, as in RFC 3339. None if the mail has no valid date.
    pub(super) date: Option<String>,
    /// The senders, unverified.
    pub(super) from: Vec<Mailbox>,
    /// The recipients.
    pub(super) to: Vec<Mailbox>,
    /// The Cc recipients.
    pub(super) cc: Vec<Mailbox>,
    /// All headers in their order, unfolded and decoded.
    pub(super) headers: Vec<Header>,
}

/// A sender or a recipient.
#[derive(Clone, Serialize, JsonSchema)]
pub(super) struct Mailbox {
    /// The display name.
    pub(super) name: Option<String>,
    /// The address.
    pub(super) address: Option<String>,
}

/// A header.
#[derive(Clone, Serialize, JsonSchema)]
pub(super) struct Header {
    /// The name.
    pub(super) name: String,
    /// The value.
    pub(super) value: String,
}

/// Body metadata from the MIME headers.
#[derive(Default)]
pub(super) struct Label {
    /// Lower-case media type, such as `text/html`.
    pub(super) content_type: Option<String>,
    pub(super) charset: Option<String>,
    pub(super) boundary: Option<String>,
    pub(super) encoding: String,
    pub(super) name: Option<String>,
    pub(super) content_id: Option<String>,
    pub(super) is_attached: bool,
    pub(super) is_inline: bool,
}

/// Splits `part` into headers and body. Without an empty line, the body starts at the first non-header line.
pub(crate) fn split(part: &[u8]) -> (&[u8], &[u8]) {
    let mut at = 0;
    for line in part.split_inclusive(|byte| *byte == b'\n') {
        let name = line.iter().position(|byte| *byte == b':').map(|end| line[..end].trim_ascii());
        let is_header = name.is_some_and(|name| !name.contains(&b' '));
        match line {
            b"\n" | b"\r\n" => return (&part[..at], &part[at + line.len()..]),
            // Accept folded header lines and an mbox's leading `From ` line.
            [b' ' | b'\t', ..] if at > 0 => {}
            _ if is_header || (at == 0 && line.starts_with(b"From ")) => {}
            _ => break,
        }
        at += line.len();
    }
    part.split_at(at)
}

/// Normalises header lines for parsing.
fn lines_of(head: &[u8], marks_max: usize) -> Vec<u8> {
    let lines = merge_sections(&decode_lossy(&head[..head.len().min(HEAD_BYTES_MAX)], UTF_8));
    limit_special_chars((merge_encoded_words(lines.trim_end()) + "\n\n").into(), marks_max)
}

/// Replaces `?` and `*` beyond the limit with `_`, because the parser may rescan the whole header for each one.
pub(crate) fn limit_special_chars(mut head: Vec<u8>, marks_max: usize) -> Vec<u8> {
    for header in head.chunk_by_mut(|byte, next| *byte != b'\n' || b" \t".contains(next)) {
        let marks = header.iter_mut().filter(|byte| b"?*".contains(byte));
        marks.skip(marks_max).for_each(|byte| *byte = b'_');
    }
    head
}

/// Some senders split a character across two encoded words. In a file name, the parser decodes each word separately, so
/// merge them.
fn merge_encoded_words(lines: &str) -> String {
    let mut all = String::new();
    // The beginning of the last encoded word, like `=?utf-8?q?`.
    let mut form = "=?";
    for word in lines.split_inclusive([' ', '\t']) {
        if let Some(rest) = word.strip_prefix(form)
            && begins_inside_a_character(word)
            && let Some(open) = all.trim_end().strip_suffix("?=")
        {
            all.truncate(open.len());
            all += rest;
            continue;
        }
        if let Some(at) = word.find("=?")
            && let Some((end, _)) = word[at..].match_indices('?').nth(2)
        {
            form = &word[at..=at + end];
        }
        all += word;
    }
    all
}

fn begins_inside_a_character(word: &str) -> bool {
    let word = limit_special_chars(word.into(), PART_MARKS_MAX);
    let decoded = HeaderForm::Text.parse(&word);
    decoded.value().as_text().is_some_and(|text| text.starts_with('\u{fffd}'))
}

/// Joins the encoded sections of a parameter, like `filename*0*=` and `filename*1*=`. The parser decodes each section
/// separately, although one may end inside a character.
fn merge_sections(lines: &str) -> String {
    let mut all = String::new();
    let mut expected = None;
    for parameter in lines.split(';') {
        let section = Section::of(parameter);
        match &section {
            Some(Section { name, number, is_quoted, value })
                if expected == Some((*name, *number, *is_quoted)) =>
            {
                let open = all.trim_end();
                all.truncate(open.strip_suffix('"').unwrap_or(open).len());
                all += value;
            }
            _ => all.extend([";", parameter]),
        }
        expected = section.map(|it| (it.name, it.number.saturating_add(1), it.is_quoted));
    }
    all.split_off(1)
}

/// A part of a parameter's value, as in RFC 2231.
struct Section<'a> {
    name: &'a str,
    number: u16,
    is_quoted: bool,
    /// Without the opening quote.
    value: &'a str,
}

impl<'a> Section<'a> {
    fn of(parameter: &'a str) -> Option<Self> {
        let (key, value) = parameter.trim_start().split_once('=')?;
        let (name, number) = key.strip_suffix('*')?.split_once('*')?;
        let is_quoted = value.starts_with('"');
        let value = value.strip_prefix('"').unwrap_or(value);
        Some(Self { name, number: number.parse().ok()?, is_quoted, value })
    }
}

impl Head {
    /// Parses the headers. Returns `None` if no common mail header is present.
    pub(super) fn read(head: &[u8]) -> Option<Self> {
        use HeaderName::{ContentType, Date, From, MessageId, Received, Subject, To};
        let lines = lines_of(head, MAIL_MARKS_MAX);
        let mail = MessageParser::default().parse_headers(&lines)?;
        let mut names = mail.headers().iter().map(|header| header.name());
        names.find(|name| {
            matches!(name, From | To | Subject | Date | MessageId | Received | ContentType)
        })?;
        let headers = mail.headers().iter().map(|header| {
            let text = header.parse_as(HeaderForm::Text);
            let value = text.value().as_text().unwrap_or_default().into();
            Header { name: header.name().as_str().into(), value }
        });
        Some(Self {
            message_id: mail.message_id().map(str::to_owned),
            subject: mail.subject().filter(|subject| !subject.is_empty()).map(str::to_owned),
            date: mail.date().filter(|date| date.is_valid()).map(|date| date.to_rfc3339()),
            from: mailboxes(mail.from()),
            to: mailboxes(mail.to()),
            cc: mailboxes(mail.cc()),
            headers: headers.collect(),
        })
    }
}

fn mailboxes(list: Option<AddressList<'_>>) -> Vec<Mailbox> {
    let all = list.into_iter().flat_map(|list| list.mailboxes());
    all.map(|one| {
        // Careless senders encode the address together with the name.
        let both = one.name().filter(|_| one.address().is_none());
        let (name, address) = match both.and_then(|it| it.strip_suffix('>')?.rsplit_once('<')) {
            Some((name, address)) => (Some(name.trim_matches([' ', '"'])), Some(address)),
            None => (one.name(), one.address()),
        };
        Mailbox { name: name.map(str::to_owned), address: address.map(str::to_owned) }
    })
    .collect()
}

impl Label {
    pub(super) fn read(head: &[u8]) -> Self {
        let lines = lines_of(head, PART_MARKS_MAX);
        let Some(mail) = MessageParser::default().parse_headers(&lines) else {
            return Self::default();
        };
        let part = mail.root_part();
        let kind = part.content_type();
        let disposition = part.content_disposition();
        let attribute = |name| Some(kind?.attribute(name)?.to_owned());
        let is_label = |text: &String| {
            text.len() <= LABEL_BYTES_MAX && text.bytes().all(|byte| byte.is_ascii_graphic())
        };
        let content_type =
            kind.and_then(|kind| Some(format!("{}/{}", kind.ctype(), kind.subtype()?)));
        Self {
            content_type: content_type.filter(is_label).map(|text| text.to_ascii_lowercase()),
            charset: attribute("charset"),
            boundary: attribute("boundary").filter(|boundary| !boundary.is_empty()),
            encoding: part.content_transfer_encoding().unwrap_or_default().into(),
            name: part.attachment_name().and_then(file_name),
            content_id: part.content_id().map(str::to_owned).filter(is_label),
            is_attached: disposition.is_some_and(|disposition| disposition.is_attachment()),
            is_inline: disposition.is_some_and(|disposition| disposition.is_inline()),
        }
    }
}

/// The sender controls the name, so folders and control characters are stripped. A long name is truncated at the front.
pub(super) fn file_name(given: &str) -> Option<String> {
    let last = given.rsplit(['/', '\\']).next()?;
    let name = last.replace(althing_operations::text::steers, "");
    let name = name[name.ceil_char_boundary(name.len().saturating_sub(NAME_BYTES_MAX))..].trim();
    (!name.trim_matches('.').is_empty()).then(|| name.to_owned())
}
