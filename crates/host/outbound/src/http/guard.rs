//! Decides whether a caller may reach an address. The node then connects to the addresses that were checked.

use super::{
    Method, Url,
    place::{self, PRIVATE, PROGRAM},
    scope::{Scope, scope},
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

/// Checks grants and addresses. The default asks the machine's resolver.
#[derive(Clone)]
pub struct Guard {
    /// The source of addresses.
    pub resolver: Resolver,
}

impl Default for Guard {
    fn default() -> Self {
        Self { resolver: Arc::new(|host| Box::pin(look_up(host))) }
    }
}

async fn look_up(host: String) -> io::Result<Vec<IpAddr>> {
    Ok(tokio::net::lookup_host((host, 0)).await?.map(|found| found.ip()).collect())
}

impl Guard {
    /// The addresses to which the caller may send this request. The grant is checked first, because a DNS lookup leaks
    /// the name.
    ///
    /// # Errors
    /// `denied`, with the command that gives the grant; `invalid` for the address; `unavailable` for an unknown name.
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

    /// Whether the caller has a grant for this request. Looks up no name.
    ///
    /// # Errors
    /// `denied`, with the command that gives the grant; `invalid` for the address.
    pub async fn allow(context: &Context, method: &Method, url: &Url) -> Result<()> {
        place::check(url)?;
        allow_any(context, &place::need(method, url), None).await
    }

    /// The addresses of `host`, in any protocol. Connect to these, and never to the name. If one of them is not
    /// public, the caller needs `node/http_private` at `origin`, like `imaps://nas:993`, or at that address.
    ///
    /// # Errors
    /// `denied`, with the command that gives the grant; `unavailable` for an unknown name.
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

/// Passes with a grant for `need`, for a wildcard above its host, or for `other`. A denial names `need`.
async fn allow_any(
    context: &Context,
    need: &RequiredGrant,
    other: Option<RequiredGrant>,
) -> Result<()> {
    let is_held = |need: &RequiredGrant| context.authority.allow(&context.caller, need).is_ok();
    let others: Vec<_> = place::wider(need).into_iter().chain(other).collect();
    if others.iter().any(is_held) {
        return Ok(());
    }
    // The node may have caught up with the log in this call.
    context.allow(need).await.or_else(|error| others.iter().any(is_held).then_some(()).ok_or(error))
}
