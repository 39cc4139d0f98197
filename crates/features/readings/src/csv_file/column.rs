//! Profiles each column in a single pass over all cells.

use super::title::{self, Title};
use super::{Cell, Layout, List, Mark, Number, Order, SERIES_MAX, Stamp};
use super::{check_count, layout, name, words};
use csv::StringRecord;
use std::collections::HashMap;

#[derive(Default)]
pub(super) struct Column {
    pub(super) at: usize,
    pub(super) title: String,
    /// The title without the unit.
    pub(super) bare_title: String,
    /// The title without its unit, sanitised for use in a series name.
    pub(super) name: String,
    pub(super) unit: String,
    /// The number of cells that are not gaps.
    pub(super) cells: usize,
    /// Number of cells that are clearly numeric: those with decimals or without a unit.
    numbers: usize,
    /// Number of cells that hold any number or an on/off state.
    values: usize,
    pub(super) dates: usize,
    pub(super) clocks: usize,
    /// Whether a date has a time of day other than midnight.
    pub(super) has_clock: bool,
    pub(super) has_zone: bool,
    /// Whether some number can only be read with a decimal point.
    has_decimal_point: bool,
    /// Whether some number can only be read with a decimal comma.
    has_decimal_comma: bool,
    /// Maps each distinct cell text to an id. Collection stops once there are more than [`SERIES_MAX`].
    pub(super) labels: HashMap<String, u16>,
    /// Each row's label id, up to the row where label collection stopped.
    pub(super) rows: Vec<u16>,
}

/// Column statistics for a table.
pub(super) struct Profile {
    pub(super) columns: Vec<Column>,
    /// The first row that holds a total or a remark instead of values.
    pub(super) first_aside: Option<StringRecord>,
}

impl Profile {
    pub(super) fn of(layout: &Layout<'_>) -> Result<Self, String> {
        check_count(layout.header.len(), SERIES_MAX, "columns")?;
        let header = &layout.header;
        let titles: Vec<_> = header.iter().map(|text| title::split(text, header)).collect();
        let mut columns: Vec<_> =
            (0..titles.len()).map(|at| Column::new(at, &titles, layout)).collect();
        let mut first_aside = None;
        for row in layout.all_rows() {
            if layout::is_aside(&row) {
                first_aside.get_or_insert(row);
                continue;
            }
            if row.iter().skip(columns.len()).any(|cell| !cell.is_empty()) {
                let remedy = match layout.separator {
                    b',' => "put numbers with a decimal comma in quotes, or add the missing titles",
                    _ => "remove the extra cells, or add their titles to the header",
                };
                return Err(format!(
                    "line {}: has more cells ({}) than the header ({}); {remedy}",
                    layout.line(&row),
                    row.len(),
                    columns.len()
                ));
            }
            for column in &mut columns {
                column.add(column.cell(&row), layout.choices.dates);
            }
        }
        Ok(Self { columns, first_aside })
    }
}

impl Column {
    fn new(at: usize, titles: &[Title], layout: &Layout<'_>) -> Self {
        let parts = &titles[at];
        let unit = match layout.units.get(at).map(title::unbracketed) {
            Some(below) if Cell::of(below) != Cell::Gap => title::usual_spelling(below),
            _ => parts.unit.clone(),
        };
        let neighbours = titles.iter().map(Title::bare);
        let mut name =
            name::slug(&name::without_accents(&name::in_latin(parts.bare(), neighbours)));
        if name.is_empty() {
            name = format!("column-{}", at + 1);
        }
        let title = layout.header[at].into();
        Self { at, title, bare_title: parts.bare().into(), name, unit, ..Self::default() }
    }

    /// Classifies `text` in the context of this column. `order` is the `--dates` option.
    fn kind<'t>(&self, text: &'t str, order: Option<Order>) -> Cell<'t> {
        if let Some(stamp) = Stamp::of_epoch(text)
            && self.mentions(List::Time)
        {
            return Cell::Date(stamp);
        }
        let cell = Cell::of(text);
        // With `--dates mdy`, `10.15.25` is a date.
        if cell == Cell::Clock
            && let Some(order) = order
            && let Some(stamp) = Stamp::parse(text)
            && stamp.local(order).is_some()
            && !self.is(List::Clock)
        {
            return Cell::Date(stamp);
        }
        cell
    }

    fn add(&mut self, text: &str, order: Option<Order>) {
        let cell = self.kind(text, order);
        self.count(&cell);
        let next_label = self.labels.len();
        if next_label <= SERIES_MAX {
            let label = *self.labels.entry(text.into()).or_insert(next_label as u16);
            self.rows.push(label);
        }
    }

    fn count(&mut self, cell: &Cell<'_>) {
        match cell {
            Cell::Gap => return,
            Cell::Number(number) => {
                let mark = number.mark();
                self.values += 1;
                self.numbers += usize::from(number.unit.is_empty() || mark.is_some());
                self.has_decimal_point |= mark == Some(Mark::Point);
                self.has_decimal_comma |= mark == Some(Mark::Comma);
            }
            Cell::State(_) => self.values += 1,
            Cell::Date(stamp) => {
                self.dates += 1;
                self.has_clock |= stamp.clock.us != 0;
                self.has_zone |= stamp.clock.zone.is_some();
            }
            Cell::Clock => self.clocks += 1,
            Cell::Text => {}
        }
        self.cells += 1;
    }

    /// Returns this column's cell in `row`, or an empty string if the row is too short.
    pub(super) fn cell<'r>(&self, row: &'r StringRecord) -> &'r str {
        row.get(self.at).unwrap_or_default()
    }

    /// Whether the title, up to its first bracket, is in `list`.
    pub(super) fn is(&self, list: List) -> bool {
        let bare = self.title.split(['(', '[']).next().unwrap_or_default();
        list.contains(&words::split(bare).collect::<Vec<_>>().join(" "))
    }

    /// Whether the title contains a word from `list`.
    pub(super) fn mentions(&self, list: List) -> bool {
        list.occurs_in(&self.title)
    }

    /// Whether `name`, as the user typed it, refers to this column.
    pub(super) fn is_called(&self, name: &str) -> bool {
        self.title.to_lowercase() == name.to_lowercase()
            || name::of(name) == self.name
            || name::of(&self.bare_title) == name
    }

    pub(super) fn is_named_in(&self, names: &[String]) -> bool {
        names.iter().any(|name| self.is_called(name))
    }

    /// Whether some number can only be read with this decimal mark.
    pub(super) fn has_mark(&self, mark: Mark) -> bool {
        match mark {
            Mark::Point => self.has_decimal_point,
            Mark::Comma => self.has_decimal_comma,
        }
    }

    /// Whether the column has cells, and all of them pass `test`.
    pub(super) fn has_only(&self, test: impl Fn(&str) -> bool) -> bool {
        self.cells > 0 && self.labels.keys().all(|label| label.is_empty() || test(label))
    }

    /// Whether the cells are integers without a unit, like row numbers and sensor ids.
    pub(super) fn has_only_integers(&self) -> bool {
        self.unit.is_empty() && self.has_only(|label| label.bytes().all(|b| b.is_ascii_digit()))
    }

    /// Returns an approximate value for each entry in `rows`. Ambiguous numbers may be off by a factor of 1,000.
    pub(super) fn rough_values(&self) -> Vec<Option<f64>> {
        let mark = if self.has_decimal_comma { Mark::Comma } else { Mark::Point };
        let mut of_label = vec![None; self.labels.len()];
        for (text, &label) in &self.labels {
            of_label[usize::from(label)] = Number::parse(text).and_then(|it| it.value_with(mark));
        }
        self.rows.iter().map(|&label| of_label[usize::from(label)]).collect()
    }

    /// Returns whether the column looks categorical: mostly filled, with a limited set of strings or integers.
    pub(super) fn has_labels(&self) -> bool {
        let is_mostly_filled = self.cells * 3 >= self.rows.len() * 2;
        let has_few_labels = self.labels.len() <= SERIES_MAX;
        let has_times = self.dates + self.clocks > 0;
        is_mostly_filled
            && has_few_labels
            && !has_times
            && (self.has_only_integers() || !self.has_values())
    }

    /// Whether the column holds measured values. If so, any text in it is an error.
    pub(super) fn has_values(&self) -> bool {
        let has_decimals = self.has_decimal_point || self.has_decimal_comma;
        let looks_measured = self.is(List::Value) || !self.unit.is_empty() || has_decimals;
        let is_mostly_numbers = self.numbers * 2 >= self.cells;
        let is_likely = self.numbers > 0 && (looks_measured || is_mostly_numbers);
        let has_only_values = self.values > 0 && self.values == self.cells;
        if self.mentions(List::Remark) {
            is_likely && has_only_values
        } else {
            is_likely || has_only_values
        }
    }
}
