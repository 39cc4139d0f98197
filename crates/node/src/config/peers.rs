//! `[peers]`: settings for connections from other nodes.

use althing_protocol::{Error, Result, check_address};
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;

section! {
    /// `[peers]`: the other nodes of the realm.
    Peers {
        /// Listen address for peer connections; empty to disable.
        listen: Listen = Listen(None),
        /// `HOST:PORT` advertised to peers; empty to use the listen address.
        advertise: String = String::new(),
    }
}

/// `peers.listen` and `s3.listen`: a socket address, or an empty string to disable the listener.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Listen(pub Option<SocketAddr>);

impl TryFrom<String> for Listen {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let address = (!text.is_empty()).then(|| text.parse()).transpose();
        address.map(Self).map_err(|_| {
            format!(
                "{text:?} is not an address to listen on; use IP:PORT, like 0.0.0.0:3001, or an empty string"
            )
        })
    }
}

impl From<Listen> for String {
    fn from(listen: Listen) -> Self {
        listen.0.map_or_else(Self::new, |address| address.to_string())
    }
}

impl Peers {
    /// Returns the `HOST:PORT` to advertise to peers, or an empty string if not listening. Port 0 stands for the
    /// OS-assigned port, and `0.0.0.0` for the machine's current address.
    ///
    /// # Errors
    /// `invalid` if the advertised address is malformed, or is set without `peers.listen`.
    pub(crate) fn address(&self) -> Result<String> {
        match (self.listen.0, self.advertise.as_str()) {
            (None, "") => Ok(String::new()),
            (None, advertise) => Err(Error::invalid(format!(
                "peers.advertise {advertise:?}: this node does not listen for other nodes, so they could not \
                 connect; set peers.listen too, like 0.0.0.0:3001"
            ))),
            (Some(listen), "") => Ok(listen.to_string()),
            (Some(_), advertise) => {
                check_address(advertise).map_err(|error| error.at("peers.advertise"))?;
                Ok(advertise.to_owned())
            }
        }
    }
}
