//! A publisher's signature is valid for exactly one claim about one image.

use althing_protocol::{Hash, ImageClaim, Kind, SecretKey, v1};
use proptest::prelude::*;

fn key(n: u8) -> SecretKey {
    SecretKey::from_seed(&[n; 32])
}

fn signed() -> (Hash, v1::ImageSignature) {
    let image = Hash::of(b"component");
    (image, ImageClaim { program: "counter", image: &image, version: "1" }.sign(&key(1)))
}

#[test]
fn a_signature_is_rejected_for_any_other_claim() {
    let (image, signature) = signed();
    let other = Hash::of(b"other");
    for (program, image, version) in
        [("other", &image, "1"), ("counter", &other, "1"), ("counter", &image, "2")]
    {
        let error = ImageClaim { program, image, version }.verify(&signature).unwrap_err();
        assert_eq!(error.kind, Kind::Denied);
        assert!(error.message.contains("did not sign this program"), "{error}");
    }
}

#[test]
fn a_signature_is_rejected_for_another_publisher() {
    let (image, signature) = signed();
    let claim = ImageClaim { program: "counter", image: &image, version: "1" };
    let forged = v1::ImageSignature { publisher: key(2).public().0.to_vec(), ..signature.clone() };
    assert_eq!(claim.verify(&forged).unwrap_err().kind, Kind::Denied);
    assert_eq!(claim.verify(&signature).unwrap(), key(1).public());
}

#[test]
fn a_truncated_signature_is_malformed() {
    let (image, signature) = signed();
    let claim = ImageClaim { program: "counter", image: &image, version: "1" };
    for bytes in 0..64 {
        let mut cut = signature.clone();
        cut.signature.truncate(bytes);
        let error = claim.verify(&cut).unwrap_err();
        assert_eq!(error.kind, Kind::Invalid);
        assert!(error.message.contains("wants 64"), "{error}");
    }
    let nobody = v1::ImageSignature { publisher: vec![1; 31], ..signature };
    let error = claim.verify(&nobody).unwrap_err();
    assert!(error.kind == Kind::Invalid && error.message.contains("publisher"), "{error}");
}

proptest! {
    /// Moving a byte from one field of a claim to the next changes the signed message.
    #[test]
    fn claim_field_boundaries_are_unambiguous(
        program in "[a-z][a-z0-9]{0,5}", version in ".{0,5}", shift in 1usize..5,
    ) {
        let image = Hash::of(b"component");
        let signature = ImageClaim { program: &program, image: &image, version: &version }.sign(&key(1));
        let cut = program.len().saturating_sub(shift).max(1);
        prop_assume!(cut < program.len());
        let moved = ImageClaim { program: &program[..cut], image: &image, version: &version };
        prop_assert!(moved.verify(&signature).is_err());
        let longer = format!("{version}x");
        let moved = ImageClaim { program: &program, image: &image, version: &longer };
        prop_assert!(moved.verify(&signature).is_err());
    }

    #[test]
    fn arbitrary_bytes_are_not_a_valid_signature(publisher: [u8; 32], signature: Vec<u8>) {
        let image = Hash::of(b"component");
        let claim = ImageClaim { program: "counter", image: &image, version: "1" };
        let given = v1::ImageSignature { publisher: publisher.to_vec(), signature };
        prop_assert!(claim.verify(&given).is_err());
    }
}
