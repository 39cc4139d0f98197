//! Which plugins should run, and how: the folder and `host.toml`, taken together.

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

/// These come first in the order of plugins. The others follow by name.
const FIRST: [&str; 3] = ["dht22", "bme680", "pi-monitor"];

/// A plugin's place in the order, and its name. Of two plugins that set one LED, the later one wins.
pub(crate) type Rank = (usize, String);

pub(crate) fn rank(name: &str) -> Rank {
    (FIRST.iter().position(|first| *first == name).unwrap_or(FIRST.len()), name.into())
}

/// Everything of which an instance is made. If any of it changes, the plugin reloads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Plan {
    pub(crate) file: File,
    /// For a program in Python, if the folder has an interpreter.
    pub(crate) interpreter: Option<File>,
    pub(crate) settings: Settings,
    /// The bus, if `NAME.toml` chose it. That file grants nothing, so the bus needs a permission.
    pub(crate) foreign_bus: Option<String>,
}

/// What the owner wants of a plugin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Wanted {
    Off,
    /// The error says why its settings give no plan.
    On(Result<Box<Plan>, String>),
}

/// What one look found.
#[derive(Debug)]
pub(crate) struct Plans {
    pub(crate) plugins: BTreeMap<Rank, Wanted>,
    /// Files and sections that lead to no plugin, each with the reason.
    pub(crate) notices: Vec<String>,
}

/// Looks into the folder `dir`. `sections` are those of `host.toml`.
pub(crate) fn look(dir: &Path, sections: &BTreeMap<String, Settings>) -> io::Result<Plans> {
    let mut listing = folder::list(dir)?;
    let mut plans =
        Plans { plugins: BTreeMap::new(), notices: std::mem::take(&mut listing.notices) };
    let names = listing.programs.keys().chain(listing.settings.keys()).chain(sections.keys());
    for rank in names.map(|name| rank(name)).collect::<BTreeSet<_>>() {
        let name = &rank.1;
        if plans.plugins.len() == PLUGINS_MAX {
            let limit = format!("a machine has {PLUGINS_MAX} plugins at most");
            plans.notices.push(format!("{limit}; {name} and those after it are left out"));
            break;
        }
        let section = sections.get(name).cloned().unwrap_or_default();
        match wanted(name, section, &listing) {
            Ok(wanted) => plans.plugins.extend(wanted.map(|wanted| (rank, wanted))),
            Err(notice) => plans.notices.push(notice),
        }
    }
    Ok(plans)
}

/// The name of the first plugin in the folder `dir` that is not switched off.
pub fn first_enabled(dir: &Path, sections: &BTreeMap<String, Settings>) -> Option<String> {
    let mut plugins = look(dir, sections).ok()?.plugins.into_iter();
    plugins.find(|(_, wanted)| *wanted != Wanted::Off).map(|(rank, _)| rank.1)
}

/// None for a plugin that is switched off and has no file. The error is a notice.
fn wanted(name: &str, section: Settings, listing: &Listing) -> Result<Option<Wanted>, String> {
    let path = listing.settings.get(name);
    let (beside, mistake) = match path.map(|path| beside(name, path)).transpose() {
        Ok(beside) => (beside.unwrap_or_default(), None),
        Err(mistake) => (Settings::default(), Some(mistake)),
    };
    let foreign_bus = beside.bus.clone().filter(|_| section.bus.is_none());
    let settings = section.over(beside);
    let stem = settings.plugin.as_deref().unwrap_or(name);
    let file = listing.programs.get(stem).cloned();
    if !settings.is_enabled() {
        return Ok(file.map(|_| Wanted::Off));
    }
    // A file with a mistake may have named another program, so the plugin stays if it runs.
    if let Some(mistake) = mistake.or_else(|| settings.watched().err()) {
        return Ok(Some(Wanted::On(Err(mistake))));
    }
    let Some(file) = file else {
        let origin = path.map_or(format!("[plugins.{name}]"), |path| path.display().to_string());
        return Err(format!(
            "{origin}: waits for {stem}.wasm or {stem}.py in the folder of plugins"
        ));
    };
    let interpreter = listing.interpreter.clone().filter(|_| file.is_python());
    Ok(Some(Wanted::On(Ok(Box::new(Plan { file, interpreter, settings, foreign_bus })))))
}

fn beside(name: &str, path: &Path) -> Result<Settings, String> {
    let text = folder::read_text(path, TOML_BYTES_MAX)?;
    let settings: Settings =
        toml_file::parse(path, &text).map_err(|error| match error.contains("(`allow_") {
            true => format!("{error}; only permission.toml grants permissions"),
            false => error,
        })?;
    settings.check(name).map_err(|error| format!("{}: {error}", path.display()))?;
    Ok(settings)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use std::fs;

    fn plans(files: &[(&str, &str)], host: &str) -> Plans {
        let dir = tempfile::tempdir().unwrap();
        files.iter().for_each(|(name, text)| fs::write(dir.path().join(name), text).unwrap());
        look(dir.path(), &toml::from_str(host).unwrap()).unwrap()
    }

    fn plan(plans: &Plans, name: &str) -> Result<Box<Plan>, String> {
        let Wanted::On(plan) = plans.plugins[&rank(name)].clone() else { panic!("{name} is off") };
        plan
    }

    #[test]
    fn plugins_have_their_order_and_other_files_a_notice() {
        let files = ["oled.py", "bme680.wasm", "bme680.py", "dht22.py", "Ä.py", "a.toml", "b.PY"];
        let quiet = [".x.py", "oled.py~", "installed-once"];
        let files: Vec<_> = files.iter().chain(&quiet).map(|name| (*name, "")).collect();
        let plans = plans(&files, "[gone]\nenabled = false\n[typo]\npin = 4");
        let names: Vec<_> = plans.plugins.keys().map(|(_, name)| name).collect();
        assert_eq!(names, ["dht22", "bme680", "oled"]);
        assert!(!plan(&plans, "bme680").unwrap().file.is_python());
        let expected = [
            "b.PY: is no plugin",
            "bme680.wasm: runs in place of bme680.py",
            "Ä.py: is passed over for its name",
            "a.toml: waits for a.wasm or a.py",
            "[plugins.typo]: waits for typo.wasm",
        ];
        assert_eq!(plans.notices.len(), expected.len(), "{plans:#?}");
        for (notice, words) in plans.notices.iter().zip(expected) {
            assert!(notice.contains(words), "{notice}");
        }
    }

    #[test]
    fn the_host_wins_key_by_key() {
        let beside = "\u{feff}pin = 5\r\naddress = 0x76\r\nbus = 'two'\r\nenabled = false";
        let plans = plans(&[("a.py", ""), ("a.toml", beside)], "[a]\npin = 6\nenabled = true");
        let Plan { settings, foreign_bus, .. } = *plan(&plans, "a").unwrap();
        assert_eq!((settings.pin, settings.address.unwrap().0), (Some(6), 0x76));
        assert_eq!(foreign_bus.as_deref(), Some("two"));
    }

    #[test]
    fn a_mistake_in_the_settings_is_named() {
        for (text, words) in [
            ("\nadress = 1", "line 2 (`adress = 1`): adress is not known; did you mean address?"),
            ("allow_i2c = [1]", "only permission.toml grants"),
            ("edge = 'raising'", "did you mean rising?"),
            ("edge = 'both'", "set edge_pin"),
            ("plugin = '../b'", "without its ending"),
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
