//! Tests which certificates a node trusts, using in-memory handshakes.

use althing_outbound::tls;
use althing_protocol::tls_failure;
use rcgen::{BasicConstraints, Certificate, CertificateParams, IsCa, KeyPair, date_time_ymd};
use rustls::{
    ClientConnection, Connection, ServerConfig, ServerConnection, pki_types::PrivateKeyDer,
};

/// Creates a self-signed certificate with the CA flag set, as `openssl req -x509` does.
fn self_signed(names: &[&str], last_year: i32) -> (Certificate, KeyPair) {
    let names: Vec<_> = names.iter().map(|name| (*name).to_owned()).collect();
    let mut params = CertificateParams::new(names).unwrap();
    let key = KeyPair::generate().unwrap();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.not_after = date_time_ymd(last_year, 1, 1);
    (params.self_signed(&key).unwrap(), key)
}

fn pass(from: &mut Connection, to: &mut Connection) -> Result<(), String> {
    let mut bytes = Vec::new();
    while from.wants_write() {
        from.write_tls(&mut bytes).unwrap();
    }
    let mut rest = bytes.as_slice();
    while !rest.is_empty() {
        to.read_tls(&mut rest).unwrap();
        to.process_new_packets().map_err(|error| tls_failure(&error, "--ca").unwrap())?;
    }
    Ok(())
}

/// Performs a handshake with a server named `nas` that presents the certificate `shown`.
fn connect(ca: &Certificate, (shown, key): &(Certificate, KeyPair)) -> Result<(), String> {
    let config = tls::config(Some(&ca.pem())).unwrap();
    let key = PrivateKeyDer::Pkcs8(key.serialize_der().into());
    let server = ServerConfig::builder_with_provider(config.crypto_provider().clone());
    let server = server.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
    let server = server.with_single_cert(vec![shown.der().clone()], key).unwrap();
    let mut server = Connection::from(ServerConnection::new(server.into()).unwrap());
    let client = ClientConnection::new(config.into(), "nas".try_into().unwrap());
    let mut client = Connection::from(client.unwrap());
    pass(&mut client, &mut server)?;
    pass(&mut server, &mut client)?;
    assert!(!client.is_handshaking());
    Ok(())
}

#[test]
fn only_the_configured_self_signed_certificate_is_trusted() {
    for names in [&["nas"][..], &[]] {
        let given = self_signed(names, 4000);
        connect(&given.0, &given).unwrap();
        let error = connect(&given.0, &self_signed(names, 4000)).unwrap_err();
        assert!(error.contains("does not trust") && error.ends_with("--ca"), "{error}");
    }
}

#[test]
fn trusted_certificate_is_still_checked_for_expiry_and_host_name() {
    for (name, last_year, words) in
        [("nas", 2000, "has expired"), ("other", 4000, "subjectAltName=")]
    {
        let given = self_signed(&[name], last_year);
        let error = connect(&given.0, &given).unwrap_err();
        assert!(error.contains(words), "{error}");
    }
}
