//! Builds the Debian package from the systemd unit, scripts and description in `dist/debian`.

use super::{copy, manual, read, remove, write};
use crate::{
    Result,
    checkout::root,
    command::{output, run},
    cross::Processor,
    tools::debian,
};
use std::{io, path::Path, process::Command};

const SCRIPTS: [&str; 3] = ["postinst", "prerm", "postrm"];

/// The built files that go into the package.
pub(super) struct Contents<'a> {
    pub(super) binary: &'a Path,
    pub(super) models: &'a Path,
    /// Man pages and completions.
    pub(super) share: &'a Path,
    pub(super) sbom: &'a Path,
}

/// Lays the package out in `tree`, and writes it into the directory `out`.
pub(super) fn build(
    processor: Processor,
    version: &str,
    contents: &Contents<'_>,
    tree: &Path,
    out: &Path,
) -> Result<()> {
    if output(Command::new("dpkg-deb").arg("--version")).is_err() {
        debian::provide(&["dpkg"], "dpkg-deb is missing: install your system's package dpkg")?;
    }
    remove(tree)?;
    lay_out(contents, tree)?;
    let in_tree = |script: &str| output(Command::new("sh").args(["-ec", script]).current_dir(tree));
    let size = in_tree("du -sk --apparent-size . | cut -f1")?;
    let sums = in_tree("find lib usr -type f -print0 | sort -z | xargs -0 md5sum")?;
    write(&tree.join("DEBIAN/md5sums"), &sums)?;
    let needs = output(processor.binutil("readelf").arg("--version-info").arg(contents.binary))?;
    let control = read(&root().join("dist/debian/control"))?
        .replace("@VERSION@", version)
        .replace("@ARCHITECTURE@", processor.architecture)
        .replace("@SIZE@", size.trim())
        .replace("@LIBRARIES@", &libraries(&needs));
    write(&tree.join("DEBIAN/control"), &control)?;
    for script in SCRIPTS {
        copy(&root().join("dist/debian").join(script), &tree.join("DEBIAN").join(script))?;
    }
    // Set permissions explicitly, so that they do not depend on the umask.
    in_tree("chmod -R u=rwX,go=rX . && chmod 755 usr/bin/* DEBIAN/p*")?;
    let mut dpkg = Command::new("dpkg-deb");
    run(dpkg.args(["--root-owner-group", "--build"]).arg(tree).arg(out).stdout(io::stderr()))
}

fn lay_out(contents: &Contents<'_>, tree: &Path) -> Result<()> {
    copy(contents.binary, &tree.join("usr/bin/althing"))?;
    copy(contents.models, &tree.join("usr/bin/althing-models"))?;
    run(Command::new("cp").arg("-R").arg(contents.share).arg(tree.join("usr/share")))?;
    let unit = root().join("dist/debian/althing.service");
    copy(&unit, &tree.join("lib/systemd/system/althing.service"))?;
    let doc = tree.join("usr/share/doc/althing");
    copy(contents.sbom, &doc.join("sbom.cdx.json"))?;
    // Install the entire manual, because its pages link to each other.
    manual::install(&doc)?;
    let mit = read(&root().join("LICENSE-MIT"))?;
    let copyright = format!(
        "You may use Althing under the Apache License 2.0 (/usr/share/common-licenses/Apache-2.0), or under\n\
         the MIT license below. sbom.cdx.json names the libraries in the binary, with their licenses.\n\n{mit}"
    );
    write(&doc.join("copyright"), &copyright)
}

/// Derives shared library dependencies from `readelf`'s symbol versions. Each is followed by a comma.
fn libraries(versions: &str) -> String {
    let numbers = |word: &str| -> Option<Vec<u32>> {
        word.strip_prefix("GLIBC_")?.split('.').map(|number| number.parse().ok()).collect()
    };
    let newest = versions.split_whitespace().filter_map(|word| Some((numbers(word)?, word))).max();
    let libc =
        newest.map(|(_, word)| format!("libc6 (>= {}), ", word.trim_start_matches("GLIBC_")));
    let libgcc = if versions.contains("libgcc_s.so") { "libgcc-s1, " } else { "" };
    libc.unwrap_or_default() + libgcc
}

#[cfg(test)]
mod tests {
    use super::libraries;

    #[test]
    fn libc_dependency_uses_the_newest_symbol_version() {
        let listed =
            "File: libgcc_s.so.1\n Name: GLIBC_2.9 \n Name: GLIBC_2.35\n Name: GLIBC_2.2.5";
        assert_eq!(libraries(listed), "libc6 (>= 2.35), libgcc-s1, ");
        assert_eq!(libraries("No version information found in this file."), "");
    }
}
