//! Parses MQTT broker addresses for use in a credential's allowlist.

use crate::credentials::{HOST_BYTES_MAX, Receiver};
use althing_protocol::{Error, Result};
use std::net::Ipv6Addr;

/// Parses `mqtt://HOST[:PORT]` or `mqtts://HOST[:PORT]`. Errors never include the text, which may contain a password.
pub fn parse_broker(text: &str) -> Result<Receiver> {
    let fault = match text.contains('@') {
        true => {
            "must not contain a user; use --user, and `althing credentials store` for the password"
        }
        false => "expected mqtt://HOST[:PORT], or mqtts://HOST[:PORT] for TLS",
    };
    parse(&text.to_ascii_lowercase())
        .ok_or_else(|| Error::invalid(format!("address of the broker: {fault}")))
}

fn parse(text: &str) -> Option<Receiver> {
    let (scheme, usual_port, rest) = match text.split_once("://")? {
        ("mqtt", rest) => ("mqtt", 1883, rest),
        ("mqtts", rest) => ("mqtts", 8883, rest),
        _ => return None,
    };
    let rest = rest.strip_suffix('/').unwrap_or(rest);
    let (host, port) = match rest.rsplit_once(':').filter(|_| !rest.ends_with(']')) {
        Some((host, port)) => (host, port.parse().ok().filter(|port| *port != 0)?),
        None => (rest, usual_port),
    };
    let fits = |b: u8| b.is_ascii_alphanumeric() || b"-._".contains(&b);
    let host = match host.strip_prefix('[') {
        Some(inner) => inner.strip_suffix(']')?.parse::<Ipv6Addr>().ok()?.to_string(),
        None if (1..=HOST_BYTES_MAX).contains(&host.len()) && host.bytes().all(fits) => host.into(),
        None => return None,
    };
    Some(Receiver { scheme, host, port })
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::{RngExt, SeedableRng, rngs::StdRng};

    #[test]
    fn equivalent_addresses_compare_equal() {
        for (text, plain) in [
            ("MQTT://Nas.local/", "mqtt://nas.local:1883"),
            ("mqtts://nas", "mqtts://nas:8883"),
            ("mqtt://[0::1]", "mqtt://[::1]:1883"),
            ("mqtt://[::1]:7", "mqtt://[::1]:7"),
        ] {
            assert_eq!(parse_broker(text).unwrap().to_string(), plain);
        }
    }

    #[test]
    fn an_invalid_address_is_rejected_without_being_echoed() {
        let long = format!("mqtt://{}", "a".repeat(HOST_BYTES_MAX + 1));
        for text in
            ["nas", "http://nas", "mqtt://", "mqtt://nas:0", "mqtt://nas/a", "mqtt://::1", &long]
        {
            assert!(parse_broker(text).is_err(), "{text}");
        }
        let message = parse_broker("mqtt://me:sesame@nas").unwrap_err().message;
        assert!(message.contains("--user") && !message.contains("sesame"), "{message}");
    }

    #[test]
    fn parsed_addresses_round_trip() {
        let mut chance = StdRng::seed_from_u64(1);
        let mut parsed = 0;
        let parts = ["a", "Z", "1", "65536", ":", "::", "[", "]", "/", ".", "@", "é", " "];
        for _ in 0..20_000 {
            let rest =
                (0..chance.random_range(0..6)).map(|_| parts[chance.random_range(0..parts.len())]);
            if let Ok(address) = parse_broker(&format!("mqtt://{}", rest.collect::<String>())) {
                assert_eq!(parse_broker(&address.to_string()), Ok(address));
                parsed += 1;
            }
        }
        assert!(parsed > 100);
    }
}
