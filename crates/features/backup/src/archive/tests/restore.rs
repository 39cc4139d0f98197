//! Restoring chunks from an archive into a stopped node's folder.

use super::*;
use althing_capsules::backup::Refill;
use bytes::Bytes;

/// Returns a reader positioned at the start of each stream.
fn at_start<const N: usize>(store: &Store, streams: [&[u8]; N]) -> [Reader; N] {
    let mut writer = store.begin(store.plan(), &[]);
    for bytes in streams {
        writer.add("chunk", None, Content::Sealed, bytes).unwrap();
    }
    let backup = writer.finish().unwrap();
    std::array::from_fn(|number| {
        let mut reader = store.archive.read(&backup, Some(&recovery())).unwrap();
        (0..=number).for_each(|_| assert!(reader.next_stream().unwrap().is_some()));
        reader
    })
}

#[test]
fn reading_by_hash_checks_the_hash_and_the_size_limit() {
    let store = Store::at("b/");
    let chunk = noise(1, MIB + 9);
    let [mut whole, mut other, mut large] = at_start(&store, [&chunk[..]; 3]);
    let name = Hash::of(&chunk);
    assert!(whole.pieces(name, 2 * MIB).unwrap().concat() == chunk);
    assert!(
        refusal(other.pieces(Hash::of(b"other"), 2 * MIB)).contains("in the backup do not match")
    );
    assert!(refusal(large.pieces(name, MIB)).contains("has more than"));
    assert_eq!(store.files("b/packs").len(), 1, "a whole pack gets no mark");
}

/// Asserts that each file under `chunks` hashes to its name. Returns the file count.
fn named_chunks(dir: &Path) -> usize {
    let folders = fs::read_dir(dir.join("chunks")).into_iter().flatten();
    let files = folders.flat_map(|folder| fs::read_dir(folder.unwrap().path()).unwrap());
    let check = |file: &PathBuf| {
        assert!(file.ends_with(Hash::of(&fs::read(file).unwrap()).to_string()), "{file:?}");
    };
    files.map(|file| file.unwrap().path()).inspect(check).count()
}

fn add(refill: &mut Refill, number: usize) -> Result<()> {
    refill.chunk(name(number), &[Bytes::from("chunk "), number.to_string().into()])
}

fn name(number: usize) -> Hash {
    Hash::of(format!("chunk {number}").as_bytes())
}

#[test]
fn chunks_appear_atomically_and_the_next_restore_removes_temporary_files() {
    const CHUNKS: usize = 500;
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path().join("capsules");
    let mut failed = Refill::begin(&dir).unwrap();
    for number in 0..CHUNKS {
        add(&mut failed, number).unwrap();
        // A kill at this moment would leave these files.
        assert!(number % 50 != 0 || named_chunks(&dir) <= number + 1);
    }
    drop(failed);
    assert_eq!(named_chunks(&dir), CHUNKS, "no thread outlives the restore");

    // A power cut leaves torn temporary files.
    fs::write(dir.join("scratch/.tmp1"), "torn").unwrap();
    let mut next = Refill::begin(&dir).unwrap();
    assert!((0..CHUNKS).all(|number| next.has(name(number))) && !next.has(name(CHUNKS)));
    add(&mut next, CHUNKS).unwrap();
    next.finish().unwrap();
    assert_eq!(named_chunks(&dir), CHUNKS + 1);
    assert_eq!(fs::read_dir(dir.join("scratch")).unwrap().count(), 0);
}

#[test]
fn a_failed_flush_fails_the_restore() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("chunks"), "no folder").unwrap();
    let mut refill = Refill::begin(dir.path()).unwrap();
    let added = (0..100).try_for_each(|number| add(&mut refill, number));
    assert!(refusal(added.and_then(|()| refill.finish())).contains("check this disk"));
    assert!(add(&mut refill, 100).is_err() && refill.finish().is_err());
}
