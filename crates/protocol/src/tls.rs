//! User-friendly explanations of TLS errors.

/// Explains `error` and suggests a fix, if it is a TLS failure. Never includes the server's names. `trusted` says where
/// the user configures certificates.
pub fn tls_failure(error: &dyn std::error::Error, trusted: &str) -> Option<String> {
    // Match on the `Debug` output, because each library wraps rustls errors differently.
    let names = format!("{error:?}");
    let has = |marks: &[&str]| marks.iter().any(|mark| names.contains(mark));
    let words = if has(&["(UnknownIssuer", "(CaUsedAsEndEntity", "(BadSignature"]) {
        &format!(
            "the node does not trust the server's certificate; add it or its issuer to {trusted}"
        )
    } else if has(&["Certificate(Expired", "Certificate(NotValidYet"]) {
        "the server's certificate has expired or is not valid yet; renew it, or set the clock"
    } else if has(&["(NotValidForName"]) {
        "the server's certificate lacks this host in its subjectAltName; use a name that it lists, or create \
         one with `openssl req -addext subjectAltName=DNS:HOST`"
    } else if has(&["InvalidCertificate("]) {
        "the server's certificate is not valid for a server; create an X.509 version 3 certificate with a \
         subjectAltName"
    } else if has(&["AlertReceived(", "PeerIncompatible(", "PeerMisbehaved("]) {
        "TLS negotiation with the server failed; it must offer TLS 1.3 and not require a client certificate"
    } else if has(&["InvalidMessage(", "tls handshake eof"]) {
        "the server did not respond with TLS; check the port and the scheme of the address"
    } else {
        return None;
    };
    Some(words.to_owned())
}
