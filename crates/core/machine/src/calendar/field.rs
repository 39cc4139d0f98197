//! One field of a cron expression: a list of values, ranges and steps.

use super::Parsed;

/// A bit set of the numbers 0 to 63.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Set(u64);

impl Set {
    pub(super) fn has(self, value: i64) -> bool {
        (self.0 >> value) & 1 == 1
    }

    /// The members that are at least `least`, in ascending order.
    pub(super) fn at_least(self, least: i64) -> impl Iterator<Item = i64> {
        (least.max(0)..64).filter(move |value| self.has(*value))
    }
}

#[derive(PartialEq)]
pub(super) struct Field {
    name: &'static str,
    min: i64,
    max: i64,
    /// Names of the values from `min` on. The first three letters of a name are enough.
    names: &'static str,
}

pub(super) const SECONDS: Field = Field { name: "second", min: 0, max: 59, names: "" };
pub(super) const MINUTES: Field = Field { name: "minute", min: 0, max: 59, names: "" };
pub(super) const HOURS: Field = Field { name: "hour", min: 0, max: 23, names: "" };
pub(super) const DAYS: Field = Field { name: "day", min: 1, max: 31, names: "" };
pub(super) const MONTHS: Field = Field {
    name: "month",
    min: 1,
    max: 12,
    names: "january february march april may june july august september october november december",
};
pub(super) const WEEKDAYS: Field = Field {
    name: "weekday",
    min: 0,
    max: 6,
    names: "sunday monday tuesday wednesday thursday friday saturday",
};

/// Sentinel for `L`, the last day of the month.
pub(super) const LAST_DAY: i64 = 0;
/// Sunday can be written as 7 as well as 0.
const LATE_SUNDAY: i64 = 7;

impl Field {
    pub(super) fn parse(&self, text: &str) -> Parsed<Set> {
        let mut bits = 0;
        for item in text.split(',') {
            bits |= self.item(item).map_err(|why| format!("{} `{item}` {why}", self.name))?;
        }
        Ok(Set(bits))
    }

    fn item(&self, item: &str) -> Parsed<u64> {
        if *self == DAYS && item.eq_ignore_ascii_case("L") {
            return Ok(1 << LAST_DAY);
        }
        let (range, step) = match item.split_once('/') {
            Some((range, step)) => (range, Some(self.step(step)?)),
            None => (item, None),
        };
        let (first, mut last) = match range.split_once('-') {
            Some((first, last)) => (self.value(first)?, self.value(last)?),
            None if range == "*" => (self.min, self.max),
            None if step.is_some() => (self.value(range)?, self.max),
            None => self.value(range).map(|value| (value, value))?,
        };
        if *self == WEEKDAYS && first > 0 && last == 0 {
            last = LATE_SUNDAY;
        }
        if first > last {
            return Err("runs backwards; write two ranges with a comma between them".into());
        }
        let values = (first..=last).filter(|value| (value - first) % step.unwrap_or(1) == 0);
        // Only Sunday written as 7 exceeds `max`.
        Ok(values.fold(0, |bits, value| bits | (1 << (value % (self.max + 1)))))
    }

    /// Parses a step. Rejects steps larger than the field's range, because `*/90` would not mean every 90 minutes.
    fn step(&self, text: &str) -> Parsed<i64> {
        let count = self.max - self.min + 1;
        let step = number(text).filter(|step| (1..=count).contains(step));
        step.ok_or_else(|| format!("has a step that does not fit the field; use 1 to {count}"))
    }

    fn value(&self, text: &str) -> Parsed<i64> {
        let max = if *self == WEEKDAYS { LATE_SUNDAY } else { self.max };
        let named = self.names.split_ascii_whitespace().zip(self.min..).find(|(name, _)| {
            text.eq_ignore_ascii_case(name) || text.eq_ignore_ascii_case(&name[..3])
        });
        let value = named.map(|(_, value)| value).or_else(|| number(text));
        value.filter(|value| (self.min..=max).contains(value)).ok_or_else(|| {
            let names = self.names.get(..3).map(|name| format!(", or names like `{name}`"));
            format!("is not known; use `*` or {} to {max}{}", self.min, names.unwrap_or_default())
        })
    }
}

/// Parses digits only. `str::parse` alone would also accept a sign.
fn number(text: &str) -> Option<i64> {
    text.parse().ok().filter(|_| text.bytes().all(|byte| byte.is_ascii_digit()))
}
