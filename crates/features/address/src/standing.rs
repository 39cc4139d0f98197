//! The mDNS responder's status, including why it is inactive.

use std::{fmt, net::IpAddr};

/// The status of this node's mDNS responder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Standing {
    /// Probing whether the name is available.
    Listening,
    /// Responding to queries in its time slot.
    Answers {
        /// A host outside the realm that claims the same name.
        rival: Option<IpAddr>,
    },
    /// Not responding to queries.
    Silent(Silence),
}

impl Standing {
    /// A machine outside the realm that has the same name.
    pub(crate) fn rival(&self) -> Option<IpAddr> {
        match self {
            Self::Answers { rival } => *rival,
            Self::Silent(Silence::Taken(by)) => Some(*by),
            _ => None,
        }
    }
}

/// A machine outside the realm that answers for an app's name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct AppConflict {
    pub(crate) host: String,
    pub(crate) rival: IpAddr,
}

/// Why the mDNS responder is inactive. Displays as a clause that includes the fix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Silence {
    /// The node only listens on loopback.
    Loopback,
    /// The node is behind published ports, which multicast does not cross.
    Forwarded,
    /// `http.announce` is off.
    SwitchedOff,
    /// The node uses a certificate supplied by its owner.
    OwnCertificate,
    /// The node is an observer, or has been removed.
    NoMember,
    /// The node's port differs from most members', and name resolution cannot convey a port.
    OtherPort {
        /// The port that most members use.
        realm: u16,
    },
    /// Multicast is unavailable, for the given reason.
    NoMulticast(String),
    /// A machine outside the realm had the name first.
    Taken(IpAddr),
}

impl fmt::Display for Silence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Loopback => f.write_str(
                "it listens only on loopback; to let phones in, run `althing config set http.listen 0.0.0.0:3000` \
                 and start the node again",
            ),
            Self::Forwarded => f.write_str(
                "node.address says that it is behind published ports, which multicast does not cross; add a name to \
                 the router's DNS and run `althing address set NAME`",
            ),
            Self::SwitchedOff => f.write_str("http.announce is off"),
            Self::OwnCertificate => f.write_str(
                "it uses the certificate in http.certificate; give the realm a name from that certificate with \
                 `althing address set NAME`",
            ),
            Self::NoMember => f.write_str("it is not a member"),
            Self::OtherPort { realm } => write!(
                f,
                "the name goes with port {realm}; run `althing config set http.listen 0.0.0.0:{realm}` and start \
                 the node again"
            ),
            Self::NoMulticast(why) => write!(
                f,
                "{why}; without multicast, add a name to the router's DNS and run `althing address set NAME`"
            ),
            Self::Taken(by) => write!(
                f,
                "{by} has that name, and is not in this realm; choose another name with `althing address set NAME`"
            ),
        }
    }
}
