//! Tests the certificates of apps against a client that trusts only the realm's authority.

use super::{Certified, Tls};
use crate::config::Settings;
use althing_address::{Authority, Directory};
use althing_protocol::{RealmId, SecretKey};
use rustls::pki_types::{CertificateDer, ServerName, pem::PemObject};
use rustls::{ClientConfig, RootCertStore};
use std::{path::Path, sync::Arc};
use tokio_rustls::{TlsAcceptor, TlsConnector};

fn open(dir: &Path) -> Tls {
    let settings: Settings = toml::from_str("").unwrap();
    let names = vec!["pi".to_owned(), "pi.lan".to_owned()];
    Tls::open(&settings.http, dir, names, SecretKey::from_seed(&[1; 32])).unwrap()
}

fn chosen(tls: &Tls, host: &str) -> Arc<Certified> {
    Arc::clone(tls.current().choose(Some(host), [10, 0, 0, 1].into()))
}

async fn is_trusted_for(host: &str, shown: &Certified, authority: &Authority) -> bool {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_slice(authority.certificate().as_bytes()).unwrap()).unwrap();
    let config = ClientConfig::builder_with_provider(Arc::clone(shown.config.crypto_provider()))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();
    let (near, far) = tokio::io::duplex(1 << 16);
    let name = ServerName::try_from(host.to_owned()).unwrap();
    let client = TlsConnector::from(Arc::new(config)).connect(name, near);
    let server = TlsAcceptor::from(Arc::clone(&shown.config)).accept(far);
    tokio::try_join!(client, server).is_ok()
}

#[tokio::test]
async fn the_installed_authority_vouches_for_each_host_with_a_separate_certificate() {
    let dir = tempfile::tempdir().unwrap();
    let tls = open(dir.path());
    let mut directory = Directory::default();
    directory.names.dns = Some("example.org".into());
    let authority = Authority::new(&RealmId([1; 32]), &directory.names).unwrap();
    directory.authority = Some(authority.clone());
    directory.apps.extend(["shop", "bell", "no näme"].map(String::from));
    tls.follow(&directory);
    let hosts = [
        "home.local",
        "example.org",
        "shop-home.local",
        "shop.example.org",
        "shop.localhost",
        "bell-home.local",
    ];
    for asked in hosts {
        for host in hosts {
            let is_trusted = is_trusted_for(host, &chosen(&tls, asked), &authority).await;
            assert_eq!(is_trusted, host == asked, "the certificate of {asked} at {host}");
        }
    }
}

#[test]
fn certificates_survive_an_install_and_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let start_with = |apps: &[&str]| {
        let tls = open(dir.path());
        let mut directory = Directory::default();
        tls.follow(&directory);
        directory.apps.extend(apps.iter().map(|app| (*app).to_owned()));
        tls.follow(&directory);
        ["home.local", "shop-home.local"].map(|host| chosen(&tls, host).certificate.clone())
    };
    let first = start_with(&["shop"]);
    assert_eq!(start_with(&["bell", "shop"]), first);
    assert_ne!(start_with(&[])[1], first[1], "a removed app's certificate is not served");
}
