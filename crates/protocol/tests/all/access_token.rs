//! An access token is either intact or rejected, and its secret alone gives access.

use althing_protocol::{
    AccessToken, CertificateClaim, Contact, Kind, PublicKey, RealmId, SecretKey, limits,
};
use proptest::prelude::*;

fn token(nodes: usize) -> AccessToken {
    let contact = |n: usize| Contact {
        address: format!("node{n}.lan:{}", 3_000 + n),
        key: PublicKey([n as u8; 32]),
    };
    AccessToken::new(&[7; 32], RealmId([9; 32]), (0..nodes).map(contact).collect())
}

#[test]
fn the_token_format_is_stable() {
    let text = token(1).text();
    let secret = "althing_a4dqobyha4dqobyha4dqobyha4dqobyha4dqobyha4dqobyha4dq";
    assert_eq!(AccessToken::secret_in(&text), secret);
    let key = AccessToken::key_of(secret).public().to_string();
    assert_eq!(key, KEY, "no node would know the tokens that were given out");
}

/// The key derived from the fixture token's secret. It must never change.
const KEY: &str = "ee66b90c452aeefbc26dc422a4a1b6fe979c496606993833e2500b7eec8b93b9";

#[test]
fn a_token_round_trips_through_text() {
    for nodes in 0..=limits::ACCESS_CONTACTS_MAX {
        let token = token(nodes);
        let read: AccessToken = format!("  {}\n", *token.text()).parse().unwrap();
        assert_eq!((read.realm(), read.nodes()), (token.realm(), token.nodes()));
        assert_eq!(read.secret(), token.secret());
    }
    let short: AccessToken = token(2).secret().parse().unwrap();
    assert_eq!((short.secret(), short.nodes().len()), (token(2).secret(), 0));
}

#[test]
fn a_certificate_verifies_only_for_its_signer() {
    let node = SecretKey::from_seed(&[1; 32]);
    let signature = CertificateClaim(b"certificate").sign(&node);
    CertificateClaim(b"certificate").verify(&node.public(), &signature).unwrap();
    let other = SecretKey::from_seed(&[2; 32]).public();
    for (certificate, key, signature) in [
        (&b"another"[..], node.public(), &signature[..]),
        (b"certificate", other, &signature),
        (b"certificate", PublicKey([255; 32]), &signature),
        (b"certificate", node.public(), &signature[1..]),
    ] {
        let error = CertificateClaim(certificate).verify(&key, signature).unwrap_err();
        assert_eq!(error.kind, Kind::Denied);
    }
}

proptest! {
    /// A changed character after the secret is detected, and no error leaks the secret.
    #[test]
    fn a_changed_token_is_refused(at in 61_usize..200, byte in b'A'..=b'z') {
        let text = token(3).text();
        let mut bytes = text.as_bytes().to_vec();
        prop_assume!(bytes[at] != byte);
        bytes[at] = byte;
        let error = String::from_utf8(bytes).unwrap().parse::<AccessToken>().unwrap_err();
        prop_assert_eq!(error.kind, Kind::Invalid);
        prop_assert!(!error.message.contains("a4dq"));
    }
}
