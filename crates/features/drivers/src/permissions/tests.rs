use super::*;
use proptest::{prelude::*, test_runner::RngSeed};

fn parsed(text: &str) -> Result<Sections, String> {
    parse(Path::new("permission.toml"), text)
}

fn permit(lines: &str) -> Permit {
    parsed(&format!("[plugins.a]\n{lines}")).unwrap().remove("a").unwrap().permit
}

#[test]
fn each_shipped_plugin_has_a_section() {
    let plugins = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../packages/plugins");
    let paths = fs::read_dir(plugins).unwrap().map(|entry| entry.unwrap().path());
    let is_plugin = |path: &PathBuf| {
        path.extension().is_some_and(|ending| ending == "py") || path.join("althing.toml").exists()
    };
    let name = |path: PathBuf| path.file_stem().unwrap().to_str().unwrap().to_owned();
    let mut names: Vec<_> = paths.filter(is_plugin).map(name).collect();
    names.retain(|name| name != "python");
    names.sort();
    assert_eq!(parsed(SHIPPED).unwrap().into_keys().collect::<Vec<_>>(), names);
}

#[test]
fn hexadecimal_and_decimal_mean_the_same() {
    assert_eq!(permit("allow_i2c = [0x3C, 0x77]"), permit("allow_i2c = [119, 60]"));
    let oled = permit("allow_i2c = [0x3c]\nallow_gpio = []");
    assert!(oled.allows(&Access::I2c(60)));
    assert!(!oled.allows(&Access::I2c(0x3D)) && !oled.allows(&Access::Gpio(60)));
    assert!(permit("allow_gpio = true").allows(&Access::Gpio(60)));
}

#[test]
fn parse_error_includes_the_line_and_cause() {
    for (line, words) in [
        ("alow_i2c = [0x3C]", "alow_i2c is not known; did you mean allow_i2c?"),
        ("ALLOW_GPIO = []", "did you mean allow_gpio?"),
        ("network = true", "use one of: allow_i2c, allow_gpio"),
        ("[plugin.b]", "did you mean plugins?"),
        ("allow_i2c = [0xEE]", "write 0x77"),
        ("allow_i2c = [\"0x3C\"]", "without quotes"),
        ("allow_i2c = 0x3C", "square brackets"),
        ("allow_i2c = [3C]", "3C"),
        ("allow_gpio = [-1]", "-1"),
        ("[plugins.a]", "duplicate"),
    ] {
        let error = parsed(&format!("# Mine\r\n[plugins.a]\r\n{line}\r\n")).unwrap_err();
        assert!(error.starts_with(&format!("permission.toml, line 3 (`{line}`): ")), "{error}");
        assert!(error.contains(words), "{error}");
    }
}

#[test]
fn a_file_takes_effect_once_stable_and_valid() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("permission.toml");
    fs::write(&path, "[plugins.oled]\nallow_spi = yes").unwrap();
    let permissions = Permissions::new(path.clone());
    assert!(!permissions.refresh() && !permissions.allows("oled", &Access::I2c(0x3C)));
    assert!(permissions.error().unwrap().ends_with("no plugin has any permissions)"));

    let text = "\u{feff}[plugins.oled]\r\nallow_spi = true\r\n[plugins.Lamp]";
    fs::write(&path, text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>()).unwrap();
    assert_eq!([(); 3].map(|()| permissions.refresh()), [false, true, false]);
    assert!(permissions.allows("oled", &Access::Spi) && permissions.error().is_none());
    let notices = permissions.notices(&["oled", "lamp"]);
    assert!(notices[0].ends_with("line 3: no plugin is called Lamp; did you mean lamp?"));

    fs::write(&path, "#".repeat(crate::limits::TOML_BYTES_MAX as usize + 1)).unwrap();
    assert_eq!([(); 2].map(|()| permissions.refresh()), [false, false]);
    assert!(permissions.allows("oled", &Access::Spi));
    assert!(permissions.error().unwrap().ends_with("the previous permissions apply)"));

    fs::remove_file(&path).unwrap();
    assert_eq!([(); 2].map(|()| permissions.refresh()), [false, true]);
    assert_eq!(fs::read_to_string(&path).unwrap(), SHIPPED);
}

fn access() -> impl Strategy<Value = Access> {
    use Access::*;
    prop_oneof![
        any::<String>().prop_map(Bus),
        (0..0x80_u8).prop_map(I2c),
        any::<u8>().prop_map(Gpio),
        (0..999_usize).prop_map(Led),
        prop::sample::select(vec![Leds, Spi, Uart, Sensors, System, Buzzer, Fan]),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(19), ..ProptestConfig::default() })]

    #[test]
    fn the_suggested_line_grants_the_access_and_revokes_nothing(first in access(), second in access()) {
        let before = permit(&Permit::default().line(first.key(), [&first].into_iter()));
        prop_assert!(before.allows(&first));
        let after = permit(&before.line(second.key(), [&second].into_iter()));
        prop_assert!(after.allows(&second));
        prop_assert!(first.key() != second.key() || first == Access::Leds || after.allows(&first));
    }

    #[test]
    fn a_damaged_file_parses_or_fails_with_a_one_line_error(at in 0..SHIPPED.len(), damage in "\\PC{0,9}\n?") {
        if let Err(error) = parsed(&format!("{}{damage}{}", &SHIPPED[..at], &SHIPPED[at + 1..])) {
            prop_assert!(error.starts_with("permission.toml, line ") && !error.contains('\n'));
        }
    }
}
