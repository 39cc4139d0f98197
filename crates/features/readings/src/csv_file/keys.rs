//! Chooses the columns that say whose row it is: a sensor's, a room's, a quantity's.

use super::{Column, SERIES_MAX, check_count, quoted};
use std::collections::{BTreeMap, BTreeSet};

/// With this name, `--by` says that no column is a key because of its cells alone.
pub(super) const NONE: &str = "none";

/// The keys among `columns`, and a group for each row. Rows with the same keys have the same group.
pub(super) fn choose<'a>(
    columns: &[&'a Column],
    times: &[[i64; 2]],
    named: &[String],
) -> Result<(Vec<&'a Column>, Vec<u16>), String> {
    let (mut keys, mut groups) = (Vec::<&Column>::new(), vec![0; times.len()]);
    let has = |list| columns.iter().any(|it| it.is(list));
    let (has_value, has_tags) = (has("value"), columns.iter().any(|it| it.title == "_field"));
    let is_sure = |it: &Column| it.is_in(named) || (has_value && it.is("series"));
    let is_titled = |it: &Column| it.is("key") || it.mentions("id");
    // In a file of InfluxDB, each text is a tag.
    let is_known = |it: &Column| (has_tags || is_titled(it)) && it.has_labels() && !it.has_values();
    let is_value = |it: &&&Column| it.has_values() && !it.is("counter");
    let mut all = columns.to_vec();
    all.sort_by_key(|it| (!is_sure(it), !is_known(it), it.has_values(), it.labels.len()));
    for column in all {
        let has_rest = columns.iter().filter(is_value).any(|it| it.at != column.at);
        let may_guess = has_rest && !column.mentions("remark") && !named.contains(&NONE.into());
        let is_possible = may_guess && repeats(column, is_titled(column));
        if !(is_sure(column) || is_known(column) || is_possible) {
            continue;
        }
        let mut numbers = BTreeMap::new();
        let split = Vec::from_iter(groups.iter().zip(&column.rows).map(|pair| {
            let next = numbers.len() as u16;
            *numbers.entry(pair).or_insert(next)
        }));
        let is_mended = is_in_order(&split, times) && !is_in_order(&groups, times);
        if is_sure(column) || (is_known(column) && split != groups) {
            check_count(numbers.len(), SERIES_MAX, "series")?;
            keys.push(column);
            groups = split;
        } else if split != groups && (is_mended || is_titled(column) || alternates(column)) {
            let remedy = format!("if so, give --by {}; if not, give --by {NONE}", column.name);
            return Err(format!("{} may say whose row it is; {remedy}", quoted(&column.title)));
        }
    }
    keys.sort_by_key(|column| column.at);
    Ok((keys, groups))
}

/// Whether the time keeps its direction within the groups, apart from the hour that autumn repeats.
fn is_in_order(groups: &[u16], times: &[[i64; 2]]) -> bool {
    let mut last = BTreeMap::new();
    let rows = groups.iter().zip(times).filter(|(_, [first, last])| first == last);
    let steps = BTreeSet::from_iter(rows.filter_map(|(it, us)| Some(last.insert(it, us)?.cmp(us))));
    steps.len() <= 1 && steps.iter().all(|step| step.is_ne())
}

/// Whether most rows have one of several labels that come again. Remarks are rare, or all different.
fn repeats(column: &Column, is_titled: bool) -> bool {
    let mut counts = vec![0_usize; column.labels.len()];
    column.rows.iter().for_each(|&label| counts[usize::from(label)] += 1);
    counts.retain(|&count| count > 1);
    let are_most = counts.iter().sum::<usize>() * 5 >= column.rows.len() * 4;
    column.has_labels() && if is_titled { !counts.is_empty() } else { are_most && counts.len() > 1 }
}

/// Whether the labels take turns as those of sensors do. Whole numbers are mostly values, so they count only
/// in a fixed rotation.
fn alternates(column: &Column) -> bool {
    let changes = column.rows.windows(2).filter(|two| two[0] != two[1]).count();
    let has_order = BTreeSet::from_iter(column.rows.windows(2)).len() == column.labels.len();
    let rotates = has_order && changes + 1 == column.rows.len() && !column.mentions("measured");
    changes >= 3 && changes * 4 > column.rows.len() && (rotates || !column.has_values())
}
