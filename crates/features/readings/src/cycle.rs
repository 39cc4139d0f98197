//! Encodes all of a node's measurements from one cycle under a single key.
//!
//! Each cycle adds one small key below `/readings-history/NODE/.open/`, and changes no other key of the history. An
//! hour later, `close.rs` moves the points to the keys of their series. This way a memory card writes only a few
//! pages per cycle, however many series there are.
//!
//! ```text
//! value   version (1 byte, now 1) ‖ series ‖ series ‖ ...
//! series  PLUGIN/NAME (length, text) ‖ run (length, as in run.rs)
//! ```

use crate::run::{self, Point, Run};
use crate::series::HISTORY;
use crate::varint::{Damaged, Input, put_bytes};

const VERSION: u8 = 1;

/// The key prefix for the cycles of `node`.
pub(crate) fn prefix(node: &str) -> String {
    format!("{HISTORY}{node}/.open/")
}

/// Returns a cycle's key. `number` is the measurement time, incremented if already in use.
pub(crate) fn key(node: &str, number: u64) -> String {
    format!("{}{number:016}", prefix(node))
}

/// Encodes a cycle. Each point is named `PLUGIN/NAME`.
pub(crate) fn encode(points: &[(String, Run<Point>)]) -> Vec<u8> {
    let mut out = vec![VERSION];
    for (name, point) in points {
        let mut bytes = Vec::new();
        run::put(&mut bytes, point);
        put_bytes(&mut out, name.as_bytes());
        put_bytes(&mut out, &bytes);
    }
    out
}

/// Calls `take` with a cycle's points, optionally for `only` one series.
pub(crate) fn decode(
    value: &[u8],
    only: Option<&str>,
    mut take: impl FnMut(&str, Run<Point>),
) -> Result<(), Damaged> {
    let mut input = Input(value);
    if input.byte()? != VERSION {
        return Err(Damaged);
    }
    while !input.is_empty() {
        let name = input.text()?;
        let run = input.bytes()?;
        if only.is_none_or(|only| only == name) {
            take(name, run::read(&mut Input(run))?);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::Head;

    #[test]
    fn decodes_all_series_or_a_single_one() {
        let point = |unit: &str, value| {
            let head = Head { unit: unit.into(), interval_us: 5_000_000, simulated: true };
            Run { head, items: vec![Point { time_us: 1_790_000_000_000_000, value }] }
        };
        let points = [("a/x".to_owned(), point("°C", 21.43)), ("b/y".into(), point("%", 50.0))];
        let value = encode(&points);
        assert!(value.len() < 70, "{} bytes", value.len());
        let mut found = Vec::new();
        decode(&value, None, |name, run| found.push((name.to_owned(), run))).unwrap();
        assert_eq!(found, points);
        found.clear();
        decode(&value, Some("b/y"), |name, run| found.push((name.to_owned(), run))).unwrap();
        assert_eq!(found, points[1..]);
        let first = encode(&points[..1]).len();
        for cut in (2..value.len()).filter(|cut| *cut != first) {
            assert_eq!(decode(&value[..cut], None, |_, _| {}), Err(Damaged), "{cut}");
        }
    }
}
