//! Numbers as people write them: with a decimal point or comma, marks between thousands, and a unit behind.

/// The decimal mark of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Mark {
    /// 1,234.5
    Point,
    /// 1.234,5
    Comma,
}

/// These stand between thousands, whatever the decimal mark is.
const SPACERS: [char; 5] = [' ', '\u{a0}', '\u{202f}', '\'', '’'];

/// A cell that holds a number.
#[derive(Debug, PartialEq)]
pub(super) struct Number<'a> {
    /// The value if the decimal mark is a point, and if it is a comma.
    values: [Option<f64>; 2],
    /// The text behind the number.
    pub(super) unit: &'a str,
}

impl<'a> Number<'a> {
    pub(super) fn parse(cell: &'a str) -> Option<Self> {
        let is_numeric =
            |c: char| c.is_ascii_digit() || "+-−.,".contains(c) || SPACERS.contains(&c);
        let is_power = |at: usize| {
            let rest = cell[at..].strip_prefix(['e', 'E']).unwrap_or_default();
            rest.trim_start_matches(['+', '-']).starts_with(|c: char| c.is_ascii_digit())
        };
        let end = cell.char_indices().find(|&(at, c)| !is_numeric(c) && !is_power(at));
        let (digits, unit) = cell.split_at(end.map_or(cell.len(), |(at, _)| at));
        // `12:30` and `2026/01` are no numbers with a unit.
        if !unit.is_empty() && !unit.starts_with(|c: char| c.is_alphabetic() || "°%‰℃℉".contains(c))
        {
            return None;
        }
        let digits = digits.trim_end();
        let values = [value(digits, '.', ','), value(digits, ',', '.')];
        values.iter().any(Option::is_some).then_some(Self { values, unit })
    }

    /// The decimal mark, if the number can be read with only one.
    pub(super) fn mark(&self) -> Option<Mark> {
        match self.values {
            [Some(_), None] => Some(Mark::Point),
            [None, Some(_)] => Some(Mark::Comma),
            _ => None,
        }
    }

    /// None if the number has two meanings, and the file's `mark` is not known.
    pub(super) fn value(&self, mark: Option<Mark>) -> Option<f64> {
        match (self.values, self.mark().or(mark)) {
            ([point, _], Some(Mark::Point)) => point,
            ([_, comma], Some(Mark::Comma)) => comma,
            ([point, comma], None) => point.filter(|_| point == comma),
        }
    }
}

fn value(digits: &str, decimal: char, thousands: char) -> Option<f64> {
    let unsigned = digits.strip_prefix(['+', '-', '−']).unwrap_or(digits);
    let (whole, fraction) = unsigned.split_once(decimal).unwrap_or((unsigned, ""));
    let is_spacer = |c: char| c == thousands || SPACERS.contains(&c);
    let mut groups = whole.split(is_spacer);
    let first = groups.next()?;
    let is_grouped = (1..=3).contains(&first.len()) && !first.starts_with('0');
    let is_group = |group: &str| group.len() == 3 && group.bytes().all(|b| b.is_ascii_digit());
    if first.starts_with(['+', '-']) || !groups.all(|group| is_grouped && is_group(group)) {
        return None;
    }
    let mut plain = whole.replace(is_spacer, "");
    if !fraction.is_empty() {
        plain.extend([".", fraction]);
    }
    let value = plain.parse::<f64>().ok().filter(|value| value.is_finite())?;
    Some(if digits.starts_with(['-', '−']) { -value } else { value })
}
