//! Makes a backup file with valid hashes and encryption around any contents, so that mutations reach the parsers.
//!
//! An input consists of the object table, the manifest, a catalog block and piece bodies. In the first two,
//! placeholders like `$PACK` are filled in from the other parts.

use crate::archive::{
    Backup,
    catalog::Record,
    pack::{self, Key, Piece},
};
use althing_protocol::Hash;
use data_encoding::BASE64;
use ring::aead::{Aad, Nonce};
use serde_json::json;

/// Separates the input's parts. Cannot occur in UTF-8 text.
const SEPARATOR: [u8; 4] = [0xff, 0xfe, 0xfd, 0xfc];
const KEY: [u8; 32] = [1; 32];
const RUN: &str = "0000000000000000";
const ID: &str = "000001-20260120T140000Z-0000";

/// Builds a backup file from `input`. Returns `None` if parts are missing.
pub(super) fn file(input: &[u8]) -> Option<Vec<u8>> {
    let [table, manifest, catalog, ref bodies @ ..] = parts(input)[..] else { return None };
    let mut pack = Vec::new();
    for body in bodies {
        add_piece(&mut pack, body, body);
    }
    let block = add_piece(&mut pack, catalog, catalog);

    let manifest = String::from_utf8_lossy(manifest)
        .replace("$BLOCK", &block.to_string())
        .replace("$HASH", &Hash::of(&pack).to_string())
        .replace("\"$SIZE\"", &pack.len().to_string());
    let manifest = format!("althing backup 1 {}\n{manifest}", Hash::of(manifest.as_bytes()));

    let mut file = b"althing backup file 1\n".to_vec();
    let mut table = String::from_utf8_lossy(table).into_owned();
    for (word, object) in [("$PACK", &pack[..]), ("$MANIFEST", manifest.as_bytes())] {
        table = table.replace(word, &format!("{},{}", file.len(), object.len()));
        file.extend(object);
    }
    file.extend(table.as_bytes());
    file.extend((table.len() as u64).to_le_bytes());
    file.extend(Hash::of(table.as_bytes()).0);
    Some(file)
}

fn parts(mut input: &[u8]) -> Vec<&[u8]> {
    let mut parts = Vec::new();
    while let Some(at) = memchr::memmem::find(input, &SEPARATOR) {
        parts.push(&input[..at]);
        input = &input[at + SEPARATOR.len()..];
    }
    parts.push(input);
    parts
}

/// Encrypts `body`, which is `plain` or its compressed form, into pack 0 of run 0. The real packer would take a thread
/// and 8 MiB for each input.
fn add_piece(pack: &mut Vec<u8>, plain: &[u8], body: &[u8]) -> Piece {
    let words = |numbers: &[usize]| {
        numbers.iter().flat_map(|number| (*number as u32).to_le_bytes()).collect::<Vec<_>>()
    };
    let offset = pack.len();
    let nonce = Nonce::try_assume_unique_for_key(&words(&[0, offset, 0])).unwrap();
    let cipher = pack::cipher(&Key::new(KEY)).unwrap();
    let mut stored = body.to_vec();
    cipher.seal_in_place_append_tag(nonce, Aad::empty(), &mut stored).unwrap();
    pack.extend(&stored);

    let place = words(&[0, offset, stored.len(), plain.len()]);
    Piece::from_bytes(&[&Hash::of(plain).0[..], &0_u64.to_le_bytes(), &place].concat()).unwrap()
}

/// The parts of a backup with a compressed piece, a shared piece and an empty stream.
pub(super) fn seed() -> Vec<u8> {
    let short = b"short";
    let long = b"on and on ".repeat(20);
    let compressed = zstd::bulk::compress(&long, 1).unwrap();
    let mut pack = Vec::new();
    let shared = add_piece(&mut pack, short, short);
    let records = [
        Record::Stream { name: "state".into(), version: None },
        Record::Piece(shared),
        Record::Piece(add_piece(&mut pack, &long, &compressed)),
        Record::Stream { name: "file/empty".into(), version: None },
        Record::Stream { name: format!("chunk/{}", shared.hash), version: Some(shared.hash) },
        Record::Piece(shared),
    ];
    let catalog = records.map(|record| record.to_bytes()).concat();
    let manifest = json!({
        "backup": Backup { id: ID.into(), ..Backup::default() },
        "run": RUN,
        "catalog": ["$BLOCK"],
        "catalog_key": BASE64.encode(&KEY),
        "keys": {RUN: BASE64.encode(&KEY)},
        "packs": {shared.pack: {"bytes": "$SIZE", "used": 1, "hash": "$HASH"}},
    });
    let manifest = manifest.to_string();
    let table = format!(r#"{{"backups/{ID}":[$MANIFEST],"packs/{}":[$PACK]}}"#, shared.pack);
    [table.as_bytes(), manifest.as_bytes(), &catalog, short, &compressed].join(&SEPARATOR[..])
}
