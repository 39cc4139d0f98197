//! Embedded sources of the shipped plugins, and management of a machine's plugin directory.

use crate::{
    shipped::sources::PLUGINS,
    values::{file_error, unless_missing, write_with_folders},
};
use althing_protocol::{Error, Hash, Result};
use std::{
    fs,
    path::{Path, PathBuf},
    time::SystemTime,
};

/// Project name of the interpreter shared by all Python plugins.
pub(crate) const INTERPRETER: &str = "python";
const INTERPRETER_FILE: &str = "interpreters/python.wasm";

/// File in the plugin directory that lists every shipped plugin ever installed, one per line.
const INSTALLED: &str = "installed-once";

/// The file extensions of plugins.
pub(crate) const FILE_EXTENSIONS: [&str; 2] = ["py", "wasm"];

/// A shipped plugin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Shipped {
    pub name: &'static str,
    /// Source of a Python plugin, or `None` for a project that must be built into a component.
    pub script: Option<&'static [u8]>,
}

/// Returns all shipped plugins. Scripts come first because they are ready soonest.
pub(crate) fn all() -> Vec<Shipped> {
    let scripts = PLUGINS.files().filter_map(|file| {
        let path = file.path();
        let name = path.file_stem()?.to_str()?;
        let is_script = path.extension().is_some_and(|ending| ending == "py");
        is_script.then_some(Shipped { name, script: Some(file.contents()) })
    });
    let projects = PLUGINS.dirs().filter_map(|dir| {
        let name = dir.path().to_str()?;
        let is_plugin = name != INTERPRETER && dir.contains(dir.path().join("althing.toml"));
        is_plugin.then_some(Shipped { name, script: None })
    });
    let mut all: Vec<_> = scripts.chain(projects).collect();
    all.sort_by_key(|plugin| (plugin.script.is_none(), plugin.name));
    all
}

/// Lists the shipped projects that need building, including the interpreter.
pub(crate) fn projects() -> Vec<&'static str> {
    let projects = all().into_iter().filter(|plugin| plugin.script.is_none());
    projects.map(|plugin| plugin.name).chain([INTERPRETER]).collect()
}

/// A machine's plugin directory, `DATA/plugins`.
#[derive(Clone, Debug)]
pub(crate) struct Folder(PathBuf);

impl Folder {
    /// Locates the plugin directory inside the data directory `data`.
    ///
    /// # Errors
    /// Returns `not-found` if `data` is not a node's data directory.
    pub(crate) fn of(data: &Path) -> Result<Self> {
        if data.join("realm").is_dir() {
            return Ok(Self(data.join("plugins")));
        }
        Err(Error::not_found(format!(
            "data directory {}: holds no node, and plugins belong to the node of one machine; name its \
             directory with --data",
            data.display()
        )))
    }

    /// Whether the plugin `name` is installed.
    pub(crate) fn has(&self, name: &str) -> bool {
        FILE_EXTENSIONS.iter().any(|ending| self.0.join(name).with_extension(ending).is_file())
    }

    /// Lists the shipped plugins that have ever been installed here.
    pub(crate) fn noted(&self) -> Result<Vec<String>> {
        let path = self.0.join(INSTALLED);
        let names = unless_missing(&path, fs::read_to_string(&path))?.unwrap_or_default();
        Ok(names.lines().map(str::to_owned).collect())
    }

    /// Lists the shipped plugins that were never installed here, which excludes those that the owner removed.
    pub(crate) fn never_installed(&self) -> Result<Vec<Shipped>> {
        let known = self.noted()?;
        let is_new = |it: &Shipped| !self.has(it.name) && !known.iter().any(|name| name == it.name);
        Ok(all().into_iter().filter(is_new).collect())
    }

    /// Records that the shipped plugin `name` was installed.
    pub(crate) fn note(&self, name: &str) -> Result<()> {
        let mut names = self.noted()?;
        if names.iter().any(|noted| noted == name) {
            return Ok(());
        }
        names.push(name.to_owned());
        write_with_folders(&self.0.join(INSTALLED), (names.join("\n") + "\n").as_bytes())
    }

    /// Installs the plugin `name` with the file extension `ending`, triggering a reload even if it is unchanged. The
    /// file is never absent, so the node never unloads the plugin.
    pub(crate) fn put(&self, name: &str, ending: &str, bytes: &[u8]) -> Result<()> {
        let path = self.0.join(name).with_extension(ending);
        if fs::read(&path).is_ok_and(|old| old == bytes) {
            let touched = fs::File::open(&path).and_then(|it| it.set_modified(SystemTime::now()));
            touched.map_err(|error| file_error(&path, &error))?;
        }
        write_with_folders(&path, bytes)?;
        // Remove same-named files with other extensions, since only one can run.
        let mut others = FILE_EXTENSIONS.iter().filter(|other| **other != ending);
        others.try_for_each(|other| remove(&path.with_extension(other)))
    }

    /// Removes the plugin `name`, keeping its settings and saved state.
    pub(crate) fn remove(&self, name: &str) -> Result<()> {
        FILE_EXTENSIONS
            .iter()
            .try_for_each(|ending| remove(&self.0.join(name).with_extension(ending)))?;
        // If this file remained, the node would keep writing the series `running`.
        remove(&self.0.join("saved").join(name).with_extension("running"))
    }

    /// Returns the hash of the installed Python interpreter, if any.
    pub(crate) fn interpreter(&self) -> Option<Hash> {
        fs::read(self.0.join(INTERPRETER_FILE)).ok().map(|bytes| Hash::of(&bytes))
    }

    /// Installs the Python interpreter.
    pub(crate) fn put_interpreter(&self, bytes: &[u8]) -> Result<()> {
        write_with_folders(&self.0.join(INTERPRETER_FILE), bytes)
    }
}

fn remove(path: &Path) -> Result<()> {
    unless_missing(path, fs::remove_file(path)).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shipped_plugins_open_outside_the_checkout() {
        let dir = tempfile::tempdir().unwrap();
        let all = all();
        let names: Vec<_> = all.iter().map(|it| it.name).collect();
        for name in
            ["aht20", "apa102", "bme680", "bmp280", "dashboard", "dht22", "oled", "pi-monitor"]
        {
            assert!(names.contains(&name), "{name}: {names:?}");
        }
        assert!(!names.contains(&INTERPRETER));
        let plugins = crate::shipped::sources::lay_out(dir.path()).unwrap().join("plugins");
        assert_eq!(
            althing_packaging::Project::open(&plugins.join(INTERPRETER)).unwrap().name(),
            INTERPRETER
        );
    }

    #[test]
    fn plugins_can_be_installed_and_removed() {
        let data = tempfile::tempdir().unwrap();
        assert!(Folder::of(data.path()).unwrap_err().message.contains("--data"));
        fs::create_dir(data.path().join("realm")).unwrap();
        let folder = Folder::of(data.path()).unwrap();
        folder.put("a", "wasm", b"").unwrap();
        folder.put("a", "py", b"pass").unwrap();
        assert!(!data.path().join("plugins/a.wasm").exists());
        assert!(folder.has("a") && !folder.has("b"));
        folder.remove("a").unwrap();
        assert!(!folder.has("a"));
        for name in ["a", "b", "a"] {
            folder.note(name).unwrap();
        }
        assert_eq!(folder.noted().unwrap(), ["a", "b"]);
    }
}
