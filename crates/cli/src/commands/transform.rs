//! `althing transform`.

use super::build::blocking;
use crate::{prelude::*, values};
use althing_transforms::{ARGV, Body, Chain, Policy, Transform, Transforms, Trigger, limits};
use etcetera::BaseStrategy as _;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use std::{
    fs::{File, Permissions},
    io::{self, IsTerminal as _, Read, Write},
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};
use tempfile::Builder;

/// Read buffer size.
const READ_BYTES: usize = 512 << 10;

/// Change a file with WebAssembly programs, on this machine
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The programs see only the bytes of the file: no other file, and no network. A program is a
transform of the SDK, or a WASI command that reads stdin and writes stdout.
A policy in YAML names several, and the limits of each:

  transform:
    - name: small
      image: file://resize.wasm
      args: {width: 1920}
    - name: packed
      image: file://gzip.wasm

Examples:
  althing packages build resize redact gzip
  althing transform photo.jpg --image resize.wasm --arg width=1920 --out small.jpg
  althing transform photo.jpg --policy photos.yaml --out small.jpg.gz
  cat notes.txt | althing transform - --image redact.wasm
  althing transform notes.md --image pulldown-cmark.wasm -- --enable-tables")]
pub(crate) struct Args {
    /// The file; - for stdin
    file: PathBuf,
    /// The program to run
    #[arg(long, value_name = "WASM", required_unless_present = "policy")]
    image: Option<PathBuf>,
    /// An argument for the program; may be repeated
    #[arg(long, value_name = "NAME=VALUE", requires = "image")]
    #[arg(value_parser = values::pair("NAME=VALUE, like width=1920"))]
    arg: Vec<(String, String)>,
    /// Run this policy's transforms: on-write first, then on-read
    #[arg(long, value_name = "FILE", conflicts_with = "image")]
    policy: Option<PathBuf>,
    /// Write the result to this file, atomically [default: stdout]
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// The command line of a WASI command
    #[arg(last = true, value_name = "WORDS", conflicts_with = "policy")]
    words: Vec<String>,
}

impl Args {
    /// Returns the arguments for `--image` in the format used by policies.
    fn arguments(&self) -> Result<Vec<(String, String)>> {
        let line = shlex::try_join(self.words.iter().map(String::as_str));
        let line =
            line.map_err(|error| Error::invalid(format!("the words after `--`: {error}")))?;
        let argv = (!line.is_empty()).then(|| (ARGV.to_owned(), line));
        Ok(self.arg.iter().cloned().chain(argv).collect())
    }
}

pub(crate) async fn run(context: &Context, args: &Args) -> Outcome {
    let input = read(&args.file)?;
    let chain = chain(args)?;
    chain.unused_args().for_each(|note| context.out.note(&note));
    let output = chain.stream(input);
    let Some(out) = &args.out else { return Ok(print(output).await?) };
    let bytes = write(output, out).await?;
    context.out.show(&json!({ "file": out, "bytes": bytes }), || {
        format!("{}: {bytes} bytes", out.display())
    })
}

fn read(path: &Path) -> Result<Body> {
    let file: Box<dyn Read + Send> = match path.as_os_str() == "-" {
        true => Box::new(io::stdin()),
        false => Box::new(File::open(path).map_err(|error| values::file_error(path, &error))?),
    };
    let pieces = stream::try_unfold((file, path.to_owned()), |(mut file, path)| {
        blocking(move || {
            let mut piece = vec![0; READ_BYTES];
            let len = file.read(&mut piece).map_err(|error| values::file_error(&path, &error))?;
            piece.truncate(len);
            Ok((len > 0).then_some((piece, (file, path))))
        })
    });
    Ok(pieces.map_ok(Into::into).boxed())
}

async fn print(mut output: Body) -> Result<()> {
    let mut stdout = io::stdout();
    let is_terminal = stdout.is_terminal();
    let failed = |error: io::Error| values::file_error("stdout", &error);
    while let Some(piece) = output.try_next().await? {
        // Don't garble the terminal with binary output, detected by a NUL byte.
        if is_terminal && piece.contains(&0) {
            return Err(Error::invalid(
                "--out: is missing, and the result is not text; name a file for it",
            ));
        }
        stdout.write_all(&piece).map_err(failed)?;
    }
    stdout.flush().map_err(failed)
}

async fn write(mut output: Body, out: &Path) -> Result<u64> {
    let failed = |error: io::Error| values::file_error(out, &error);
    let dir = out.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    // The usual mode of a new file. The umask still applies.
    let mode = Permissions::from_mode(0o666);
    let mut file = Builder::new().permissions(mode).tempfile_in(dir).map_err(failed)?;
    let mut bytes = 0;
    while let Some(piece) = output.try_next().await? {
        bytes += piece.len() as u64;
        file.write_all(&piece).map_err(failed)?;
    }
    file.persist(out).map_err(|error| failed(error.error))?;
    Ok(bytes)
}

fn chain(args: &Args) -> Result<Chain> {
    let (mut transforms, dir) = match (&args.policy, &args.image) {
        (Some(path), _) => {
            let policy =
                Policy::parse(&values::read_text(path)?).map_err(|it| it.at(path.display()))?;
            (policy.transform, path.parent().unwrap_or(Path::new("")).to_owned())
        }
        (None, Some(image)) => (vec![Transform::of(image, &args.arguments()?)?], PathBuf::new()),
        (None, None) => return Err(Error::invalid("--image or --policy: is missing")),
    };
    // Run on-write transforms first, as if the file were written and then read.
    transforms.sort_by_key(|transform| transform.trigger == Trigger::OnRead);
    let cache = etcetera::choose_base_strategy()
        .map(|base| base.cache_dir().join("althing/transforms"))
        .unwrap_or_else(|_| std::env::temp_dir().join("althing-transforms"));
    Transforms::new(&cache)?.chain(transforms, |transform| read_image(&dir, &transform.image))
}

/// Reads the module at the `file://` URL `image`, relative to the policy's directory `dir`.
fn read_image(dir: &Path, image: &str) -> Result<Vec<u8>> {
    let path = image.strip_prefix("file://").ok_or_else(|| {
        Error::invalid(format!(
            "image {image:?}: must be a file on this machine, like file://resize.wasm"
        ))
    })?;
    values::file_head(&dir.join(path), limits::IMAGE_BYTES_MAX as usize)
}
