//! Scores extracted values against the ground truth, and renders the results table.

use super::truth::Truth;
use serde_json::Value;
use std::{collections::BTreeMap, time::Duration};

const FIELDS: [&str; 5] = ["total", "date", "currency", "tax", "merchant"];
/// Fuzzy match threshold for merchant names, whose spelling varies in the ground truth.
const SIMILARITY_MIN: f64 = 0.7;

struct Score {
    /// Whether the best guess for each of `FIELDS` is correct, or `None` without ground truth.
    right: [Option<bool>; 5],
    is_marked: bool,
    /// Whether a field is wrong without it or the file being flagged for review.
    is_silently_wrong: bool,
    took: Duration,
}

/// Scores by the kind of file.
#[derive(Default)]
pub(super) struct Scores(BTreeMap<&'static str, Vec<Score>>);

impl Scores {
    /// Scores one file's summary, and returns a description of the result.
    pub(super) fn add(
        &mut self,
        kind: &'static str,
        truth: &Truth,
        summary: &Value,
        took: Duration,
    ) -> String {
        let read = |field: &str| summary[field].as_str().unwrap_or_default();
        let right = [
            truth.total.map(|total| read("total").parse() == Ok(total)),
            truth.date.as_ref().map(|date| read("date") == date),
            truth.currency.as_ref().map(|currency| read("currency") == currency),
            truth.tax.map(|tax| read("tax").parse() == Ok(tax)),
            truth.merchant.as_ref().map(|name| is_similar(read("merchant"), name)),
        ];
        let doubts = summary["needs_review"].as_array().into_iter().flatten();
        let marked: Vec<_> = doubts.filter_map(|doubt| doubt["field"].as_str()).collect();
        let wrong = || FIELDS.into_iter().zip(right).filter(|(_, right)| *right == Some(false));
        let is_silently_wrong =
            !marked.contains(&"file") && wrong().any(|(field, _)| !marked.contains(&field));
        let score = Score { right, is_marked: !marked.is_empty(), is_silently_wrong, took };
        self.0.entry(kind).or_default().push(score);
        let wrong = wrong().map(|(field, _)| format!("wrong {field} {:?}", read(field)));
        let notes: Vec<_> =
            wrong.chain(marked.iter().map(|field| format!("marked {field}"))).collect();
        if notes.is_empty() { "right".into() } else { notes.join(", ") }
    }

    /// Renders the scores as a Markdown table.
    pub(super) fn table(&self) -> String {
        let titles =
            [&["files"], &FIELDS[..], &["marked", "wrong and not marked", "median time"]].concat();
        let mut lines =
            vec![format!("| {} |", titles.join(" | ")), "|---".repeat(titles.len()) + "|"];
        lines.extend(self.0.iter().map(|(kind, scores)| row(kind, scores.iter().collect())));
        lines.push(row("in all", self.0.values().flatten().collect()));
        lines.join("\n")
    }
}

fn row(kind: &str, mut scores: Vec<&Score>) -> String {
    let mut cells = vec![format!("{} {kind}", scores.len())];
    cells.extend((0..FIELDS.len()).map(|at| share(scores.iter().filter_map(|s| s.right[at]))));
    cells.push(share(scores.iter().map(|score| score.is_marked)));
    cells.push(share(scores.iter().map(|score| score.is_silently_wrong)));
    scores.sort_by_key(|score| score.took);
    let median = scores.get(scores.len() / 2);
    cells.push(median.map_or("-".into(), |score| format!("{:.1} s", score.took.as_secs_f64())));
    format!("| {} |", cells.join(" | "))
}

fn share(answers: impl Iterator<Item = bool>) -> String {
    match answers.fold((0, 0), |(yes, all), answer| (yes + u32::from(answer), all + 1)) {
        (_, 0) => "-".into(),
        (yes, all) => format!("{:.0}% ({yes}/{all})", 100.0 * f64::from(yes) / f64::from(all)),
    }
}

fn is_similar(read: &str, truth: &str) -> bool {
    let letters = |name: &str| name.to_lowercase().replace(|c: char| !c.is_alphanumeric(), "");
    strsim::sorensen_dice(&letters(read), &letters(truth)) >= SIMILARITY_MIN
}
