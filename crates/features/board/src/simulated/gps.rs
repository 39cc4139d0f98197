//! A GPS receiver on the serial line. It reports its position once a second, in NMEA 0183 sentences.

use std::collections::VecDeque;
use std::time::{Duration, UNIX_EPOCH};

use chrono::{DateTime, Utc};

/// The receiver's fixed baud rate.
const BAUD: u32 = 9600;
/// Throughput at ten bits per byte.
const BYTES_A_SECOND: u128 = BAUD as u128 / 10;
/// The size of the host's receive buffer. Older bytes are dropped.
const BUFFER_BYTES: usize = 4096;
/// Seconds of output guaranteed to fill the buffer.
const BUFFER_S: u64 = 60;
/// Time from power-on to the first fix.
const SEARCH_S: u64 = 30;

/// The simulated position: the site of the first Althing.
const LATITUDE: &str = "6415.354,N";
const LONGITUDE: &str = "02107.798,W";

/// The receiver's fault.
#[derive(Clone, Copy, Default)]
pub(super) struct Trouble {
    pub(super) silent: bool,
    pub(super) bad_checksum: bool,
    /// Position noise in minutes of latitude, -1 to 1.
    pub(super) jump: Option<f64>,
}

#[derive(Default)]
pub(super) struct Gps {
    /// The host's baud rate.
    pub(super) baud: u32,
    buffer: VecDeque<u8>,
    /// The second being transmitted. The next fields hold its sentences and the bytes sent so far.
    second: u64,
    text: String,
    sent: usize,
    /// The second at which the receiver gets its fix.
    found: u64,
}

impl Gps {
    pub(super) fn new() -> Gps {
        Gps { baud: BAUD, ..Gps::default() }
    }

    pub(super) fn power_on(&mut self, now: Duration) {
        self.found = now.as_secs() + SEARCH_S;
    }

    /// Buffers the bytes sent up to the monotonic time `now`. `date` is the matching wall-clock time.
    pub(super) fn catch_up(&mut self, now: Duration, date: Duration, trouble: Trouble) {
        let oldest = now.as_secs().saturating_sub(BUFFER_S);
        if self.second < oldest {
            self.second = oldest;
            self.sent = 0;
        }
        while let Some(passed) = now.checked_sub(Duration::from_secs(self.second)) {
            if self.sent == 0 {
                let then = date.saturating_sub(passed);
                self.text = sentences(then, self.second >= self.found, trouble);
            }
            let arrived = (passed.as_millis() * BYTES_A_SECOND / 1000) as usize;
            let arrived = arrived.min(self.text.len());
            let new = self.text.as_bytes().get(self.sent..arrived).unwrap_or_default();
            if !trouble.silent {
                self.buffer.extend(new.iter().map(|byte| heard(*byte, self.baud)));
            }
            self.sent = arrived;
            if arrived < self.text.len() {
                break;
            }
            self.second += 1;
            self.sent = 0;
        }
        let surplus = self.buffer.len().saturating_sub(BUFFER_BYTES);
        self.buffer.drain(..surplus);
    }

    pub(super) fn read(&mut self, len_max: usize) -> Vec<u8> {
        let len = len_max.min(self.buffer.len());
        self.buffer.drain(..len).collect()
    }
}

/// Garbles `byte` if the host uses the wrong baud rate.
fn heard(byte: u8, baud: u32) -> u8 {
    if baud == BAUD { byte } else { byte.reverse_bits() | 0x80 }
}

fn sentences(date: Duration, found: bool, trouble: Trouble) -> String {
    let date = DateTime::<Utc>::from(UNIX_EPOCH + date);
    let time = date.format("%H%M%S.00");
    let day = date.format("%d%m%y");
    let (fix, place) = if found {
        let latitude = trouble
            .jump
            .map_or(LATITUDE.into(), |minutes| format!("64{:06.3},N", 15.354 + 10.0 * minutes));
        ("1,08,0.9,103.0,M,66.0,M,,", format!("{latitude},{LONGITUDE}"))
    } else {
        ("0,00,99.9,,,,,,", ",,,".into())
    };
    let state = if found { 'A' } else { 'V' };
    let wrong = if trouble.bad_checksum { 0x55 } else { 0 };
    let first = sentence(&format!("GPGGA,{time},{place},{fix}"), wrong);
    first + &sentence(&format!("GPRMC,{time},{state},{place},0.0,0.0,{day},,"), wrong)
}

fn sentence(text: &str, wrong: u8) -> String {
    let checksum = text.bytes().fold(wrong, |sum, byte| sum ^ byte);
    format!("${text}*{checksum:02X}\r\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    const DATE: Duration = Duration::from_secs(1_790_000_000);

    fn heard_until(gps: &mut Gps, ms: u64, trouble: Trouble) -> String {
        let now = Duration::from_millis(ms);
        gps.catch_up(now, DATE + now, trouble);
        String::from_utf8_lossy(&gps.read(usize::MAX)).into_owned()
    }

    #[test]
    fn the_checksum_matches_a_reference_value() {
        let text = "GPGGA,123519,4807.038,N,01131.000,E,1,08,0.9,545.4,M,46.9,M,,";
        assert_eq!(sentence(text, 0), format!("${text}*47\r\n"));
    }

    #[test]
    fn dates_handle_leap_years() {
        for (days, day) in
            [(0, "010170"), (11_016, "290200"), (11_017, "010300"), (20_717, "210926")]
        {
            let text = sentences(Duration::from_secs(days * 86_400), true, Trouble::default());
            assert!(text.contains(&format!(",{day},,*")), "{text}");
        }
    }

    #[test]
    fn sentences_arrive_every_second_at_the_baud_rate() {
        let mut gps = Gps::new();
        assert_eq!(heard_until(&mut gps, 10, Trouble::default()), "$GPGGA,14");
        let rest = heard_until(&mut gps, 900, Trouble::default());
        assert!(rest.starts_with("1320.00,6415.354,N,02107.798,W,1,08,"), "{rest}");
        assert!(rest.ends_with("\r\n") && rest.contains("$GPRMC,141320.00,A,"), "{rest}");
        assert!(rest.contains(",210926,,*"), "{rest}");
        assert_eq!(heard_until(&mut gps, 999, Trouble::default()), "");
        assert!(heard_until(&mut gps, 1500, Trouble::default()).contains("141321.00"));
    }

    #[test]
    fn a_full_buffer_drops_the_oldest_bytes() {
        let mut gps = Gps::new();
        let text = heard_until(&mut gps, 86_400_900, Trouble::default());
        assert_eq!(text.len(), BUFFER_BYTES);
        assert!(text.ends_with("\r\n"));
        assert_eq!(text.matches("GPRMC,141320.00").count(), 1, "the last second is there");
    }

    #[test]
    fn a_cold_receiver_has_no_fix_and_a_wrong_baud_rate_garbles_data() {
        let mut gps = Gps::new();
        gps.power_on(Duration::ZERO);
        assert!(heard_until(&mut gps, 900, Trouble::default()).contains(",V,,,,,"));
        assert!(heard_until(&mut gps, 30_900, Trouble::default()).contains(",A,6415"));
        gps.baud = 4800;
        assert!(!heard_until(&mut gps, 31_900, Trouble::default()).contains("GP"));
    }
}
