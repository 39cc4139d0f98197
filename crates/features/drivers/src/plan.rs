//! Combines the plugin folder and `host.toml` into each plugin's desired state.

use crate::{
    folder::{self, File, Listing},
    limits::{PLUGINS_MAX, TOML_BYTES_MAX},
    settings::Settings,
    toml_file,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    path::Path,
};

/// Plugins that sort first. The rest are sorted by name.
const FIRST: [&str; 3] = ["dht22", "bme680", "pi-monitor"];

/// Orders the plugins. If two plugins set the same LED, the later one wins.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Rank {
    position: usize,
    pub(crate) name: String,
}

pub(crate) fn rank(name: &str) -> Rank {
    let position = FIRST.iter().position(|first| *first == name).unwrap_or(FIRST.len());
    Rank { position, name: name.into() }
}

/// Everything that an instance is built from. If any of it changes, the plugin reloads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Plan {
    pub(crate) file: File,
    /// The interpreter for a Python plugin, if installed.
    pub(crate) interpreter: Option<File>,
    pub(crate) settings: Settings,
    /// The bus, if `NAME.toml` chose it. That file grants nothing, so the bus needs a permission.
    pub(crate) foreign_bus: Option<String>,
}

/// Whether a plugin should run, and how.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DesiredState {
    Off,
    /// Enabled, with its plan or a settings error.
    On(Result<Box<Plan>, String>),
}

/// The result of one scan.
#[derive(Debug)]
pub(crate) struct Plans {
    pub(crate) plugins: BTreeMap<Rank, DesiredState>,
    /// Warnings about files and sections that do not define a plugin.
    pub(crate) notices: Vec<String>,
}

/// Scans the folder `dir`. `sections` come from `host.toml`.
pub(crate) fn scan(dir: &Path, sections: &BTreeMap<String, Settings>) -> io::Result<Plans> {
    let mut listing = folder::list(dir)?;
    let mut plans =
        Plans { plugins: BTreeMap::new(), notices: std::mem::take(&mut listing.notices) };
    let names = listing.programs.keys().chain(listing.settings.keys()).chain(sections.keys());
    for rank in names.map(|name| rank(name)).collect::<BTreeSet<_>>() {
        let name = &rank.name;
        if plans.plugins.len() == PLUGINS_MAX {
            let limit = format!("a machine can run at most {PLUGINS_MAX} plugins");
            plans.notices.push(format!("{limit}; {name} and those after it are left out"));
            break;
        }
        let section = sections.get(name).cloned().unwrap_or_default();
        match desired_state(name, section, &listing) {
            Ok(Some(desired)) => {
                plans.plugins.insert(rank, desired);
            }
            Ok(None) => {}
            Err(notice) => plans.notices.push(notice),
        }
    }
    Ok(plans)
}

/// The name of the first plugin in the folder `dir` that is not switched off.
pub fn first_enabled(dir: &Path, sections: &BTreeMap<String, Settings>) -> Option<String> {
    let mut plugins = scan(dir, sections).ok()?.plugins.into_iter();
    plugins.find(|(_, desired)| *desired != DesiredState::Off).map(|(rank, _)| rank.name)
}

/// Resolves a plugin's desired state. Returns `None` if it is disabled and has no file. Errors become notices.
fn desired_state(
    name: &str,
    section: Settings,
    listing: &Listing,
) -> Result<Option<DesiredState>, String> {
    let path = listing.settings.get(name);
    let (beside, mistake) = match path.map(|path| read_settings(name, path)).transpose() {
        Ok(beside) => (beside.unwrap_or_default(), None),
        Err(mistake) => (Settings::default(), Some(mistake)),
    };
    let foreign_bus = beside.bus.clone().filter(|_| section.bus.is_none());
    let settings = section.over(beside);
    let stem = settings.plugin.as_deref().unwrap_or(name);
    let file = listing.programs.get(stem).cloned();
    if !settings.is_enabled() {
        return Ok(file.map(|_| DesiredState::Off));
    }
    // An invalid file may have named another program, so a running plugin is kept.
    if let Some(mistake) = mistake.or_else(|| settings.watched().err()) {
        return Ok(Some(DesiredState::On(Err(mistake))));
    }
    let Some(file) = file else {
        let origin = path.map_or(format!("[plugins.{name}]"), |path| path.display().to_string());
        return Err(format!(
            "{origin}: waiting for {stem}.wasm or {stem}.py in the plugins folder"
        ));
    };
    let interpreter = listing.interpreter.clone().filter(|_| file.is_python());
    Ok(Some(DesiredState::On(Ok(Box::new(Plan { file, interpreter, settings, foreign_bus })))))
}

/// Reads `NAME.toml`.
fn read_settings(name: &str, path: &Path) -> Result<Settings, String> {
    let text = folder::read_text(path, TOML_BYTES_MAX)?;
    let settings: Settings = toml_file::parse(path, &text).map_err(|error| {
        let sets_permission = error.source_line.starts_with("allow_");
        if sets_permission {
            format!("{}; only permission.toml grants permissions", error.message)
        } else {
            error.message
        }
    })?;
    settings.check(name).map_err(|error| format!("{}: {error}", path.display()))?;
    Ok(settings)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    fn plans(files: &[(&str, &str)], host: &str) -> Plans {
        let dir = tempfile::tempdir().unwrap();
        files.iter().for_each(|(name, text)| fs::write(dir.path().join(name), text).unwrap());
        scan(dir.path(), &toml::from_str(host).unwrap()).unwrap()
    }

    fn plan(plans: &Plans, name: &str) -> Result<Box<Plan>, String> {
        let DesiredState::On(plan) = plans.plugins[&rank(name)].clone() else {
            panic!("{name} is off")
        };
        plan
    }

    #[test]
    fn plugins_are_ordered_and_other_files_get_a_notice() {
        let files = ["oled.py", "bme680.wasm", "bme680.py", "dht22.py", "Ä.py", "a.toml", "b.PY"];
        let quiet = [".x.py", "oled.py~", "installed-once"];
        let files: Vec<_> = files.iter().chain(&quiet).map(|name| (*name, "")).collect();
        let plans = plans(&files, "[gone]\nenabled = false\n[typo]\npin = 4");
        let names: Vec<_> = plans.plugins.keys().map(|rank| &rank.name).collect();
        assert_eq!(names, ["dht22", "bme680", "oled"]);
        assert!(!plan(&plans, "bme680").unwrap().file.is_python());
        let expected = [
            "b.PY: is not a plugin",
            "bme680.wasm: runs instead of bme680.py",
            "Ä.py: is ignored because of its name",
            "a.toml: waiting for a.wasm or a.py",
            "[plugins.typo]: waiting for typo.wasm",
        ];
        assert_eq!(plans.notices.len(), expected.len(), "{plans:#?}");
        for (notice, words) in plans.notices.iter().zip(expected) {
            assert!(notice.contains(words), "{notice}");
        }
    }

    #[test]
    fn host_settings_override_key_by_key() {
        let beside = "\u{feff}pin = 5\r\naddress = 0x76\r\nbus = 'two'\r\nenabled = false";
        let plans = plans(&[("a.py", ""), ("a.toml", beside)], "[a]\npin = 6\nenabled = true");
        let Plan { settings, foreign_bus, .. } = *plan(&plans, "a").unwrap();
        assert_eq!((settings.pin, settings.address.unwrap().0), (Some(6), 0x76));
        assert_eq!(foreign_bus.as_deref(), Some("two"));
    }

    #[test]
    fn invalid_settings_are_reported() {
        for (text, words) in [
            ("\nadress = 1", "line 2 (`adress = 1`): adress is not known; did you mean address?"),
            ("allow_i2c = [1]", "only permission.toml grants"),
            ("edge = 'raising'", "did you mean rising?"),
            ("edge = 'both'", "set edge_pin"),
            ("plugin = '../b'", "without its extension"),
            ("interval_seconds = 0", "use 1 to"),
            ("memory_bytes_max = 67108865", "to 67108864"),
            ("call_ms_max = 60001", "to 60000"),
        ] {
            let error = plan(&plans(&[("a.py", ""), ("a.toml", text)], ""), "a").unwrap_err();
            assert!(error.contains(words), "{error}");
        }
    }

    #[test]
    fn plugins_beyond_the_limit_are_left_out() {
        let names: Vec<_> = (0..=PLUGINS_MAX).map(|number| format!("p{number:03}.py")).collect();
        let plans = plans(&names.iter().map(|name| (name.as_str(), "")).collect::<Vec<_>>(), "");
        assert_eq!(plans.plugins.len(), PLUGINS_MAX);
        assert!(plans.notices[0].contains("p200 and those after it"));
    }
}
