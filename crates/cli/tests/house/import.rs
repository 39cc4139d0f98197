//! Tests `althing readings import`, including round trips through export.

use althing_harness::User;
use serde_json::{Value, json};
use std::{
    fs,
    process::Command,
    time::{SystemTime, UNIX_EPOCH},
};

/// Start of the test data: 1 January 2026. `SPAN` extends to 3 January.
const BEGIN_S: u64 = 1_767_225_600;
const SPAN: [&str; 4] = ["--from", "2026-01-01", "--to", "2026-01-03T00:00:00Z"];

fn import(user: &User, name: &str, text: &str, flags: &[&str]) -> Value {
    user.write(name, text);
    user.json(&[&["readings", "import", user.path(name).to_str().unwrap()], flags].concat())
}

fn export(user: &User, args: &[&str]) -> String {
    user.says(&[&["readings", "export", "--csv"], &SPAN[..], args].concat())
}

/// Builds a CSV with one series too long for a single request, and a short one whose unit looks like a formula.
fn two_series() -> String {
    let row = |n: u64| {
        let sum = if n < 3 { "7" } else { "" };
        format!("{},{},{sum}\n", BEGIN_S + n * 10, (n % 97) as f64 / 8.0 - 3.0)
    };
    format!("time,air (°C),sum (=1+1)\n{}", (0..10_080).map(row).collect::<String>())
}

#[test]
fn a_file_with_a_bom_semicolons_and_decimal_commas_is_imported() {
    let user = User::new();
    let text =
        "\u{feff}Zeit;Temperatur (°C)\r\n01.01.2026 13:00;-18,5\r\n01.01.2026 13:10;-18,25\r\n";
    let flags = ["--zone", "Europe/Berlin"];
    // A dry run needs no node.
    let tried = import(&user, "Kühl Truhe.csv", text, &[&flags[..], &["--dry-run"]].concat());
    assert_eq!(
        (&tried["zone"], &tried["imported"]),
        (&json!("Europe/Berlin, from --zone"), &Value::Null)
    );
    assert_eq!(tried["series"][0]["unit"], "°C");

    let _node = user.up();
    assert_eq!(import(&user, "Kühl Truhe.csv", text, &flags)["imported"]["added"], 2);
    let series = "import/kuhl-truhe/temperatur";
    let line = format!("2026-01-01 12:10:00.000,{series},-18.25,-18.25,-18.25,°C");
    assert_eq!(export(&user, &[series]).lines().nth(2).unwrap().trim_end(), line);
    assert!(user.says(&["readings", "get", series]).starts_with("-18.25 °C"));
    let today = user.run(&["readings", "export", series]);
    assert!(
        today.out.is_empty() && today.err.contains("newest is from 2026-01-01T12:10"),
        "{today:?}"
    );
    let needs = user.json(&["status"])["house"]["needs"].to_string();
    assert!(!needs.contains("kuhl-truhe"), "a file is no sensor that fell silent: {needs}");
}

/// A TZif file for a zone that is seven hours behind UTC all year.
fn always_mountain_time() -> Vec<u8> {
    // No indicators, leap seconds or transitions; one time type, with four bytes of abbreviation.
    let counts = [0_u32, 0, 0, 0, 1, 4].map(u32::to_be_bytes).concat();
    let offset = (-7 * 3600_i32).to_be_bytes();
    let block = [&b"TZif2"[..], &[0; 15], &counts, &offset, &[0, 0], b"MST\0"].concat();
    [&block[..], &block, b"\nMST7\n"].concat()
}

#[test]
fn zones_come_from_the_systems_database() {
    let user = User::new();
    let database = user.path("zoneinfo");
    fs::create_dir_all(database.join("America")).unwrap();
    // Vancouver stopped changing its clocks in 2026. By the rules of 2024, this noon is 20:00 UTC.
    fs::write(database.join("America/Vancouver"), always_mountain_time()).unwrap();
    user.write("log.csv", "time,temp\n2026-12-01 12:00,1\n");
    let file = user.path("log.csv");
    let run = |machine_zone: &str, args: &[&str]| {
        let mut command = user.command(args);
        let ran = command.env("TZDIR", &database).env("TZ", machine_zone).output().unwrap();
        (ran.status.success(), String::from_utf8([ran.stdout, ran.stderr].concat()).unwrap())
    };
    let import = ["readings", "import", file.to_str().unwrap(), "--dry-run"];
    let import_in = |zone| run("UTC", &[&import[..], &["--zone", zone]].concat());

    for (is_done, said) in [import_in("america/vancouver"), run("America/Vancouver", &import)] {
        assert!(is_done && said.contains("2026-12-01T19:00"), "{said}");
    }
    for (is_done, said) in [import_in("Europe/Berlin"), run("Europe/Berlin", &import)] {
        assert!(!is_done && said.contains("tzdata"), "{said}");
    }
}

#[test]
fn a_file_in_an_old_encoding_keeps_its_titles() {
    let user = User::new();
    let file = user.path("log.csv");
    let write = |title: &[u8]| {
        fs::write(&file, [b"time;".as_slice(), title, b"\n2026-01-01 10:00Z;1\n"].concat())
            .unwrap();
    };
    let command = ["readings", "import", file.to_str().unwrap(), "--dry-run"];

    write(b"K\xfcche (\xb0C)");
    let western = user.json(&command);
    assert_eq!(western["series"][0]["title"], "Küche");
    assert!(western["notes"].to_string().contains("Windows-1252"), "{western}");

    write(b"\xca\xf3\xf5\xed\xff");
    assert!(user.json(&command)["notes"].to_string().contains("--encoding"));
    let _node = user.up();
    let russian = user.json(&[&command[..3], &["--encoding", "windows-1251"]].concat());
    assert_eq!(russian["series"][0]["series"], "import/log/kukhnia");
    assert_eq!(russian["notes"], json!([]), "a title that is not stored gets a note");
}

#[test]
fn ambiguous_csv_error_suggests_the_flags_to_use() {
    let user = User::new();
    let row = |n: u64| {
        format!("2026-01-01 10:0{n}Z,2026-01-01 11:0{n}Z,{},{n}\n", ["a", "b"][n as usize % 2])
    };
    let text = format!("from,to,hely,t\n{}", (0..4).map(row).collect::<String>());
    user.write("log.csv", &text);
    let file = user.path("log.csv");
    let command = ["readings", "import", file.to_str().unwrap(), "--dry-run"];
    assert!(user.fails(&command).2.contains("--time from, or --time to"));
    assert!(user.fails(&[&command[..], &["--time", "to"]].concat()).2.contains("--by hely"));
    let plan = import(&user, "log.csv", &text, &["--dry-run", "--time", "to", "--by", "hely"]);
    assert_eq!(plan["by"], json!(["hely"]));
    assert_eq!(plan["series"][1]["series"], "import/log/b-t");
}

#[test]
fn an_export_looks_ahead_only_in_gaps() {
    let user = User::new();
    let (_node, said) = user.up_with(&[]);
    import(&user, "log.csv", &format!("time,air\n{BEGIN_S},1\n{},2\n", BEGIN_S + 600), &[]);
    let token = fs::read_to_string(user.path("data/callers/local.token")).unwrap();
    let url = format!("{}/metrics", said["address"].as_str().unwrap());
    let asked = || {
        let metrics = Command::new("curl").args(["--oauth2-bearer", token.trim(), &url]).output();
        let metrics = String::from_utf8(metrics.unwrap().stdout).unwrap();
        let name = r#"althing_requests_total{operation="query:readings.history.v1",result="ok"} "#;
        metrics.lines().find_map(|line| line.strip_prefix(name)).unwrap().parse::<u32>().unwrap()
    };
    for (from, to, questions_max) in
        [("2026-01-01", "2026-01-01T01:00:00Z", 1), ("2025-01-03", "2026-01-03", 365)]
    {
        let csv = user.says(&[
            "readings",
            "export",
            "--csv",
            "import/log/air",
            "--from",
            from,
            "--to",
            to,
        ]);
        assert_eq!(csv.lines().count(), 3, "{csv}");
        assert!(asked() <= questions_max, "{} questions from {from} to {to}", asked());
    }
}

#[test]
fn export_and_import_round_trip() {
    let first = User::new();
    let second = User::new();
    let _nodes = (first.up(), second.up());
    let imported = import(&first, "log.csv", &two_series(), &["--as", "shed/log"]);
    assert_eq!(imported["imported"], json!({"added": 10_083, "known": 0}));

    let measured = export(&first, &["shed/log/air", "shed/log/sum"]);
    assert_eq!(measured.lines().count(), 10_084);
    import(&second, "measured.csv", &measured, &[]);
    assert!(export(&second, &["shed/log/air", "shed/log/sum"]) == measured);

    // Means with minimum and maximum, as exported after the raw values have expired.
    let means = export(&first, &["shed/log/air", "--every", "10m"]);
    import(&second, "means.csv", &means, &["--as", "shed/old"]);
    assert_eq!(export(&second, &["shed/old/air"]).replace("/old/", "/log/"), means);

    let late = format!("time,air\n{},99\n", BEGIN_S + 5);
    let imported = import(&second, "late.csv", &late, &["--as", "shed/old"]);
    assert_eq!(
        imported["imported"],
        json!({"added": 0, "known": 1}),
        "it would replace the means of its hour"
    );
}

#[test]
fn import_does_not_overwrite_existing_values() {
    let user = User::new();
    let _node = user.up();
    let now_us = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_micros() as u64;
    let live =
        json!({"value": 7, "unit": "", "quality": "good", "time_us": now_us, "interval_us": 1});
    user.says(&["kv", "put", "/readings/a/b/c", &live.to_string()]);
    let exact = json!({"series": "a/b/c", "interval_us": 1, "times_us": [BEGIN_S * 1_000_000 + 123], "values": [1]});
    user.says(&["ops", "call", "action:readings.import.v1", &exact.to_string()]);

    let text = format!("time,c\n{BEGIN_S},5\n{},2\n", BEGIN_S + 60);
    assert_eq!(
        import(&user, "c.csv", &text, &["--as", "a/b"])["imported"],
        json!({"added": 1, "known": 1})
    );
    let index = user.json(&["status"])["index"].clone();
    assert_eq!(
        import(&user, "c.csv", &text, &["--as", "a/b"])["imported"],
        json!({"added": 0, "known": 2})
    );
    assert_eq!(user.json(&["status"])["index"], index, "a repeated import writes nothing");
    let exported = export(&user, &["a/b/c"]);
    assert!(
        exported.contains("00:00:00.000,a/b/c,1,") && exported.contains("00:01:00.000,a/b/c,2,"),
        "{exported}"
    );
    assert_eq!(user.json(&["readings", "get", "a/b/c"])["value"], 7.0);
}

#[test]
fn the_operation_refuses_bad_values_and_callers_without_grants() {
    let user = User::new();
    let _node = user.up();
    let begin_us = BEGIN_S * 1_000_000;
    let every =
        |count: u64, step_us: u64| (0..count).map(|n| begin_us + n * step_us).collect::<Vec<_>>();
    for (times_us, ranges, words) in [
        (vec![begin_us, begin_us], None, "not in ascending order"),
        (vec![u64::MAX], None, "ahead"),
        (every(36_001, 1_000), None, "at most 36000"),
        (every(201, 3_600_000_000), None, "200 hours"),
        (vec![begin_us], Some(vec![]), "differ in length"),
        (vec![begin_us + 1], Some(vec![[1, 1]]), "whole minute"),
        (vec![begin_us], Some(vec![[2, 3]]), "outside its range"),
    ] {
        let values = vec![1; times_us.len()];
        let input = json!({"series": "a/b/c", "interval_us": 1, "times_us": times_us, "values": values, "ranges": ranges});
        user.write("input.json", &input.to_string());
        let file = format!("@{}", user.path("input.json").display());
        let (_, kind, message) = user.fails(&["ops", "call", "action:readings.import.v1", &file]);
        assert!(kind == "invalid" && message.contains(words), "{message}");
    }

    let token = user.path("half.token");
    let file = user.path("c.csv");
    let token = token.to_str().unwrap();
    let file = file.to_str().unwrap();
    user.says(&[
        "token",
        "new",
        "half",
        "--grant",
        "sys/get|put",
        "--prefix",
        "/readings-history",
        "--out",
        token,
    ]);
    user.write("c.csv", &format!("time,c\n{BEGIN_S},5\n"));
    assert_eq!(user.fails(&["--token-file", token, "readings", "import", file]).1, "denied");
    assert!(
        !user.says(&["kv", "list", "/readings-history"]).contains("import/"),
        "it is not half done"
    );
}

#[test]
fn export_includes_all_values_within_the_same_second() {
    let user = User::new();
    let _node = user.up();
    let rows = ["000,1", "100,0", "105,1"].map(|row| format!("2026-01-01T10:20:30.{row}\n"));
    import(&user, "log.csv", &format!("time,door\n{}", rows.concat()), &["--zone", "UTC"]);
    let exported = export(&user, &["import/log/door"]);
    let values = exported.lines().skip(1).map(|line| line.split(',').nth(2).unwrap());
    assert_eq!(Vec::from_iter(values), ["1", "0", "1"], "{exported}");
}

#[test]
fn export_does_not_merge_equal_values_or_values_on_a_minute_boundary() {
    let user = User::new();
    let _node = user.up();
    let rows = ["10:20:30.000,1", "10:20:30.001,1", "15:00:00.000,2", "15:00:00.100,4"];
    let rows = rows.map(|row| format!("2026-01-01T{row}\n")).concat();
    import(&user, "log.csv", &format!("time,bell\n{rows}"), &["--zone", "UTC"]);
    let exported = export(&user, &["import/log/bell"]);
    let values = exported.lines().skip(1).map(|line| line.split(',').nth(2).unwrap());
    assert_eq!(Vec::from_iter(values), ["1", "1", "2", "4"], "{exported}");
}
