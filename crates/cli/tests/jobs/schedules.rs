//! Tests `althing job schedule` with the system time zone database.

use crate::queue::working;
use althing_harness::House;
use serde_json::Value;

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
        let line = format!("--json job schedule set noon '0 12 1 jul *' backup {flag}");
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
    house.ends("job schedule set a '* * * * * *' absent --zone UTC", 0, "from Asia/Tokyo to UTC");
    house.soon("job schedule list", "1 (queued)");
    house.ends("job schedule set a @yearly absent --zone UTC", 0, "replaced schedule a");
    house.says("job cancel 1");
    house.ends("job schedule show a", 0, "1 (cancelled)");
}
