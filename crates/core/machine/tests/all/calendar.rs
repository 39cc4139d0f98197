//! Tests schedule firing times, with examples and by comparing against croner, with the rules of real time zones.

use althing_machine::Calendar;
use chrono::DateTime;
use croner::parser::{CronParser, FixedTimeRule};
use jiff::{Timestamp, tz::TimeZone};
use proptest::{collection::vec, prelude::*, sample::select, test_runner::RngSeed};

const SECOND_US: u64 = 1_000_000;
const BERLIN: &str = "CET-1CEST,M3.5.0,M10.5.0/3";
const NUUK: &str = "<-02>2<-01>,M3.5.0/-1,M10.5.0/0";

/// The last lines of TZif files. They stand here so that no update of tzdata changes the test.
const ZONES: &[&str] = &[
    "UTC0",
    "EET-2EEST,M4.5.5/0,M10.5.4/24", // Cairo
    "CST5CDT,M3.2.0/0,M11.1.0/1",    // Havana
    NUUK,
    "<-04>4<-03>,M9.1.6/24,M4.1.6/24",      // Santiago
    "NST3:30NDT,M3.2.0,M11.1.0",            // St Johns
    "<+00>0<+02>-2,M3.5.0/1,M10.5.0/3",     // Troll
    "IST-2IDT,M3.4.4/26,M10.5.0",           // Jerusalem
    "<+0545>-5:45",                         // Kathmandu
    "<+1030>-10:30<+11>-11,M10.1.0,M4.1.0", // Lord Howe
    BERLIN,
    "IST-1GMT0,M10.5.0,M3.5.0/1",                   // Dublin
    "<+1245>-12:45<+1345>,M9.5.0/2:45,M4.1.0/3:45", // Chatham
];
/// 2025 to 2084.
const YEARS: std::ops::Range<i64> = 1_740_000_000..3_600_000_000;

/// Asserts that `times` are consecutive firings, starting from the first.
#[track_caller]
fn fires(cron: &str, zone: &str, times: &str) {
    let calendar = Calendar::parse(cron, zone).unwrap();
    let us = |time| DateTime::parse_from_str(time, "%F %R%#z").unwrap().timestamp_micros() as u64;
    for pair in times.split(", ").collect::<Vec<_>>().windows(2) {
        for from in [us(pair[0]), us(pair[1]) - 1] {
            assert_eq!(calendar.next_after(from), Some(us(pair[1])), "{pair:?}");
        }
    }
}

#[test]
fn fixed_time_skipped_by_dst_fires_once_after_the_gap() {
    let times = "2026-03-28 12:00+01, 2026-03-29 03:00+02, 2026-03-30 02:15+02";
    fires("15,45 2 * * *", BERLIN, times);
    fires("0 2,3 * * *", BERLIN, "2026-03-28 03:00+01, 2026-03-29 03:00+02, 2026-03-30 02:00+02");
    // This DST gap ends on Sunday.
    fires("30 23 * * sat", NUUK, "2026-03-21 23:30-02, 2026-03-29 00:00-01, 2026-04-04 23:30-01");
}

#[test]
fn fixed_time_fires_once_when_dst_repeats_the_hour() {
    fires("30 2 * * *", BERLIN, "2026-10-24 02:30+02, 2026-10-25 02:30+02, 2026-10-26 02:30+01");
    fires("30 2 * * *", BERLIN, "2026-10-25 02:10+01, 2026-10-26 02:30+01");
}

#[test]
fn wildcard_schedules_follow_elapsed_time_across_dst() {
    for cron in ["30 * * * *", "30 0-23 * * *"] {
        fires(cron, BERLIN, "2026-03-29 01:30+01, 2026-03-29 03:30+02");
        fires(cron, BERLIN, "2026-10-25 02:30+02, 2026-10-25 02:30+01, 2026-10-25 03:30+01");
    }
    fires("*/30 2 25 10 *", BERLIN, "2026-10-25 02:30+02, 2026-10-25 02:00+01");
    let always_skipped = Calendar::parse("* 2 25-31 3 */7", BERLIN).unwrap();
    assert_eq!(always_skipped.next_after(0), None);
}

#[test]
fn next_firing_is_found_for_rare_dates() {
    fires("0 0 29 2 *", "UTC", "2096-02-29 00:00Z, 2104-02-29 00:00Z");
    fires("0 0 29 2 */7", "UTC", "2088-02-29 00:00Z, 2128-02-29 00:00Z");
    fires("0 0 L * *", "UTC", "2400-01-31 00:00Z, 2400-02-29 00:00Z, 2400-03-31 00:00Z");
    fires("0 20 * * *", "EST5", "1970-01-01 00:00Z, 1969-12-31 20:00-05");
}

#[test]
fn time_zone_rules_support_day_of_year_dates() {
    let noon = |zone, times| fires("0 12 * * *", zone, times);
    noon("AAA0BBB,J60,J300", "2028-02-28 12:00Z, 2028-02-29 12:00Z, 2028-03-01 12:00+01");
    noon("AAA0BBB,59,300", "2028-02-28 12:00Z, 2028-02-29 12:00+01");
    noon("EST5EDT,0/0,J365/25", "2028-12-30 12:00-04, 2028-12-31 12:00-04, 2029-01-01 12:00-04");
}

#[test]
fn alternative_spellings_are_equivalent() {
    for (one, other) in [
        ("@hourly", "0 * * * *"),
        ("@DAILY", "0 0 0 * * *"),
        ("@weekly", "0 0 * * 7"),
        ("@monthly", " 00\t00  01 * *\r\n"),
        ("@yearly", "0 0 1 January *"),
        ("5/20 0 * OCT-dec fri-sun", "5,25,45 0 * 10-12 0,5,6"),
    ] {
        assert_eq!(Calendar::parse(one, "UTC").unwrap(), Calendar::parse(other, "GMT0").unwrap());
    }
}

#[test]
fn parse_errors_name_the_problem() {
    for (cron, zone, words) in [
        ("* * * *", "UTC", "needs 5 fields and has 4"),
        ("0 0 0 * * * 2030", "UTC", "has 7"),
        ("0 24 * * *", "UTC", "hour `24` is not known; use `*` or 0 to 23"),
        ("0 0 0 * *", "UTC", "day `0`"),
        ("+1 * * * *", "UTC", "minute `+1`"),
        ("1, * * * *", "UTC", "minute ``"),
        ("0 0 * * mon#2", "UTC", "names like `sun`"),
        ("*/0 * * * *", "UTC", "use 1 to 60"),
        ("*/90 * * * *", "UTC", "use 1 to 60"),
        ("0 22-2 * * *", "UTC", "runs backwards"),
        ("0 0 30 feb *", "UTC", "none of its months"),
        ("@reboot", "UTC", "use @hourly"),
        ("0 9\u{2013}17 * * *", "UTC", "U+2013"),
        (&"*".repeat(1025), "UTC", "longer than 1024 bytes"),
        ("@daily", &"A".repeat(257), "longer than 256 bytes"),
        ("@daily", "", "incomplete"),
        ("@daily", "EST5EDT", "incomplete"),
        ("@daily", "Europe/Berlin", "malformed at `/Berlin`"),
        ("@daily", "AAA25", "at `25`"),
        ("@daily", "AAA0BBB,J1,M13.1.0", "at `13.1.0`"),
        ("@daily", "AAA0BBB,J1,J2/168", "at `168`"),
        ("@daily", "AAA0BBB,J1,J2,J3", "at `,J3`"),
    ] {
        let message = Calendar::parse(cron, zone).unwrap_err().message;
        assert!(message.contains(words), "{message}");
    }
}

/// Generates a cron list of values, ranges and steps, without `*`.
fn list(min: u32, max: u32) -> impl Strategy<Value = String> {
    let item = (min..=max, min..=max, 0..4).prop_map(|(a, b, step)| match step {
        0 => a.to_string(),
        1 => format!("{}-{}", a.min(b), a.max(b)),
        _ => format!("{}-{}/{step}", a.min(b), a.max(b)),
    });
    vec(item, 1..3).prop_map(|items| items.join(","))
}

fn field(min: u32, max: u32) -> impl Strategy<Value = String> {
    prop_oneof![1 => r"\*(/[2-7])?", 3 => list(min, max)]
}

/// Generates the second, minute and hour fields. Favours the night hours of DST changes, and never lists all 24 hours.
fn time() -> impl Strategy<Value = String> {
    let second = prop_oneof![4 => "0", 1 => field(0, 59)];
    let minute = prop_oneof!["0|30|45|59", field(0, 59)];
    let hour = prop_oneof![field(0, 3), field(1, 23), "23"];
    (second, minute, hour).prop_map(|(second, minute, hour)| format!("{second} {minute} {hour}"))
}

/// A zone with any rule that the grammar allows.
fn odd_zone() -> impl Strategy<Value = String> {
    let offset = "-?(0|1|13|24)(:59:59)?";
    let change = r"(J1|J60|J365|0|365|M(1|2|12)\.[15]\.[0-6])/-?(0|2|25|167)";
    (offset, offset, change, change).prop_map(|(a, b, c, d)| format!("AAA{a}BBB{b},{c},{d}"))
}

fn compare(cron: &str, rule: &str, from: i64) {
    let is_wild = cron.split(' ').take(3).any(|field| field.starts_with('*'));
    let fixed = if is_wild { FixedTimeRule::NoWildcard } else { FixedTimeRule::All };
    let theirs = CronParser::builder().fixed_time_rule(fixed).build().parse(cron).unwrap();
    let ours = Calendar::parse(cron, rule).unwrap();
    let zone = TimeZone::posix(rule).unwrap();
    let zoned = |second| Timestamp::from_second(second).unwrap().to_zoned_datetime(zone.clone());
    let mut at = zoned(from);
    for _ in 0..8 {
        let us = ours.next_after(at.timestamp().as_second() as u64 * SECOND_US).unwrap();
        let next = zoned((us / SECOND_US) as i64);
        assert_eq!(next, theirs.find_next_occurrence(&at, false).unwrap(), "after {at}");
        at = next;
    }
}

/// The zone's next offset change, if it has one.
fn next_change(rule: &str, from: i64) -> Option<i64> {
    let zone = TimeZone::posix(rule).unwrap();
    let change = zone.following(Timestamp::from_second(from).unwrap()).next()?;
    Some(change.timestamp().as_second())
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 3_000, rng_seed: RngSeed::Fixed(1), ..Default::default() })]

    #[test]
    fn firings_match_croner_on_random_dates(
        time in time(),
        day in prop_oneof![r"\*", "L|1,31|15-30", list(1, 28)],
        month in field(1, 12),
        weekday in prop_oneof![r"\*", list(0, 6)],
        // If a DST gap ends on a non-matching day, croner drops the firing.
        zone in select(ZONES).prop_filter("a gap ends at midnight", |zone| *zone != NUUK),
        from in YEARS,
    ) {
        compare(&format!("{time} {day} {month} {weekday}"), zone, from);
    }

    #[test]
    fn firings_match_croner_around_dst_changes(
        time in time(), zone in select(ZONES), from in YEARS, shift in -9_000..3_600i64,
    ) {
        compare(&format!("{time} * * *"), zone, next_change(zone, from).unwrap_or(from) + shift);
    }

    #[test]
    fn a_firing_does_not_depend_on_where_the_search_starts(
        time in time(),
        days in r"\* \*|1 1|L 12|29 2",
        zone in odd_zone(),
        from in prop_oneof![0..1u64 << 46, any::<u64>(), u64::MAX - (1 << 36)..],
        part in any::<u64>(),
    ) {
        let calendar = Calendar::parse(&format!("{time} {days} *"), &zone).unwrap();
        prop_assert_eq!(calendar.next_after(u64::MAX), None);
        if let Some(next) = calendar.next_after(from) {
            prop_assert!(next > from);
            prop_assert_eq!(calendar.next_after(from + part % (next - from)), Some(next));
            prop_assert_eq!(calendar.next_after(next - 1), Some(next));
        }
    }

    #[test]
    fn malformed_input_never_panics(
        at in 0..26usize, damage in r"[-+*/,.:<>@LJM 0-9]{0,3}|9{20}|.", from in any::<u64>(),
    ) {
        let damaged = |text: &str| format!("{}{damage}{}", &text[..at], &text[at + 1..]);
        let cron = "*/5 1-9/2,23 L jan mon-sun";
        let parsed = [Calendar::parse(&damaged(cron), NUUK), Calendar::parse(cron, &damaged(NUUK))];
        for calendar in parsed.into_iter().flatten() {
            prop_assert!(calendar.next_after(from).is_none_or(|next| next > from));
        }
    }
}
