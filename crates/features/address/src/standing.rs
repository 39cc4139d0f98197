//! Whether this node answers for the realm's name, and if not, why not.

use std::{fmt, net::Ipv4Addr};

/// This node's role in answering for the name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Standing {
    /// It is finding out whether the name is free.
    Listening,
    /// It answers in its turn.
    Answers {
        /// A machine outside the realm that answers too.
        rival: Option<Ipv4Addr>,
    },
    /// It does not answer.
    Silent(Silence),
}

impl Standing {
    /// A machine outside the realm that has the same name.
    pub(crate) fn rival(&self) -> Option<Ipv4Addr> {
        match self {
            Self::Answers { rival } => *rival,
            Self::Silent(Silence::Taken(by)) => Some(*by),
            _ => None,
        }
    }
}

/// The reason why a node does not answer. It prints as a clause with its remedy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Silence {
    /// Only its own machine reaches it.
    Loopback,
    /// `http.announce` is off.
    SwitchedOff,
    /// It uses a certificate supplied by its owner.
    OwnCertificate,
    /// It is an observer, or has been removed.
    NoMember,
    /// It uses a different port from most members, and a name resolves only to addresses.
    OtherPort {
        /// The port of most members.
        realm: u16,
    },
    /// The network does not carry mDNS, for this reason.
    NoMulticast(String),
    /// A machine outside the realm had the name first.
    Taken(Ipv4Addr),
}

impl fmt::Display for Silence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Loopback => f.write_str(
                "it listens only on loopback; to let phones in, run `althing config set http.listen 0.0.0.0:3000` \
                 and start the node again",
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
