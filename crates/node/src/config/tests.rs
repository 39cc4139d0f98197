use super::{keys::defaults, *};
use althing_protocol::Kind;
use std::{fs, path::Path};

fn load(text: &str, environment: &[(&str, &str)], flags: &[(&str, &str)]) -> Result<Settings> {
    let owned = |pairs: &[(&str, &str)]| {
        pairs.iter().map(|(k, v)| (k.to_string(), v.to_string())).collect()
    };
    let overrides = Overrides { file: None, environment: owned(environment), flags: owned(flags) };
    let settings = overrides.apply(Path::new("host.toml"), text)?;
    settings.check()?;
    Ok(settings)
}

fn refusal(text: &str, environment: &[(&str, &str)], flags: &[(&str, &str)]) -> String {
    let error = load(text, environment, flags).unwrap_err();
    assert_eq!(error.kind, Kind::Invalid);
    error.message
}

#[test]
fn default_file_documents_the_actual_defaults() {
    assert_eq!(load(DEFAULT_FILE, &[], &[]).unwrap(), Settings::default());
    let uncommented: String = DEFAULT_FILE
        .lines()
        .map(|line| match line.strip_prefix("# ") {
            Some(setting) if setting.contains(" = ") || section_off(line).is_some() => setting,
            _ => line,
        })
        .flat_map(|line| [line, "\n"])
        .collect();
    let table: toml::Table = toml::from_str(&uncommented).unwrap();
    let all = Settings { worker: Some(Default::default()), ..Settings::default() };
    assert_eq!(table, toml::Table::try_from(all).unwrap());
}

#[test]
fn unknown_key_is_reported_with_its_line() {
    let message = refusal("[http]\nlistne = \"127.0.0.1:1\"\n", &[], &[]);
    assert!(message.contains("listne") && message.contains("line 2"), "{message}");
    let message = refusal("[cloud]\nx = 1\n", &[], &[]);
    assert!(message.contains("cloud") && message.contains("line 1"), "{message}");
}

#[test]
fn flags_override_the_environment_which_overrides_the_file() {
    let file = "[http]\nlisten = \"127.0.0.1:1\"\n[log]\nkeep_entries = 7\n";
    let environment = [
        ("ALTHING_HTTP_LISTEN", "127.0.0.1:2"),
        ("ALTHING_LIMITS_BURST", "512"),
        ("ALTHING_TOKEN", "not ours"),
    ];
    let settings = load(file, &environment, &[("http.listen", "127.0.0.1:3")]).unwrap();
    assert_eq!(settings.http.listen.port(), 3);
    assert_eq!(settings.limits.burst, 512);
    assert_eq!(settings.log.keep_entries, 7);
}

#[test]
fn unknown_or_malformed_override_is_reported() {
    let typo = refusal("", &[("ALTHING_HTTP_LISTNE", "x")], &[]);
    assert!(typo.contains("ALTHING_HTTP_LISTNE"), "{typo}");
    let wrong = refusal("", &[("ALTHING_LIMITS_BURST", "many")], &[]);
    assert!(wrong.contains("ALTHING_LIMITS_BURST"), "{wrong}");
    let flag = refusal("", &[], &[("http.port", "1")]);
    assert!(flag.contains("http.port") && flag.contains("http.listen"), "{flag}");
}

#[test]
fn invalid_settings_are_refused_with_the_reason() {
    let half = refusal("[http]\ncertificate = \"a.pem\"\n", &[], &[]);
    assert!(half.contains("certificate_key"), "{half}");
    let subject = refusal("[limits]\nsubjects = {\"guest\" = 5}\n", &[], &[]);
    assert!(subject.contains("role:guest"), "{subject}");
    assert!(refusal("[limits]\nburst = 10\n", &[], &[]).contains("limits.burst"));
    assert!(refusal("[limits]\nrequests_max = 0\n", &[], &[]).contains("limits.requests_max"));
}

/// Each case: the settings, and the advertised address or a part of the error.
#[test]
fn the_peer_address_follows_from_listen_and_advertise() {
    for (listen, advertise, expected) in [
        ("", "", Ok("")),
        ("192.168.1.7:3001", "", Ok("192.168.1.7:3001")),
        ("127.0.0.1:0", "", Ok("127.0.0.1:0")),
        ("0.0.0.0:3001", "pi.lan:3001", Ok("pi.lan:3001")),
        ("[::]:3001", "[fd00::1]:3001", Ok("[fd00::1]:3001")),
        ("0.0.0.0:3001", "", Ok("0.0.0.0:3001")),
        ("[::]:3001", "", Ok("[::]:3001")),
        ("", "pi.lan:3001", Err("set peers.listen too")),
        (
            "0.0.0.0:3001",
            "pi.lan",
            Err("peers.advertise: address \"pi.lan\" of a node: has no port"),
        ),
        ("0.0.0.0:3001", "0.0.0.0:3001", Err("every address of a machine")),
    ] {
        let peers = Peers {
            listen: Listen::try_from(listen.to_owned()).unwrap(),
            advertise: advertise.into(),
        };
        match (peers.address(), expected) {
            (Ok(address), Ok(expected)) => assert_eq!(address, expected),
            (Err(error), Err(words)) => assert!(error.message.contains(words), "{error}"),
            (found, _) => panic!("{listen} {advertise}: {found:?}"),
        }
    }
    let wrong = refusal("", &[("ALTHING_PEERS_LISTEN", "pi.lan:3001")], &[]);
    assert!(wrong.contains("ALTHING_PEERS_LISTEN") && wrong.contains("IP:PORT"), "{wrong}");
}

#[test]
fn labels_can_be_set_from_any_source() {
    let labels = |settings: Settings| settings.node.labels.into_iter().collect::<Vec<_>>();
    let gpu = vec![("gpu".to_owned(), "yes".to_owned())];
    assert_eq!(labels(load("[node.labels]\ngpu = \"yes\"\n", &[], &[]).unwrap()), gpu);
    let variable = [("ALTHING_NODE_LABELS", "{gpu = \"yes\"}")];
    assert_eq!(labels(load("", &variable, &[]).unwrap()), gpu);
    assert!(refusal("", &[], &[("node.labels", "{arch = \"z80\"}")]).contains("arch"));
}

#[test]
fn settings_given_at_creation_are_written_to_the_file() {
    let set = |pairs: &[(&str, &str)]| {
        let pairs: Vec<_> = pairs.iter().map(|(k, v)| (k.to_string(), v.to_string())).collect();
        file_with(&pairs)
    };
    assert_eq!(set(&[]).unwrap(), DEFAULT_FILE);
    let given = [
        ("http.listen", "127.0.0.1:1"),
        ("peers.listen", "127.0.0.1:2"),
        ("peers.listen", "127.0.0.1:3"),
        ("node.labels", "{gpu = \"yes\"}"),
        ("limits.burst", "512"),
        ("worker.slots", "2"),
    ];
    let text = set(&given).unwrap();
    assert_eq!(text.lines().count(), DEFAULT_FILE.lines().count());
    let read = load(&text, &[], &[]).unwrap();
    assert_eq!(read, load("", &[], &given).unwrap());
    assert_eq!((read.http.listen.port(), read.limits.burst), (1, 512));
    assert_eq!(String::from(read.peers.listen), "127.0.0.1:3");
    assert_eq!(set(&[("peers.lisen", "x")]).unwrap_err().kind, Kind::Invalid);
    assert_eq!(set(&[("peers.advertise", "pi.lan:1")]).unwrap_err().kind, Kind::Invalid);
}

#[test]
fn an_explicit_config_file_must_exist() {
    let dir = tempfile::tempdir().unwrap();
    let overrides = Overrides { file: Some(dir.path().join("none.toml")), ..Overrides::default() };
    assert_eq!(Config::load(dir.path(), &overrides).unwrap_err().kind, Kind::NotFound);
    assert!(Config::load(dir.path(), &Overrides::default()).is_ok());
}

#[test]
fn error_names_the_line_of_a_bad_character_in_pasted_text() {
    for text in ["[http]\nlisten\u{a0}= \"127.0.0.1:0\"\n", "[http]\nlisten = “127.0.0.1:0”\n"]
    {
        let error = refusal(text, &[], &[]);
        assert!(error.contains("line 2"), "{error}");
    }
}

#[test]
fn plugin_sections_are_parsed_and_validated() {
    let text =
        "[plugins.cellar]\nplugin = 'bmp280'\naddress = 0x77\n[plugins.dashboard]\nenabled = false";
    let plugins = load(text, &[], &[]).unwrap().plugins;
    assert!(plugins["cellar"].is_enabled() && !plugins["dashboard"].is_enabled());
    for (text, words) in [
        ("[plugins.Cellar]", "a-z"),
        ("[plugins.a]\ninterval_seconds = 0", "[plugins.a]: interval_seconds 0: use 1 to"),
        ("[plugins.a]\naddress = 0xEE", "write 0x77"),
        ("[plugins.a]\nallow_i2c = [1]", "line 2"),
    ] {
        let error = load(text, &[], &[]).unwrap_err();
        assert!(error.message.contains(words), "{error}");
    }
}

#[test]
fn each_key_can_be_set_to_its_default_and_unset_again() {
    for (key, default) in defaults().unwrap() {
        let set = with_setting(DEFAULT_FILE, &key, Some(&default.to_string())).unwrap();
        assert_eq!(set.lines().count(), DEFAULT_FILE.lines().count(), "{key}");
        let (section, name) = key.split_once('.').unwrap();
        assert_eq!(toml::from_str::<toml::Table>(&set).unwrap()[section][name], default, "{key}");
        // Unsetting the key does not comment its section header out again.
        let on = DEFAULT_FILE.replace(&format!("# [{section}]\n"), &format!("[{section}]\n"));
        assert_eq!(with_setting(&set, &key, None).unwrap(), on, "{key}");
    }
}

#[test]
fn changing_a_setting_preserves_user_edits() {
    for (before, key, value, after) in [
        ("", "backup.at", Some("03:00"), "\n[backup]\nat = \"03:00\"\n"),
        ("[backup]", "backup.secret_key", Some("12"), "[backup]\nsecret_key = \"12\""),
        ("[ai]\nmodel = 'a' # why\r\n", "ai.model", Some("b"), "[ai]\nmodel = \"b\" # why\r\n"),
        ("[ai]\n# model = 'a'\n", "ai.model", Some("b"), "[ai]\nmodel = \"b\"\n# model = 'a'\n"),
        ("ai.model = 'a'\n", "ai.model", Some("b"), "ai.model = \"b\"\n"),
        ("[http]\nnames = [\n 'a',\n]\n", "http.names", None, "[http]\n# names = []\n"),
        (
            "[backup]\nsecret_key = 'hush'",
            "backup.secret_key",
            None,
            "[backup]\n# secret_key = \"\"",
        ),
        ("# Mine.\n", "backup.to", None, "# Mine.\n"),
    ] {
        assert_eq!(with_setting(before, key, value).unwrap(), after);
    }
    let refusal = with_setting("[node.labels]\na = 'b'\n", "node.labels", Some("{}")).unwrap_err();
    assert!(refusal.message.contains("with an editor"), "{refusal}");
}

#[test]
fn value_cannot_inject_another_key() {
    let value = "x\"\nprogram = \"/other\"\n[worker]";
    let settings = load(&with_setting(DEFAULT_FILE, "ai.model", Some(value)).unwrap(), &[], &[]);
    let ai = althing_ai::Settings { model: value.into(), ..Default::default() };
    assert_eq!(settings.unwrap(), Settings { ai, ..Settings::default() });
}

#[test]
fn a_dotted_key_changes_one_entry_of_a_map() {
    let file = "[node]\nlabels = {gpu = 'yes'}\n";
    let flags = [("node.labels.name", "2"), ("limits.subjects.role:guest", "5")];
    let settings = load(file, &[], &flags).unwrap();
    let labels = [("gpu".into(), "yes".into()), ("name".into(), "2".into())];
    assert_eq!(settings.node.labels, BTreeMap::from(labels));
    assert_eq!(settings.limits.subjects["role:guest"], 5);
    assert!(refusal("", &[], &[("http.listen.port", "1")]).contains("http.listen.port: unknown"));

    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("host.toml");
    fs::write(&path, file).unwrap();
    let overrides = Overrides { file: Some(path.clone()), ..Overrides::default() };
    let load = || Config::load(dir.path(), &overrides).unwrap();
    let set = |key: &str, value: Option<&str>| {
        let input = operations::ConfigSetInput { key: key.into(), value: value.map(Into::into) };
        load().set(input).unwrap()
    };
    for (key, value) in flags {
        assert!(set(key, Some(value)).needs_restart, "{key}");
    }
    assert_eq!(load().settings, settings);
    assert_eq!(set("node.labels.gpu", None).value, "{ name = \"2\" }");
    set("node.labels.name", None);
    assert!(fs::read_to_string(&path).unwrap().contains("# labels = {}"));
}

#[test]
fn the_outer_address_supplies_the_host_for_peers() {
    for (outer, peers, expected) in [
        ("nas.lan:8300", "listen = '0.0.0.0:3001'", "nas.lan:3001"),
        ("fd00::7", "listen = '[::]:3001'", "[fd00::7]:3001"),
        ("192.168.1.7", "", "192.168.1.7:0"),
        ("nas.lan", "listen = '0.0.0.0:3001'\nadvertise = 'nas.lan:8301'", "nas.lan:8301"),
        ("", "listen = '0.0.0.0:3001'", "0.0.0.0:3001"),
    ] {
        let settings = load(&format!("[peers]\n{peers}"), &[("ALTHING_NODE_ADDRESS", outer)], &[]);
        assert_eq!(settings.unwrap().peer_address().unwrap(), expected);
    }
    for wrong in ["0.0.0.0", "my nas", "nas:0"] {
        let message = refusal("", &[("ALTHING_NODE_ADDRESS", wrong)], &[]);
        assert!(message.contains("ALTHING_NODE_ADDRESS"), "{message}");
    }
}

#[test]
fn a_huge_file_is_refused_unread() {
    let file = tempfile::NamedTempFile::new().unwrap();
    file.as_file().set_len(100 << 30).unwrap();
    let refused = read(file.path(), true).unwrap_err();
    assert!(refused.message.contains("larger than the limit"), "{refused}");
}
