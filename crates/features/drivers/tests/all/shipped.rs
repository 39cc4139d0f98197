use crate::common::{Machine, checkout, reading, value};
use althing_readings::{Measurement, Quality};
use std::{fs, time::Duration};

/// The models and the drivers were written independently, so they agree only if both are right.
#[test]
fn all_drivers_agree_on_the_simulated_conditions() {
    let names = ["dht22", "bme680", "pi-monitor", "aht20", "bmp280", "oled", "apa102", "dashboard"];
    let source = |name: &str| {
        fs::read_to_string(checkout().join("packages/plugins").join(name).with_extension("py"))
            .unwrap()
    };
    let sources: Vec<_> = names.iter().map(|name| (format!("{name}.py"), source(name))).collect();
    let sources: Vec<_> =
        sources.iter().map(|(name, source)| (name.as_str(), source.as_str())).collect();
    let machine = Machine::with(&sources, Duration::from_secs(2));
    let sensors = ["dht22", "bme680", "aht20", "bmp280"];
    let temperatures = |cycle: &[Measurement]| -> Vec<f64> {
        sensors.iter().filter_map(|sensor| value(cycle, sensor, "temperature")).collect()
    };
    let cycle = machine.until("four temperatures", |cycle| temperatures(cycle).len() == 4);
    let found = temperatures(&cycle);
    let low = found.iter().copied().reduce(f64::min);
    let high = found.iter().copied().reduce(f64::max);
    assert!(high.unwrap() - low.unwrap() < 0.5, "{found:?}");
    assert!((5.0..40.0).contains(&low.unwrap()), "{found:?}");
    assert!(cycle.iter().all(|reading| reading.simulated || reading.plugin == "pi-monitor"));

    machine.until("a picture", |_| machine.drivers.screen().is_some_and(|png| png.len() > 200));
    machine.wait("three LEDs", || {
        machine.devices()["leds"].as_array().unwrap()[..3].iter().all(|led| *led != "#000000")
    });
    machine.hear("dashboard", "state", "running");
    for name in names {
        machine.wait(name, || name == "dashboard" || machine.plugin(name)["polls"] != 0);
        assert_eq!(machine.plugin(name)["denials"], serde_json::json!([]), "{name}");
    }
    let html = machine.drivers.render("dashboard").unwrap();
    assert!(html.contains("kitchen") && !html.contains("<script"), "{html}");

    let fault = Some("unplugged".parse().unwrap());
    machine.board.set_fault("bme680", fault).unwrap();
    let cycle = machine.until("no number of a sensor that is gone", |cycle| {
        reading(cycle, "bme680", "temperature").is_some_and(|reading| reading.value.is_none())
    });
    let gone = cycle.iter().find(|reading| reading.plugin == "bme680").unwrap();
    assert!(matches!(&gone.quality, Quality::Bad(reason) if !reason.is_empty()), "{gone:?}");
    machine.board.set_fault("bme680", None).unwrap();
    machine.until("it is back", |cycle| value(cycle, "bme680", "temperature").is_some());
}
