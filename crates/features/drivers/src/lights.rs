//! The LED strip. Plugins' colours are collected and written together, to avoid flicker.

use crate::plan::{Rank, rank};
use althing_board::{Board, Colour, Fault};
use parking_lot::Mutex;
use std::{collections::BTreeMap, sync::Arc};

/// Colours by LED index.
pub(crate) type Colours = BTreeMap<usize, Colour>;

/// The LED strip and the colours requested by plugins and commands.
pub(crate) struct Lights {
    board: Arc<dyn Board>,
    /// User overrides. Hardware writes hold this lock instead of `row`, so a slow bus does not block readers.
    commanded: Mutex<Colours>,
    row: Mutex<Row>,
}

#[derive(Default)]
struct Row {
    /// Each plugin's requested colours. They persist across cycles, so priority does not depend on poll timing.
    wishes: BTreeMap<Rank, Colours>,
    /// The last colours written. Initially `None`, since LEDs may still be lit from an earlier run.
    shown: Option<Vec<Colour>>,
    fault: Option<Fault>,
}

impl Lights {
    pub(crate) fn new(board: Arc<dyn Board>) -> Self {
        Self { board, commanded: Mutex::default(), row: Mutex::default() }
    }

    /// Merges `colours` into the plugin's requested colours.
    pub(crate) fn wish(&self, plugin: &str, colours: Colours) {
        if !colours.is_empty() {
            self.row.lock().wishes.entry(rank(plugin)).or_default().extend(colours);
        }
    }

    /// Drops the colours of `plugin`, except for LEDs where `keeps` is true.
    pub(crate) fn retain(&self, plugin: &str, keeps: impl Fn(usize) -> bool) {
        let mut row = self.row.lock();
        let rank = rank(plugin);
        let mut colours = row.wishes.remove(&rank).unwrap_or_default();
        colours.retain(|at, _| keeps(*at));
        if !colours.is_empty() {
            row.wishes.insert(rank, colours);
        }
    }

    /// Sets or clears an LED override, and updates the strip immediately.
    pub(crate) fn hold(&self, at: usize, colour: Option<Colour>) -> Result<(), Fault> {
        self.check(at)?;
        let mut commanded = self.commanded.lock();
        let mut next = commanded.clone();
        match colour {
            Some(colour) => next.insert(at, colour),
            None => next.remove(&at),
        };
        self.write(&next)?;
        *commanded = next;
        Ok(())
    }

    /// Checks that the LED index is in range.
    pub(crate) fn check(&self, at: usize) -> Result<(), Fault> {
        let count = self.board.led_count();
        if at < count {
            return Ok(());
        }
        Err(Fault::Absent(format!("LED {at}: the board has {count} LEDs, counted from 0")))
    }

    /// Updates the strip if its colours have changed.
    pub(crate) fn show(&self) {
        let fault = self.write(&self.commanded.lock()).err();
        self.row.lock().fault = fault;
    }

    fn write(&self, commanded: &Colours) -> Result<(), Fault> {
        let row = self.row.lock();
        let colour = |at| {
            let wished = || row.wishes.values().rev().find_map(|colours| colours.get(&at));
            commanded.get(&at).or_else(wished).copied().unwrap_or_default()
        };
        let colours: Vec<_> = (0..self.board.led_count()).map(colour).collect();
        if colours.is_empty() || row.shown.as_ref() == Some(&colours) {
            return Ok(());
        }
        drop(row);
        self.board.show_leds(&colours)?;
        self.row.lock().shown = Some(colours);
        Ok(())
    }

    /// The colours as `#rrggbb`.
    pub(crate) fn shown(&self) -> Vec<String> {
        let dark = || vec![Colour::default(); self.board.led_count()];
        let colours = self.row.lock().shown.clone().unwrap_or_else(dark);
        colours.iter().map(|c| format!("#{:02x}{:02x}{:02x}", c.red, c.green, c.blue)).collect()
    }

    /// Reports strip failures and LED conflicts between plugins.
    pub(crate) fn notices(&self) -> Vec<String> {
        let row = self.row.lock();
        let failed = |fault| format!("cannot set the LEDs: {fault}");
        let mut notices: Vec<_> = row.fault.iter().map(failed).collect();
        let mut winners = BTreeMap::new();
        for (Rank { name: plugin, .. }, colours) in row.wishes.iter().rev() {
            let mut lost = None;
            for at in colours.keys() {
                let winner = *winners.entry(at).or_insert(plugin);
                if winner != plugin {
                    lost.get_or_insert((at, winner));
                }
            }
            notices.extend(lost.map(|(at, winner)| {
                format!(
                    "{plugin} and {winner} both set LED {at}, and {winner} wins; remove the LED from allow_leds \
                     for one of them"
                )
            }));
        }
        notices
    }
}
