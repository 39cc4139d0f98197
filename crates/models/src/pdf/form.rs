//! The values of a form's fields. A PDF may leave it to the viewer to draw them.

use super::{letter::plain, text_of};
use crate::{
    geometry::Strip,
    layout::{Piece, check_count},
};
use althing_protocol::Result;
use hayro::{
    hayro_interpret::{RectExt, TransformExt},
    hayro_syntax::{
        object::{self, Array, Dict, Object},
        page::Page,
    },
    kurbo::{Point, Rect, Size},
};
use std::iter;
use unicode_normalization::UnicodeNormalization;

/// The flags `Hidden` and `NoView` of an annotation.
const NOT_SHOWN: u32 = 1 << 1 | 1 << 5;
/// The flag of a field that shows dots in place of its value.
const PASSWORD: u32 = 1 << 13;
/// The parents of a field in a damaged file may form a cycle.
const DEPTH_MAX: usize = 16;
/// The height of a line in a tall field, in points.
const LINE_HEIGHT: f64 = 12.0;

/// Adds the values that `pieces` lack.
pub(crate) fn add_form_values(page: &Page<'_>, pieces: &mut Vec<Piece>) -> Result<()> {
    let Some(annotations) = page.raw().get::<Array>("Annots") else { return Ok(()) };
    let to_page = page.initial_transform(true).to_kurbo();
    for widget in annotations.iter::<Object>().filter_map(Object::into_dict) {
        let Some((value, frame)) = shown_value(&widget) else { continue };
        let on_page = to_page.transform_rect_bbox(frame);
        let inside = pieces.iter().filter(|piece| piece.strip.bounds().overlaps(on_page));
        let drawn = String::from_iter(inside.map(|piece| squeezed(&piece.text)));
        let lines = Vec::from_iter(value.split(['\r', '\n']).filter(|line| !line.is_empty()));
        let height = LINE_HEIGHT.min(frame.height() / lines.len() as f64);
        // A single line stands in the middle of its field, and several begin at the top.
        let top = if lines.len() == 1 { frame.center().y + height / 2.0 } else { frame.max_y() };
        for (line, at) in lines.into_iter().zip(0..) {
            let text = String::from_iter(String::from_iter(line.chars().map(plain)).trim().nfc());
            if !drawn.contains(&squeezed(&text)) {
                let size = Size::new(frame.width(), height);
                let center = Point::new(frame.center().x, top - (f64::from(at) + 0.5) * height);
                let strip = Strip { center, size, angle: 0.0 }.mapped(to_page);
                pieces.push(Piece { text, strip, confidence: 1.0 });
            }
        }
        check_count(pieces.len())?;
    }
    Ok(())
}

/// Returns the text that a viewer shows in `widget`, and its frame.
fn shown_value(widget: &Dict<'_>) -> Option<(String, Rect)> {
    let family = iter::successors(Some(widget.clone()), |field| field.get::<Dict>("Parent"));
    let family = family.take(DEPTH_MAX);
    // The value of a button is a name, and that of a signature a dictionary.
    let value = family.clone().find_map(|field| field.get::<object::String>("V"))?;
    let flags = family.clone().find_map(|field| field.get::<u32>("Ff")).unwrap_or(0);
    let frame = widget.get::<object::Rect>("Rect")?.to_kurbo().abs();
    let is_shown = widget.get::<u32>("F").unwrap_or(0) & NOT_SHOWN == 0 && flags & PASSWORD == 0;
    (is_shown && frame.area() > 0.0).then(|| (text_of(&value), frame))
}

fn squeezed(text: &str) -> String {
    text.split_whitespace().collect()
}
