//! Tests export formats from loggers, meters, databases and spreadsheets. The values are made up.

use super::*;

/// Formats the parsed series without name prefixes or months, or returns the error message.
pub(super) fn outcome(text: &str, choices: Choices) -> String {
    let choices = Choices { machine_zone: Zone::parse("UTC").ok(), ..choices };
    let all = read_with(text, &Choices { now_us: super::choices().now_us, ..choices });
    all.map_or_else(
        |fault| fault,
        |all| all.join("; ").replace("import/file/", "").replace(" 01-", " "),
    )
}

pub(super) fn file(name: &str) -> String {
    let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("src/csv_file/tests/files");
    std::fs::read_to_string(folder.join(format!("{name}.csv"))).unwrap()
}

fn check(files: &[(&str, &str)]) {
    for (name, expected) in files {
        assert_eq!(outcome(&file(name), Choices::default()), *expected, "{name}");
    }
}

#[test]
fn each_sensor_and_quantity_gets_a_series() {
    check(&[
        (
            "rooms",
            "cellar-temperature  20T14:00=11.5 20T14:10=11.4; \
             freezer-temperature  20T14:00=-18.2 20T14:10=-18.4",
        ),
        (
            "influx1",
            "room-cellar  20T14:00=11.5 20T14:10=11.4; room-freezer  20T14:00=-18.2 20T14:10=-18.4",
        ),
        (
            "quantity",
            "cellar-temperature  20T14:00=11.5 20T14:10=11.4; cellar-humidity  20T14:00=71 20T14:10=72",
        ),
    ]);
}

#[test]
fn time_column_that_varies_between_rows_is_chosen() {
    check(&[
        (
            "influx2",
            "temperature  20T14:00=11.5 20T14:10=11.4 20T14:20=11.2; \
             humidity  20T14:00=71 20T14:10=72 20T14:20=74",
        ),
        ("midnight", "temp °C 20T14:00=11.5 20T14:10=11.4 20T14:20=11.2"),
        ("epoch", "temp °C 20T14:00=11.5 20T14:10=11.4"),
    ]);
}

#[test]
fn all_timestamp_components_are_used() {
    check(&[
        ("dots", "temp °C 20T14:00=11.5 20T14:10=11.4 20T14:20=11.2"),
        ("hour", "kwh kWh 20T00:00=0.21 20T01:00=0.18 20T02:00=0.19 21T00:00=0.25"),
        ("ampm", "temp °F 20T11:00=52.7 20T12:00=52.9 20T13:00=53.4"),
        ("interval", "kwh kWh 20T00:00=0.05 20T00:15=0.04 20T06:00=0.09 20T12:00=0.11"),
        ("24h", "kwh kWh 20T23:30=0.06 20T23:45=0.05 21T00:00=0.04 21T00:15=0.04"),
    ]);
}

#[test]
fn a_unit_is_recognised_by_its_text_and_not_its_position() {
    check(&[
        (
            "shelly",
            "active-energy-1 Wh 20T14:00=36.8 20T14:10=31.4; \
             returned-energy-1 Wh 20T14:00=0 20T14:10=0; \
             min V 20T14:00=231.5 20T14:10=230.9; \
             max V 20T14:00=233 20T14:10=232.4",
        ),
        (
            "elitech",
            "temperature °F 20T14:00=52.7 20T14:10=52.5; humidity % 20T14:00=71 20T14:10=72",
        ),
        (
            "phases",
            "phase-a  20T14:00=310 20T14:10=305; \
             phase-b  20T14:00=120 20T14:10=118; \
             phase-c  20T14:00=95 20T14:10=640; \
             temp-cellar  20T14:00=11.5 20T14:10=11.4",
        ),
        (
            "watts",
            "power W 20T14:00=850 20T14:10=1200 20T14:20=1350 20T14:30=2050 20T14:40=900; \
             temp °C 20T14:00=11.5 20T14:10=11.4 20T14:20=11.4 20T14:30=11.4 20T14:40=11.4",
        ),
    ]);
}

#[test]
fn non_data_rows_and_cells_are_ignored() {
    check(&[
        ("hoboware", "temp °F 20T19:00=52.7 20T19:10=52.529; rh % 20T19:00=71.2 20T19:10=71.4"),
        (
            "summary",
            "temperature °F 20T14:00=52.7 20T14:10=52.5 20T14:20=52.2; \
             humidity % 20T14:00=71 20T14:10=72 20T14:20=72.5",
        ),
        (
            "ha-history",
            "sensor-cellar-temperature  20T14:00=11.5 20T14:10=11.4; \
             sensor-cellar-humidity  20T14:00=71 20T14:10=72; \
             binary-sensor-cellar-door  20T14:01=1 20T14:02=0",
        ),
        ("total", "energy kWh 20T00:00=7.5 21T00:00=8.1"),
        ("error", "temp °C 20T14:00=11.5 20T14:20=11.2"),
        ("note", "temp °C 20T14:00=11.5 20T14:10=11.4 20T14:20=11.3"),
    ]);
}

#[test]
fn errors_report_the_specific_cause() {
    for (name, words) in [
        ("hoboconnect", "\"Date-Time (CST)\" names a zone"),
        ("cet", "line 2: \"2026-01-20 14:00:00 CET\" names a zone"),
        ("serial", "spreadsheet's day number"),
        ("ha-energy", "has times instead of column names"),
    ] {
        let fault = outcome(&file(name), Choices::default());
        assert!(fault.contains(words), "{fault}");
    }
    for (name, zone, first) in [
        ("hoboconnect", "-06:00", "temperature °F 20T20:00=52.7 "),
        ("cet", "CET", "temp °C 20T13:00=11.5 "),
    ] {
        let read =
            outcome(&file(name), Choices { zone: Zone::parse(zone).ok(), ..Choices::default() });
        assert!(read.starts_with(first), "{read}");
    }
}

#[test]
fn series_names_are_stable_for_common_device_exports() {
    for (text, expected) in [
        (
            "Timestamp for sample frequency every 1 min min,Temperature_Celsius,Relative_Humidity\n2026-01-20 14:00:00,11.5,71\n",
            "temperature °C 20T14:00=11.5; relative-humidity  20T14:00=71",
        ),
        (
            "Date,Temperature_Celsius(℃),Absolute_Humidity(g/m³),VPD(kPa)\n\"Jan 20, 2026 14:00\",11.5,7.3,0.4\n",
            "temperature-celsius °C 20T14:00=11.5; absolute-humidity g/m³ 20T14:00=7.3; vpd kPa 20T14:00=0.4",
        ),
        (
            "Time,Wind(m/s),Daily Rain(mm),Wind Direction(°)\n2026/1/20 14:00,1.5,0.2,270\n",
            "wind m/s 20T14:00=1.5; daily-rain mm 20T14:00=0.2; wind-direction ° 20T14:00=270",
        ),
        (
            "Name;Long;Lat;ModuleName\nHome;13.4;52.5;Indoor\nTimestamp;\"Timezone : Europe/Berlin\";Temperature\n1768917600;\"2026/01/20 15:00:00\";11.5\n",
            "temperature  20T14:00=11.5",
        ),
        (
            "created_at,entry_id,field1,field2\n2026-01-20 14:00:00 UTC,1,11.5,\n2026-01-20 14:10:00 UTC,2,,71\n",
            "field1  20T14:00=11.5; field2  20T14:10=71",
        ),
    ] {
        assert_eq!(outcome(text, Choices::default()), expected);
    }
}
