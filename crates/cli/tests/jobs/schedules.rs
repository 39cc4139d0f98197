//! Tests `althing job schedule` with the system time zone database.

use crate::queue::working;
use althing_harness::House;
use serde_json::{Value, json};

const HOUR_US: u64 = 3_600_000_000;

#[test]
fn schedule_uses_the_time_zone_flag_or_the_system_zone() {
    let house = House::new();
    for (machine, flag, name, hour) in [
        ("Asia/Tokyo", "", Some("Asia/Tokyo"), 3),
        (":/usr/share/zoneinfo/Asia/Tokyo", "", Some("Asia/Tokyo"), 3),
        ("", "", Some("UTC"), 12),
        ("Asia/Tokyo", "--zone Europe/Berlin", Some("Europe/Berlin"), 10),
        ("Asia/Tokyo", "--zone europe/berlin", Some("Europe/Berlin"), 10),
        ("Asia/Tokyo", "--zone EST5EDT,M3.2.0/2,M11.1.0/2", None, 16),
        ("Asia/Tokyo", "--zone <+02>-2", None, 10),
    ] {
        let line = format!("--json job schedule set noon '0 12 1 jul *' backup --replace {flag}");
        let ran = house.command(&line).env("TZ", machine).output().unwrap();
        assert!(ran.status.success(), "{ran:?}");
        let set: Value = serde_json::from_slice(&ran.stdout).unwrap();
        assert_eq!(set["zone_name"].as_str(), name);
        for firing in [&set["next_us"], &set["later_us"][1]] {
            assert_eq!(firing.as_u64().unwrap() % (24 * HOUR_US), hour * HOUR_US, "{set}");
        }
    }
    assert_eq!(house.json("job schedule list")["schedules"].as_array().unwrap().len(), 1);
    house.says("job schedule rm noon");
    for (zone, code, text) in [
        ("Europe/Berln", 3, "is not in"),
        ("UTC+2", 2, "reverses the sign"),
        ("zone.tab", 2, "no time zone rule"),
    ] {
        house.ends(&format!("job schedule set noon @daily backup --zone {zone}"), code, text);
    }
    house.ends("job schedule show noon", 3, "not found");
}

#[test]
fn schedule_reports_why_it_cannot_succeed() {
    let house = working();
    let set = "job schedule set a @yearly sift --input /a --zone Asia/Tokyo";
    house.ends(set, 2, "--to PATH");
    let first = house.run(&format!("{set} --to /out"));
    assert!(first.err.is_empty() && !first.out.contains("cannot run"), "{first:?}");
    house.says("grant role:other sys/put --prefix /out --exclusive");
    for line in [&format!("{set} --to /out"), "job schedule list"] {
        house.ends(line, 0, "lacks a grant for sys/put at /out");
    }
    house.ends(
        "job schedule set a '* * * * * *' absent --zone UTC --replace",
        0,
        "from Asia/Tokyo to UTC",
    );
    house.soon("job schedule list", "1 (queued)");
    house.ends("job schedule set a @yearly absent --zone UTC", 0, "changed schedule a");
    house.says("job cancel 1");
    house.ends("job schedule show a", 0, "1 (cancelled)");
}

#[test]
fn setting_a_schedule_again_changes_only_the_given_options() {
    let house = House::new();
    let set = |options: &str| house.json(&format!("job schedule set night {options}"));
    let first = set(
        "@daily tool --zone Asia/Tokyo --missed all --overlap queue --require gpu=yes --priority 4 \
         --input /a --to /out --env LANG=C -- sort",
    );
    let second = set("@weekly tool --env LANG=de");
    assert_eq!(second["cron"], "@weekly");
    assert_eq!(second["arguments"], json!({"args": ["sort"], "env": {"LANG": "de"}}));
    for field in
        ["zone", "zone_name", "missed", "overlap", "requires", "priority", "inputs", "places"]
    {
        assert_eq!(second[field], first[field], "{field}");
    }
    house.ends("job schedule set night --priority 9", 0, "night: priority from 4 to 9");
    house.ends("job schedule set nihgt --priority 9", 2, "needs CRON and TYPE");
    house.ends("job schedule set night --deadline 0s", 2, "every job would be a dead letter");
    assert_eq!(set("@weekly tool {}")["arguments"], json!({}));
    let afresh = set("@weekly tool --replace");
    assert_eq!((&afresh["missed"], &afresh["places"]), (&json!("one"), &json!([])));
}
