//! The text layer of a page, and whether it can stand for what the page shows.

use super::{
    letter::{Letter, attach_accents},
    rubbish::is_rubbish,
    run, size,
};
use crate::layout::Piece;
use hayro::{
    hayro_interpret::{
        BlendMode, ClipPath, Context, Device, DrawMode, DrawProps, Image, ImageDrawProps,
        InterpreterCache, InterpreterSettings, Paint, SoftMask, TransformExt, font::GlyphRun,
        interpret_page,
    },
    hayro_syntax::page::Page,
    kurbo::{BezPath, PathEl, Rect},
};
use std::collections::HashSet;

/// Up to this many glyphs next to a scan may be just a caption, like the name of the scanner app.
const CAPTION_GLYPHS_MAX: usize = 200;
/// Pictures that cover this fraction of the page may be a scan.
const SCAN_SHARE_MIN: f64 = 0.15;
/// A picture that covers this fraction of the page hides the glyphs drawn before it.
const COVER_SHARE_MIN: f64 = 0.7;
/// This many curves may be text that was converted to outlines.
const OUTLINE_CURVES_MIN: usize = 2000;

pub(crate) struct TextLayer {
    pub(crate) pieces: Vec<Piece>,
    /// False if the text is missing, garbled, or only a scan's caption.
    pub(crate) is_whole: bool,
}

/// Extracts the text lines of `page`. A scan's hidden text comes from another OCR program, so it gets confidence 0.
pub(crate) fn text_layer(page: &Page<'_>) -> TextLayer {
    let area = size(page).to_rect();
    let cache = InterpreterCache::new();
    let transform = page.initial_transform(true);
    let settings = InterpreterSettings::default();
    let mut context = Context::new(transform.to_kurbo(), area, &cache, page.xref(), settings);
    let mut marks = Marks { area, ..Marks::default() };
    interpret_page(page, &mut context, &mut marks);
    let is_scan = marks.may_show_more();
    let is_caption = is_scan && marks.hidden == 0;
    let mut pieces = run::lines(attach_accents(marks.letters));
    if is_scan {
        pieces.iter_mut().for_each(|piece| piece.confidence = 0.0);
    }
    let texts: Vec<&str> = pieces.iter().map(|piece| piece.text.as_str()).collect();
    TextLayer { is_whole: !is_caption && !is_rubbish(&texts.join(" ")), pieces }
}

/// Records what a page draws instead of rendering it.
#[derive(Default)]
struct Marks {
    area: Rect,
    /// In the order of drawing.
    letters: Vec<Letter>,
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
        if self.letters.is_empty() {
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
    fn is_first_print(&mut self, code: u32, Letter { start, em, .. }: &Letter) -> bool {
        let [x, y] = [start.x, start.y].map(|at| i64::from((at * 20.0 / em) as i32));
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
            let letter = Letter::of(glyph, props.transform * glyph.transform());
            let middle = letter.start.midpoint(letter.end);
            if letter.em.is_normal()
                && self.area.contains(middle)
                && !letter.text.trim().is_empty()
                && self.is_first_print(glyph.char_code(), &letter)
            {
                self.letters.push(letter);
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
