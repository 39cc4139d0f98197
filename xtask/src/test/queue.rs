//! Runs the steps of a tier, each in a process of its own, as soon as its prerequisites are done and a lane is free.

use super::{
    budget::{self, Budget},
    not_run::MissingGuests,
    process::{Running, Transcript},
    report,
    steps::{BUILD_ALTHING, Step},
};
use crate::{Result, counts::Tested};
use std::{collections::VecDeque, thread, time::Duration};

/// Steps that run at once. Each of them uses several cores, or waits for them in turn.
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

    /// The next step that can begin now.
    fn begin(&mut self) -> Option<&'static Step> {
        let can_begin = |step: &Step| self.is_ready(step) && self.has_lane(step) && self.fits(step);
        // Suites run one at a time, so they take longest in all, and get a free lane first.
        let suite = self.waiting.iter().position(|step| step.is_suite() && can_begin(step));
        let place = suite.or_else(|| self.waiting.iter().position(|step| can_begin(step)))?;
        let step = self.waiting.remove(place);
        self.running.push(step);
        Some(step)
    }

    /// After a failure, the steps that need `step` keep waiting. All others go on.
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

    /// Two suites at once would starve each other's nodes.
    fn has_lane(&self, step: &Step) -> bool {
        let has_suite = self.running.iter().any(|other| other.is_suite());
        self.running.len() < LANES && !(step.is_suite() && has_suite)
    }

    fn fits(&self, step: &Step) -> bool {
        self.budget.is_none_or(|budget| budget.admits(step))
    }
}

/// Runs `steps`, and shows their output one after the other, in the order in which they began.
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
    fn a_step_waits_for_its_prerequisites_and_for_a_lane_of_its_kind() {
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
    fn a_failure_holds_back_only_the_steps_that_need_it() {
        let mut queue = Queue::of(ALL, None);
        begin_all(&mut queue);
        queue.end(&BUILD, false);
        queue.end(&LINTS, false);
        assert_eq!(begin_all(&mut queue), ["licences"]);
    }

    #[test]
    fn a_budget_leaves_out_only_optional_steps_that_do_not_fit() {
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
