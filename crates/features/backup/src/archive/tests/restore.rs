//! Chunks on their way from an archive into the folder of a stopped node.

use super::*;
use althing_capsules::backup::Refill;
use bytes::Bytes;

/// The streams, each with a reader that stands at its start.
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
fn a_stream_with_a_known_hash_comes_only_with_that_hash_and_within_its_limit() {
    let (store, chunk) = (Store::at("b/"), noise(1, MIB + 9));
    let [mut whole, mut other, mut large] = at_start(&store, [&chunk[..]; 3]);
    let name = Hash::of(&chunk);
    assert!(whole.pieces(name, 2 * MIB).unwrap().concat() == chunk);
    assert!(refusal(other.pieces(Hash::of(b"other"), 2 * MIB)).contains("has other bytes"));
    assert!(refusal(large.pieces(name, MIB)).contains("has more than"));
    assert_eq!(store.files("b/packs").len(), 1, "a whole pack gets no mark");
}

/// Each file below `chunks` has the hash of its name. Gives their number.
fn named_chunks(dir: &Path) -> usize {
    let folders = fs::read_dir(dir.join("chunks")).into_iter().flatten();
    let files = folders.flat_map(|folder| fs::read_dir(folder.unwrap().path()).unwrap());
    let check = |file: &PathBuf| {
        assert!(file.ends_with(Hash::of(&fs::read(file).unwrap()).to_string()), "{file:?}");
    };
    files.map(|file| file.unwrap().path()).inspect(check).count()
}

#[test]
fn a_power_cut_tears_no_named_chunk_and_the_next_restore_clears_the_rest() {
    const BATCH: usize = 4_096;
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path().join("capsules");
    let name = |number: usize| Hash::of(format!("chunk {number}").as_bytes());
    let add = |refill: &mut Refill, number: usize| {
        refill.chunk(name(number), &[Bytes::from("chunk "), number.to_string().into()]).unwrap();
    };
    let unnamed = || fs::read_dir(dir.join("scratch")).unwrap().map(|file| file.unwrap().path());

    // A full batch is flushed without a call.
    let mut failed = Refill::begin(&dir).unwrap();
    (0..BATCH + 2).for_each(|number| add(&mut failed, number));
    drop(failed);
    assert_eq!((named_chunks(&dir), unnamed().count()), (BATCH, 0));

    let mut cut = Refill::begin(&dir).unwrap();
    (BATCH..BATCH + 2).for_each(|number| add(&mut cut, number));
    // No destructor runs, and the files since the last flush lose their bytes.
    std::mem::forget(cut);
    unnamed().for_each(|file| fs::write(file, "torn").unwrap());
    assert_eq!(named_chunks(&dir), BATCH);

    let mut next = Refill::begin(&dir).unwrap();
    let missing = Vec::from_iter((0..BATCH + 2).filter(|number| !next.has(name(*number))));
    assert_eq!(missing, [BATCH, BATCH + 1]);
    missing.into_iter().for_each(|number| add(&mut next, number));
    next.flush().unwrap();
    assert_eq!((named_chunks(&dir), unnamed().count()), (BATCH + 2, 0));
}
