//! Tests date order inference and the repeated DST hour.

use super::exports::file;
use super::*;

/// Parses a table with `times`, and returns its UTC dates or the error message.
fn days(times: &[&str], dates: Option<Order>) -> String {
    let rows: String = times.iter().map(|time| format!("{time};1\n")).collect();
    days_of(&format!("when;a\n{rows}"), dates)
}

fn days_of(text: &str, dates: Option<Order>) -> String {
    let choices = Choices { dates, zone: Zone::parse("UTC").ok(), ..choices() };
    let sheet = match Sheet::read(text, &choices) {
        Ok(sheet) => sheet,
        Err(refusal) => return refusal,
    };
    let values = sheet.series[0].values.iter();
    let mut days: Vec<_> = values.map(|it| shown::time(it.time_us)[..10].to_owned()).collect();
    days.dedup();
    days.join(" ")
}

#[test]
fn the_dates_flag_applies_with_any_separator() {
    for date in ["10.11.12", "10/11/12", "10-11-12"] {
        assert_eq!(days(&[date], Some(Order::Dmy)), "2012-11-10");
        assert_eq!(days(&[date], Some(Order::Mdy)), "2012-10-11");
        assert_eq!(days(&[date], Some(Order::Ymd)), "2010-11-12");
    }
    assert_eq!(days(&["24-Jun-11"], Some(Order::Ymd)), "2024-06-11");
    assert_eq!(days(&["24-Jun-11"], Some(Order::Dmy)), "2011-06-24");
    assert_eq!(days(&["01.02.2026"], Some(Order::Mdy)), "2026-01-02");
    assert_eq!(days_of(&file("year-first-dots"), Some(Order::Ymd)), "2024-06-11 2024-06-12");
}

#[test]
fn a_date_that_contradicts_the_flag_is_refused() {
    for order in [Order::Mdy, Order::Ymd] {
        let refusal = days(&["20.01.2026"], Some(order));
        assert!(refusal.contains(&format!("not a valid date with {}", order.flag())), "{refusal}");
    }
    assert_eq!(days(&["2026-01-02"], Some(Order::Dmy)), "2026-01-02");
}

#[test]
fn an_ambiguous_date_order_requires_a_choice() {
    assert_eq!(
        days_of(&file("year-first-dots"), None),
        "line 3: \"24.06.11 23:30:00\" can be read in two ways; use --dates dmy for 24 June 2011, or \
         --dates ymd for 11 June 2024"
    );
    for times in [
        &["20.01.26 14:00", "20.01.26 14:10"][..],
        &["24.06.26", "24.06.27", "24.06.28"],
        &["01.01.21", "01.01.22"],
        &["24-Jun-11", "24-Jun-12"],
        &["06.11.2024 23:45", "06.12.2024 00:00"],
        &["01.20.2026 14:00"],
    ] {
        let refusal = days(times, None);
        assert!(refusal.contains("use --dates dmy"), "{times:?}: {refusal}");
    }
}

#[test]
fn dotted_dates_are_day_first_if_consistent_with_all_rows() {
    assert_eq!(days(&["20.01.26", "21.01.26"], None), "2026-01-20 2026-01-21");
    assert_eq!(days(&["20-Jan-26", "21-Jan-26"], None), "2026-01-20 2026-01-21");
    assert_eq!(days(&["31.01.26"], None), "2026-01-31");
    assert_eq!(days(&["01.01.2026", "01.02.2026"], None), "2026-01-01 2026-02-01");
    assert_eq!(days(&["13.01.2026", "1/14/2026"], None), "2026-01-13 2026-01-14");
    assert!(days(&["20.01.27", "21.01.27"], None).contains("in the future"));
}

#[test]
fn dots_in_a_time_of_day_do_not_make_it_a_date() {
    let expected = ["import/cellar-1/a  01-20T09:15=1 01-20T09:16=2"];
    assert_eq!(read("Pvm;Klo;a\n20.01.2026;10.15.20;1\n20.01.2026;10.16.20;2\n"), expected);
    let american = Choices { dates: Some(Order::Mdy), ..choices() };
    let text = "Date;Time;a\n01.20.26;10.15.20;1\n01.20.26;10.16.20;2\n";
    assert_eq!(read_with(text, &american).unwrap(), expected);
}

#[test]
fn the_first_of_two_equal_times_is_summer_time() {
    let text = file("sorted-autumn");
    let sheet = Sheet::read(&text, &choices()).unwrap();
    let values = &sheet.series[0].values;
    let means: Vec<_> = values.iter().map(|value| value.mean).collect();
    assert_eq!(means, [1.0, 2.0, 3.0, 4.0, 5.0, 6.0, 7.0, 8.0, 9.0, 10.0]);
    assert!(values.windows(2).all(|pair| pair[1].time_us - pair[0].time_us == 900_000_000));

    let refusal = refused(&text.replace("31-10-2021 02:15,7\n", ""));
    assert!(refusal.starts_with("line 5: \"31-10-2021 02:15\" is in the hour"), "{refusal}");
    let mended = text.replace("31-10-2021 02:15,7\n", "").replace("02:15,3", "02:15 +02:00,3");
    assert!(read(&mended)[0].contains("T00:15=3 "));
}

#[test]
fn missing_row_is_tolerated_if_the_repeated_dst_hour_is_in_order() {
    let rows = ["02:00,1", "02:20,2", "02:40,3", "02:00,4", "02:40,5"];
    let rows = rows.map(|row| format!("2026-10-25 {row}\n")).concat();
    let series = read(&format!("time,a\n{rows}")).concat().replace("10-25T", "");
    assert!(series.ends_with("00:00=1 00:20=2 00:40=3 01:00=4 01:40=5"), "{series}");
}

#[test]
fn a_zone_that_tzdata_lacks_is_not_replaced_by_the_machines() {
    let choices = Choices { zone: None, machine_zone: Zone::parse("UTC").ok(), ..choices() };
    for text in [
        "time (Atlantic/Atlantis),temp\n2026-01-20 14:00,1\n",
        "time,temp\n2026-01-20 14:00 Atlantic/Atlantis,1\n",
        "time,where,temp\n2026-01-20 14:00,Atlantic/Atlantis,1\n",
    ] {
        let refusal = read_with(text, &choices).unwrap_err();
        assert!(refusal.contains("tzdata"), "{refusal}");
    }
}
