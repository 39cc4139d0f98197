//! The address of an MQTT broker, as a receiver of a credential.

use althing_protocol::{Error, Result};
use std::{fmt, net::Ipv6Addr, str::FromStr};

const HOST_BYTES_MAX: usize = 253;

/// `mqtt://HOST:PORT` or `mqtts://HOST:PORT`. Two spellings of one address are equal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Address {
    /// Whether the broker speaks TLS.
    pub is_secure: bool,
    /// An address of IPv6 has no brackets here.
    pub host: String,
    /// The usual port of the scheme, if the address names none.
    pub port: u16,
}

impl FromStr for Address {
    type Err = Error;

    /// The text may have a password in it, so no error repeats the text.
    fn from_str(text: &str) -> Result<Self> {
        let fault = match text.contains('@') {
            true => {
                "has a user in it; use --user, and `althing credentials store` for the password"
            }
            false => "wants mqtt://HOST[:PORT], or mqtts://HOST[:PORT] for TLS",
        };
        parse(&text.to_ascii_lowercase())
            .ok_or_else(|| Error::invalid(format!("address of the broker: {fault}")))
    }
}

fn parse(text: &str) -> Option<Address> {
    let (is_secure, usual_port, rest) = match text.split_once("://")? {
        ("mqtt", rest) => (false, 1883, rest),
        ("mqtts", rest) => (true, 8883, rest),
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
    Some(Address { is_secure, host, port })
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (scheme, Self { host, port, .. }) =
            (if self.is_secure { "mqtts" } else { "mqtt" }, self);
        match host.contains(':') {
            true => write!(f, "{scheme}://[{host}]:{port}"),
            false => write!(f, "{scheme}://{host}:{port}"),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use rand::{RngExt, SeedableRng, rngs::StdRng};

    #[test]
    fn spellings_of_one_address_are_equal() {
        for (text, plain) in [
            ("MQTT://Nas.local/", "mqtt://nas.local:1883"),
            ("mqtts://nas", "mqtts://nas:8883"),
            ("mqtt://[0::1]", "mqtt://[::1]:1883"),
            ("mqtt://[::1]:7", "mqtt://[::1]:7"),
        ] {
            assert_eq!(text.parse::<Address>().unwrap().to_string(), plain);
        }
    }

    #[test]
    fn a_wrong_address_is_refused_and_not_repeated() {
        let long = format!("mqtt://{}", "a".repeat(HOST_BYTES_MAX + 1));
        for text in
            ["nas", "http://nas", "mqtt://", "mqtt://nas:0", "mqtt://nas/a", "mqtt://::1", &long]
        {
            assert!(text.parse::<Address>().is_err(), "{text}");
        }
        let message = "mqtt://me:sesame@nas".parse::<Address>().unwrap_err().message;
        assert!(message.contains("--user") && !message.contains("sesame"), "{message}");
    }

    #[test]
    fn each_address_that_parses_reads_back_the_same() {
        let (mut chance, mut parsed) = (StdRng::seed_from_u64(1), 0);
        let parts = ["a", "Z", "1", "65536", ":", "::", "[", "]", "/", ".", "@", "é", " "];
        for _ in 0..20_000 {
            let rest =
                (0..chance.random_range(0..6)).map(|_| parts[chance.random_range(0..parts.len())]);
            if let Ok(address) = format!("mqtt://{}", rest.collect::<String>()).parse::<Address>() {
                assert_eq!(address.to_string().parse(), Ok(address));
                parsed += 1;
            }
        }
        assert!(parsed > 100);
    }
}
