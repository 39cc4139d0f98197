//! `cargo xtask fuzz readings`. The input is one byte for the user's options, and then a file.

use super::choices;
use crate::csv_file::{Choices, Encoding, Mark, Order, Series, Sheet, Text, title};
use althing_fuzz::Target;
use std::fs;

/// Seed inputs with formats that the other tests do not cover.
const TABLES: [&str; 4] = [
    "sep=;\nLogger 7;;\n\nDate;Time;Temp;Pressure\n;;°C;hPa\n20.01.2026;14:00;−1,5;1 013,25\n",
    "time,power\n2026-01-20T13:00:00.25Z,1.5e30 W\n\"Jan 20, 2026 08:10 -05:00\",2e30 kW\n",
    "time,sensor,value,min,max,unit\n1768914000,a,2,1,3,°C\n1768914060000,a,40,39,41,°F\n",
    "No.\tTime, GMT+02:00\ttemp_c\r2\t1/20/2026 2:10 PM\tNaN\r1\t1/20/2026 2:00:00 PM\t-1.5\r",
];

#[test]
fn fuzz_target() {
    let mut files = Vec::from(TABLES.map(Vec::from));
    let marked = format!("\u{feff}{}", TABLES[0]);
    files.push(marked.encode_utf16().flat_map(u16::to_le_bytes).collect());
    files.push(althing_protocol::charset::WINDOWS_1252.encode(TABLES[2]).0.into());
    let mut seeds: Vec<_> = files.iter().map(|file| without_options(file)).collect();

    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/src/csv_file/tests/files");
    let samples = fs::read_dir(folder).unwrap().map(|it| fs::read(it.unwrap().path()).unwrap());
    // Some samples are deliberately invalid, so filter them out.
    seeds.extend(samples.map(|file| without_options(&file)).filter(|seed| check(seed)));
    Target { check, seeds, input_bytes_max: 2 << 10, allocation_bytes_max: 4 << 20 }.run();
}

fn without_options(file: &[u8]) -> Vec<u8> {
    [&[0], file].concat()
}

fn check(input: &[u8]) -> bool {
    let Some((&options, file)) = input.split_first() else { return false };
    let encoding = (options == u8::MAX).then(|| Encoding::parse("shift_jis").unwrap());
    let Ok(text) = Text::decode("file", file, encoding) else { return false };
    let choices = choices_of(options);
    let Ok(sheet) = Sheet::read(&text.content, &choices) else { return false };
    sheet.series.iter().for_each(assert_importable);
    true
}

/// Each pair of bits selects one of four alternatives.
fn choices_of(options: u8) -> Choices {
    let [dates, decimal, zone, columns] = [0, 2, 4, 6].map(|at| usize::from((options >> at) & 3));
    let mut choices = choices();
    choices.dates = [None, Some(Order::Dmy), Some(Order::Mdy), Some(Order::Ymd)][dates];
    choices.decimal = [None, Some(Mark::Point), Some(Mark::Comma), None][decimal];
    match zone {
        0 => {}
        1 => choices.zone = None,
        _ => choices.machine_zone = choices.zone.take(),
    }
    match columns {
        0 => {}
        1 => choices.by.push("sensor".into()),
        2 => choices.units.push(("power".into(), "kW".into())),
        _ => choices.time.push("time".into()),
    }
    choices
}

/// Asserts that the node would accept `series`, since a rejection would abort an import halfway.
fn assert_importable(series: &Series) {
    assert!(title::is_path(&series.name, 3), "{series:?}");
    assert!(series.values.is_sorted_by(|a, b| a.time_us < b.time_us), "{series:?}");
    assert!(series.interval_us() > 0, "{series:?}");
    for value in &series.values {
        let [min, max] = value.range;
        assert!(min.is_finite() && max.is_finite(), "{series:?}");
        assert!((min..=max).contains(&value.mean), "{series:?}");
    }
}
