mod dates;
mod exports;
mod fuzz;
mod names;
mod random;
mod roles;

use super::{
    moment::{Order, Zone},
    number::Mark,
    sheet::{Choices, Sheet},
};
use althing_operations::shown;
use proptest::{prelude::*, test_runner::RngSeed};

fn choices() -> Choices {
    let zone = Zone::parse("europe/berlin").ok();
    Choices { stem: "Cellar 1".into(), zone, now_us: 1_798_000_000_000_000, ..Choices::default() }
}

/// Parses `text` and formats one line per series: name, unit, and values with UTC times.
fn read_with(text: &str, choices: &Choices) -> Result<Vec<String>, String> {
    let series = Sheet::read(text, choices)?.series.into_iter();
    let line = |series: super::Series| {
        let values = series.values.iter();
        let values =
            values.map(|value| format!(" {}={}", &shown::time(value.time_us)[5..16], value.mean));
        format!("{} {}{}", series.name, series.unit, values.collect::<String>())
    };
    Ok(series.map(line).collect())
}

fn read(text: &str) -> Vec<String> {
    read_with(text, &choices()).unwrap_or_else(|fault| panic!("{fault}\n{text}"))
}

fn refused(text: &str) -> String {
    read_with(text, &choices()).unwrap_err()
}

#[test]
fn equivalent_table_formats_produce_the_same_series() {
    let expected = [
        "import/cellar-1/temp °C 01-20T13:00=-1.5 01-20T13:10=2",
        "import/cellar-1/pressure hPa 01-20T13:00=1013.25",
    ];
    for text in [
        "time,temp (°C),pressure (hPa)\n2026-01-20 14:00,-1.5,1013.25\n2026-01-20 14:10,2,\n",
        "TIME;TEMP [C];Pressure [hPa]\r\n20.01.2026 14:00:00;-1,5;1.013,25\r\n;;\r\n\r\n20.01.26 14:10;2;n/a\r\n",
        "sep=;\nLogger 7;;\nSaved;20.01.2026 15:00;\n\nDate;Time;Temp;Pressure;\n;;°C;hPa;\n\
         20.01.2026;14:00;−1,5;1 013,25;\n20.01.2026;14:10;2;---;\n",
        "No.\tTime\ttemp_c\tpressure_hpa\tNote\r2\t1/20/2026 2:10 PM\t2\tNaN\tdoor\r1\t1/20/2026 2:00:00 PM\t-1.5\t1,013.25\t\r",
        "time,temp（Â°C）,pressure (H Pa)\n,-,-\n2026-01-20 14:00,-1.5,1013.25\n2026-01-20 14:10,2\n",
        "timestamp,temp,pressure\n1768914000,-1.5 °C,1.01325e3 hPa\ntimestamp,temp,pressure\n1768914600000,2°C,\n",
        "when,temp (°C),pressure (hPa)\n2026-01-20T13:00:00Z,\"-1,5\",\"1013,25\"\n\"Jan 20, 2026 08:10 -05:00\",2,\n",
        "sensor,value,unit,time\ntemp,unavailable,°C,2026-01-20 13:50\ntemp,-1.5,°C,2026-01-20 14:00\n\
         pressure,1013.25,hPa,2026-01-20 14:00\ntemp,2,°C,2026-01-20 14:10\n",
    ] {
        assert_eq!(read(text), expected, "{text}");
    }
}

#[test]
fn ambiguous_date_or_number_requires_a_flag() {
    let dates = "time,a\n01/02/2026 01:00,1\n";
    assert!(refused(dates).starts_with("line 2: \"01/02/2026 01:00\" can be read in two ways"));
    let american = Choices { dates: Some(Order::Mdy), ..choices() };
    assert_eq!(read_with(dates, &american).unwrap(), ["import/cellar-1/a  01-02T00:00=1"]);
    assert!(
        read(&format!("{dates}13/02/2026 01:00,2\n"))[0].ends_with("02-01T00:00=1 02-13T00:00=2")
    );

    let numbers = "time;a\r\n\r\n2026-01-20 01:00;1,234\r\n";
    assert!(refused(numbers).starts_with("line 3: \"1,234\" could have a decimal mark"));
    let english = Choices { decimal: Some(Mark::Point), ..choices() };
    assert!(read_with(numbers, &english).unwrap()[0].ends_with("=1234"));
    assert!(read(&format!("{numbers}2026-01-20 02:00;0,5\n"))[0].contains("=1.234 "));
    assert!(read("time,a\n2026-01-20 01:00,1.234\n")[0].ends_with("=1.234"));
}

#[test]
fn row_order_disambiguates_the_repeated_dst_hour() {
    let rows =
        ["01:30,1", "02:30,2", "02:30,3", "03:30,4"].map(|row| format!("2026-10-25 {row}\n"));
    let expected = ["import/cellar-1/a  10-24T23:30=1 10-25T00:30=2 10-25T01:30=3 10-25T02:30=4"];
    assert_eq!(read(&format!("time,a\n{}", rows.concat())), expected);
    assert_eq!(read(&format!("time,a\n{}", rows.into_iter().rev().collect::<String>())), expected);
    assert!(refused("time,a\n2026-03-29 02:30,1\n").contains("--zone +01:00"));
}

#[test]
fn a_zone_in_the_header_applies_unless_the_user_overrides_it() {
    let text = "\"Date Time, GMT+02:00\",a\n2026-01-20 14:00,1\n";
    let unnamed = Choices { zone: None, ..choices() };
    assert_eq!(Sheet::read(text, &unnamed).unwrap().zone, "UTC+02:00, from the header");
    assert!(read_with(text, &unnamed).unwrap()[0].contains("T12:00"));
    assert!(read(text)[0].contains("T13:00"));
}

#[test]
fn errors_include_the_line_number_and_a_remedy() {
    let table = |rows: &str| format!("time,a\n2026-01-20 14:00,1\n2026-01-20 14:01,1\n{rows}\n");
    for (rows, words) in [
        ("2026-01-20 14:02,2l.5", "line 4: \"2l.5\" is not a number"),
        ("2026-01-20 14:02,21,5", "line 4: has more cells"),
        ("later,2", "line 4: \"later\" is not a time"),
        ("2026-02-30 14:02,2", "line 4: \"2026-02-30 14:02\" is not a time"),
        ("2031-01-20 14:02,2", "line 4: \"2031-01-20 14:02\" is in the future"),
        ("1969-01-20 14:02,2", "before 1970"),
    ] {
        let fault = refused(&table(rows));
        assert!(fault.contains(words), "{fault}");
    }
    for text in ["", "a,b\n1,2\n", "2026-01-20 14:00,1\n2026-01-20 14:01,2\n", "{\"time\": 1}"] {
        assert!(refused(text).starts_with("has no table"), "{text}");
    }
    let misspelt = Choices { skipped: vec!["b".into()], ..choices() };
    assert!(read_with(&table(""), &misspelt).unwrap_err().contains("no column or series \"b\""));
}

#[test]
fn invalid_first_row_is_not_mistaken_for_a_title() {
    let rest = "2026-01-20 14:02,3\n2026-01-20 14:03,4\n";
    for top in ["2026-01-20 14:00,1\nbroken,2\n", "broken,2\n", "2026-01-20 14:00,1\nrestart,now\n"]
    {
        let fault = refused(&format!("time,a\n{top}{rest}"));
        assert!(fault.contains("is not a time"), "{fault}");
    }
}

#[test]
fn all_skipped_data_is_reported() {
    let text = "time,t (°C),t (°F),state,b\n2026-01-20 14:00,1,2,ok,5\n2026-01-20 14:00,1,2,ok,5\nTotal,2\n";
    let choices =
        Choices { skipped: vec!["B".into()], units: vec![("t-2".into(), "K".into())], ..choices() };
    let expected = ["import/cellar-1/t °C 01-20T13:00=1", "import/cellar-1/t-2 K 01-20T13:00=2"];
    assert_eq!(read_with(text, &choices).unwrap(), expected);
    let notes = Sheet::read(text, &choices).unwrap().notes;
    assert!(notes[0].starts_with("line 4: \"Total 2\" is skipped"), "{notes:?}");
    assert_eq!(
        notes[1..],
        ["\"state\" is left out: it contains text", "\"B\" is left out: --skip names it"]
    );
}

#[test]
fn overflow_during_unit_conversion_is_rejected() {
    let fault = refused("time,power\n2026-01-20 14:00,1 W\n2026-01-20 14:01,2e307 kW\n");
    assert!(fault.contains("too large to convert to W"), "{fault}");
}

#[test]
fn exceeded_limits_are_reported() {
    let wide = format!("time{}\n2026-01-20 14:00{}\n", ",a".repeat(1_025), ",1".repeat(1_025));
    assert!(refused(&wide).contains("more than 1 024 columns"));
    let rows = (0..36_001_u64).map(|ms| format!("{},1\n", 1_768_914_000_000 + ms));
    assert!(
        refused(&format!("time,a\n{}", rows.collect::<String>()))
            .contains("more than 36000 values")
    );
    assert!(refused("time,a\n,(a unit that is too long)\n2026-01-20 14:00,1\n").contains("--unit"));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(19), ..ProptestConfig::default() })]

    #[test]
    fn numbers_round_trip_with_either_decimal_mark(value in any::<f64>().prop_filter("finite", |v| v.is_finite())) {
        for (mark, decimal) in [(".", Mark::Point), (",", Mark::Comma)] {
            let text = format!("time;a\n2026-01-20 14:00;{}\n", value.to_string().replace('.', mark));
            let sheet = Sheet::read(&text, &Choices { decimal: Some(decimal), ..choices() }).unwrap();
            prop_assert_eq!(sheet.series[0].values[0].mean, value);
        }
    }

    #[test]
    fn arbitrary_cells_never_panic(cells in prop::array::uniform3("[-+0-9eE.,:/ TZMP°ä−'\"\\[\\]();\n]{0,24}")) {
        let [title, time, value] = cells;
        let text = format!("time,{title}\n2026-01-20 14:00,1\n2026-01-20 14:01,{value}\n2026-01-20{time},1\n");
        if let Ok(sheet) = Sheet::read(&text, &choices()) {
            prop_assert!(sheet.series.iter().all(|series| super::title::is_path(&series.name, 3)));
        }
    }
}
