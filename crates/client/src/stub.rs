//! The gRPC connection to a node, plain or encrypted.

use crate::{Endpoint, Options, secure::HttpVersion};
use althing_protocol::{Error, Result};
use althing_rpc::{NodeClient, REPLY_BYTES_MAX, REQUEST_BYTES_MAX};
use hyper::{
    Uri,
    rt::{Read, Write},
};
use hyper_util::rt::TokioIo;
use std::time::Duration;
use tonic::{
    Request, Status,
    metadata::{Ascii, MetadataValue},
    service::{Interceptor, interceptor::InterceptedService},
    transport::Channel,
};
use tower::{Service, service_fn};

/// Keepalive interval. A machine that loses power does not close its connections.
const PING: Duration = Duration::from_secs(3);
/// Keepalive timeout. A node responds to pings even during slow requests.
const PING_WAIT: Duration = Duration::from_secs(10);

pub(crate) type Stub = NodeClient<InterceptedService<Channel, Bearer>>;

/// Adds the token to every request.
#[derive(Clone)]
pub(crate) struct Bearer(MetadataValue<Ascii>);

impl Interceptor for Bearer {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        request.metadata_mut().insert("authorization", self.0.clone());
        Ok(request)
    }
}

/// Connects to the node at `endpoint`.
///
/// # Errors
/// `unavailable` if the node cannot be reached; `denied` if the peer is not trusted.
pub(crate) async fn open(endpoint: &Endpoint, options: &Options) -> Result<Stub> {
    let url = &endpoint.url;
    let mut bearer: MetadataValue<Ascii> =
        format!("Bearer {}", endpoint.token.expose()).parse().map_err(|_| {
            Error::invalid("token: contains invalid characters; copy it again from its file")
        })?;
    bearer.set_sensitive(true);
    // Our connector handles TLS, because the library would require CA certificates.
    let plain = url.replacen("https://", "http://", 1);
    let patience = options.answer_timeout;
    let (ping, ping_wait) = match endpoint.is_encrypted() {
        true => (patience.min(PING), patience.min(PING_WAIT)),
        false => (patience, patience),
    };
    let channel = Channel::from_shared(plain)
        .map_err(|e| {
            Error::invalid(format!("address {url:?}: {e}; write it like http://HOST:PORT"))
        })?
        .connect_timeout(options.connect_timeout)
        .http2_keep_alive_interval(ping)
        .keep_alive_timeout(ping_wait)
        // Streams that outlive their client count as idle, so they need this to get keepalives.
        .keep_alive_while_idle(endpoint.is_encrypted());
    let channel = channel.connect_with_connector(connector(endpoint.clone())).await;
    let channel = channel.map_err(|e| no_node(url, &e))?;
    Ok(NodeClient::with_interceptor(channel, Bearer(bearer))
        .max_encoding_message_size(REQUEST_BYTES_MAX)
        .max_decoding_message_size(REPLY_BYTES_MAX))
}

/// Returns a connector service for `endpoint`.
fn connector(
    endpoint: Endpoint,
) -> impl Service<Uri, Response = impl Read + Write + Send + Unpin, Future: Send, Error = Error> {
    service_fn(move |_| {
        let endpoint = endpoint.clone();
        async move { endpoint.dial(HttpVersion::Http2).await.map(TokioIo::new) }
    })
}

fn no_node(url: &str, error: &tonic::transport::Error) -> Error {
    let mut cause: &dyn std::error::Error = error;
    while let Some(deeper) = cause.source() {
        cause = deeper;
    }
    // Our connector's errors are already specific.
    if let Some(error) = cause.downcast_ref::<Error>() {
        return error.clone();
    }
    // Do not suggest `althing up` for a remote node: running it here would create a second realm.
    let remedy = match url.starts_with("https://") {
        true => "check that its machine is on, or name another node with --url",
        false => "start it with `althing up`",
    };
    Error::unavailable(format!("node at {url}: {cause}; {remedy}"))
}
