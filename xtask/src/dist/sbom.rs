//! Generates a binary's software bill of materials (SBOM) as CycloneDX 1.5 JSON.
//!
//! The crates in the binary and its guests come from `cargo tree`, and their checksums from the lock files.
//! cargo-cyclonedx would omit the guests and the web UI.

use super::{read, write};
use crate::{
    Result,
    checkout::{cargo, root},
    command::output,
    cross::Processor,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

/// npm packages bundled into the web UI. All others are build-time dependencies.
const PAGE: [&str; 5] = ["@noble/hashes", "lucide-preact", "preact", "uplot", "uqr"];
/// Tools that embed an interpreter in a guest: (registry, name, file that pins the version, text preceding the
/// version).
const RUNTIMES: [(&str, &str, &str, &str); 2] = [
    ("pypi", "componentize-py", "crates/tools/packaging/src/python.rs", "=="),
    ("npm", "componentize-qjs", "crates/tools/packaging/src/js.rs", "@"),
];
const PRODUCT: &str = "althing";

#[derive(Debug, Default, PartialEq)]
struct Part {
    name: String,
    version: String,
    license: String,
    /// The checksum, present only for registry crates.
    sha256: Option<String>,
    is_ours: bool,
}

/// SBOM components and their dependencies, keyed by package URL.
#[derive(Default)]
struct Parts {
    parts: BTreeMap<String, Part>,
    uses: BTreeMap<String, BTreeSet<String>>,
}

/// Writes the SBOM for `processor` to `file`.
pub(super) fn write_list(processor: Processor, version: &str, file: &Path) -> Result<()> {
    let mut parts = Parts::default();
    parts.add_crates(
        &root(),
        &processor.target(),
        &["--package", "althing-cli", "--package", "althing-models"],
    )?;
    parts.add_crates(&root().join("packages"), "wasm32-unknown-unknown", &["--workspace"])?;
    let lock = read(&root().join("dashboard/package-lock.json"))?;
    for name in PAGE {
        let entry = lock.split_once(&format!("\"node_modules/{name}\"")).unwrap_or_default().1;
        let field = |field: &str| word_after(entry, &format!("\"{field}\": \""), name);
        let version = field("version")?;
        let license = field("license")?;
        parts.add(PRODUCT, "npm", Part { name: name.into(), version, license, ..Part::default() });
    }
    for (registry, name, file, mark) in RUNTIMES {
        let version = word_after(&read(&root().join(file))?, &format!("{name}{mark}"), file)?;
        parts.add(PRODUCT, registry, Part { name: name.into(), version, ..Part::default() });
    }
    write(file, &parts.json(version))
}

fn word_after(text: &str, mark: &str, place: &str) -> Result<String> {
    let word = text.split_once(mark).and_then(|(_, rest)| rest.split(['"', ' ']).next());
    word.map(str::to_owned).ok_or_else(|| format!("{place}: lacks {mark}; adjust {}", file!()))
}

impl Parts {
    /// Records that `user` depends on `part`. Returns the part's URL.
    fn add(&mut self, user: &str, registry: &str, part: Part) -> String {
        let registry = if part.is_ours { "generic/althing" } else { registry };
        let escaped = part.name.replace('@', "%40");
        let url = format!("pkg:{registry}/{escaped}@{}", part.version.replace('+', "%2B"));
        self.uses.entry(user.to_owned()).or_default().insert(url.clone());
        self.parts.insert(url.clone(), part);
        url
    }

    fn add_crates(&mut self, dir: &Path, target: &str, packages: &[&str]) -> Result<()> {
        let mut tree = cargo();
        tree.current_dir(dir).args(["tree", "--locked", "--target", target]).args(packages);
        tree.args([
            "--edges",
            "normal,no-proc-macro",
            "--prefix",
            "depth",
            "--format",
            "|{p}|{l}|",
        ]);
        self.add_tree(&output(&mut tree)?, &read(&dir.join("Cargo.lock"))?)
    }

    /// Each line of `tree` is `DEPTH|NAME vVERSION (PATH)|LICENSE|`.
    fn add_tree(&mut self, tree: &str, lock: &str) -> Result<()> {
        let mut users = vec![PRODUCT.to_owned()];
        for line in tree.lines().filter(|line| !line.is_empty()) {
            let unclear = || format!("cargo tree: cannot read the line {line:?}");
            let [depth, package, license, ..] = line.split('|').collect::<Vec<_>>()[..] else {
                return Err(unclear());
            };
            let (name, rest) = package.split_once(" v").ok_or_else(unclear)?;
            let version = rest.split(' ').next().unwrap_or(rest);
            let head = format!("name = \"{name}\"\nversion = \"{version}\"\nsource");
            let entry = lock.split("[[package]]").find(|entry| entry.contains(&head));
            let part = Part {
                name: name.into(),
                version: version.into(),
                // Older crates separate alternative licences with a slash.
                license: license.split('/').map(str::trim).collect::<Vec<_>>().join(" OR "),
                sha256: entry.and_then(|entry| word_after(entry, "checksum = \"", name).ok()),
                is_ours: entry.is_none(),
            };
            let depth: usize = depth.parse().map_err(|_| unclear())?;
            users.truncate(depth + 1);
            let url = self.add(users.get(depth).ok_or_else(unclear)?, "cargo", part);
            users.push(url);
        }
        Ok(())
    }

    fn json(&self, version: &str) -> String {
        let components = self.parts.iter().map(|(url, part)| part.json(url));
        let dependencies = self.uses.iter().map(|(user, used)| {
            let used: Vec<_> = used.iter().map(|url| quoted(url)).collect();
            format!(r#"{{"ref": {}, "dependsOn": [{}]}}"#, quoted(user), used.join(", "))
        });
        let product = quoted(PRODUCT);
        let version = quoted(version);
        format!(
            r#"{{
  "bomFormat": "CycloneDX",
  "specVersion": "1.5",
  "version": 1,
  "metadata": {{"component": {{"type": "application", "bom-ref": {product}, "name": {product}, "version": {version}}}}},
  "components": [
    {}
  ],
  "dependencies": [
    {}
  ]
}}
"#,
            components.collect::<Vec<_>>().join(",\n    "),
            dependencies.collect::<Vec<_>>().join(",\n    ")
        )
    }
}

impl Part {
    fn json(&self, url: &str) -> String {
        let texts = [
            ("type", "library"),
            ("bom-ref", url),
            ("name", &self.name),
            ("version", &self.version),
            ("purl", url),
        ];
        let mut fields = texts.map(|(key, text)| format!(r#""{key}": {}"#, quoted(text))).to_vec();
        if !self.license.is_empty() {
            fields.push(format!(r#""licenses": [{{"expression": {}}}]"#, quoted(&self.license)));
        }
        if let Some(sum) = &self.sha256 {
            fields.push(format!(r#""hashes": [{{"alg": "SHA-256", "content": {}}}]"#, quoted(sum)));
        }
        format!("{{{}}}", fields.join(", "))
    }
}

/// Quotes single-line text as a JSON string.
fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', r"\\").replace('"', "\\\""))
}

#[cfg(test)]
mod tests {
    use super::Parts;

    #[test]
    fn parses_dependencies_licences_and_checksums_from_cargo_tree() {
        let tree =
            "0|cli v0.1.0 (/a b)|MIT|\n1|a v1.0.0+z|MIT/Zlib|\n2|b v2.0.0||\n1|b v2.0.0|| (*)\n";
        let lock =
            "[[package]]\nname = \"a\"\nversion = \"1.0.0+z\"\nsource = \"r\"\nchecksum = \"0a\"\n";
        let mut parts = Parts::default();
        assert_eq!(parts.add_tree(tree, lock), Ok(()));
        let a = &parts.parts["pkg:cargo/a@1.0.0%2Bz"];
        assert_eq!((a.license.as_str(), a.sha256.as_deref()), ("MIT OR Zlib", Some("0a")));
        assert_eq!(parts.uses["pkg:generic/althing/cli@0.1.0"].len(), 2);
        assert_eq!(parts.uses["pkg:cargo/a@1.0.0%2Bz"].len(), 1);
        assert!(parts.add_tree("3|c v1.0.0||", lock).is_err());
    }
}
