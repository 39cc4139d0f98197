//! Receivers: the addresses that a secret may be sent to, normalised to `SCHEME://HOST:PORT`.
//!
//! Errors never include the address, since it may contain a password.

use crate::broker::parse_broker;
use althing_protocol::{Error, Result};
use reqwest::Url;
use std::{fmt, str::FromStr};

/// Maximum receivers per credential.
const RECEIVERS_MAX: usize = 16;
/// Maximum length of a DNS name.
pub(crate) const HOST_BYTES_MAX: usize = 253;
const USUAL_PORTS: [(&str, u16); 4] = [("https", 443), ("http", 80), ("imaps", 993), ("imap", 143)];

/// Validates and normalises a list of receivers.
///
/// # Errors
/// `invalid` if the list is empty or too long, or an address has more than a scheme, host and port.
pub fn check_receivers(texts: &[String]) -> Result<Vec<String>> {
    if !(1..=RECEIVERS_MAX).contains(&texts.len()) {
        return Err(Error::invalid(format!(
            "receivers: expected 1 to {RECEIVERS_MAX}; name each with --for, like --for https://HOST"
        )));
    }
    let mut all = texts.iter().map(|text| named(text)).collect::<Result<Vec<_>>>()?;
    all.sort();
    all.dedup();
    Ok(all)
}

fn named(text: &str) -> Result<String> {
    if text.to_ascii_lowercase().starts_with("mqtt") && text.contains("://") {
        return parse_broker(text).map(|address| address.to_string());
    }
    text.parse::<Receiver>().map(|receiver| receiver.to_string())
}

/// Returns the normalised origin of the URL `text`.
pub(super) fn of_address(text: &str) -> Result<String> {
    Receiver::of(text).map(|receiver| receiver.to_string()).ok_or_else(malformed)
}

/// A normalised HTTP, IMAP or MQTT server address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Receiver {
    /// `https`, `http`, `imaps`, `imap`, `mqtts` or `mqtt`.
    pub scheme: &'static str,
    /// Lower-case ASCII. IPv6 addresses have no brackets here.
    pub host: String,
    /// The explicit port, or the scheme's default.
    pub port: u16,
}

impl Receiver {
    fn of(address: &str) -> Option<Self> {
        let url = Url::parse(address).ok()?;
        let (scheme, usual_port) =
            USUAL_PORTS.into_iter().find(|(scheme, _)| *scheme == url.scheme())?;
        // The parser normalizes hosts only for web schemes.
        let web = Url::parse(&format!("http://{}", url.host_str()?)).ok()?;
        let host = web.host_str()?.trim_matches(['[', ']']);
        let port = url.port().unwrap_or(usual_port);
        let fits = |b: u8| b.is_ascii_alphanumeric() || b"-._:".contains(&b);
        let is_good = port != 0 && host.len() <= HOST_BYTES_MAX && host.bytes().all(fits);
        is_good.then(|| Self { scheme, host: host.into(), port })
    }
}

impl FromStr for Receiver {
    type Err = Error;

    /// Rejects a path, which would suggest a restriction that the node does not enforce.
    fn from_str(text: &str) -> Result<Self> {
        let rest = text.split_once("://").ok_or_else(malformed)?.1;
        if rest.strip_suffix('/').unwrap_or(rest).contains(['/', '\\', '?', '#', '@']) {
            return Err(Error::invalid(
                "receiver: must not contain a path or a user; give only SCHEME://HOST[:PORT]",
            ));
        }
        Self::of(text).ok_or_else(malformed)
    }
}

impl fmt::Display for Receiver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { scheme, host, port } = self;
        match host.contains(':') {
            true => write!(f, "{scheme}://[{host}]:{port}"),
            false => write!(f, "{scheme}://{host}:{port}"),
        }
    }
}

fn malformed() -> Error {
    Error::invalid(
        "receiver: is not the address of a single host; give SCHEME://HOST[:PORT] with https, http, imaps, imap, mqtts or mqtt",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equivalent_receivers_compare_equal() {
        for (text, plain) in [
            ("HTTPS://API.Example.com/", "https://api.example.com:443"),
            ("https://api.example.com:443", "https://api.example.com:443"),
            ("http://a:443", "http://a:443"),
            ("imaps://Mail.Example.com", "imaps://mail.example.com:993"),
            ("imap://XN--bcher-kva.example", "imap://xn--bcher-kva.example:143"),
            ("imap://[0::1]:7", "imap://[::1]:7"),
            ("MQTT://nas", "mqtt://nas:1883"),
        ] {
            assert_eq!(named(text).unwrap(), plain);
        }
    }

    #[test]
    fn receiver_is_the_host_the_http_client_would_connect_to() {
        assert_eq!(
            of_address("https://good.example@b.example/c?d").unwrap(),
            "https://b.example:443"
        );
    }

    #[test]
    fn an_invalid_receiver_is_rejected_without_being_echoed() {
        let long = format!("https://{}", "sesame.".repeat(HOST_BYTES_MAX / 7 + 1));
        for text in [
            "sesame",
            "ftp://sesame",
            "https://",
            "https://*.sesame",
            "https://sesame:0",
            "https://a/sesame",
            "https://a?sesame",
            "https://me:sesame@a",
            &long,
        ] {
            assert!(!named(text).unwrap_err().message.contains("sesame"), "{text}");
        }
        let many = |count| check_receivers(&vec!["https://a".to_owned(); count]);
        assert_eq!(many(RECEIVERS_MAX).unwrap(), ["https://a:443"]);
        assert!(many(0).is_err() && many(RECEIVERS_MAX + 1).is_err());
    }
}
