//! The profile of each column, from one pass over all cells.

use super::{Cell, Layout, SERIES_MAX, Stamp, check_count, layout, title, words};
use std::collections::HashMap;

#[derive(Default)]
pub(super) struct Column {
    pub(super) at: usize,
    pub(super) title: String,
    /// The title without the unit, as a part of a series' name.
    pub(super) name: String,
    pub(super) unit: String,
    /// The count of all cells but gaps.
    pub(super) cells: usize,
    /// The count of numbers without a unit or with decimals, which no remark has.
    numbers: usize,
    values: usize,
    pub(super) dates: usize,
    pub(super) clocks: usize,
    /// Whether a date has a time of day other than midnight.
    pub(super) has_clock: bool,
    pub(super) has_zone: bool,
    /// Whether a number has a decimal point for sure, and whether one has a decimal comma.
    pub(super) marks: [bool; 2],
    /// The different texts, each with its number. They end at one more than [`SERIES_MAX`].
    pub(super) labels: HashMap<String, u16>,
    /// The number of each row's label, as long as there are not too many labels.
    pub(super) rows: Vec<u16>,
}

impl Column {
    /// All columns of a table. A note names the first row that is passed over.
    pub(super) fn all(layout: &Layout<'_>, notes: &mut Vec<String>) -> Result<Vec<Self>, String> {
        check_count(layout.header.len(), SERIES_MAX, "columns")?;
        let mut columns = Vec::from_iter((0..layout.header.len()).map(|at| Self::new(at, layout)));
        for row in layout.all_rows() {
            if layout::is_aside(&row) {
                let note = "is passed over, as are all rows with a sum or only a remark";
                let text = || Vec::from_iter(&row).join(" ");
                notes.extend(notes.is_empty().then(|| layout.fault(&row, text().trim(), note)));
            } else if row.iter().skip(columns.len()).any(|cell| !cell.is_empty()) {
                return Err(format!(
                    "line {}: has more cells than the header has titles; if commas separate the cells, a \
                     number with a decimal comma needs quotes",
                    layout.line(&row)
                ));
            } else {
                columns.iter_mut().for_each(|it| it.add(row.get(it.at).unwrap_or_default()));
            }
        }
        Ok(columns)
    }

    fn new(at: usize, layout: &Layout<'_>) -> Self {
        let (name, unit) = title::split(&layout.header[at], &layout.header);
        let below = layout.units.get(at).map(title::unbracketed);
        let unit = below.filter(|unit| Cell::of(unit) != Cell::Gap).map_or(unit, title::spelt);
        // A title in another script has no letters for a name.
        let name = Some(title::plain(&name)).filter(|name| !name.is_empty());
        let name = name.unwrap_or_else(|| format!("column-{}", at + 1));
        Self { at, title: layout.header[at].into(), name, unit, ..Self::default() }
    }

    fn add(&mut self, text: &str) {
        let epoch = Stamp::of_epoch(text).filter(|_| self.mentions("time"));
        let cell = epoch.map_or_else(|| Cell::of(text), Cell::Date);
        self.cells += usize::from(cell != Cell::Gap);
        self.clocks += usize::from(cell == Cell::Clock);
        self.values += usize::from(matches!(cell, Cell::Number(_) | Cell::State(_)));
        if let Cell::Number(number) = &cell {
            self.numbers += usize::from(number.unit.is_empty() || number.mark().is_some());
            number.mark().into_iter().for_each(|mark| self.marks[mark as usize] = true);
        } else if let Cell::Date(Stamp { clock, .. }) = cell {
            self.dates += 1;
            self.has_clock |= clock.us != 0;
            self.has_zone |= clock.zone.is_some();
        }
        if let count @ ..=SERIES_MAX = self.labels.len() {
            self.rows.push(*self.labels.entry(text.into()).or_insert(count as u16));
        }
    }

    /// Whether the title, apart from its brackets, is in a list of words.
    pub(super) fn is(&self, list: &str) -> bool {
        let bare = self.title.split(['(', '[']).next().unwrap_or_default();
        words::is(list, &Vec::from_iter(words::of(bare)).join(" "))
    }

    pub(super) fn mentions(&self, list: &str) -> bool {
        words::are_in(list, &self.title)
    }

    /// Whether the user may mean this column by one of the `names`.
    pub(super) fn is_in(&self, names: &[String]) -> bool {
        names.iter().any(|it| self.title.eq_ignore_ascii_case(it) || self.name == title::plain(it))
    }

    /// Whether the column has cells, and all pass the test.
    pub(super) fn has_only(&self, test: impl Fn(&str) -> bool) -> bool {
        self.cells > 0 && self.labels.keys().all(|label| label.is_empty() || test(label))
    }

    /// Whether the cells are whole numbers without a unit, as those of rows and sensors are.
    pub(super) fn is_whole(&self) -> bool {
        self.unit.is_empty() && self.has_only(|label| label.bytes().all(|b| b.is_ascii_digit()))
    }

    /// Whether nearly each row has a text or a whole number, and not too many differ.
    pub(super) fn has_labels(&self) -> bool {
        let is_full = self.cells * 3 >= self.rows.len() * 2 && self.labels.len() <= SERIES_MAX;
        is_full && self.dates + self.clocks == 0 && (self.is_whole() || !self.has_values())
    }

    /// Whether the cells are measured values. A text among those is a fault.
    pub(super) fn has_values(&self) -> bool {
        let is_measured = self.is("value") || !self.unit.is_empty() || self.marks != [false; 2];
        let is_likely = self.numbers > 0 && (is_measured || self.numbers * 2 >= self.cells);
        let are_all = self.values > 0 && self.values == self.cells;
        if self.mentions("remark") { is_likely && are_all } else { is_likely || are_all }
    }
}
