//! How many bytes may be on their way to a peer. The window grows while probes return promptly, and shrinks when they
//! queue.

use crate::limits::PING_INTERVAL;
use std::{
    collections::VecDeque,
    time::{Duration, Instant},
};

const WINDOW_BYTES_MIN: usize = 8 << 10;
const WINDOW_BYTES_INITIAL: usize = 32 << 10;
const WINDOW_BYTES_MAX: usize = 16 << 20;
/// A window is sent in this many pieces, each followed by a probe.
const PIECES: usize = 16;
const PIECE_BYTES_MIN: usize = 4 << 10;
/// The window grows until a probe queues for this long, and for a quarter of the round trip, since the bursts of a
/// long link are larger.
const QUEUE_TARGET: Duration = Duration::from_millis(40);
/// Beyond this many targets, it shrinks. The margin keeps two senders on one link from driving each other out.
const TARGETS_MAX: u32 = 3;
/// A delay that lasts this long, although almost nothing is in flight, belongs to the link itself.
const LASTING_DELAY: Duration = Duration::from_secs(3);
/// Bounds the memory for a peer that stops echoing.
const PROBES_MAX: usize = 256;
/// How many round trips are remembered, one for each ping interval.
const SAMPLES: usize = 5;
/// A rate is measured over this time, and then remembered for [`RATE_AGE_MAX`].
const RATE_PERIOD: Duration = Duration::from_secs(3);
const RATE_AGE_MAX: Duration = Duration::from_secs(300);

/// What the last seconds have shown of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LinkQuality {
    /// The shortest round trip. A busy processor rarely raises it.
    pub round_trip: Duration,
    /// The longest round trip but one. Timeouts should allow for it.
    pub slow_round_trip: Duration,
    /// The rate, if the link has recently limited a transfer.
    pub bytes_per_second: Option<u64>,
}

pub(super) struct Window {
    bytes: usize,
    /// Totals of the bytes that were admitted, that a probe has followed, and whose probe has returned.
    admitted: u64,
    probed: u64,
    arrived: u64,
    last_admitted: Option<Instant>,
    probes: VecDeque<Probe>,
    /// The round trip with empty queues. `None` until the first echo.
    base: Option<Duration>,
    delayed_since: Option<Instant>,
    samples: VecDeque<(Instant, Duration)>,
    period: Option<Period>,
    rate: Option<(Instant, u64)>,
}

struct Probe {
    at: Instant,
    admitted: u64,
    in_flight: usize,
}

/// A measurement of the rate. It begins when the link becomes the bottleneck.
struct Period {
    since: Instant,
    /// The total of arrived bytes at the beginning.
    arrived: u64,
    last_echo: Instant,
    /// For how much of the period the link was the bottleneck.
    saturated: Duration,
}

impl Default for Window {
    fn default() -> Self {
        Self {
            bytes: WINDOW_BYTES_INITIAL,
            admitted: 0,
            probed: 0,
            arrived: 0,
            last_admitted: None,
            probes: VecDeque::new(),
            base: None,
            delayed_since: None,
            samples: VecDeque::new(),
            period: None,
            rate: None,
        }
    }
}

impl Window {
    fn in_flight(&self) -> usize {
        (self.admitted - self.arrived) as usize
    }

    fn piece_bytes(&self) -> usize {
        (self.bytes / PIECES).max(PIECE_BYTES_MIN)
    }

    /// How many of `wanted` bytes may be sent now. `None` while the window is full.
    pub(super) fn admit(&mut self, wanted: usize, now: Instant) -> Option<usize> {
        let Some(base) = self.base else { return Some(wanted) };
        // The link may have changed during a pause.
        if self.last_admitted.is_some_and(|last| now - last > PING_INTERVAL + 2 * base) {
            self.bytes = self.bytes.min(WINDOW_BYTES_INITIAL);
        }
        if self.in_flight() >= self.bytes {
            return None;
        }
        let piece = wanted.min(self.piece_bytes());
        self.admitted += piece as u64;
        self.last_admitted = Some(now);
        Some(piece)
    }

    pub(super) fn wants_probe(&self) -> bool {
        (self.admitted - self.probed) as usize >= self.piece_bytes()
    }

    pub(super) fn begin_probe(&mut self, now: Instant) -> bool {
        let probes_max = if self.base.is_some() { PROBES_MAX } else { 1 };
        if self.probes.len() >= probes_max {
            return false;
        }
        self.probed = self.admitted;
        let in_flight = self.in_flight();
        self.probes.push_back(Probe { at: now, admitted: self.admitted, in_flight });
        true
    }

    pub(super) fn note_echo(&mut self, now: Instant) {
        let Some(probe) = self.probes.pop_front() else { return };
        let round_trip = now - probe.at;
        let base = self.base.map_or(round_trip, |base| base.min(round_trip));
        let queue = round_trip - base;
        let target = QUEUE_TARGET + base / 4;
        let is_overfull = queue > TARGETS_MAX * target;
        let was_limiting = probe.in_flight >= self.bytes / 2;
        if is_overfull && probe.in_flight > 0 {
            let share = (base + target).div_duration_f64(round_trip);
            let fitting = (probe.in_flight as f64 * share) as usize;
            self.bytes = fitting.clamp(WINDOW_BYTES_MIN, self.bytes);
        } else if was_limiting {
            let slack = target.saturating_sub(queue).div_duration_f64(target);
            let growth = (probe.admitted - self.arrived) as f64 * slack;
            self.bytes = (self.bytes + growth as usize).min(WINDOW_BYTES_MAX);
        }
        self.arrived = probe.admitted;

        let is_delayed = is_overfull && probe.in_flight <= 2 * WINDOW_BYTES_MIN;
        self.delayed_since = is_delayed.then(|| self.delayed_since.unwrap_or(now));
        let has_lasted = self.delayed_since.is_some_and(|since| now - since >= LASTING_DELAY);
        // Not all of the delay, or a sender that another has driven out would drive that one out in turn.
        self.base = Some(if has_lasted { round_trip - target / 2 } else { base });

        self.note_round_trip(round_trip, now);
        self.note_rate(was_limiting && queue >= target / 2, round_trip, now);
    }

    fn note_round_trip(&mut self, round_trip: Duration, now: Instant) {
        if self.samples.back().is_none_or(|(at, _)| now - *at >= PING_INTERVAL / 2) {
            self.samples.push_back((now, round_trip));
        }
        if self.samples.len() > SAMPLES {
            self.samples.pop_front();
        }
    }

    fn note_rate(&mut self, is_saturated: bool, round_trip: Duration, now: Instant) {
        let Some(period) = &mut self.period else {
            let (arrived, saturated) = (self.arrived, Duration::ZERO);
            self.period =
                is_saturated.then_some(Period { since: now, arrived, last_echo: now, saturated });
            return;
        };
        if is_saturated {
            period.saturated += (now - period.last_echo).min(round_trip);
        }
        period.last_echo = now;
        let length = now - period.since;
        if length >= RATE_PERIOD {
            // A busy sender lets the link run dry now and then.
            if period.saturated >= length / 2 {
                let rate = (self.arrived - period.arrived) as f64 / length.as_secs_f64();
                self.rate = Some((now, rate as u64));
            }
            self.period = None;
        }
    }

    /// `None` until the first echo.
    pub(super) fn quality(&self, now: Instant) -> Option<LinkQuality> {
        let mut round_trips = Vec::from_iter(self.samples.iter().map(|(_, it)| *it));
        round_trips.sort_unstable();
        let rate = self.rate.filter(|(at, _)| now - *at <= RATE_AGE_MAX);
        Some(LinkQuality {
            round_trip: *round_trips.first()?,
            slow_round_trip: round_trips[round_trips.len().saturating_sub(2)],
            bytes_per_second: rate.map(|(_, rate)| rate),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STEP: Duration = Duration::from_millis(1);

    /// A link with an endless queue, and senders that always have more to send.
    struct Simulated {
        now: Instant,
        bytes_per_second: f64,
        delay: Duration,
        /// When the last byte in the queue will have left.
        free_at: Instant,
        /// Each sender, and the times at which its echoes arrive.
        senders: Vec<(Window, VecDeque<Instant>)>,
    }

    impl Simulated {
        fn new(mbits: f64, delay_ms: u64) -> Self {
            let now = Instant::now();
            let delay = Duration::from_millis(delay_ms);
            Self { now, bytes_per_second: mbits * 125e3, delay, free_at: now, senders: Vec::new() }
        }

        fn add_sender(&mut self) {
            let mut window = Window::default();
            window.begin_probe(self.now);
            self.senders.push((window, [self.free_at.max(self.now) + self.delay].into()));
        }

        /// Returns the longest queue, and the share of the link's capacity that each sender has used.
        fn run(&mut self, seconds: u32) -> (Duration, Vec<f64>) {
            let before = Vec::from_iter(self.senders.iter().map(|(it, _)| it.arrived));
            let mut longest = Duration::ZERO;
            for _ in 0..seconds * 1_000 {
                self.step();
                longest = longest.max(self.free_at - self.now);
            }
            let capacity = self.bytes_per_second * f64::from(seconds);
            let shares = self.senders.iter().zip(before);
            (longest, shares.map(|((it, _), from)| (it.arrived - from) as f64 / capacity).collect())
        }

        fn step(&mut self) {
            self.now += STEP;
            self.free_at = self.free_at.max(self.now);
            for (window, echoes) in &mut self.senders {
                while echoes.pop_front_if(|at| *at <= self.now).is_some() {
                    window.note_echo(self.now);
                }
                while window.base.is_some() {
                    let piece = window.admit(1 << 20, self.now);
                    let bytes = piece.unwrap_or(0) as f64;
                    self.free_at += Duration::from_secs_f64(bytes / self.bytes_per_second);
                    if window.wants_probe() && window.begin_probe(self.now) {
                        echoes.push_back(self.free_at + self.delay);
                    }
                    if piece.is_none() {
                        break;
                    }
                }
            }
        }
    }

    #[test]
    fn a_transfer_fills_the_link_and_keeps_its_queue_short() {
        for (mbits, delay_ms) in [(2.0, 1), (2.0, 50), (2.0, 2_000), (100.0, 50), (1_000.0, 1)] {
            let mut link = Simulated::new(mbits, delay_ms);
            link.add_sender();
            link.run(40);
            let (queue, shares) = link.run(60);
            let case = format!("{mbits} Mbit/s, {delay_ms} ms: {queue:?} {shares:?}");
            assert!(
                queue < TARGETS_MAX * (QUEUE_TARGET + link.delay / 4) && shares[0] > 0.7,
                "{case}"
            );
        }
    }

    #[test]
    fn two_senders_share_a_link_without_raising_its_queue_over_time() {
        let mut link = Simulated::new(2.0, 20);
        link.add_sender();
        link.run(10);
        link.add_sender();
        link.run(600);
        let (queue, shares) = link.run(30);
        assert!(shares.iter().all(|it| *it > 0.15), "{shares:?}");
        link.run(1_200);
        let (later, _) = link.run(30);
        assert!(later <= queue + QUEUE_TARGET / 4, "{queue:?} rose to {later:?}");
        assert!(later < Duration::from_millis(350), "{later:?}");
    }

    #[test]
    fn a_transfer_recovers_when_the_link_becomes_longer() {
        let mut link = Simulated::new(20.0, 1);
        link.add_sender();
        link.run(5);
        link.delay = Duration::from_millis(400);
        link.run(20);
        let (_, shares) = link.run(20);
        assert!(shares[0] > 0.7, "{shares:?}");
    }

    #[test]
    fn a_saturated_link_reports_its_rate() {
        let mut link = Simulated::new(2.0, 50);
        link.add_sender();
        link.run(20);
        let rate = link.senders[0].0.quality(link.now).unwrap().bytes_per_second.unwrap();
        assert!((225_000..275_000).contains(&rate), "{rate}");
    }

    #[test]
    fn a_sender_that_pauses_briefly_still_learns_the_rate() {
        let mut link = Simulated::new(2.0, 1);
        link.add_sender();
        for _ in 0..10 {
            link.run(1);
            link.now += Duration::from_millis(150);
        }
        let rate = link.senders[0].0.quality(link.now).unwrap().bytes_per_second.unwrap();
        assert!((180_000..275_000).contains(&rate), "{rate}");
    }

    #[test]
    fn a_peer_that_never_echoes_gets_one_probe_and_no_pacing() {
        let now = Instant::now();
        let mut window = Window::default();
        assert!(window.begin_probe(now) && !window.begin_probe(now));
        assert_eq!(window.admit(8 << 20, now), Some(8 << 20));
        assert_eq!(window.quality(now), None);
    }
}
