//! The settings of an OAuth 2 client, and the browser's part of the authorization code flow with PKCE.

use super::tokens::Tokens;
use althing_protocol::{Error, Result};
use oauth2::{
    AuthUrl, ClientId, CsrfToken, PkceCodeChallenge, RedirectUrl, Scope, basic::BasicClient,
    url::Host,
};
use reqwest::Url;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use zeroize::ZeroizeOnDrop;

/// Maximum total size of an OAuth client's settings.
const SETTINGS_BYTES_MAX: usize = 4 << 10;

/// The OAuth application that a person has registered with a provider.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OauthClient {
    /// The provider's authorization endpoint, which the browser opens.
    pub auth_url: String,
    /// The provider's token endpoint, which the nodes call.
    pub token_url: String,
    /// The client id that the provider issued.
    pub client_id: String,
    /// The permissions to ask for.
    #[serde(default)]
    pub scopes: Vec<String>,
    /// The loopback port, if the provider redirects only to a registered port.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
}

/// A connected OAuth account.
#[derive(Clone, Serialize, Deserialize, ZeroizeOnDrop)]
pub(super) struct Grant {
    /// Random id used in the token key, so that a late refresh of a replaced grant cannot overwrite the new grant's
    /// tokens.
    pub(super) id: String,
    #[zeroize(skip)]
    pub(super) client: OauthClient,
    pub(super) client_secret: Option<String>,
    pub(super) user: Option<String>,
    pub(super) receivers: Vec<String>,
    /// These tokens are used until the first refresh.
    #[zeroize(skip)]
    pub(super) first: Tokens,
}

/// One authorization request in the browser.
#[derive(ZeroizeOnDrop)]
pub struct Login {
    /// The address that the browser opens.
    pub address: String,
    /// CSRF token that the provider's redirect must echo.
    pub state: String,
    /// PKCE verifier required to exchange the code.
    pub verifier: String,
}

impl OauthClient {
    /// Validates the settings without making any requests.
    ///
    /// # Errors
    /// `invalid`, naming the offending option.
    pub fn check(&self) -> Result<()> {
        let texts =
            [&self.auth_url, &self.token_url, &self.client_id].into_iter().chain(&self.scopes);
        if texts.map(|text| text.len() + 1).sum::<usize>() > SETTINGS_BYTES_MAX {
            return Err(Error::invalid(format!(
                "OAuth client: its settings exceed {SETTINGS_BYTES_MAX} bytes; ask for fewer scopes"
            )));
        }
        let is_word =
            |text: &String| !text.is_empty() && text.bytes().all(|b| b.is_ascii_graphic());
        if !is_word(&self.client_id) || !self.scopes.iter().all(is_word) {
            return Err(Error::invalid(
                "OAuth client: expected printable ASCII without spaces for --client-id and for each --scope",
            ));
        }
        endpoint("--auth-url", &self.auth_url)?;
        self.token_endpoint().map(drop)
    }

    pub(super) fn token_endpoint(&self) -> Result<Url> {
        endpoint("--token-url", &self.token_url)
    }

    /// Starts an authorization request, after which the provider redirects the browser to `redirect_uri`.
    ///
    /// # Errors
    /// `invalid` if an address is malformed.
    pub fn login(&self, redirect_uri: &str) -> Result<Login> {
        let (challenge, verifier) = PkceCodeChallenge::new_random_sha256();
        let (address, state) = BasicClient::new(ClientId::new(self.client_id.clone()))
            .set_auth_uri(AuthUrl::from_url(endpoint("--auth-url", &self.auth_url)?))
            .set_redirect_uri(
                RedirectUrl::new(redirect_uri.to_owned())
                    .map_err(|error| Error::invalid(format!("redirect address: {error}")))?,
            )
            .authorize_url(CsrfToken::new_random)
            .add_scopes(self.scopes.iter().cloned().map(Scope::new))
            .set_pkce_challenge(challenge)
            .url();
        Ok(Login {
            address: address.into(),
            state: state.into_secret(),
            verifier: verifier.into_secret(),
        })
    }
}

/// Parses an endpoint URL. TLS is required except on loopback, since these endpoints carry passwords and tokens.
fn endpoint(option: &str, text: &str) -> Result<Url> {
    let is_protected = |url: &Url| match (url.scheme(), url.host()) {
        ("https", _) | ("http", Some(Host::Domain("localhost"))) => true,
        ("http", Some(Host::Ipv4(address))) => address.is_loopback(),
        ("http", Some(Host::Ipv6(address))) => address.is_loopback(),
        _ => false,
    };
    let is_plain = |url: &Url| {
        url.username().is_empty() && url.password().is_none() && url.fragment().is_none()
    };
    crate::http::address(text).filter(is_protected).filter(is_plain).ok_or_else(|| {
        Error::invalid(format!(
            "{option}: expected https://HOST/PATH without a user and without #; only loopback may use http://"
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn client() -> OauthClient {
        OauthClient {
            auth_url: "https://a.example/auth?access_type=offline".into(),
            token_url: "https://a.example/token".into(),
            client_id: "me".into(),
            scopes: vec!["mail".into(), "offline".into()],
            port: None,
        }
    }

    #[test]
    fn login_url_contains_the_pkce_challenge_but_not_the_verifier() {
        let login = client().login("http://127.0.0.1:1/").unwrap();
        for part in [
            "access_type=offline&",
            "code_challenge_method=S256",
            "scope=mail+offline",
            &login.state,
        ] {
            assert!(login.address.contains(part), "{}", login.address);
        }
        assert!(!login.address.contains(&login.verifier));
    }

    #[test]
    fn tls_is_required_except_on_loopback() {
        for (text, is_good) in [
            ("https://a.example/token", true),
            ("http://127.0.0.1:8/token", true),
            ("http://[::1]/token", true),
            ("http://localhost/token", true),
            ("http://localhost.example/token", false),
            ("http://a.example/token", false),
            ("https://me:pw@a.example/token", false),
            ("file:///token", false),
        ] {
            assert_eq!(endpoint("", text).is_ok(), is_good, "{text}");
        }
    }

    #[test]
    fn oversized_settings_are_rejected() {
        client().check().unwrap();
        for scope in ["a".repeat(SETTINGS_BYTES_MAX), "a\n".into(), String::new()] {
            assert!(OauthClient { scopes: vec![scope], ..client() }.check().is_err());
        }
    }
}
