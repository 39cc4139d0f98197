//! `cargo xtask fuzz backup`. The input is a backup file, or the plain parts from which [`forge`] makes one.

mod forge;

use super::{MIB, Store, recovery};
use crate::{
    archive::{Archive, Picker, Place, Reader, split_damage},
    streams::Stream,
};
use althing_fuzz::Target;
use althing_protocol::{Kind, Result, SecretKey};
use std::{collections::BTreeMap, fs, io::Write, sync::LazyLock};

const STREAM_BYTES_MAX: usize = MIB;

/// Cached, since deriving the key takes longer than running most inputs.
static RECOVERY: LazyLock<SecretKey> = LazyLock::new(recovery);

/// Each stream's contents or corruption error.
type Streams = BTreeMap<String, Result<Vec<u8>>>;

#[test]
fn fuzz_target() {
    let store = Store::at("b");
    store.take(&[b"encrypted to the recovery key"]);
    let seeds = vec![fs::read(store.dir.path().join("b")).unwrap(), forge::seed()];
    drop(store);
    Target { check, seeds, input_bytes_max: 4 << 10, allocation_bytes_max: 4 * MIB }.run();
}

fn check(input: &[u8]) -> bool {
    let mut file = tempfile::NamedTempFile::new().unwrap();
    file.write_all(forge::file(input).as_deref().unwrap_or(input)).unwrap();
    let archive = Archive::open(&Place::File(file.path().into())).unwrap();
    is_intact(&archive).unwrap_or_else(|error| {
        // Other error kinds would wrongly indicate a disk or node fault. This also catches reader thread panics.
        assert!(matches!(error.kind, Kind::Invalid | Kind::NotFound | Kind::Denied), "{error}");
        false
    })
}

fn is_intact(archive: &Archive) -> Result<bool> {
    let backup = archive.find(None)?;
    let checked = split_damage(archive.check(&backup))?;
    let streams = read_all(archive.read(&backup, Some(&RECOVERY))?)?;
    let picked = pick_all(&archive.pick(&backup, Some(&RECOVERY))?)?;
    for (name, read) in &streams {
        // Only intact streams must agree, because the picker may leave out a damaged one.
        if let Ok(bytes) = read {
            assert_eq!(picked[name].as_ref(), Ok(bytes), "stream {name:?}");
        }
        if let Ok(stream) = Stream::parse(name) {
            assert_eq!(Stream::parse(&stream.to_string()), Ok(stream));
        }
    }
    Ok(checked.is_ok() && !streams.is_empty() && streams.values().all(Result::is_ok))
}

/// Continues after damage, as a partial restore does.
fn read_all(mut reader: Reader) -> Result<Streams> {
    let mut streams = Streams::new();
    loop {
        reader.skip()?;
        let Some(name) = reader.next_stream()? else { return Ok(streams) };
        streams.insert(name, split_damage(reader.bytes(STREAM_BYTES_MAX))?);
    }
}

fn pick_all(picker: &Picker) -> Result<Streams> {
    let mut streams = Streams::new();
    for (name, located) in picker.locate(|_| true)? {
        streams.insert(name, split_damage(picker.bytes(&located, STREAM_BYTES_MAX))?);
    }
    Ok(streams)
}
