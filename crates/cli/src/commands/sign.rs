//! `althing sign`: a publisher signs an image as a version of a program, or as a transform.

use super::inspect;
use crate::{
    package::{Package, extension},
    prelude::*,
    signature::{self, beside},
    values::file_error,
};
use althing_packaging::{Plugin, is_extension};
use althing_protocol::{ImageClaim, SecretKey};
use althing_transforms::Verification;
use std::{
    fs,
    path::{Path, PathBuf},
};

/// Sign a package or a transform as its publisher; no node is needed
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The signature covers the program's name, the component and the version. If a program has publishers
(see `althing rules`), it accepts only images that one of them signed. `deploy` and `upgrade` find
the signature by themselves if it is next to the component. So does `extension install`; an
upgrade of an extension by another publisher waits for the owner. An app's signature also covers
its static files.

For a transform, the command prints the lines `verification:` for a policy, and writes a file only
with --out. A realm accepts the signature if it trusts the publisher (see `althing trust`).

Examples:
  althing key new release
  althing sign counter.wasm --key release
  althing rules counter --publisher release
  althing upgrade counter.wasm
  althing sign resize.wasm --key release")]
pub(crate) struct Sign {
    /// The component or the transform, a .wasm file
    file: PathBuf,
    /// The package's manifest
    #[arg(long, value_name = "FILE")]
    manifest: Option<PathBuf>,
    /// Sign the component as this program, instead of the name in the manifest
    #[arg(long = "as", visible_alias = "name", value_name = "PROGRAM")]
    program: Option<String>,
    /// Signature file [default: FILE with the extension .sig]
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

pub(crate) fn run(context: &Context, args: &Sign) -> Outcome {
    let image = inspect::image(&args.file)?;
    let names_program = args.manifest.is_some() || args.program.is_some();
    let transform = Plugin::read(&image).filter(|plugin| plugin.is_transform() && !names_program);
    let Some(transform) = transform else { return sign_package(context, args, &image) };
    if let Some(refusal) = transform.refusals.first() {
        return Err(Error::invalid(format!("{}: {refusal}", args.file.display())).into());
    }
    sign_transform(context, &image, args.out.as_deref())
}

fn key(context: &Context) -> Result<SecretKey> {
    context.signer()?.ok_or_else(|| {
        Error::invalid(
            "key to sign with: missing; add --key NAME; `althing key new NAME` makes a key",
        )
    })
}

fn sign_transform(context: &Context, image: &[u8], out: Option<&Path>) -> Outcome {
    let key = key(context)?;
    let Verification { sha256, signature } = Verification::signed(image, &key);
    let sha256 = sha256.unwrap_or_default();
    let signature = signature.unwrap_or_default();
    // Indented as a field of a transform, so that the lines can be appended to a policy.
    let lines =
        format!("    verification:\n      sha256: {sha256:?}\n      signature: {signature:?}");
    if let Some(out) = out {
        fs::write(out, format!("{lines}\n")).map_err(|e| file_error(out, &e))?;
    }
    let publisher = key.public().to_string();
    let document = json!({ "publisher": publisher, "sha256": sha256, "signature": signature });
    context.out.show(&document, || lines.clone())
}

fn sign_package(context: &Context, args: &Sign, image: &[u8]) -> Outcome {
    let file = &args.file;
    let manifest = args.manifest.as_deref();
    let name = args.program.as_deref();
    if is_extension(image) {
        sign_claim(context, args, extension::Package::unsigned(file, manifest, name)?.claim())
    } else {
        sign_claim(context, args, Package::unsigned(file, manifest, name)?.claim())
    }
}

fn sign_claim(context: &Context, args: &Sign, claim: ImageClaim<'_>) -> Outcome {
    let key = key(context)?;
    let out = args.out.clone().unwrap_or_else(|| beside(&args.file));
    let signature = signature::write(&out, &key, claim)?;
    let program = claim.program;
    let version = claim.version;
    let image = claim.image.to_string();
    let document = json!({
        "file": out, "program": program, "version": version, "image": image,
        "publisher": signature.publisher, "signature": signature.signature,
    });
    context.out.show(&document, || {
        fields(&[
            ("program", program.into()),
            ("version", version.into()),
            ("image", image),
            ("publisher", signature.publisher.clone()),
            ("signature", out.display().to_string()),
        ])
    })
}
