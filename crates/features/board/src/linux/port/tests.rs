use super::*;

const LONG: Duration = Duration::from_secs(60);

type Log = Port<Vec<u32>>;

/// Runs a transfer that ends when the sender is dropped.
fn blocked(port: &Log, within: Duration, end: mpsc::Receiver<()>) -> Result<(), Fault> {
    port.run(within, move |_, _| end.recv().or(Ok(())))
}

fn note(port: &Log, number: u32) -> Result<Vec<u32>, Fault> {
    port.run(LONG, move |_, log| {
        log.push(number);
        Ok(log.clone())
    })
}

fn until(port: &Log, holds: impl Fn(&Queue) -> bool) {
    let begun = Instant::now();
    while !holds(&port.turns.queue.lock()) {
        assert!(begun.elapsed() < LONG);
        thread::sleep(Duration::from_millis(1));
    }
}

#[test]
fn calls_do_not_pile_up_after_a_hung_transfer() {
    let port = Log::new(Path::new("/dev/i2c-7"));
    let (release, end) = mpsc::channel();
    let fault = blocked(&port, Duration::from_millis(20), end).unwrap_err();
    assert!(fault.to_string().starts_with("/dev/i2c-7: a transfer timed out"));
    for number in 0..1000 {
        assert_eq!(note(&port, number), Err(fault.clone()));
    }
    assert!(port.turns.queue.lock().waiting.is_empty());
    assert_eq!(Arc::strong_count(&port.device), 2, "the port, and one thread");
    drop(release);
    until(&port, |queue| queue.running.is_none());
    assert_eq!(note(&port, 7), Ok(vec![7]), "no refused transfer runs late");
}

#[test]
fn callers_are_served_in_fifo_order() {
    let port = &Log::new(Path::new("bus"));
    let (release, end) = mpsc::channel();
    thread::scope(|scope| {
        scope.spawn(|| blocked(port, LONG, end));
        until(port, |queue| queue.running.is_some());
        for number in 0..4 {
            scope.spawn(move || note(port, number));
            until(port, |queue| queue.waiting.len() > number as usize);
        }
        drop(release);
    });
    assert_eq!(note(port, 4), Ok(vec![0, 1, 2, 3, 4]));
}

#[test]
fn waiting_for_a_long_transfer_times_out() {
    let port = &Log::new(Path::new("bus"));
    let (release, end) = mpsc::channel();
    thread::scope(|scope| {
        scope.spawn(|| blocked(port, LONG, end));
        until(port, |queue| queue.running.is_some());
        let begun = Instant::now();
        assert!(note(port, 0).unwrap_err().to_string().contains("keep it busy"));
        assert!(begun.elapsed() >= QUEUE_TIMEOUT);
        drop(release);
    });
}

#[test]
fn a_panic_is_a_fault_and_frees_the_device() {
    let port = Log::new(Path::new("bus"));
    assert!(port.run::<()>(LONG, |_, _| panic!("in a library")).is_err());
    until(&port, |queue| queue.running.is_none());
    assert_eq!(note(&port, 1), Ok(vec![1]));
}
