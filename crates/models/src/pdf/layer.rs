//! The text layer of a page. A PDF only has positioned glyphs, so words and lines are inferred from their spacing.

use super::{rubbish::is_rubbish, size};
use crate::{geometry::Strip, layout::Piece};
use hayro::{
    hayro_interpret::{
        BlendMode, ClipPath, Context, Device, DrawMode, DrawProps, Image, ImageDrawProps,
        InterpreterCache, InterpreterSettings, Paint, SoftMask, TransformExt,
        font::{Glyph, GlyphRun},
        hayro_cmap::BfString,
        interpret_page,
    },
    hayro_syntax::page::Page,
    kurbo::{Affine, BezPath, PathEl, Point, Rect, Size, Vec2},
};
use std::collections::HashSet;

/// Glyph units per em (the font size).
const UNITS: f64 = 1000.0;
/// Maximum gap between letters, in ems. A wider gap counts as a space.
const LETTER_GAP_MAX: f64 = 0.16;
/// Maximum gap between words, in ems. A wider gap starts a new line.
const WORD_GAP_MAX: f64 = 0.9;
/// Up to this many glyphs next to a scan may be just a caption, like the name of the scanner app.
const CAPTION_GLYPHS_MAX: usize = 200;
/// Pictures that cover this fraction of the page may be a scan.
const SCAN_SHARE_MIN: f64 = 0.15;
/// A picture that covers this fraction of the page hides the glyphs drawn before it.
const COVER_SHARE_MIN: f64 = 0.7;
/// This many curves may be text that was converted to outlines.
const OUTLINE_CURVES_MIN: usize = 2000;

/// Extracts the text lines of `page`. Returns `None` if the text layer is missing, garbled, or only a scan's caption. A
/// scan's hidden text comes from another OCR program, so it gets confidence 0.
pub(crate) fn text_layer(page: &Page<'_>) -> Option<Vec<Piece>> {
    let area = size(page).to_rect();
    let cache = InterpreterCache::new();
    let transform = page.initial_transform(true);
    let settings = InterpreterSettings::default();
    let mut context = Context::new(transform.to_kurbo(), area, &cache, page.xref(), settings);
    let mut marks = Marks { area, ..Marks::default() };
    interpret_page(page, &mut context, &mut marks);
    let is_scan = marks.may_show_more();
    if is_scan && marks.hidden == 0 {
        return None;
    }
    // Some PDF writers draw the parts of a word out of order.
    marks.runs.sort_by_key(|run| (run.start.y.round() as i64, run.start.x.round() as i64));
    marks.runs.dedup_by(|next, run| run.absorb(next));
    let mut pieces: Vec<Piece> = marks.runs.into_iter().map(Run::into_piece).collect();
    if is_scan {
        pieces.iter_mut().for_each(|piece| piece.confidence = 0.0);
    }
    let texts: Vec<&str> = pieces.iter().map(|piece| piece.text.as_str()).collect();
    (!is_rubbish(&texts.join(" "))).then_some(pieces)
}

/// Glyphs on one baseline.
struct Run {
    text: String,
    start: Point,
    end: Point,
    /// The reading direction, as a unit vector.
    along: Vec2,
    em: f64,
}

impl Run {
    fn of(glyph: &Glyph<'_>, to_page: Affine) -> Self {
        let advance = match glyph {
            Glyph::Outline(glyph) => glyph.advance_width(),
            Glyph::Type3(glyph) => glyph.advance_width(),
        };
        let text = match glyph.as_unicode() {
            Some(BfString::Char(character)) => plain(character),
            Some(BfString::String(text)) => text.chars().map(plain).collect(),
            None if matches!(glyph, Glyph::Outline(g) if g.outline().is_empty()) => " ".into(),
            None => char::REPLACEMENT_CHARACTER.into(),
        };
        let at = |x, y| to_page * Point::new(x, y);
        let start = at(0.0, 0.0);
        let end = at(advance.map_or(UNITS / 2.0, f64::from), 0.0);
        let along = (at(UNITS, 0.0) - start).normalize();
        Self { text, start, end, along, em: along.cross(at(0.0, UNITS) - start).abs() }
    }

    /// Appends `next` if it continues this run.
    fn absorb(&mut self, next: &Self) -> bool {
        let step = (next.start - self.end) / self.em.max(next.em);
        let gap = self.along.dot(step);
        let continues = self.along.dot(next.along) > 0.99
            && self.along.cross(step).abs() < 0.2
            && (-0.5..WORD_GAP_MAX).contains(&gap);
        if continues {
            if gap > LETTER_GAP_MAX {
                self.text.push(' ');
            }
            self.text.push_str(&next.text);
            self.end = next.end;
        }
        continues
    }

    fn into_piece(self) -> Piece {
        // The middle of the letters lies about a third of an em above the baseline.
        let center = self.start.midpoint(self.end) - self.along.turn_90() * 0.3 * self.em;
        let size = Size::new(self.start.distance(self.end), 1.1 * self.em);
        let text = self.text.split_whitespace().collect::<Vec<_>>().join(" ");
        let unknown = text.matches(char::REPLACEMENT_CHARACTER).count();
        let confidence = 1.0 - unknown as f64 / text.chars().count() as f64;
        Piece { text, strip: Strip { center, size, angle: self.along.atan2() }, confidence }
    }
}

/// Normalizes a character for search and terminal output.
fn plain(character: char) -> String {
    match character {
        '\u{fb00}'..='\u{fb04}' => {
            ["ff", "fi", "fl", "ffi", "ffl"][character as usize - 0xfb00].into()
        }
        // A visible soft hyphen is really a hyphen or a minus sign.
        '\u{ad}' => "-".into(),
        '\u{200b}'..='\u{200f}'
        | '\u{202a}'..='\u{202e}'
        | '\u{2060}'..='\u{2069}'
        | '\u{feff}' => String::new(),
        _ if character.is_whitespace() => " ".into(),
        '\0'..='\u{1f}' | '\u{7f}'..='\u{9f}' | '\u{e000}'..='\u{f8ff}' | '\u{f0000}'.. => {
            char::REPLACEMENT_CHARACTER.into()
        }
        _ => character.into(),
    }
}

/// Records what a page draws instead of rendering it.
#[derive(Default)]
struct Marks {
    area: Rect,
    runs: Vec<Run>,
    /// Each glyph with its position, in twentieths of an em.
    glyphs: HashSet<(u32, i64, i64)>,
    /// The number of glyphs that are invisible, transparent, or covered by a picture.
    hidden: usize,
    has_paths: bool,
    curves: usize,
    picture_area: f64,
}

impl Marks {
    /// Returns whether the rendered page may contain text that is missing from the text layer.
    fn may_show_more(&self) -> bool {
        if self.runs.is_empty() {
            return self.has_paths || self.picture_area > 0.0;
        }
        // A scanned receipt may fill only a corner of the page, so also detect scans by their hidden text.
        if self.picture_area > 0.0 && 2 * self.hidden > self.glyphs.len() {
            return true;
        }
        let is_drawn = self.picture_area >= SCAN_SHARE_MIN * self.area.area()
            || self.curves >= OUTLINE_CURVES_MIN;
        is_drawn && self.glyphs.len() - self.hidden <= CAPTION_GLYPHS_MAX.max(self.hidden)
    }

    /// Records a glyph and returns `false` if it is a duplicate. PDF writers fake bold by drawing a glyph twice at
    /// nearly the same position.
    fn is_first_print(&mut self, code: u32, run: &Run) -> bool {
        let [x, y] = [run.start.x, run.start.y].map(|at| i64::from((at * 20.0 / run.em) as i32));
        let mut near = (x - 1..=x + 1).flat_map(|x| (y - 1..=y + 1).map(move |y| (code, x, y)));
        !near.any(|place| self.glyphs.contains(&place)) && self.glyphs.insert((code, x, y))
    }
}

impl<'a> Device<'a> for Marks {
    fn draw_glyph_run(&mut self, glyphs: &GlyphRun<'_, 'a>, props: DrawProps<'a>, mode: &DrawMode) {
        let is_clear =
            matches!(&props.paint, Paint::Color(color) if color.to_rgba().to_rgba8()[3] == 0);
        let before = self.glyphs.len();
        for glyph in glyphs.glyphs() {
            let run = Run::of(glyph, props.transform * glyph.transform());
            let is_shown = run.em.is_normal() && self.area.contains(run.start.midpoint(run.end));
            if is_shown
                && !run.text.trim().is_empty()
                && self.is_first_print(glyph.char_code(), &run)
                && !self.runs.last_mut().is_some_and(|last| last.absorb(&run))
            {
                self.runs.push(run);
            }
        }
        if is_clear || matches!(mode, DrawMode::Invisible) {
            self.hidden += self.glyphs.len() - before;
        }
    }

    fn draw_image(&mut self, image: Image<'a, '_>, props: ImageDrawProps<'a>) {
        let pixels = Rect::new(0.0, 0.0, image.width().into(), image.height().into());
        let area = props.transform.transform_rect_bbox(pixels).intersect(self.area).area();
        self.picture_area += area;
        if area >= COVER_SHARE_MIN * self.area.area() {
            self.hidden = self.glyphs.len();
        }
    }

    fn draw_path(&mut self, path: &BezPath, _: DrawProps<'a>, _: &DrawMode) {
        self.has_paths = true;
        self.curves += path.iter().filter(|part| matches!(part, PathEl::CurveTo(..))).count();
    }

    fn push_clip_path(&mut self, _: &ClipPath) {}

    fn pop_clip(&mut self) {}

    fn push_transparency_group(
        &mut self,
        _: f32,
        _: Option<SoftMask<'a>>,
        _: BlendMode,
        _: bool,
        _: bool,
    ) {
    }

    fn pop_transparency_group(&mut self) {}
}
