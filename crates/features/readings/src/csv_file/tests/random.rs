//! Random tables in random layouts round-trip, or are rejected with a hint at the right flag.

use super::*;
use chrono::DateTime;
use proptest::{collection::vec, sample::select};
use std::collections::BTreeSet;

/// Time column titles, each with its cell format.
const TIMES: [(&str, &str); 9] = [
    ("time", "%Y-%m-%dT%H:%M:%SZ"),
    ("Zeit", "%d.%m.%Y %H:%M"),
    ("timestamp", "%s"),
    ("date|timestamp", "%Y-%m-%d|%s"),
    ("Datum|Uhrzeit", "%d.%m.%Y|%H.%M"),
    ("Date|Time", "%Y-%m-%d 00:00:00|%H:%M:%S"),
    ("Date|Time|AM/PM", "%m/%d/%Y|%I:%M|%p"),
    ("Fecha|Hora|Minuto", "%d/%m/%Y|%H|%M"),
    ("exported|when", "2026-02-01 08:00|%d-%b-%Y %Hh%M"),
];
const KEYS: [(&str, [&str; 3]); 4] = [
    ("room", ["cellar", "attic", "shed"]),
    ("hely", ["pince", "padlas", "kert"]),
    ("channel", ["1", "2", "3"]),
    ("szonda", ["11", "12", "13"]),
];
const TOPS: [&str; 3] = ["", "Logger 7\n\n", "Model|X\nStart|2026-01-20 00:00|Rows|3\n"];

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(44), cases: 128, ..ProptestConfig::default() })]

    #[test]
    fn a_random_table_round_trips(
        (time, key, top) in (select(&TIMES[..]), select(&KEYS[..]), select(&TOPS[..])),
        (separator, mark) in select(&[(",", "."), (";", ","), ("\t", "."), (";", ".")][..]),
        (sensors, step_min, apart_min) in (1..=3_usize, 5..200_i64, 0..2_i64),
        (in_blocks, is_reversed, has_total, is_time_last) in any::<(bool, bool, bool, bool)>(),
        tenths in vec(prop::option::weighted(0.9, -400..400), 12..36),
    ) {
        let mut rows: Vec<_> = tenths.iter().enumerate().map(|(at, tenths)| {
            let minute = (at / sensors) as i64 * step_min + (at % sensors) as i64 * apart_min;
            (at % sensors, 1_768_917_600 + minute * 60, *tenths)
        }).collect();
        rows.sort_by_key(|(sensor, ..)| if in_blocks { *sensor } else { 0 });
        if is_reversed {
            rows.reverse();
        }
        let line = |time: &str, rest: &str| match is_time_last {
            true => format!("{rest}|{time}\n"),
            false => format!("{time}|{rest}\n"),
        };
        let mut text = top.to_owned() + &line(time.0, &format!("{}|Temp (°C)", key.0));
        for (sensor, second, tenths) in &rows {
            let cells = DateTime::from_timestamp(*second, 0).unwrap().format(time.1).to_string();
            let value = tenths.map_or("#DIV/0!".into(), |it| format!("{:.1}", f64::from(it) / 10.0));
            text += &line(&cells, &format!("{}|{}", key.1[*sensor], value.replace('.', mark)));
        }
        let text = format!("{text}{}", if has_total { "Summe|7\n" } else { "" }).replace('|', separator);

        let mut choices = Choices { zone: Zone::parse("UTC").ok(), ..choices() };
        let sheet = Sheet::read(&text, &choices).or_else(|fault| {
            assert!(fault.contains(&format!("--by {}", key.0)), "{fault}\n{text}");
            choices.by.push(key.0.into());
            Sheet::read(&text, &choices)
        });
        let mut read = BTreeSet::new();
        for series in sheet.unwrap().series.iter().filter(|series| series.unit == "°C") {
            let name = series.name.rsplit('/').next().unwrap().to_owned();
            let values = series.values.iter();
            read.extend(values.map(|it| (name.clone(), it.time_us as i64, (it.mean * 10.0).round() as i32)));
        }
        let written = rows.iter().filter_map(|&(sensor, second, tenths)| {
            let name = if sensors == 1 { "temp".into() } else { format!("{}-temp", key.1[sensor]) };
            Some((name, second * 1_000_000, tenths?))
        });
        prop_assert_eq!(read, written.collect::<BTreeSet<_>>(), "{}", text);
    }
}
