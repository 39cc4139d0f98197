//! Chooses the key columns: those that identify the sensor, room or quantity of a row.

use super::{Cell, Column, List, Moments, SERIES_MAX, check_count, quoted};
use std::collections::{BTreeMap, BTreeSet};

/// `--by none` disables guessing key columns from cell contents alone.
pub(super) const NONE: &str = "none";

/// Minimum ratio of value changes between labels to changes within a label, for the labels to suggest separate sensors.
const JUMP_FACTOR: f64 = 5.0;
/// Maximum number of columns to compare against, to bound the cost on wide tables.
const COMPARED_COLUMNS_MAX: usize = 4;

/// The key columns, and how they divide the rows.
pub(super) struct Keys<'a> {
    pub(super) columns: Vec<&'a Column>,
    /// The group of each row. Rows with the same keys are in the same group.
    pub(super) groups: Vec<u16>,
}

/// Why a column may be a key.
#[derive(Clone, Copy)]
enum Evidence {
    /// The column was given in `--by`, or is a `series` column next to a `value` column.
    Declared,
    /// The column holds labels, and its title or the file format marks it as a key.
    Recognised,
    /// The column's cells repeat like labels. This is inconclusive, so the user must choose.
    Suspected,
}

/// Chooses the key columns. `named` holds the `--by` arguments.
pub(super) fn choose<'a>(
    columns: &[&'a Column],
    times: &[Moments],
    named: &[String],
) -> Result<Keys<'a>, String> {
    let table = Table::new(columns, named);
    let mut keys = Keys { columns: Vec::new(), groups: vec![0; times.len()] };
    for column in table.likeliest_first() {
        let Some(evidence) = table.evidence(column) else { continue };
        let split = Split::new(&keys.groups, column);
        let divides_rows = split.groups != keys.groups;
        let is_key = match evidence {
            Evidence::Declared => true,
            Evidence::Recognised => divides_rows,
            Evidence::Suspected => {
                let restores_order =
                    || is_in_order(&split.groups, times) && !is_in_order(&keys.groups, times);
                let may_be_key = || {
                    has_key_title(column)
                        || holds_names(column)
                        || alternates(column)
                        || restores_order()
                        || table.has_jumps_between(column, &keys.groups)
                };
                if divides_rows && may_be_key() {
                    return Err(ask_user(column));
                }
                false
            }
        };
        if is_key {
            check_count(split.count, SERIES_MAX, "series")?;
            keys.columns.push(column);
            keys.groups = split.groups;
        }
    }
    keys.columns.sort_by_key(|column| column.at);
    Ok(keys)
}

fn ask_user(column: &Column) -> String {
    let remedy = format!("if it does, use --by {}; if not, use --by {NONE}", column.name);
    format!("{} may identify the sensor of each row; {remedy}", quoted(&column.title))
}

/// Table-wide context for classifying columns.
struct Table<'a, 'b> {
    columns: &'b [&'a Column],
    named: &'b [String],
    has_value_column: bool,
    /// In an export from InfluxDB, every text column is a tag.
    is_influx_export: bool,
}

impl<'a, 'b> Table<'a, 'b> {
    fn new(columns: &'b [&'a Column], named: &'b [String]) -> Self {
        Self {
            columns,
            named,
            has_value_column: columns.iter().any(|column| column.is(List::Value)),
            is_influx_export: columns.iter().any(|column| column.title == "_field"),
        }
    }

    /// Sorts columns by how likely they are to be keys. Order matters, because later redundant keys are ignored.
    fn likeliest_first(&self) -> Vec<&'a Column> {
        let mut columns = self.columns.to_vec();
        columns.sort_by_key(|column| {
            let is_declared = self.is_declared(column);
            let is_recognised = self.is_recognised(column);
            (!is_declared, !is_recognised, column.has_values(), column.labels.len())
        });
        columns
    }

    fn evidence(&self, column: &Column) -> Option<Evidence> {
        if self.is_declared(column) {
            Some(Evidence::Declared)
        } else if self.is_recognised(column) {
            Some(Evidence::Recognised)
        } else if self.is_suspected(column) {
            Some(Evidence::Suspected)
        } else {
            None
        }
    }

    fn is_declared(&self, column: &Column) -> bool {
        column.is_named_in(self.named) || (self.has_value_column && column.is(List::Series))
    }

    fn is_recognised(&self, column: &Column) -> bool {
        let is_marked = self.is_influx_export || has_key_title(column);
        is_marked && column.has_labels() && !column.has_values()
    }

    fn is_suspected(&self, column: &Column) -> bool {
        let may_guess = !self.named.iter().any(|name| name == NONE);
        let leaves_values = self
            .columns
            .iter()
            .any(|other| other.at != column.at && other.has_values() && !other.is(List::Counter));
        may_guess && leaves_values && !column.mentions(List::Remark) && repeats(column)
    }

    /// Returns whether other values jump when `column` changes, suggesting sensor ids. Switches and levels also cause
    /// jumps, so columns containing 0 are excluded.
    fn has_jumps_between(&self, column: &Column, groups: &[u16]) -> bool {
        let is_measured = column.labels.contains_key("0") || column.mentions(List::Measured);
        if !column.has_only_integers() || is_measured {
            return false;
        }
        let others = self.columns.iter().filter(|it| it.at != column.at && it.has_values());
        let mut compared = others.take(COMPARED_COLUMNS_MAX);
        compared.any(|other| jumps_between(&column.rows, groups, &other.rough_values()))
    }
}

/// The groups that result from adding one more key column.
struct Split {
    groups: Vec<u16>,
    count: usize,
}

impl Split {
    fn new(groups: &[u16], column: &Column) -> Self {
        let mut numbers = BTreeMap::new();
        let mut split = Vec::with_capacity(groups.len());
        for group_and_label in groups.iter().zip(&column.rows) {
            let next = numbers.len() as u16;
            split.push(*numbers.entry(group_and_label).or_insert(next));
        }
        Self { groups: split, count: numbers.len() }
    }
}

fn has_key_title(column: &Column) -> bool {
    column.is(List::Key) || column.mentions(List::Id)
}

/// Whether several of the labels could name a sensor, unlike `ok` and `low`.
fn holds_names(column: &Column) -> bool {
    let is_name = |label: &&String| Cell::of(label) != Cell::Gap && !List::Status.contains(label);
    !column.has_values() && column.labels.keys().filter(is_name).count() > 1
}

/// Whether `values` change far more from one of the `labels` to another than within one label. Only rows of
/// the same group are compared.
fn jumps_between(labels: &[u16], groups: &[u16], values: &[Option<f64>]) -> bool {
    let mut steps_within = Vec::new();
    let mut steps_between = Vec::new();
    let mut last_of_label = BTreeMap::new();
    let mut last_of_group = BTreeMap::new();
    for ((label, group), value) in labels.iter().zip(groups).zip(values) {
        let Some(value) = *value else { continue };
        if let Some(last) = last_of_label.insert((group, label), value) {
            steps_within.push((value - last).abs());
        }
        if let Some((last_label, last)) = last_of_group.insert(group, (label, value))
            && last_label != label
        {
            steps_between.push((value - last).abs());
        }
    }
    let mean = |steps: &[f64]| steps.iter().sum::<f64>() / steps.len().max(1) as f64;
    // Values that never change within a label are derived from it, like °F from °C.
    let within = mean(&steps_within);
    within > 0.0 && mean(&steps_between) > within * JUMP_FACTOR
}

/// Returns whether time is monotonic within each group, ignoring the repeated DST hour.
fn is_in_order(groups: &[u16], times: &[Moments]) -> bool {
    let mut previous_of_group = BTreeMap::new();
    let mut direction = None;
    for (group, time) in groups.iter().zip(times) {
        if time.is_ambiguous() {
            continue;
        }
        let Some(previous) = previous_of_group.insert(group, time) else { continue };
        let step = previous.cmp(time);
        if step.is_eq() || *direction.get_or_insert(step) != step {
            return false;
        }
    }
    true
}

/// Whether most rows have one of several recurring labels. Remarks are either rare or all different.
fn repeats(column: &Column) -> bool {
    if !column.has_labels() {
        return false;
    }
    let mut counts = vec![0_usize; column.labels.len()];
    for &label in &column.rows {
        counts[usize::from(label)] += 1;
    }
    counts.retain(|&count| count > 1);
    if has_key_title(column) {
        return !counts.is_empty();
    }
    let cover_most_rows = counts.iter().sum::<usize>() * 5 >= column.rows.len() * 4;
    cover_most_rows && counts.len() > 1
}

/// Returns whether labels alternate like interleaved sensors. Integers are usually values, so they must follow a fixed
/// rotation.
fn alternates(column: &Column) -> bool {
    let rows = &column.rows;
    let changes = rows.windows(2).filter(|pair| pair[0] != pair[1]).count();
    let changes_often = changes >= 3 && changes * 4 > rows.len();
    let changes_always = changes + 1 == rows.len();
    let has_fixed_order = BTreeSet::from_iter(rows.windows(2)).len() == column.labels.len();
    let rotates = has_fixed_order && changes_always && !column.mentions(List::Measured);
    changes_often && (rotates || !column.has_values())
}
