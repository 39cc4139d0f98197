//! Schedules test steps as subprocesses, subject to their prerequisites and a concurrency limit.

use super::{
    budget::{self, Budget},
    not_run::MissingGuests,
    process::{Running, Transcript},
    report,
    steps::{BUILD_ALTHING, Step},
};
use crate::{Result, counts::Tested};
use std::{collections::VecDeque, thread, time::Duration};

/// Maximum concurrent steps. Kept low, because each step can use several cores.
const LANES: usize = 2;
const POLL: Duration = Duration::from_millis(100);

/// Decides which step is next, without managing processes.
struct Queue {
    budget: Option<Budget>,
    waiting: Vec<&'static Step>,
    running: Vec<&'static Step>,
    done: Vec<&'static Step>,
}

impl Queue {
    fn of(steps: &[&'static Step], budget: Option<Budget>) -> Self {
        Self { budget, waiting: steps.to_vec(), running: Vec::new(), done: Vec::new() }
    }

    /// Dequeues the next step that is ready to start.
    fn begin(&mut self) -> Option<&'static Step> {
        let can_begin = |step: &Step| self.is_ready(step) && self.has_lane(step) && self.fits(step);
        // Prioritise suites, because they run one at a time and so dominate the total duration.
        let suite = self.waiting.iter().position(|step| step.is_suite() && can_begin(step));
        let place = suite.or_else(|| self.waiting.iter().position(|step| can_begin(step)))?;
        let step = self.waiting.remove(place);
        self.running.push(step);
        Some(step)
    }

    /// Marks `step` as finished. A failure blocks only its dependents.
    fn end(&mut self, step: &'static Step, has_passed: bool) {
        self.running.retain(|other| other.name != step.name);
        self.done.extend(has_passed.then_some(step));
    }

    fn is_done(&self, step: &Step) -> bool {
        self.done.iter().any(|done| done.name == step.name)
    }

    fn is_ready(&self, step: &Step) -> bool {
        step.after.iter().all(|earlier| self.is_done(earlier))
    }

    /// Returns whether `step` fits the concurrency limit. Only one suite may run, since two would starve each other's
    /// nodes.
    fn has_lane(&self, step: &Step) -> bool {
        let has_suite = self.running.iter().any(|other| other.is_suite());
        self.running.len() < LANES && !(step.is_suite() && has_suite)
    }

    fn fits(&self, step: &Step) -> bool {
        self.budget.is_none_or(|budget| budget.admits(step))
    }
}

/// Runs `steps` concurrently, printing their output sequentially in start order.
pub(super) fn run(
    steps: &[&'static Step],
    budget: Option<Budget>,
    missing: &MissingGuests,
) -> Result<Tested> {
    let mut queue = Queue::of(steps, budget);
    let mut processes = Vec::<Running>::new();
    let mut transcripts = VecDeque::<Transcript>::new();
    let mut sum = Tested::default();
    loop {
        while let Some(step) = queue.begin() {
            let process = Running::start(step, queue.is_done(&BUILD_ALTHING), missing)?;
            transcripts.push_back(process.transcript()?);
            processes.push(process);
        }
        while let Some(first) = transcripts.front_mut() {
            first.show_more()?;
            if processes.iter().any(|process| process.step.name == first.step.name) {
                break;
            }
            transcripts.pop_front();
        }
        if processes.is_empty() {
            break;
        }
        thread::sleep(POLL);
        for mut process in std::mem::take(&mut processes) {
            match process.poll(budget.map(Budget::deadline))? {
                Some(tested) => {
                    process.report(tested);
                    queue.end(process.step, tested.failed == 0);
                    if budget.is_some() && tested.failed == 0 {
                        budget::record_pass(process.step)?;
                    }
                    sum += tested;
                }
                None => processes.push(process),
            }
        }
    }
    for step in &queue.waiting {
        if queue.is_ready(step) {
            report::left_out(step.name);
        } else {
            report::not_run(step.name, "a step that it needs has failed");
        }
    }
    Ok(sum)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test::steps::{self, Work};

    const WORK: Work = Work::Tests(|| Ok(Tested::default()));
    const BUILD: Step = Step::new("build", WORK);
    const CORE: Step = Step::new("core", Work::Suite(&[])).after(&[&BUILD]);
    const LONG: Step = Step::new("long", Work::Suite(&[])).after(&[&BUILD]).optional(90, &[]);
    const SHORT: Step = Step::new("short", WORK).after(&[&BUILD]).optional(1, &[]);
    const LINTS: Step = Step::new("lints", WORK);
    const LICENCES: Step = Step::new("licences", WORK);
    const ALL: &[&Step] = &[&SHORT, &CORE, &LONG, &BUILD, &LINTS, &LICENCES];

    /// The steps that are still waiting after all others have passed.
    fn left_over(mut queue: Queue) -> Vec<&'static str> {
        while let Some(step) = queue.begin() {
            queue.end(step, true);
        }
        queue.waiting.iter().map(|step| step.name).collect()
    }

    fn begin_all(queue: &mut Queue) -> Vec<&'static str> {
        std::iter::from_fn(|| queue.begin()).map(|step| step.name).collect()
    }

    #[test]
    fn steps_respect_prerequisites_and_concurrency_limits() {
        let mut queue = Queue::of(ALL, None);
        assert_eq!(begin_all(&mut queue), ["build", "lints"]);
        queue.end(&BUILD, true);
        assert_eq!(begin_all(&mut queue), ["core"]);
        queue.end(&LINTS, true);
        assert_eq!(begin_all(&mut queue), ["short"]);
        queue.end(&CORE, false);
        assert_eq!(begin_all(&mut queue), ["long"]);
    }

    #[test]
    fn failure_blocks_only_dependent_steps() {
        let mut queue = Queue::of(ALL, None);
        begin_all(&mut queue);
        queue.end(&BUILD, false);
        queue.end(&LINTS, false);
        assert_eq!(begin_all(&mut queue), ["licences"]);
    }

    #[test]
    fn time_budget_skips_only_optional_steps_that_do_not_fit() {
        let within = |minutes| left_over(Queue::of(ALL, Some(Budget::from_now(minutes))));
        assert_eq!(within(0), ["short", "long"]);
        assert_eq!(within(60), ["long"]);
        assert!(left_over(Queue::of(ALL, None)).is_empty());
    }

    #[test]
    fn each_step_can_run_by_itself_with_its_prerequisites() {
        for step in steps::all() {
            let left = left_over(Queue::of(&steps::with_prerequisites(&[step]), None));
            assert!(left.is_empty(), "{}: {left:?}", step.name);
        }
    }
}
