//! Verifies what the languages guide says about time zones and the network.

use althing_harness::House;
use serde_json::json;
use std::net::TcpListener;

#[test]
fn javascript_gives_the_local_time() {
    let house = House::new();
    house.says("new contract zones --lang js");
    let has_zones = || {
        house.says("build zones");
        String::from_utf8_lossy(&house.read("zones/build/zones.wasm")).contains("Asia/Kathmandu")
    };
    assert!(!has_zones(), "the template formats no dates");
    house.user.write("zones/app.js", include_str!("programs/js/zones.js"));
    assert!(has_zones());
    house.says("deploy zones/build/zones.wasm");

    let berlin = json!({"timeZone": "Europe/Berlin"});
    house.ends(&format!("query zones when {berlin}"), 0, "02/07/2026, 00:30:00");
    assert_eq!(house.says(&format!("query zones day {berlin}")).trim(), "2");
    let unknown = house.run(r#"query zones when {"timeZone":"Bonn"}"#);
    assert!(unknown.code != 0 && unknown.err.contains("timeZone \"Bonn\""), "{unknown:?}");
}

#[test]
fn python_gives_the_local_time_and_explains_the_missing_network() {
    let house = super::house();
    house.says("new task probe --lang python");
    house.user.write("probe/app.py", include_str!("programs/python/surroundings.py"));
    house.user.write("probe/requirements.txt", "requests==2.32.5\n");
    house.says("job install ./probe");
    let check = |probe: &str, argument: &str, text: &str| {
        let arguments = json!({"probe": probe, "argument": argument});
        let ran = house.run(&format!("job submit probe {arguments} --attempts 1 --wait"));
        assert!(ran.out.contains(text) || ran.err.contains(text), "{arguments}: {ran:?}");
    };
    check("zone", "Europe/Berlin", "2026-07-02T00:30:00+02:00");
    check("zone", "Bonn", "No time zone found with key Bonn");

    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    for scheme in ["http", "https"] {
        let url = format!("{scheme}://{}/", server.local_addr().unwrap());
        for library in ["requests", "urllib", "urllib3"] {
            check(library, &url, "no network of its own");
        }
    }
}
