//! Identifies a spoke's hub by its configured address and one key.
//!
//! If no key is configured, the first key seen at the address is pinned (trust on first use).

use crate::letter::{Greeting, PUSH};
use althing_client::{Endpoint, Token, write_secret};
use althing_protocol::{Error, PublicKey, RealmId, Result, check_address, if_exists, text_of};
use althing_realm::blocking;
use std::path::PathBuf;
use std::time::Duration;
use std::{fmt, fs, str::FromStr};

/// The timeout for `GET /push`.
const GREETING_WAIT: Duration = Duration::from_secs(10);
/// Maximum size of the `GET /push` response.
const GREETING_BYTES_MAX: usize = 4 << 10;

/// Host and port of a hub.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HubAddress(String);

impl FromStr for HubAddress {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        let refused = |why: &str| {
            Error::invalid(format!("{text:?}: {why}; write it like http://192.168.1.9:3000{PUSH}"))
        };
        let lower = text.trim().to_ascii_lowercase();
        if lower.starts_with("https://") {
            return Err(refused("a spoke signs its pushes, and sends them without TLS"));
        }
        let bare = lower.strip_prefix("http://").unwrap_or(&lower).trim_end_matches('/');
        let bare = bare.strip_suffix(PUSH).unwrap_or(bare);
        check_address(bare).map_err(|_| refused("is not a hub address with a port"))?;
        Ok(Self(bare.to_owned()))
    }
}

impl fmt::Display for HubAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "http://{}{PUSH}", self.0)
    }
}

impl HubAddress {
    pub(super) fn endpoint(&self) -> Endpoint {
        Endpoint::new(&self.0, Token::new(""))
    }
}

/// A spoke's hub settings.
#[derive(Clone, Debug)]
pub struct HubOptions {
    /// The hub's address.
    pub address: HubAddress,
    /// The hub node's public key, if configured.
    pub key: Option<PublicKey>,
    /// The file in which the hub's address and key are pinned on first contact.
    pub pin_file: PathBuf,
}

/// The key that must sign the answers, and the realm that pushes are signed for.
pub(super) struct HubIdentity {
    pub(super) key: PublicKey,
    pub(super) realm: RealmId,
}

impl HubOptions {
    /// Requests the hub's key and realm id.
    pub(super) async fn greet(&self) -> Result<HubIdentity> {
        let endpoint = self.address.endpoint();
        let asked = async { endpoint.get(PUSH).await?.all(GREETING_BYTES_MAX).await };
        let body = tokio::time::timeout(GREETING_WAIT, asked)
            .await
            .map_err(|_| silent(GREETING_WAIT))??;
        let known = serde_json::from_slice(&body).ok().and_then(|Greeting { realm, node }| {
            Some(HubIdentity { key: node.parse().ok()?, realm: realm.parse().ok()? })
        });
        let known = known.ok_or_else(|| {
            Error::invalid(format!(
                "{}: answers, but not as a hub; correct cluster.hub_url",
                self.address
            ))
        })?;
        let options = self.clone();
        let key = known.key;
        blocking(move || options.trust(key)).await?;
        Ok(known)
    }

    fn trust(&self, shown: PublicKey) -> Result<()> {
        let pinned = self.pinned();
        let expected = match self.key {
            Some(key) => Some(key),
            None => pinned.clone()?,
        };
        if let Some(expected) = expected.filter(|expected| *expected != shown) {
            return Err(Error::denied(format!(
                "hub: another machine answers in place of the hub with key {expected}. If you have replaced the \
                 hub, and `althing spokes` there shows the key {shown}, set cluster.hub_key of this spoke to \
                 that key and restart the spoke"
            )));
        }
        if pinned != Ok(Some(shown)) {
            // If the removal fails, the write below reports it.
            drop(fs::remove_file(&self.pin_file));
            write_secret(&self.pin_file, &format!("{} {shown}\n", self.address))?;
            tracing::info!(hub = %self.address, key = %shown, "this spoke obeys only this hub from now on");
        }
        Ok(())
    }

    /// Returns the pinned key. Ignores it if the configured address has changed, since that may be a different hub.
    fn pinned(&self) -> Result<Option<PublicKey>> {
        let what = format!("file {}", self.pin_file.display());
        let damaged = |why: &dyn fmt::Display| {
            Error::invalid(format!("{what}: {why}; set cluster.hub_key, or delete the file"))
        };
        let bytes = if_exists(fs::read(&self.pin_file)).map_err(|error| damaged(&error))?;
        let Some(bytes) = bytes else { return Ok(None) };
        let text = text_of(&what, &bytes)?;
        let pair = text.trim().split_once(char::is_whitespace);
        let pair = pair.and_then(|(url, key)| Some((url.parse().ok()?, key.trim().parse().ok()?)));
        let (address, key): (HubAddress, _) =
            pair.ok_or_else(|| damaged(&"does not contain a hub address and key"))?;
        Ok((address == self.address).then_some(key))
    }
}

pub(super) fn silent(wait: Duration) -> Error {
    Error::unavailable(format!("hub: did not answer within {} s", wait.as_secs()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_common_address_formats() {
        for text in ["http://hub.lan:3000/push", " HTTP://Hub.lan:3000/push/ ", "hub.lan:3000"] {
            assert_eq!(text.parse::<HubAddress>().unwrap().to_string(), "http://hub.lan:3000/push");
        }
        assert!("http://[fd00::9]:3000/push".parse::<HubAddress>().is_ok());
        for bad in [
            "",
            "http://hub.lan/push",
            "https://hub.lan:3000",
            "hub:3000/psuh",
            "a\r\nb:1",
            "ftp://a:1",
        ] {
            assert!(bad.parse::<HubAddress>().is_err(), "{bad}");
        }
    }

    #[test]
    fn the_first_key_is_pinned_until_the_owner_sets_another_key_or_address() {
        let dir = tempfile::tempdir().unwrap();
        let first = PublicKey([1; 32]);
        let second = PublicKey([2; 32]);
        let pin_file = dir.path().join("hub.pin");
        let hub = HubOptions { address: "a:1".parse().unwrap(), key: None, pin_file };
        hub.trust(first).unwrap();
        assert!(hub.trust(second).unwrap_err().message.contains("cluster.hub_key"));
        let named = HubOptions { key: Some(second), ..hub.clone() };
        assert!(named.trust(first).is_err());
        named.trust(second).unwrap();
        assert!(hub.trust(first).is_err());
        HubOptions { address: "b:1".parse().unwrap(), ..hub.clone() }.trust(first).unwrap();

        fs::write(&hub.pin_file, format!("\u{feff}HTTP://A:1/push  {first}\r\n")).unwrap();
        assert_eq!(hub.pinned(), Ok(Some(first)));
        fs::write(&hub.pin_file, "").unwrap();
        assert!(hub.trust(first).unwrap_err().message.contains("delete the file"));
        named.trust(second).unwrap();
    }
}
