//! Opens a session: connection, TLS and login.

use super::{
    Session, done,
    names::quoted,
    wire::{Ending, Stream, Wire, broken, silent},
};
use crate::{
    source::{Source, check_text},
    status::Fault,
};
use althing_context::Failure;
use althing_operations::text::{encode_base64, shell_word};
use althing_outbound::{
    Outbound,
    credentials::{self, CredentialKind, CredentialSecret, Receiver},
    tls,
};
use althing_protocol::{Error, Kind, Result, tls_failure};
use althing_realm::blocking;
use futures::FutureExt;
use imap_proto::{Capability, Response};
use rustls::pki_types::ServerName;
use std::{net::SocketAddr, sync::Arc};
use tokio::{net::TcpStream, time::timeout};
use tokio_rustls::TlsConnector;
use zeroize::Zeroizing;

/// Connects and logs in. If `checked` holds validated addresses, uses them instead of resolving the host again.
pub(crate) async fn open(
    outbound: &Arc<Outbound>,
    source: &Source,
    checked: Option<&[SocketAddr]>,
) -> Result<Session, Fault> {
    outbound.check_is_open()?;
    let secret =
        credentials::secret_for(outbound, &source.credential, &source.address).boxed().await;
    let secret = secret.map_err(|failure| Fault {
        needs_login: failure.error.kind != Kind::Unavailable,
        failure,
    })?;
    let user = secret
        .user
        .as_deref()
        .ok_or_else(|| refusal(source, &secret, "the credential has no user"))?;
    check_text("user of the credential", user)?;
    let mut wire = connect(source, checked).await?;
    if let Ending::Refused(words) = log_in(&mut wire, user, &secret).await? {
        let reason = format!("the server refuses the login ({words})");
        let has = |code| words.to_ascii_uppercase().contains(code);
        return Err(if ["[UNAVAILABLE]", "[INUSE]", "[LIMIT]"].into_iter().any(has) {
            Error::unavailable(format!("{reason}; try again later")).into()
        } else if has("[PRIVACYREQUIRED]") {
            Error::invalid(format!("{reason}; use imaps://, or name an issuer with --ca")).into()
        } else {
            refusal(source, &secret, &reason)
        });
    }
    // Servers advertise some capabilities only after login.
    let offers = offers(&mut wire).await?;
    let can_idle = offers.contains(&"IDLE".into());
    let has_limit = offers.iter().any(|name| name.starts_with("MESSAGELIMIT"));
    Ok(Session { wire, user: user.to_owned(), can_idle, has_limit })
}

fn refusal(source: &Source, secret: &CredentialSecret, reason: &str) -> Fault {
    let Source { credential, address, .. } = source;
    let user = secret.user.as_deref().map_or_else(|| "USER".to_owned(), shell_word);
    let command = match secret.kind {
        CredentialKind::Oauth if secret.user.is_some() => format!("connect {credential}"),
        CredentialKind::Oauth => format!("connect {credential} --user {user}"),
        _ => format!("store {credential} --for {address} --user {user}"),
    };
    let failure =
        Failure::fixed_by(Error::denied(reason), format!("althing credentials {command}"));
    Fault { failure, needs_login: true }
}

/// Opens a connection that is safe for secrets: either TLS or local to this machine.
async fn connect(source: &Source, checked: Option<&[SocketAddr]>) -> Result<Wire> {
    let (silence, Receiver { scheme, host, port }) = (source.timeout(), source.server()?);
    let connected = match checked {
        Some(addresses) => timeout(silence, TcpStream::connect(addresses)).await,
        None => timeout(silence, TcpStream::connect((host, port))).await,
    };
    let stream = connected.map_err(|_| silent(silence))?.map_err(broken)?;
    stream.set_nodelay(true).map_err(broken)?;
    let is_local = stream.peer_addr().map_err(broken)?.ip().is_loopback();
    let begins_with_tls = scheme == "imaps";
    let mut wire = match begins_with_tls {
        true => secure(source, Box::new(stream)).await?,
        false => Wire::new(Box::new(stream), silence),
    };
    wire.greeting().await?;
    if begins_with_tls || (is_local && source.ca.is_none()) {
        return Ok(wire);
    }
    if wire.command("STARTTLS", |_, _| Ok(())).await? != Ending::Done {
        return Err(Error::invalid(
            "the server refuses STARTTLS, so the secret would travel in the clear; use imaps://",
        ));
    }
    secure(source, wire.into_stream()).await
}

async fn secure(source: &Source, stream: Box<dyn Stream>) -> Result<Wire> {
    let name = ServerName::try_from(source.server()?.host)
        .map_err(|_| Error::invalid("address: its host name is not valid for TLS; correct it"))?;
    let ca = source.ca.clone();
    let silence = source.timeout();
    let connector =
        TlsConnector::from(Arc::new(blocking(move || tls::config(ca.as_deref())).await?));
    let secured = timeout(silence, connector.connect(name, stream)).await;
    let stream = secured.map_err(|_| silent(silence))?.map_err(|error| {
        tls_failure(&error, "--ca").map_or_else(|| broken(error), Error::unavailable)
    })?;
    Ok(Wire::new(Box::new(stream), silence))
}

/// The server's capabilities, in upper case.
pub(super) async fn offers(wire: &mut Wire) -> Result<Vec<String>> {
    let mut offers = Vec::new();
    let ending = wire.command("CAPABILITY", |response, _| {
        let Response::Capabilities(all) = response else { return Ok(()) };
        offers = all
            .iter()
            .filter_map(|capability| match capability {
                Capability::Auth(name) => Some(format!("AUTH={name}").to_ascii_uppercase()),
                Capability::Atom(name) => Some(name.to_ascii_uppercase()),
                _ => None,
            })
            .collect::<Vec<_>>();
        Ok(())
    });
    done(ending.await?).map(|()| offers)
}

/// Prefers PLAIN to LOGIN, because only PLAIN defines how to send non-ASCII characters.
async fn log_in(wire: &mut Wire, user: &str, secret: &CredentialSecret) -> Result<Ending> {
    let text = secret.secret.as_str();
    if text.contains(['\r', '\n', '\0', '\x01']) {
        return Err(Error::invalid(
            "the secret has a control character; store the credential again",
        ));
    }
    wire.secrets.extend([quoted(text), text.to_owned()].map(Zeroizing::new));
    let (mechanism, answer) = match secret.kind {
        CredentialKind::Oauth => ("XOAUTH2", format!("user={user}\x01auth=Bearer {text}\x01\x01")),
        _ if offers(wire).await?.contains(&"AUTH=PLAIN".into()) => {
            ("PLAIN", format!("\0{user}\0{text}"))
        }
        _ => {
            let command = Zeroizing::new(format!("LOGIN {} {}", quoted(user), quoted(text)));
            return wire.command(&command, |_, _| Ok(())).await;
        }
    };
    let answer = Zeroizing::new(encode_base64(Zeroizing::new(answer).as_bytes()));
    wire.secrets.insert(0, answer.clone());
    let mut ending = wire.command(&format!("AUTHENTICATE {mechanism}"), |_, _| Ok(())).await?;
    // XOAUTH2 reports failure with a second challenge, which expects an empty line.
    for line in [answer.as_str(), ""] {
        if ending == Ending::GoOn {
            ending = wire.send(line, |_, _| Ok(())).await?;
        }
    }
    Ok(ending)
}
