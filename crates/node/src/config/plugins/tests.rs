#![allow(clippy::unwrap_used)]
use crate::config::{Config, Overrides};

fn load(text: &str) -> althing_protocol::Result<Config> {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("host.toml");
    std::fs::write(&file, text).unwrap();
    Config::load(dir.path(), &Overrides { file: Some(file), ..Overrides::default() })
}

#[test]
fn sections_are_read_and_checked() {
    let text =
        "[plugins.cellar]\nplugin = 'bmp280'\naddress = 0x77\n[plugins.dashboard]\nenabled = false";
    let plugins = load(text).unwrap().settings.plugins;
    assert!(plugins["cellar"].is_enabled() && !plugins["dashboard"].is_enabled());
    for (text, words) in [
        ("[plugins.Cellar]", "a-z"),
        ("[plugins.a]\ninterval_seconds = 0", "[plugins.a]: interval_seconds 0: use 1 to"),
        ("[plugins.a]\naddress = 0xEE", "write 0x77"),
        ("[plugins.a]\nallow_i2c = [1]", "line 2"),
    ] {
        let error = load(text).unwrap_err();
        assert!(error.message.contains(words), "{error}");
    }
}
