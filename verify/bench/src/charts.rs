//! Generates the manual's charts from the benchmark tables, which keeps them in sync.

use anyhow::{Context, Result};
use std::{fmt::Write as _, fs, path::Path};

const TABLES: &str = "docs/internals/bench.md";
/// Holds only generated files, so that a chart cannot overwrite a drawing.
const DIR: &str = "docs/pictures/charts";

/// Pixel widths of the label column and of a bar with ratio 1.
const LABEL_WIDTH: f64 = 370.0;
const UNIT_WIDTH: f64 = 110.0;
/// Maximum bar width in pixels. Charts are scaled down to fit.
const BAR_WIDTH_MAX: f64 = 340.0;
const LINE_HEIGHT: usize = 30;

/// The origin of a bar's ratio.
enum Source {
    /// The row for this workload in the table of aims or guards.
    Compared(&'static str),
    /// Names of our row and the other system's row in the general results table. Both are throughputs in the same unit.
    Lines(&'static str, &'static str),
}

struct Chart {
    file: &'static str,
    title: &'static str,
    bars: &'static [(&'static str, Source)],
}

/// A bar named after its table row.
const fn compared(work: &'static str) -> (&'static str, Source) {
    (work, Source::Compared(work))
}

const CHARTS: [Chart; 3] = [
    Chart {
        file: "programs.svg",
        title: "Calls of a durable counter, as a multiple of workerd's",
        bars: &[
            compared("an actor in Rust, 64 clients"),
            compared("a contract in JavaScript, 64 clients"),
            compared("a contract in Python, 64 clients"),
            compared("a contract in Rust, 1 client"),
            compared("an actor in Rust, 1 client"),
            compared("a contract in JavaScript, 1 client"),
            compared("a contract in Python, 1 client"),
        ],
    },
    Chart {
        file: "writes.svg",
        title: "Writes a second, as a multiple of etcd's",
        bars: &[
            (
                "one node, 256 clients over HTTP, one token",
                Source::Compared("one node, puts over HTTP, 256 clients, one token"),
            ),
            (
                "one node, 256 clients over HTTP, a token each",
                Source::Compared("one node, puts over HTTP, 256 clients, a token each"),
            ),
            (
                "one node, 256 clients that sign each write",
                Source::Compared("one node, puts with a signature each, 256 clients"),
            ),
            (
                "one node, 1 client that signs each write",
                Source::Compared("one node, puts with a signature each, 1 client"),
            ),
            (
                "three nodes, 256 clients that sign each write",
                Source::Compared("three nodes, puts with a signature each, 256 clients"),
            ),
            (
                "three nodes, 1 client that signs each write",
                Source::Compared("three nodes, puts with a signature each, 1 client"),
            ),
        ],
    },
    Chart {
        file: "files.svg",
        title: "Speed with files, as a multiple of the peer's",
        bars: &[
            (
                "store 1 GiB, beside restic",
                Source::Lines("put 1,024 MiB random", "restic: put random"),
            ),
            (
                "store 1 GiB, beside rclone crypt",
                Source::Lines("put 1,024 MiB random", "rclone crypt: put random"),
            ),
            (
                "read 1 GiB, beside restic",
                Source::Lines("get 1,024 MiB random", "restic: get random"),
            ),
            (
                "read 1 GiB from other nodes, beside SeaweedFS",
                Source::Compared("a get of 1,024 MiB from three copies on six nodes"),
            ),
            (
                "read 4 KiB over S3, beside SeaweedFS",
                Source::Compared("S3 gets of 4 KiB, 16 clients"),
            ),
            (
                "read 256 KiB over S3, beside SeaweedFS",
                Source::Compared("S3 gets of 256 KiB, 16 clients"),
            ),
            ("restore 2 GiB, beside restic", Source::Compared("a restore of 2,048 MiB, encrypted")),
        ],
    },
];

/// Writes the charts into the checkout at `root`.
pub(crate) fn write(root: &Path) -> Result<()> {
    let tables = fs::read_to_string(root.join(TABLES)).context(TABLES)?;
    for chart in &CHARTS {
        fs::write(root.join(DIR).join(chart.file), chart.draw(&tables)?).context(chart.file)?;
        println!("{DIR}/{}", chart.file);
    }
    Ok(())
}

impl Chart {
    fn draw(&self, tables: &str) -> Result<String> {
        let ratios = self.bars.iter().map(|(_, source)| source.ratio(tables));
        let ratios = ratios.collect::<Result<Vec<_>>>()?;
        let longest = ratios.iter().copied().fold(1.0, f64::max);
        let unit = UNIT_WIDTH.min((BAR_WIDTH_MAX / longest).floor());
        let bottom = LINE_HEIGHT * self.bars.len() + 46;
        let one = LABEL_WIDTH + unit;
        let mut parts = String::new();
        for (number, ((label, _), ratio)) in self.bars.iter().zip(ratios).enumerate() {
            let top = LINE_HEIGHT * number + 48;
            let width = ratio * unit;
            let base = top + 15;
            let colour = if ratio < 1.0 { "#d9822b" } else { "#2f7d6d" };
            // Place the value label so that it does not overlap the baseline marker.
            let end = LABEL_WIDTH + width.max(unit) + 8.0;
            writeln!(
                parts,
                r#"<text x="16" y="{base}">{label}</text>
<rect x="{LABEL_WIDTH}" y="{top}" width="{width:.0}" height="20" fill="{colour}"/>
<text x="{end:.0}" y="{base}">{ratio:.2}</text>"#
            )?;
        }
        let title = self.title;
        let caption = bottom + 16;
        let height = bottom + 28;
        Ok(format!(
            r#"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 760 {height}" width="760" font-family="sans-serif" font-size="14">
<rect width="100%" height="100%" fill="white"/>
<text x="16" y="26" font-weight="bold">{title}</text>
{parts}<path d="M{one} 40V{bottom}" stroke="black" stroke-dasharray="3"/>
<text x="{one}" y="{caption}" text-anchor="middle">as fast as the peer</text>
</svg>
"#
        ))
    }
}

impl Source {
    fn ratio(&self, tables: &str) -> Result<f64> {
        match *self {
            Self::Compared(work) => figure(tables, work, 3),
            Self::Lines(ours, peer) => Ok(figure(tables, ours, 1)? / figure(tables, peer, 1)?),
        }
    }
}

/// The number `offset` cells to the right of the cell `name`.
fn figure(tables: &str, name: &str, offset: usize) -> Result<f64> {
    let cell = tables.lines().find_map(|line| {
        line.split('|').map(str::trim).skip_while(|cell| *cell != name).nth(offset)
    });
    let number = cell.and_then(|cell| cell.split(' ').next()?.replace(',', "").parse().ok());
    number.with_context(|| format!("{TABLES}: has no figure for {name:?}; run that section"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn manual_charts_match_the_benchmark_tables() -> Result<()> {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let tables = fs::read_to_string(root.join(TABLES))?;
        for chart in &CHARTS {
            let stored = fs::read_to_string(root.join(DIR).join(chart.file))?;
            assert_eq!(stored, chart.draw(&tables)?, "run `cargo xtask bench charts`");
        }
        Ok(())
    }

    #[test]
    fn missing_value_error_includes_the_row_name() {
        let tables = "| puts | etcd: no figure | 9 /s | | |\n| n | ours | 1,200 MB/s |\n| n | peer | 400 MB/s |";
        assert_eq!(Source::Lines("ours", "peer").ratio(tables).ok(), Some(3.0));
        assert!(
            Source::Compared("puts").ratio(tables).is_err_and(|it| it.to_string().contains("puts"))
        );
    }
}
