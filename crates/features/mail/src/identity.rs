//! Detects duplicate messages across folders and UIDs.

use crate::parse::head::{self, HEAD_BYTES_MAX, MAIL_MARKS_MAX};
use mail_parser::{DateTime, HeaderName, Message, MessageParser};

/// Hash digits in a file name, enough to make collisions unlikely. Deduplication marks use the full hash.
const NAME_DIGITS: usize = 20;

/// The properties that all copies of a message share.
#[derive(Debug, PartialEq)]
pub(crate) struct Identity {
    /// Hex-encoded message hash.
    pub(crate) hash: String,
    /// The capsule's name. It reveals neither sender nor subject, because paths are not encrypted.
    pub(crate) file_name: String,
}

impl Identity {
    /// Computes a message's identity, ignoring headers added during delivery. The Message-ID alone is not enough,
    /// because some shops reuse one for all receipts. Without a Message-ID, the entire message is hashed.
    pub(crate) fn of(message: &[u8]) -> Self {
        // Headers beyond the size limit are hashed as body content instead of being parsed.
        let head_bytes = message.len() - head::split(message).1.len();
        let (head, body) = message.split_at(head_bytes.min(HEAD_BYTES_MAX));
        let head = head::limit_special_chars(head.into(), MAIL_MARKS_MAX);
        // A parser panic must not prevent this message or the rest of its batch from being stored.
        let parsed = std::panic::catch_unwind(|| MessageParser::default().parse_headers(&head));
        let parsed = parsed.ok().flatten();
        let mut hasher = blake3::Hasher::new_derive_key("althing mail identity 1");
        let content = match parsed.as_ref().filter(|parsed| parsed.message_id().is_some()) {
            Some(parsed) => {
                use HeaderName::{Date, From, MessageId, Subject};
                for name in [MessageId, From, Date, Subject] {
                    let raw = parsed.headers().get(name).map(|header| header.raw_value());
                    let raw = str::from_utf8(raw.unwrap_or_default()).unwrap_or_default();
                    for word in raw.split_ascii_whitespace() {
                        hasher.update(word.as_bytes()).update(b" ");
                    }
                    hasher.update(b"\n");
                }
                body
            }
            None => message,
        };
        for line in content.trim_ascii_end().split(|byte| *byte == b'\n') {
            hasher.update(line.strip_suffix(b"\r").unwrap_or(line)).update(b"\n");
        }
        let hash = hasher.finalize().to_hex().to_string();
        let day = match parsed.as_ref().and_then(Message::date).filter(|it| it.is_valid()) {
            Some(DateTime { year, month, day, .. }) => format!("{year:04}-{month:02}-{day:02}"),
            None => "undated".to_owned(),
        };
        Self { file_name: format!("{day}-{}.eml", &hash[..NAME_DIGITS]), hash }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MAIL: &str = "Message-ID: <1@shop.test>\r\nDate: Tue, 4 Mar 2025 10:00:00 +0100\r\n\
                        Subject: Your receipt\r\n\r\nTotal 3.50\r\n";

    fn of(text: &str) -> Identity {
        Identity::of(text.as_bytes())
    }

    #[test]
    fn copies_share_an_identity_and_different_content_does_not() {
        assert!(of(MAIL).file_name.starts_with("2025-03-04-"));
        let folded = MAIL.replace("Your receipt", "Your\r\n receipt");
        for copy in [format!("Received: by b\r\n{MAIL}"), MAIL.replace('\r', ""), folded] {
            assert_eq!(of(&copy), of(MAIL), "{copy}");
        }
        for (old, new) in [("3.50", "4.50"), ("<1@", "<2@"), ("10:00", "11:00"), ("Your", "A")] {
            assert_ne!(of(&MAIL.replace(old, new)), of(MAIL), "{new}");
        }
    }

    #[test]
    fn deliveries_without_a_message_id_are_distinct() {
        let bare = |day| of(&format!("Received: by a; {day} Mar\r\nSubject: Rent\r\n\r\n500"));
        assert_ne!(bare(1), bare(2));
        assert!(bare(1).file_name.starts_with("undated-"));
    }

    #[test]
    fn body_is_hashed_even_without_a_blank_separator_line() {
        let mail = MAIL.replace("\r\n\r\n", "\r\n");
        assert_ne!(of(&mail), of(&mail.replace("3.50", "4.50")));
    }

    #[test]
    fn headers_beyond_the_limit_are_hashed_as_content() {
        let long =
            |end| format!("Message-ID: <1@a>\r\nX: {}\r\n\r\n{end}", "x".repeat(HEAD_BYTES_MAX));
        assert_ne!(of(&long(1)), of(&long(2)));
    }

    proptest::proptest! {
        #[test]
        fn arbitrary_bytes_get_a_file_name(tail: Vec<u8>, cut in 0..MAIL.len()) {
            let identity = Identity::of(&[&MAIL.as_bytes()[..cut], &tail].concat());
            proptest::prop_assert!(!identity.file_name.contains('/'));
        }
    }
}
