//! Turns the lines of a page into the text whose words are stored.

use althing_models_wire::OcrLine;
use althing_vdfs::words::Words;

/// How many lines after a broken word are searched for its end. Other columns may stand between the two.
const LINES_SEARCHED_MAX: usize = 16;

/// The widest gap inside a word, in line heights.
const TOUCH_GAP_MAX: f64 = 0.12;

/// Writes each line as a paragraph. One that ends in a broken word gets the first word of the line below it.
pub(super) fn for_search(lines: &[OcrLine]) -> String {
    let mut text = String::new();
    for (at, line) in lines.iter().enumerate() {
        text += &line.text;
        if lines.get(at + 1).is_some_and(|next| touches(line, next)) {
            continue;
        }
        let mut later = lines[at + 1..].iter().take(LINES_SEARCHED_MAX);
        if Words::is_broken(&line.text)
            && let Some(below) = later.find(|next| is_below(next, line))
        {
            text += "\n";
            text += below.text.split(' ').next().unwrap_or_default();
        }
        text += "\n\n";
    }
    text
}

/// Whether `next` goes on with the word at the end of `line`, as raised or lowered characters do in 1st and CO2.
fn touches(line: &OcrLine, next: &OcrLine) -> bool {
    let (a, b) = (&line.bounds, &next.bounds);
    next.row == line.row && (b.x - a.x - a.width).abs() < TOUCH_GAP_MAX * a.height.max(b.height)
}

/// Whether `next` stands in a later row, and in the column of `line`.
fn is_below(next: &OcrLine, line: &OcrLine) -> bool {
    let (a, b) = (&next.bounds, &line.bounds);
    next.row > line.row && a.x < b.x + b.width && b.x < a.x + a.width
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_models_wire::OcrBox;

    /// Each line has a text, a row and a left edge, and is 90 points wide.
    fn read(lines: &[(&str, u32, f64)]) -> String {
        let lines = lines.iter().map(|&(text, row, x)| OcrLine {
            text: text.into(),
            page: 1,
            row,
            bounds: OcrBox { x, y: 0.0, width: 90.0, height: 10.0 },
            confidence: 1.0,
        });
        for_search(&Vec::from_iter(lines))
    }

    #[test]
    fn a_broken_word_goes_on_in_its_own_column() {
        let lines = [
            ("the termi-", 0, 0.0),
            ("for mainte-", 0, 100.0),
            ("nation of", 1, 0.0),
            ("nance", 1, 100.0),
        ];
        assert_eq!(
            read(&lines),
            "the termi-\nnation\n\nfor mainte-\nnance\n\nnation of\n\nnance\n\n"
        );
    }

    #[test]
    fn a_lowered_digit_belongs_to_its_word() {
        assert_eq!(read(&[("CO", 0, 0.0), ("2", 0, 90.5), ("tax", 0, 184.0)]), "CO2\n\ntax\n\n");
    }
}
