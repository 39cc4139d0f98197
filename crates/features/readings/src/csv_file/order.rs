//! Infers the order of day, month and year if the user does not specify it.

use super::{Order, Stamp};
use chrono::{NaiveDateTime, TimeDelta};

/// The largest UTC offset of any time zone.
const EAST_US_MAX: i64 = 14 * 3_600_000_000;
/// How much shorter a date order's time span must be to win. Swapping day and year stretches the span far more.
const CLOSER_FACTOR: i32 = 10;
/// Maximum gap between rows across midnight that still indicates continuous logging.
const MIDNIGHT_STEP_MAX: TimeDelta = TimeDelta::hours(1);

/// A row whose date is ambiguous because the order cannot be inferred.
pub(super) struct OpenOrder {
    pub(super) row: usize,
}

/// Infers the order that puts every date in the past. Resolves conventionally day-first dates in place.
pub(super) fn infer(stamps: &mut [Stamp], now_us: u64) -> Result<Order, OpenOrder> {
    let latest_us = now_us.cast_signed() + EAST_US_MAX;
    Dates { stamps, latest_us }.check_day_first()?;
    for stamp in stamps.iter_mut() {
        stamp.assume_usual_order();
    }
    Dates { stamps, latest_us }.only_fitting_order()
}

/// The dates of all rows.
struct Dates<'a> {
    stamps: &'a [Stamp],
    /// Later dates are in the future in every zone.
    latest_us: i64,
}

impl Dates<'_> {
    /// Checks that dates like `24.06.11` can be assumed day-first. Year-first is common, so the data must rule it out.
    /// Month-first is rare, so it is only considered if the data suggests it.
    fn check_day_first(&self) -> Result<(), OpenOrder> {
        if !self.stamps.iter().any(Stamp::is_usually_day_first) {
            return Ok(());
        }
        if self.fits(Order::Ymd) && !self.is_much_closer(Order::Dmy, Order::Ymd) {
            self.check_agreement(Order::Dmy, Order::Ymd)?;
        }
        if self.fits(Order::Mdy)
            && self.runs_through_midnight(Order::Mdy)
            && !self.runs_through_midnight(Order::Dmy)
        {
            self.check_agreement(Order::Dmy, Order::Mdy)?;
        }
        Ok(())
    }

    fn only_fitting_order(&self) -> Result<Order, OpenOrder> {
        // If no order fits every row, use the one that gets furthest, so that the error points to the bad row.
        let best = Order::ALL.into_iter().max_by_key(|&order| self.fitting_rows(order));
        let best = best.unwrap_or(Order::Dmy);
        for rival in Order::ALL {
            if self.fits(rival) {
                self.check_agreement(rival, best)?;
            }
        }
        Ok(best)
    }

    fn check_agreement(&self, one: Order, other: Order) -> Result<(), OpenOrder> {
        match self.stamps.iter().position(|stamp| stamp.local(one) != stamp.local(other)) {
            Some(row) => Err(OpenOrder { row }),
            None => Ok(()),
        }
    }

    /// Iterates over the times in `order`, stopping at the first invalid date.
    fn times(&self, order: Order) -> impl Iterator<Item = NaiveDateTime> {
        self.stamps.iter().map_while(move |stamp| stamp.local(order))
    }

    fn fitting_rows(&self, order: Order) -> usize {
        let is_past = |time: &NaiveDateTime| time.and_utc().timestamp_micros() <= self.latest_us;
        self.times(order).take_while(is_past).count()
    }

    fn fits(&self, order: Order) -> bool {
        self.fitting_rows(order) == self.stamps.len()
    }

    /// The time from the earliest row to the latest.
    fn span(&self, order: Order) -> Option<TimeDelta> {
        Some(self.times(order).max()? - self.times(order).min()?)
    }

    fn is_much_closer(&self, order: Order, rival: Order) -> bool {
        let spans = self.span(order).zip(self.span(rival));
        spans.is_some_and(|(own, rivals)| own * CLOSER_FACTOR < rivals)
    }

    fn runs_through_midnight(&self, order: Order) -> bool {
        let mut steps = self.times(order).zip(self.times(order).skip(1));
        steps.any(|(from, to)| from.date() != to.date() && (to - from).abs() <= MIDNIGHT_STEP_MAX)
    }
}
