//! Uploads series in batched `action:readings.import.v1` requests, along with their titles.

use crate::{commands::titles, prelude::*};
use althing_node::{api::TitleKind, outputs::readings::Imported};
use althing_readings::{
    api::{ImportInput, READINGS_IMPORT},
    csv_file::{Series, Value, hours},
};

/// Values per request. Exceeded only if a single hour has more.
const VALUES_USUAL: usize = 10_000;
const HOURS_MAX: usize = 200;

pub(super) async fn values(
    context: &Context,
    remote: &Remote,
    series: &[Series],
) -> Result<Imported> {
    let bar = context.out.bar("{wide_bar} {pos}/{len}");
    bar.set_length(series.iter().map(|series| series.values.len() as u64).sum());
    let mut sum = Imported::default();
    for series in series {
        let (means, points) = series.values.split_at(series.means());
        let requests = parts(means).into_iter().map(|part| (part, true));
        let interval_us = series.interval_us();
        for (part, are_means) in requests.chain(parts(points).into_iter().map(|part| (part, false)))
        {
            let input = ImportInput {
                series: series.name.clone(),
                unit: series.unit.clone(),
                interval_us,
                times_us: part.iter().map(|value| value.time_us).collect(),
                values: part.iter().map(|value| value.mean).collect(),
                ranges: are_means.then(|| part.iter().map(|value| value.range).collect()),
            };
            let imported = remote.send(READINGS_IMPORT, &input).await;
            let imported = imported.map_err(|error| cut_short(error, sum))?;
            sum = Imported { added: sum.added + imported.added, known: sum.known + imported.known };
            bar.inc(part.len() as u64);
        }
    }
    Ok(sum)
}

/// Sets series titles from the file. Existing titles are kept, since a user may have chosen them.
pub(super) async fn titles(remote: &Remote, series: &[Series]) -> Result<()> {
    for series in series {
        if let Some(title) = &series.title {
            titles::suggest(remote, TitleKind::Series, &series.name, title).await?;
        }
    }
    Ok(())
}

fn cut_short(error: Error, Imported { added, .. }: Imported) -> Error {
    if added == 0 {
        return error;
    }
    let rest = format!("; {added} values were imported, and the same command adds the rest");
    Error { message: error.message + &rest, ..error }
}

/// Splits `values` at hour boundaries into request-sized parts.
fn parts(mut values: &[Value]) -> Vec<&[Value]> {
    let mut parts = Vec::new();
    while !values.is_empty() {
        let mut count = 0;
        for hour in hours(values).take(HOURS_MAX) {
            if count > 0 && count + hour.len() > VALUES_USUAL {
                break;
            }
            count += hour.len();
        }
        let (part, rest) = values.split_at(count);
        parts.push(part);
        values = rest;
    }
    parts
}
