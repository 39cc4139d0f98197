//! Parses numbers with a decimal point or comma, thousands separators and a unit.

/// The decimal mark of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Mark {
    /// 1,234.5
    Point,
    /// 1.234,5
    Comma,
}

/// Thousands separators that are valid with either decimal mark.
const SPACERS: [char; 5] = [' ', '\u{a0}', '\u{202f}', '\'', '’'];

/// A cell that holds a number.
#[derive(Debug, PartialEq)]
pub(super) struct Number<'a> {
    /// The value if the decimal mark is a point.
    with_point: Option<f64>,
    /// The value if the decimal mark is a comma.
    with_comma: Option<f64>,
    /// The text after the number.
    pub(super) unit: &'a str,
}

impl<'a> Number<'a> {
    pub(super) fn parse(cell: &'a str) -> Option<Self> {
        let (digits, unit) = cell.split_at(numeric_len(cell));
        // `12:30` and `2026/01` are not numbers with a unit.
        let can_begin_unit = |c: char| c.is_alphabetic() || "°%‰℃℉".contains(c);
        if !unit.is_empty() && !unit.starts_with(can_begin_unit) {
            return None;
        }
        let digits = digits.trim_end();
        let with_point = parse_with(digits, Mark::Point);
        let with_comma = parse_with(digits, Mark::Comma);
        if with_point.is_none() && with_comma.is_none() {
            return None;
        }
        Some(Self { with_point, with_comma, unit })
    }

    /// The decimal mark, if the number can be read with only one.
    pub(super) fn mark(&self) -> Option<Mark> {
        match (self.with_point, self.with_comma) {
            (Some(_), None) => Some(Mark::Point),
            (None, Some(_)) => Some(Mark::Comma),
            _ => None,
        }
    }

    /// Returns the value, or `None` if it is ambiguous, like `1,234`.
    pub(super) fn unambiguous_value(&self) -> Option<f64> {
        match (self.with_point, self.with_comma) {
            (Some(point), Some(comma)) if point != comma => None,
            (point, comma) => point.or(comma),
        }
    }

    pub(super) fn value_with(&self, mark: Mark) -> Option<f64> {
        match mark {
            Mark::Point => self.with_point,
            Mark::Comma => self.with_comma,
        }
    }
}

/// The length of the part of `cell` that may belong to a number, in bytes.
fn numeric_len(cell: &str) -> usize {
    let is_numeric = |c: char| c.is_ascii_digit() || "+-−.,".contains(c) || SPACERS.contains(&c);
    let end = cell.char_indices().find(|&(at, c)| !is_numeric(c) && !is_exponent(&cell[at..]));
    end.map_or(cell.len(), |(at, _)| at)
}

fn is_exponent(text: &str) -> bool {
    let rest = text.strip_prefix(['e', 'E']).unwrap_or_default();
    rest.trim_start_matches(['+', '-']).starts_with(|c: char| c.is_ascii_digit())
}

fn parse_with(digits: &str, mark: Mark) -> Option<f64> {
    let (decimal, thousands) = match mark {
        Mark::Point => ('.', ','),
        Mark::Comma => (',', '.'),
    };
    let unsigned = digits.strip_prefix(['+', '-', '−']).unwrap_or(digits);
    let (whole, fraction) = unsigned.split_once(decimal).unwrap_or((unsigned, ""));
    let is_spacer = |c: char| c == thousands || SPACERS.contains(&c);
    let mut groups = whole.split(is_spacer);
    let first = groups.next()?;
    let may_have_groups = (1..=3).contains(&first.len()) && !first.starts_with('0');
    let is_group = |group: &str| group.len() == 3 && group.bytes().all(|b| b.is_ascii_digit());
    if first.starts_with(['+', '-']) || !groups.all(|group| may_have_groups && is_group(group)) {
        return None;
    }
    let mut plain = whole.replace(is_spacer, "");
    if !fraction.is_empty() {
        plain.extend([".", fraction]);
    }
    let value = plain.parse::<f64>().ok().filter(|value| value.is_finite())?;
    Some(if digits.starts_with(['-', '−']) { -value } else { value })
}
