use super::*;
use futures::future::join_all;
use std::cell::Cell;
use tokio::time::timeout;

const STEPS_MAX: usize = 3;
/// The length of a trial, in step durations.
const ROUNDS: u32 = 300;

fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

/// Simulates a log that appends an entry every `period` and applies it after `latency`.
fn writes(period: Duration, latency: Duration) -> impl Fn() -> (u64, u64) {
    let begun = Instant::now();
    let count = move |time: Duration| (time.as_micros() / period.as_micros()) as u64;
    move || (count(begun.elapsed().saturating_sub(latency)), count(begun.elapsed()))
}

/// Counts the steps completed in a trial in which the queue is never empty.
async fn steps(throttle: &Throttle, log: impl Fn() -> (u64, u64), each: Duration) -> u32 {
    let done = Cell::new(0);
    let work = async || {
        loop {
            let _step = throttle.step(&log, false).await;
            sleep(each).await;
            done.set(done.get() + 1);
        }
    };
    let all = join_all((0..2 * STEPS_MAX).map(|_| work()));
    assert!(timeout(each * ROUNDS + ms(1), all).await.is_err());
    done.get()
}

#[tokio::test(start_paused = true)]
async fn an_idle_log_allows_full_concurrency() {
    assert_eq!(steps(&Throttle::new(STEPS_MAX), || (7, 7), ms(60)).await, 3 * ROUNDS);
}

#[tokio::test(start_paused = true)]
async fn occasional_log_writes_barely_reduce_throughput() {
    for (period, latency, each) in [(100, 3, 60), (20, 3, 60), (200, 40, 900)] {
        let log = writes(ms(period), ms(latency));
        let done = steps(&Throttle::new(STEPS_MAX), log, ms(each)).await;
        assert!(done >= 3 * ROUNDS * 3 / 4, "{done} beside a write every {period} ms");
    }
}

#[tokio::test(start_paused = true)]
async fn under_steady_load_steps_run_singly_for_a_third_of_the_time() {
    // Simulate one client writing back to back, on a fast and a slow disk.
    for (latency, each) in [(1, 60), (40, 900)] {
        let throttle = Throttle::new(STEPS_MAX);
        let done = steps(&throttle, writes(ms(latency), ms(latency)), ms(each)).await;
        assert!(done.abs_diff(ROUNDS / 3) <= 3, "{done} beside writes of {latency} ms");
        // Throughput recovers once the load stops.
        let done = steps(&throttle, || (0, 0), ms(each)).await;
        assert_eq!(done, 3 * ROUNDS);
    }
}

#[tokio::test(start_paused = true)]
async fn puts_do_not_wait_for_their_own_entries() {
    let throttle = Throttle::new(STEPS_MAX);
    let last = Cell::new(0);
    let begun = Instant::now();
    let put = async || {
        for _ in 0..ROUNDS {
            let _step = throttle.step(|| (last.get(), last.get()), true).await;
            sleep(ms(2)).await;
            last.set(last.get() + 1);
        }
    };
    join_all((0..STEPS_MAX).map(|_| put())).await;
    assert_eq!(begun.elapsed(), ms(2) * ROUNDS);
}

#[tokio::test(start_paused = true)]
async fn announced_but_unwritten_entries_do_not_mask_later_load() {
    let throttle = Throttle::new(STEPS_MAX);
    for _ in 0..100_000 {
        throttle.step(|| (0, 0), true).await;
    }
    assert!(steps(&throttle, writes(ms(1), ms(1)), ms(60)).await < ROUNDS / 2);
}

#[tokio::test(start_paused = true)]
async fn work_continues_despite_a_stuck_log_or_step() {
    let throttle = Throttle::new(STEPS_MAX);
    let step = throttle.step(|| (0, 1), false).await;
    sleep(100 * REST_MAX).await;
    drop(step);
    let begun = Instant::now();
    throttle.step(|| (0, 1), false).await;
    assert_eq!(begun.elapsed(), REST_MAX);
}

#[tokio::test(start_paused = true)]
async fn a_pause_within_a_step_is_not_repeated() {
    let throttle = Throttle::new(STEPS_MAX);
    let log = writes(ms(1), ms(1));
    let first = throttle.step(&log, false).await;
    assert!(!first.is_alone);
    sleep(ms(30)).await;
    drop(first);
    let mut step = throttle.step(&log, false).await;
    assert!(step.is_alone);
    let begun = Instant::now();
    sleep(ms(20)).await;
    step.rest().await;
    sleep(ms(10)).await;
    drop(step);
    throttle.step(&log, false).await;
    assert_eq!(begun.elapsed(), ms(3 * (20 + 10)));
}
