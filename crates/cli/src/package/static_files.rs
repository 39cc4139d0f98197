//! Packs the folder `http.files` into an app's component. Every visitor can download what is packed.

use crate::values::{file_error, file_head, unless_missing};
use althing_extensions::StaticFiles;
use althing_protocol::{Error, Result};
use std::{
    collections::BTreeMap,
    ffi::OsStr,
    path::{Path, PathBuf},
};
use walkdir::WalkDir;

/// Returns `image`, the content of the file `component`, with the files of `folder`. That is relative to the file
/// `manifest`. With `scripts`, each TypeScript file is replaced by its JavaScript from there.
pub(crate) fn attach(
    image: Vec<u8>,
    component: &Path,
    manifest: &Path,
    folder: &str,
    scripts: Option<&Path>,
) -> Result<Vec<u8>> {
    let root = locate(manifest, folder)?;
    // Each build would contain the one before it, and the compiler's files.
    if component.canonicalize().is_ok_and(|component| component.starts_with(&root)) {
        return Err(refused(&root, "contains the component; give the files a folder of their own"));
    }
    let mut files = read(&root)?;
    if let Some(scripts) = scripts {
        let sources =
            files.extract_if(.., |name, _| name.ends_with(".ts") && !name.ends_with(".d.ts"));
        for name in
            Vec::from_iter(sources.map(|(name, _)| format!("{}.js", name.trim_end_matches(".ts"))))
        {
            let script = file_head(&scripts.join(&name), StaticFiles::BYTES_MAX)?;
            files.insert(name, script);
        }
    }
    StaticFiles::attach(image, &files).map_err(|error| error.at(root.display()))
}

/// Returns the real path of `folder`.
fn locate(manifest: &Path, folder: &str) -> Result<PathBuf> {
    let project = real_path(&manifest.with_file_name("."))?;
    let named = project.join(folder);
    let Some(root) = unless_missing(&named, named.canonicalize())? else {
        return Err(Error::not_found(format!(
            "http.files: the folder {} does not exist; create it, or remove `files` from {}",
            named.display(),
            manifest.display()
        )));
    };
    if root != named && !is_visible_below(&root, &project) {
        let fault =
            "is a link, but not to a visible folder inside the project; copy the files instead";
        return Err(refused(&named, fault));
    }
    if !root.is_dir() {
        return Err(refused(&named, "is not a folder; name the folder that holds the files"));
    }
    Ok(root)
}

/// Reads the files below `root`, except hidden ones. Stops just past a limit, which [`StaticFiles::attach`] reports.
fn read(root: &Path) -> Result<BTreeMap<String, Vec<u8>>> {
    let mut files = BTreeMap::new();
    let mut bytes = 0;
    let entries = WalkDir::new(root).min_depth(1).follow_links(true).into_iter();
    for entry in entries.filter_entry(|entry| !is_hidden(entry.file_name())) {
        let entry = match entry {
            Ok(entry) => entry,
            // Emacs locks a file with a hidden link that leads nowhere.
            Err(error)
                if error.depth() > 0
                    && error.path().and_then(Path::file_name).is_some_and(is_hidden) =>
            {
                continue;
            }
            Err(error) => {
                return Err(Error::invalid(format!("http.files: {error}; repair or remove it")));
            }
        };
        let path = entry.path();
        if entry.path_is_symlink() && !is_visible_below(&real_path(path)?, root) {
            let fault =
                "is a link to something hidden or outside the folder; remove it, or make it a copy";
            return Err(refused(path, fault));
        }
        if !entry.file_type().is_file() {
            continue;
        }
        let name = path.strip_prefix(root).ok().and_then(Path::to_str);
        let name = name.ok_or_else(|| refused(path, "has a name that is not UTF-8; rename it"))?;
        let content = file_head(path, StaticFiles::BYTES_MAX - bytes)?;
        bytes += content.len();
        files.insert(name.to_owned(), content);
        if bytes > StaticFiles::BYTES_MAX || files.len() > StaticFiles::FILES_MAX {
            break;
        }
    }
    if files.is_empty() {
        return Err(refused(root, "has no files; add one, or remove `files` from the manifest"));
    }
    Ok(files)
}

fn is_hidden(name: &OsStr) -> bool {
    name.as_encoded_bytes().starts_with(b".")
}

fn is_visible_below(path: &Path, folder: &Path) -> bool {
    path != folder && path.strip_prefix(folder).is_ok_and(|rest| !rest.iter().any(is_hidden))
}

fn real_path(path: &Path) -> Result<PathBuf> {
    path.canonicalize().map_err(|error| file_error(path, &error))
}

fn refused(path: &Path, fault: &str) -> Error {
    Error::invalid(format!("http.files: {} {fault}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{package::handler::tests::standard, values::write_with_folders};
    use std::{fs::File, os::unix::fs::symlink};
    use tempfile::TempDir;

    fn project() -> TempDir {
        let dir = tempfile::tempdir().unwrap();
        for name in [
            "secret",
            "build/x.wasm",
            "public/css/a.css",
            "public/.env",
            "public/.git/a",
            "empty/.keep",
        ] {
            write_with_folders(&dir.path().join(name), b"content").unwrap();
        }
        dir
    }

    fn refusal(project: &TempDir, folder: &str) -> String {
        let component = project.path().join("build/x.wasm");
        let manifest = project.path().join("althing.toml");
        attach(standard(), &component, &manifest, folder, None).unwrap_err().message
    }

    #[test]
    fn hidden_files_are_left_out_and_links_within_the_folder_are_followed() {
        let dir = project();
        let root = locate(&dir.path().join("althing.toml"), "./public/").unwrap();
        symlink("css", root.join("styles")).unwrap();
        symlink("nowhere", root.join(".#lock")).unwrap();
        let names: Vec<_> = read(&root).unwrap().into_keys().collect();
        assert_eq!(names, ["css/a.css", "styles/a.css"]);
    }

    #[test]
    fn a_link_cannot_publish_anything_else() {
        for target in ["../secret", "../build", ".env", ".git", ".", "nowhere"] {
            let dir = project();
            symlink(target, dir.path().join("public/link")).unwrap();
            assert!(refusal(&dir, "public").contains("public/link"), "{target}");
        }
        let other = project();
        for target in [other.path(), Path::new("."), Path::new("public/.git")] {
            let dir = project();
            symlink(target, dir.path().join("web")).unwrap();
            assert!(refusal(&dir, "web").contains("web is a link"), "{target:?}");
        }
    }

    #[test]
    fn an_unusable_folder_is_named() {
        let dir = project();
        let film = File::create(dir.path().join("public/film.mp4")).unwrap();
        film.set_len(StaticFiles::BYTES_MAX as u64 + 1).unwrap();
        for (folder, words) in [
            ("web", "web does not exist"),
            ("secret", "secret is not a folder"),
            ("empty", "empty has no files"),
            ("build", "build contains the component"),
            ("public", "public: an app may have"),
        ] {
            let message = refusal(&dir, folder);
            assert!(message.contains(words), "{message}");
        }
    }
}
