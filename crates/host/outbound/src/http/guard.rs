//! Decides whether a caller may reach an address. The node then connects to the addresses that were checked.

use super::{
    Method, Url,
    place::{self, PRIVATE, PROGRAM},
    scope::{Scope, scope},
    simulation,
};
use althing_operations::Context;
use althing_protocol::{Error, Kind, RequiredGrant, Result};
use futures::future::BoxFuture;
use std::{
    io,
    net::{IpAddr, SocketAddr},
    sync::Arc,
};

/// Resolves a host name.
pub type Resolver =
    Arc<dyn Fn(String) -> BoxFuture<'static, io::Result<Vec<IpAddr>>> + Send + Sync>;

/// Checks outbound requests against grants and address restrictions. Uses the system resolver by default.
#[derive(Clone)]
pub struct Guard {
    /// The DNS resolver.
    pub resolver: Resolver,
}

impl Default for Guard {
    fn default() -> Self {
        Self { resolver: Arc::new(|host| Box::pin(look_up(host))) }
    }
}

async fn look_up(host: String) -> io::Result<Vec<IpAddr>> {
    if let Some(address) = simulation::address() {
        return Ok(vec![address]);
    }
    Ok(tokio::net::lookup_host((host, 0)).await?.map(|found| found.ip()).collect())
}

impl Guard {
    /// Authorises a request and returns the addresses to connect to. The grant is checked first, because a DNS lookup
    /// leaks the host name.
    ///
    /// # Errors
    /// `denied`, with the command that adds the grant; `invalid` for a bad URL; `unavailable` if DNS resolution fails.
    pub async fn request(
        &self,
        context: &Context,
        method: &Method,
        url: &Url,
    ) -> Result<Vec<SocketAddr>> {
        Self::allow(context, method, url).await?;
        let port = url.port_or_known_default().unwrap_or_default();
        self.addresses(context, &place::origin(url), url.host_str().unwrap_or_default(), port).await
    }

    /// Checks the caller's grant for this request, without a DNS lookup.
    ///
    /// # Errors
    /// `denied`, with the command that adds the grant; `invalid` for a bad URL.
    pub async fn allow(context: &Context, method: &Method, url: &Url) -> Result<()> {
        place::check(url)?;
        allow_any(context, &place::need(method, url), None).await
    }

    /// Resolves and authorises `host` for any protocol. Connect only to the returned addresses, never by name. A
    /// non-public address requires `node/http_private` for that address or for `origin`, such as `imaps://nas:993`.
    ///
    /// # Errors
    /// `denied`, with the command that adds the grant; `unavailable` if DNS resolution fails.
    pub async fn addresses(
        &self,
        context: &Context,
        origin: &str,
        host: &str,
        port: u16,
    ) -> Result<Vec<SocketAddr>> {
        let addresses = self.resolve(host, port).await?;
        for address in addresses.iter().map(SocketAddr::ip) {
            let Some(kind) = restricted(address)? else { continue };
            let [at_origin, at_address] = [origin.to_owned(), address.to_string()]
                .map(|at| RequiredGrant::new(PROGRAM, PRIVATE).at(at));
            let allowed = allow_any(context, &at_origin, Some(at_address)).await;
            allowed.map_err(|error| match error.kind {
                Kind::Denied => {
                    Error::denied(format!("the host has {kind} address; {}", error.message))
                }
                _ => error,
            })?;
        }
        Ok(addresses)
    }

    async fn resolve(&self, host: &str, port: u16) -> Result<Vec<SocketAddr>> {
        let found = match place::literal(host) {
            Some(address) => vec![address],
            None => (self.resolver)(host.to_owned()).await.unwrap_or_default(),
        };
        if found.is_empty() {
            return Err(Error::unavailable(
                "the host name is unknown; check the address, and the machine's DNS",
            ));
        }
        Ok(found.into_iter().map(|address| SocketAddr::new(address, port)).collect())
    }
}

/// Describes an address that needs its own grant. None for a public address.
fn restricted(address: IpAddr) -> Result<Option<&'static str>> {
    match scope(address) {
        Scope::Public => Ok(None),
        Scope::Loopback => Ok(Some("a loopback")),
        Scope::Private => Ok(Some("a private")),
        Scope::LinkLocal => Ok(Some("a link-local")),
        Scope::Unusable => Err(Error::invalid(
            "the host has an unspecified, multicast or reserved address, which no grant can allow; use the address of one server",
        )),
    }
}

/// Succeeds if the caller has `need`, a wildcard grant covering its host, or `other`. The error reports `need`.
async fn allow_any(
    context: &Context,
    need: &RequiredGrant,
    other: Option<RequiredGrant>,
) -> Result<()> {
    let is_held = |need: &RequiredGrant| context.may(need);
    let others: Vec<_> = place::wider(need).into_iter().chain(other).collect();
    if others.iter().any(is_held) {
        return Ok(());
    }
    // Recheck the alternatives, since `allow` may have caught up with newer grants.
    context.allow(need).await.or_else(|error| others.iter().any(is_held).then_some(()).ok_or(error))
}
