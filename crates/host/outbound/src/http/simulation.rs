//! Puts a function in the place of the outside world, for the scenarios of `althing test`.

use super::{Method, Url};
use althing_protocol::{Error, Result};
use parking_lot::RwLock;
use std::{
    net::{IpAddr, Ipv4Addr},
    sync::Arc,
};

/// Every host has this public address meanwhile. Nothing is sent to it.
const ADDRESS: Ipv4Addr = Ipv4Addr::new(1, 0, 0, 1);

/// Gets a request's method, address and body. Returns the response, or `None` if no server is there.
type Server = dyn Fn(&Method, &Url, &[u8]) -> Option<http::Response<String>> + Send + Sync;

/// It is the whole process's, so that no feature can send past it.
static SERVER: RwLock<Option<Arc<Server>>> = RwLock::new(None);

/// While this lives, no request of this process leaves it. Grants are checked as usual.
pub struct Simulation(());

impl Simulation {
    /// Lets `server` answer all requests.
    pub fn begin(server: Arc<Server>) -> Self {
        *SERVER.write() = Some(server);
        Self(())
    }
}

impl Drop for Simulation {
    fn drop(&mut self) {
        *SERVER.write() = None;
    }
}

pub(super) fn address() -> Option<IpAddr> {
    SERVER.read().is_some().then_some(ADDRESS.into())
}

pub(super) fn answer(request: &reqwest::Request) -> Option<Result<reqwest::Response>> {
    let server = SERVER.read().clone()?;
    let body = request.body().and_then(reqwest::Body::as_bytes).unwrap_or_default();
    let missing = || Error::unavailable("the scenario has no stub for this request; add one");
    Some(server(request.method(), request.url(), body).map(Into::into).ok_or_else(missing))
}
