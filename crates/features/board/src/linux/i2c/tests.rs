use super::*;

/// A mock adapter that logs transactions, as in `w1 r2`, and returns incrementing bytes.
struct Recorder {
    takes: fn(&[Exchange]) -> bool,
    noted: Vec<String>,
    next: u8,
}

impl Recorder {
    fn note(&mut self, prefix: &[&str], exchanges: &mut [Exchange]) {
        let mut words: Vec<String> = prefix.iter().map(ToString::to_string).collect();
        for Exchange { write, read } in exchanges {
            words.extend(write.as_ref().map(|data| format!("w{}", data.len())));
            words.extend((!read.is_empty()).then(|| format!("r{}", read.len())));
            read.fill_with(|| {
                self.next += 1;
                self.next
            });
        }
        self.noted.push(words.join(" "));
    }
}

impl Adapter for Recorder {
    fn transaction(&mut self, exchanges: &mut [Exchange]) -> io::Result<()> {
        if !(self.takes)(exchanges) {
            return Err(Errno::OPNOTSUPP.into());
        }
        self.note(&[], exchanges);
        Ok(())
    }

    fn smbus(&mut self, exchange: &mut Exchange) -> io::Result<()> {
        self.note(&["smbus"], std::slice::from_mut(exchange));
        Ok(())
    }
}

fn noted(takes: fn(&[Exchange]) -> bool, steps: &[Step]) -> Vec<String> {
    let mut recorder = Recorder { takes, noted: Vec::new(), next: 0 };
    let received = converse(&mut recorder, steps).unwrap();
    assert_eq!(received, (1..=recorder.next).collect::<Vec<_>>());
    recorder.noted
}

fn write(len: usize) -> Step {
    Step::Write(vec![0; len])
}

/// Returns the steps of a BMP280 measurement.
fn measurement() -> [Step; 7] {
    [write(2), write(2), Step::Delay(1), write(1), Step::Read(1), write(1), Step::Read(6)]
}

#[test]
fn only_a_delay_ends_a_transaction() {
    assert_eq!(noted(|_| true, &measurement()), ["w2 w2", "w1 r1 w1 r6"]);
    let odd = [Step::Delay(0), Step::Read(2), Step::Read(0), Step::Read(3), write(0)];
    assert_eq!(noted(|_| true, &odd), ["r2 r3 w0"]);
    assert!(noted(|_| true, &[]).is_empty());
}

#[test]
fn uses_the_best_transaction_form_that_the_adapter_supports() {
    let reads_last = |all: &[Exchange]| all.iter().rev().skip(1).all(|one| one.read.is_empty());
    assert_eq!(noted(reads_last, &measurement()), ["w2 w2", "w1 r1", "w1 r6"]);
    let calls = ["smbus w2", "smbus w2", "smbus w1 r1", "smbus w1 r6"];
    assert_eq!(noted(|_| false, &measurement()), calls);
}

#[test]
fn the_message_limit_never_separates_a_read_from_its_write() {
    let messages = |writes: usize| {
        let steps = [vec![write(2); writes], vec![write(1), Step::Read(1)]].concat();
        noted(|_| true, &steps).iter().map(|one| one.split(' ').count()).collect::<Vec<_>>()
    };
    assert_eq!(messages(MESSAGES_MAX - 2), [MESSAGES_MAX]);
    assert_eq!(messages(MESSAGES_MAX - 1), [MESSAGES_MAX - 1, 2]);
    assert_eq!(messages(2 * MESSAGES_MAX), [MESSAGES_MAX, MESSAGES_MAX, 2]);
}

#[test]
fn step_exceeding_the_kernel_limit_is_rejected() {
    assert!(time_of(MESSAGE_BYTES_MAX).is_ok());
    assert!(matches!(time_of(MESSAGE_BYTES_MAX + 1), Err(Fault::Invalid(_))));
}
