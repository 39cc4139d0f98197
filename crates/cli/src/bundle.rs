//! The prebuilt packages appended to a distributed binary.
//!
//! Building the packages requires the binary, so they cannot be embedded at compile time. `althing packages bundle`
//! appends them instead. A binary without a bundle builds each package from source (see `shipped.rs`).
//!
//! ```text
//! BINARY  STREAM  size of STREAM (u64, little endian)  MARK
//! ```
//!
//! STREAM is one frame of zstd, so files that share a runtime store the runtime once. Inside the frame, each file is
//! a line `NAME SIZE HASH` and then the file's bytes.

use crate::{
    plugins, shipped,
    values::{file_error, write_with_folders},
};
use althing_protocol::{Error, Hash, Result};
use std::{
    fs::{self, File},
    io::{self, BufRead, BufReader, Read, Seek as _, SeekFrom, Write},
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
};

/// Refers to the running binary even after an upgrade has replaced the file.
const OWN_BINARY: &str = "/proc/self/exe";
const MARK: &[u8; 16] = b"althing bundle 1";
const FOOTER_BYTES: u64 = 8 + MARK.len() as u64;
/// A 64 MiB window spans the distance between two copies of the Python runtime.
const WINDOW_LOG: u32 = 26;
const LEVEL: i32 = 19;
const HEAD_BYTES_MAX: u64 = 256;
const FILE_BYTES_MAX: u64 = 256 << 20;
/// The Python interpreter, precompiled for the binary's target CPU.
const IMAGE: &str = "plugins/python.image";
/// The hash of the component that `IMAGE` was compiled from. Empty if the bundle has no image.
const IMAGE_SOURCE: &str = "plugins/python.hash";

/// Lists the files to bundle, relative to the output directory of `cargo xtask guests`.
pub(crate) fn names() -> Result<Vec<String>> {
    let programs = shipped::all()?.into_iter().map(|program| ("guests", program.name));
    let extensions = shipped::EXTENSIONS.map(|name| ("extensions", name));
    let tasks = shipped::TASKS.map(|name| ("tasks", name));
    let files = |(folder, name)| ["wasm", "toml"].map(|ending| format!("{folder}/{name}.{ending}"));
    let mut names: Vec<_> = programs.chain(extensions).chain(tasks).flat_map(files).collect();
    names.extend(shipped::transforms()?.iter().map(|it| format!("transforms/{}.wasm", it.name)));
    names.extend(plugins::projects().iter().map(|name| format!("plugins/{name}.wasm")));
    Ok(names)
}

/// Appends the files `names` from the folder `built` to `binary`, replacing any earlier bundle. `image` is the compiled
/// interpreter. Returns the bundle's size.
///
/// # Errors
/// Fails on I/O errors. If one of `names` is missing, `binary` is unchanged.
pub(crate) fn append(
    binary: &Path,
    built: &Path,
    names: &[String],
    image: Option<&Path>,
) -> Result<u64> {
    let mut files = Vec::new();
    for name in names {
        let path = built.join(name);
        let bytes = fs::read(&path).map_err(|error| {
            let Error { kind, message, .. } = file_error(&path, &error);
            Error::new(kind, format!("{message}; `cargo xtask guests` builds this file"))
        })?;
        files.push((name.as_str(), bytes));
    }
    let source = files.iter().find(|(name, _)| image.is_some() && *name == "plugins/python.wasm");
    let source = source.map(|(_, bytes)| Hash::of(bytes).0.to_vec());
    files.push((IMAGE_SOURCE, source.unwrap_or_default()));
    if let Some(image) = image {
        files.push((IMAGE, fs::read(image).map_err(|error| file_error(image, &error))?));
    }
    // Smallest first, so that reading a small file never has to decompress the large ones.
    files.sort_by_key(|(_, bytes)| bytes.len());
    let write = || -> io::Result<u64> {
        let mut file = File::options().read(true).append(true).open(binary)?;
        let stream = compress(&files)?;
        if let Some((start, _)) = locate(&file)? {
            file.set_len(start)?;
        }
        let size = stream.len() as u64;
        file.write_all(&[&stream[..], &size.to_le_bytes(), MARK].concat())?;
        Ok(size)
    };
    write().map_err(|error| file_error(binary, &error))
}

fn compress(files: &[(&str, Vec<u8>)]) -> io::Result<Vec<u8>> {
    let mut plain = Vec::new();
    for (name, bytes) in files {
        writeln!(plain, "{name} {} {}", bytes.len(), Hash::of(bytes))?;
        plain.extend_from_slice(bytes);
    }
    let mut stream = zstd::Encoder::new(Vec::new(), LEVEL)?;
    stream.set_pledged_src_size(Some(plain.len() as u64))?;
    stream.window_log(WINDOW_LOG)?;
    stream.long_distance_matching(true)?;
    stream.write_all(&plain)?;
    stream.finish()
}

/// Reads `FOLDER/NAME.wasm` from this binary's bundle. Returns `None` if there is no bundle. Blocking.
///
/// # Errors
/// `internal` when the bundle is damaged.
pub(crate) fn component(folder: &str, name: &str) -> Result<Option<Vec<u8>>> {
    read(Path::new(OWN_BINARY), &format!("{folder}/{name}.wasm"))
}

/// Extracts a bundled component and its manifest under `dir`. Returns the component's path, or `None` if the binary has
/// no bundle. Blocks.
///
/// # Errors
/// The errors of [`component`], and I/O errors.
pub(crate) fn unpack(folder: &str, name: &str, dir: &Path) -> Result<Option<PathBuf>> {
    let dir = dir.join("bundled").join(folder);
    for ending in ["toml", "wasm"] {
        let file = format!("{name}.{ending}");
        let bytes = read(Path::new(OWN_BINARY), &format!("{folder}/{file}"))?;
        let Some(bytes) = bytes else { return Ok(None) };
        write_with_folders(&dir.join(file), &bytes)?;
    }
    Ok(Some(dir.join(format!("{name}.wasm"))))
}

/// Whether this binary has a bundle.
pub(crate) fn exists() -> bool {
    File::open(OWN_BINARY).and_then(|file| locate(&file)).is_ok_and(|found| found.is_some())
}

/// Returns the component hash of the bundled precompiled interpreter, if any.
pub(crate) fn compiled_interpreter() -> Result<Option<Hash>> {
    Ok(read(Path::new(OWN_BINARY), IMAGE_SOURCE)?.and_then(|hash| hash.try_into().ok()).map(Hash))
}

/// Streams the precompiled interpreter to `out`. On error, the partial output must be discarded.
pub(crate) fn copy_image(out: &mut impl Write) -> Result<()> {
    copy(Path::new(OWN_BINARY), IMAGE, out).map(drop)
}

fn read(binary: &Path, name: &str) -> Result<Option<Vec<u8>>> {
    let mut bytes = Vec::new();
    Ok(copy(binary, name, &mut bytes)?.then_some(bytes))
}

/// Copies the bundled file `name` to `out`. Returns `false` if `binary` has no bundle.
fn copy(binary: &Path, name: &str, out: &mut impl Write) -> Result<bool> {
    // Without /proc, fall back to the sources.
    let Ok(mut file) = File::open(binary) else { return Ok(false) };
    let mut search = || -> io::Result<bool> {
        let Some((start, size)) = locate(&file)? else { return Ok(false) };
        file.seek(SeekFrom::Start(start))?;
        let mut stream = zstd::Decoder::new((&file).take(size))?;
        stream.window_log_max(WINDOW_LOG)?;
        find(&mut BufReader::new(stream), name, out).map(|()| true)
    };
    search().map_err(|error| match error.kind() {
        io::ErrorKind::StorageFull => Error::exhausted(format!("{name}: {error}; free some space")),
        _ => Error::internal(format!(
            "{name}: its copy in this binary is damaged ({error}); install althing again"
        )),
    })
}

/// Returns the offset and size of the compressed stream, if `file` has a bundle.
fn locate(file: &File) -> io::Result<Option<(u64, u64)>> {
    let Some(end) = file.metadata()?.len().checked_sub(FOOTER_BYTES) else { return Ok(None) };
    let mut size = [0; 8];
    let mut mark = [0; MARK.len()];
    file.read_exact_at(&mut size, end)?;
    file.read_exact_at(&mut mark, end + 8)?;
    if mark != *MARK {
        return Ok(None);
    }
    let size = u64::from_le_bytes(size);
    let start = end.checked_sub(size).ok_or_else(|| io::Error::other("the size is wrong"))?;
    Ok(Some((start, size)))
}

fn find(stream: &mut impl BufRead, wanted: &str, out: &mut impl Write) -> io::Result<()> {
    loop {
        let mut head = String::new();
        stream.take(HEAD_BYTES_MAX).read_line(&mut head)?;
        let [name, size, hash] = head.split_whitespace().collect::<Vec<_>>()[..] else {
            return Err(io::Error::other("the file is missing"));
        };
        let size = size.parse().ok().filter(|size| *size <= FILE_BYTES_MAX);
        let mut file = stream.take(size.ok_or_else(|| io::Error::other("a size is wrong"))?);
        if name != wanted {
            io::copy(&mut file, &mut io::sink())?;
            continue;
        }
        let mut hasher = blake3::Hasher::new();
        let mut piece = vec![0; 64 << 10];
        while let len @ 1.. = file.read(&mut piece)? {
            hasher.update(&piece[..len]);
            out.write_all(&piece[..len])?;
        }
        let is_whole = Hash(hasher.finalize().into()).to_string() == hash;
        return if is_whole { out.flush() } else { Err(io::Error::other("the hash differs")) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PROGRAM: &[u8] = b"the bytes of a program without a bundle";

    /// Generates incompressible bytes.
    fn noise(size: usize) -> Vec<u8> {
        let mut bytes = vec![0; size];
        blake3::Hasher::new().finalize_xof().fill(&mut bytes);
        bytes
    }

    fn bundled(dir: &Path, files: &[(&str, &[u8])]) -> PathBuf {
        let binary = dir.join("binary");
        if !binary.exists() {
            fs::write(&binary, PROGRAM).unwrap();
        }
        files.iter().for_each(|(name, bytes)| fs::write(dir.join(name), bytes).unwrap());
        let names: Vec<_> = files.iter().map(|(name, _)| (*name).to_owned()).collect();
        append(&binary, dir, &names, None).unwrap();
        binary
    }

    #[test]
    fn a_shared_runtime_is_stored_once_and_a_second_bundle_replaces_the_first() {
        let dir = tempfile::tempdir().unwrap();
        let runtime = noise(200_000);
        let [a, b] = [b"a", b"b"].map(|own| [&own[..], &runtime].concat());
        let binary = bundled(dir.path(), &[("a", &a), ("b", &b)]);
        assert!(fs::metadata(&binary).unwrap().len() < 201_000);
        assert_eq!(read(&binary, "b").unwrap(), Some(b));

        bundled(dir.path(), &[("c", b"c")]);
        let bytes = fs::read(&binary).unwrap();
        assert!(bytes.starts_with(PROGRAM) && bytes.len() < 1_000);
        assert_eq!(read(&binary, "c").unwrap().unwrap(), b"c");

        let missing = append(&binary, dir.path(), &["d".to_owned()], None).unwrap_err();
        assert!(missing.message.contains("cargo xtask guests"), "{missing}");
        assert_eq!(fs::read(&binary).unwrap(), bytes);
    }

    #[test]
    fn a_corrupt_bundle_never_returns_wrong_content() {
        let dir = tempfile::tempdir().unwrap();
        let file = noise(100);
        let binary = bundled(dir.path(), &[("a", &file)]);
        let whole = fs::read(&binary).unwrap();
        for at in PROGRAM.len()..whole.len() {
            let mut altered = whole.clone();
            altered[at] ^= 0x40;
            fs::write(&binary, altered).unwrap();
            match read(&binary, "a") {
                Ok(Some(bytes)) => assert_eq!(bytes, file),
                Ok(None) => assert!(at >= whole.len() - MARK.len()),
                Err(error) => assert!(error.message.contains("install althing again")),
            }
        }
    }

    #[test]
    fn header_and_file_sizes_are_limited() {
        let huge = format!("a {} hash\n", FILE_BYTES_MAX + 1);
        let mut huge = huge.as_bytes().chain(BufReader::new(io::repeat(0)));
        assert!(find(&mut huge, "a", &mut io::sink()).is_err());
        assert!(find(&mut BufReader::new(io::repeat(b'a')), "a", &mut io::sink()).is_err());
    }
}
