//! The SSD1306 with a 128 × 64 pixel display, mounted as on common small modules: upright when the driver flips both
//! axes (A1, C8).
//!
//! Scrolling commands are accepted but ignored.

use super::model::{Model, Moment};

const COLUMNS: usize = 128;
const PAGES: usize = 8;
const ROWS: usize = 8 * PAGES;

const CONTINUES: u8 = 1 << 7;
const IS_DATA: u8 = 1 << 6;
/// The status byte while the display is off.
const STATUS_OFF: u8 = 1 << 6;

/// The memory addressing mode.
#[derive(Clone, Copy, Default, PartialEq)]
enum Order {
    /// Horizontal addressing: along a page, then on to the next page.
    Rows,
    /// Vertical addressing: down a column, then on to the next column.
    Columns,
    /// Page addressing: wraps within one page.
    #[default]
    OnePage,
}

/// An inclusive range.
type Window = (usize, usize);

#[derive(Default)]
pub(super) struct Ssd1306 {
    /// Display RAM, with eight rows per page. The least significant bit is the top row.
    memory: Vec<[u8; COLUMNS]>,
    column: usize,
    page: usize,
    columns: Window,
    pages: Window,
    order: Order,
    /// A partially received command.
    command: Vec<u8>,
    mirrored: bool,
    upside_down: bool,
    first_row: usize,
    offset: usize,
    rows: usize,
    contrast: u8,
    inverse: bool,
    all_on: bool,
    is_on: bool,
    /// The charge pump, which is the display's only voltage source.
    pump: bool,
}

impl Ssd1306 {
    pub(super) fn new() -> Ssd1306 {
        Ssd1306 {
            memory: vec![[0; COLUMNS]; PAGES],
            columns: (0, COLUMNS - 1),
            pages: (0, PAGES - 1),
            rows: ROWS,
            contrast: 0x7F,
            ..Ssd1306::default()
        }
    }

    fn store(&mut self, data: u8) {
        let column = if self.mirrored { COLUMNS - 1 - self.column } else { self.column };
        self.memory[self.page][column] = data;
        match self.order {
            Order::OnePage => self.column = (self.column + 1) % COLUMNS,
            Order::Rows => {
                if advance(&mut self.column, self.columns, COLUMNS) {
                    advance(&mut self.page, self.pages, PAGES);
                }
            }
            Order::Columns => {
                if advance(&mut self.page, self.pages, PAGES) {
                    advance(&mut self.column, self.columns, COLUMNS);
                }
            }
        }
    }

    fn take_command(&mut self, byte: u8) {
        self.command.push(byte);
        if self.command.len() > arguments(self.command[0]) {
            let command = std::mem::take(&mut self.command);
            self.obey(&command);
        }
    }

    fn obey(&mut self, command: &[u8]) {
        let low = |byte: u8, bits: u8| usize::from(byte & ((1 << bits) - 1));
        match *command {
            [byte @ 0x00..=0x0F] => self.column = self.column & 0x70 | low(byte, 4),
            [byte @ 0x10..=0x1F] => self.column = self.column & 0x0F | low(byte, 3) << 4,
            [0x20, order] => {
                self.order = match order & 3 {
                    0 => Order::Rows,
                    1 => Order::Columns,
                    _ => Order::OnePage,
                }
            }
            [0x21, from, to] => {
                self.columns = (low(from, 7), low(to, 7));
                self.column = self.columns.0;
            }
            [0x22, from, to] => {
                self.pages = (low(from, 3), low(to, 3));
                self.page = self.pages.0;
            }
            [byte @ 0x40..=0x7F] => self.first_row = low(byte, 6),
            [0x81, contrast] => self.contrast = contrast,
            [0x8D, pump] => self.pump = pump & 4 != 0,
            [byte @ 0xA0..=0xA1] => self.mirrored = byte & 1 != 0,
            [byte @ 0xA4..=0xA5] => self.all_on = byte & 1 != 0,
            [byte @ 0xA6..=0xA7] => self.inverse = byte & 1 != 0,
            // Fewer than 16 rows are not possible.
            [0xA8, rows] if rows & 0x3F >= 15 => self.rows = low(rows, 6) + 1,
            [byte @ 0xAE..=0xAF] => self.is_on = byte & 1 != 0,
            [byte @ 0xB0..=0xB7] => self.page = low(byte, 3),
            [byte @ 0xC0..=0xCF] => self.upside_down = byte & 8 != 0,
            [0xD3, offset] => self.offset = low(offset, 6),
            _ => {}
        }
    }

    /// Whether a pixel is lit. The origin is the top left corner.
    fn shines(&self, x: usize, y: usize) -> bool {
        if !self.is_on || !self.pump {
            return false;
        }
        // The module's lines begin at the bottom, and its columns on the right.
        let line = ROWS - 1 - y;
        let turned = if self.upside_down { self.rows + y } else { line };
        let row = (turned + self.offset) % ROWS;
        if row >= self.rows {
            return false;
        }
        let place = (row + self.first_row) % ROWS;
        let dot = self.memory[place / 8][COLUMNS - 1 - x] >> (place % 8) & 1 != 0;
        self.all_on || dot != self.inverse
    }
}

impl Model for Ssd1306 {
    /// Handles a write. Each control byte selects command or data, for either the next byte or all remaining ones.
    fn write(&mut self, data: &[u8], _moment: &Moment) {
        let mut rest = data;
        while let [control, following @ ..] = rest {
            let len =
                if control & CONTINUES == 0 { following.len() } else { following.len().min(1) };
            let (now, later) = following.split_at(len);
            for byte in now {
                if control & IS_DATA == 0 {
                    self.take_command(*byte);
                } else {
                    self.store(*byte);
                }
            }
            rest = later;
        }
    }

    fn read(&mut self, len: usize, _moment: &Moment) -> Vec<u8> {
        vec![if self.is_on { 0 } else { STATUS_OFF }; len]
    }

    fn screen(&self) -> Option<Vec<u8>> {
        // Even the lowest contrast can be seen.
        let shine = 0x50 + (u16::from(self.contrast) * 0xAF / 0xFF) as u8;
        let dots = (0..ROWS).flat_map(|y| (0..COLUMNS).map(move |x| (x, y)));
        let image: Vec<u8> = dots.map(|(x, y)| if self.shines(x, y) { shine } else { 0 }).collect();
        png(&image).ok()
    }
}

/// Advances within a window, in a memory of `len` positions. Returns true when it wraps around.
fn advance(place: &mut usize, (from, to): Window, len: usize) -> bool {
    let at_end = *place == to;
    *place = if at_end { from } else { (*place + 1) % len };
    at_end
}

/// The number of argument bytes of a command.
fn arguments(command: u8) -> usize {
    match command {
        0x26 | 0x27 => 6,
        0x29 | 0x2A => 5,
        0x21 | 0x22 | 0xA3 => 2,
        0x20 | 0x23 | 0x81 | 0x8D | 0xA8 | 0xD3 | 0xD5 | 0xD6 | 0xD9..=0xDB => 1,
        _ => 0,
    }
}

fn png(image: &[u8]) -> Result<Vec<u8>, png::EncodingError> {
    let mut file = Vec::new();
    let mut encoder = png::Encoder::new(&mut file, COLUMNS as u32, ROWS as u32);
    encoder.set_color(png::ColorType::Grayscale);
    encoder.set_depth(png::BitDepth::Eight);
    encoder.write_header()?.write_image_data(image)?;
    Ok(file)
}

#[cfg(test)]
mod tests;
