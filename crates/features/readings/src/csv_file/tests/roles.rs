//! Tests columns whose role is not clear from the title.

use super::exports::{file, outcome};
use super::*;

/// Builds a table with one row every ten minutes.
fn table(header: &str, rows: &[&str]) -> String {
    let row = |(at, row)| format!("2026-01-20 14:{at}0,{row}\n");
    format!("time,{header}\n{}", rows.iter().enumerate().map(row).collect::<String>())
}

fn plain(text: &str) -> String {
    outcome(text, Choices::default())
}

fn by(name: &str) -> Choices {
    Choices { by: vec![name.into()], ..Choices::default() }
}

#[test]
fn ambiguous_key_column_requires_a_flag() {
    for [a, b] in [["pince", "padlas"], ["1", "2"]] {
        let rows = [format!("{a},1.5"), format!("{b},7"), format!("{a},2"), format!("{b},8")];
        let text = table("hely,t", &rows.each_ref().map(String::as_str));
        assert!(
            plain(&text).ends_with("if it does, use --by hely; if not, use --by none"),
            "{text}"
        );
        let split = format!("{a}-t  20T14:00=1.5 20T14:20=2; {b}-t  20T14:10=7 20T14:30=8");
        assert_eq!(outcome(&text, by("hely")), split);
        assert!(
            outcome(&text, by("none"))
                .ends_with("t  20T14:00=1.5 20T14:10=7 20T14:20=2 20T14:30=8")
        );
    }
    assert!(plain(&table("sensor_id,t", &["1,5", "2,7", "1,6"])).contains("--by sensor-id"));
    let blocks = "time,hely,t\n2026-01-20 14:00,a,1\n2026-01-20 14:10,a,2\n2026-01-20 14:01,b,7\n2026-01-20 14:11,b,8\n";
    assert!(plain(blocks).contains("--by hely"));
    assert!(outcome(&table("t", &["1"]), by("room")).contains("no column or series \"room\""));
}

#[test]
fn remark_columns_do_not_require_a_flag() {
    for (title, cells) in [
        ("x", ["ok", "ok", "low", "low"]),
        ("x", ["", "aired", "", "3 guests came"]),
        ("Status", ["ok", "low", "ok", "low"]),
        ("Bemerkung", ["2 Fenster", "", "", ""]),
    ] {
        let rows = cells.map(|cell| format!("1,{cell}"));
        let text = table(&format!("t,{title}"), &rows.each_ref().map(String::as_str));
        assert_eq!(plain(&text), "t  20T14:00=1 20T14:10=1 20T14:20=1 20T14:30=1");
    }
}

#[test]
fn ambiguous_time_columns_require_a_flag() {
    let text =
        "from,to,a\n2026-01-20 14:00,2026-01-20 14:15,1\n2026-01-20 14:15,2026-01-20 14:30,2\n";
    assert!(plain(text).ends_with("use --time from, or --time to"));
    let to = Choices { time: vec!["to".into()], ..Choices::default() };
    assert_eq!(outcome(text, to), "a  20T14:15=1 20T14:30=2");
}

#[test]
fn conflicting_values_for_one_timestamp_are_rejected() {
    let text = "nap;mikor;a\n2026-01-20;14.00;1\n2026-01-20;14.10;2\n";
    let fault = plain(text);
    assert!(fault.contains("different values") && fault.contains("--time nap --time"), "{fault}");
    let both = Choices { time: vec!["nap".into(), "mikor".into()], ..Choices::default() };
    assert_eq!(outcome(text, both), "a  20T14:00=1 20T14:10=2");
}

#[test]
fn parses_many_time_of_day_formats() {
    for (titles, cells) in [
        ("Heure", "14h10"),
        ("Zeit", "14.10 Uhr"),
        ("Time", "1410"),
        ("Time", "2:10 p. m."),
        ("时间", "下午2:10"),
        ("Time", "14:10 – 14:25"),
        ("Time", "09:10-05:00"),
        ("Stunde,Minute", "14,10"),
        ("Time,Time zone", "15:10,Europe/Berlin"),
        ("Time (GMT -5)", "9:10"),
    ] {
        assert_eq!(plain(&format!("Date,{titles},a\n2026-01-20,{cells},1\n")), "a  20T14:10=1");
    }
    assert_eq!(plain("Fecha,Hora,Min\n2026-01-20,14:10,11\n"), "min  20T14:10=11");
    for cell in ["14.5", "0-1", "14", "noon", "14:10 soon", "25:00", "13:00 AM"] {
        let fault = plain(&format!("Date,Time,a\n2026-01-20,{cell},1\n"));
        assert!(fault.contains(&format!("{cell}\" is not a time")), "{fault}");
    }
}

#[test]
fn compatible_units_are_converted_and_others_kept_separate() {
    let power = table("p", &["850 W", "1.35 kW"]);
    let kw = Choices { units: vec![("p".into(), "kW".into())], ..Choices::default() };
    assert_eq!(outcome(&power, kw), "p kW 20T14:00=0.85 20T14:10=1.35");
    assert!(plain(&table("p", &["850 W", "2 kWh"])).contains("\"2 kWh\" is not a number like"));
    let long = table("sensor,value,unit", &["a,5,W", "a,1,kW", "a,71,%"]);
    assert_eq!(plain(&long), "a W 20T14:00=5 20T14:10=1000; a-2 % 20T14:20=71");
}

#[test]
fn values_in_a_mostly_text_column_are_not_dropped() {
    assert!(
        plain(&table("t,u", &["LOW,1", "LOW,1", "11.5,1"])).contains("\"LOW\" is not a number")
    );
}

#[test]
fn sensor_series_is_stable_across_case_script_and_row_order() {
    let text = table("room,t", &["Cellar,1", "attic,7", "cellar,2"]);
    assert_eq!(plain(&text), "cellar-t  20T14:00=1 20T14:20=2; attic-t  20T14:10=7");
    let name_of_first = |rows: [&str; 2]| {
        let all = plain(&table("room,t", &rows));
        let series = all.split("; ").find(|series| series.ends_with("=1"));
        series.and_then(|series| series.split(' ').next()).map(str::to_owned)
    };
    let name = name_of_first(["Кухня,1", "Чердак,7"]);
    assert!(name.is_some());
    assert_eq!(name_of_first(["Чердак,7", "кухня,1"]), name);
    let [kitchen, attic] = ["T Кухня,1", "T Чердак,7"];
    assert_eq!(name_of_first([kitchen, attic]), name_of_first([attic, kitchen]));
}

#[test]
fn text_that_only_looks_like_a_unit_is_not_used_as_one() {
    assert_eq!(plain(&table("wind_avg_km_h", &["3"])), "wind-avg km/h 20T14:00=3");
    assert_eq!(plain(&table("meter,t", &["1SAG11,3"])), "t  20T14:00=3");
}

#[test]
fn a_second_table_with_another_title_is_refused() {
    let [a, b] = ["1", "2"].map(|n| format!("Phase {n}\ntime,t\n2026-01-20 14:0{n},{n}\n\n"));
    assert!(plain(&format!("{a}{b}")).contains("line 5: \"Phase 2\" begins another table"));
    let restarted = format!("{a}{}", b.replace("Phase 2", "Phase 1"));
    assert_eq!(plain(&restarted), "t  20T14:01=1 20T14:02=2");
}

#[test]
fn common_missing_value_sentinel_produces_a_warning() {
    let sheet = Sheet::read(&table("t", &["1", "-999"]), &choices()).unwrap();
    assert_eq!(
        sheet.notes,
        ["\"t\" contains -999; if that marks a missing value, clear those cells"]
    );
}

#[test]
fn sensors_under_an_unknown_title_are_not_mixed() {
    for rows in [
        ["pince,11.5", "pince,11.4", "pince,11.4", "kert,11.6", "kert,11.5", "kert,11.3"],
        ["3,11.5", "7,-18.2", "7,-18.3", "3,11.4", "3,11.6", "7,-18.1"],
        ["3,11.5", "3,11.4", "3,11.6", "7,-18.2", "7,-18.3", "7,-18.1"],
    ] {
        let text = table("hely,t", &rows);
        assert!(plain(&text).contains("use --by hely"), "{text}");
        assert_eq!(outcome(&text, by("hely")).split("; ").count(), 2);
    }
    assert!(plain(&table("Χώρος,t", &["α,1", "α,1", "β,2", "β,2"])).contains("--by khoros"));
}

#[test]
fn integer_measurements_do_not_require_a_flag() {
    for rows in [
        ["71,11.5", "71,11.4", "72,11.3", "72,11.4", "71,11.5", "71,11.6"],
        ["0,1.5", "0,1.4", "1,850.5", "1,851.5", "0,1.5", "0,1.6"],
        ["10,50.0", "10,50.0", "15,59.0", "15,59.0", "10,50.0", "10,50.0"],
    ] {
        assert!(plain(&table("para,t", &rows)).starts_with("para  20T14:00="), "{rows:?}");
    }
}

#[test]
fn a_letter_is_not_a_unit_if_its_neighbours_are_labels() {
    assert_eq!(
        plain(&file("lettered")),
        "shelf-e  20T14:00=11 20T14:10=14; shelf-f  20T14:00=12 20T14:10=15; \
         shelf-g  20T14:00=13 20T14:10=16"
    );
    assert!(plain(&table("Temp (C),Temp (D)", &["1,2"])).starts_with("temp-c  "));
    assert_eq!(plain(&table("out_c,out_f", &["1,2"])), "out °C 20T14:00=1; out-2 °F 20T14:00=2");
    assert!(plain(&table("T (C),Td", &["1,2"])).starts_with("t °C "));
}

#[test]
fn untitled_row_name_column_is_supported() {
    let expected = "temp  20T14:00=11.5 20T14:10=11.4";
    assert_eq!(plain(&file("row-names")), expected);
    let restarted =
        "Date;Time;temp\na;20.01.2026;14:00;11,5\nDate;Time;temp\nb;20.01.2026;14:10;11,4\n";
    assert_eq!(plain(restarted), expected);
    for decimal_commas in [
        "time,temp\n2026-01-20 14:00,11,5\n",
        "no,time,temp\n1,2026-01-20 14:00,11,5\n",
        "Time,Date,temp\n14:00,2026-01-20,11,5\n",
    ] {
        assert!(plain(decimal_commas).contains("has more cells"), "{decimal_commas}");
    }
}
