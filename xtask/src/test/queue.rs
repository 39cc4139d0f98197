//! Runs the steps of a tier, each in a process of its own, as soon as its prerequisites are done and a lane is free.

use super::{
    process::{Running, Transcript},
    report,
    steps::{BUILD_ALTHING, Kind, Step},
};
use crate::{Result, counts::Tested};
use std::{collections::VecDeque, thread, time::Duration};

/// Steps with the normal priority that run at once. Each of them uses several cores, or waits for them in turn.
const LANES: usize = 2;
const BACKGROUND_LANES: usize = 1;
const POLL: Duration = Duration::from_millis(100);

/// Decides which step is next. Knows no process.
struct Queue {
    /// The longest first.
    waiting: Vec<&'static Step>,
    running: Vec<&'static Step>,
    done: Vec<&'static Step>,
}

impl Queue {
    fn of(steps: &[&'static Step]) -> Self {
        Self { waiting: steps.to_vec(), running: Vec::new(), done: Vec::new() }
    }

    /// The next step that can begin now.
    fn begin(&mut self) -> Option<&'static Step> {
        let place =
            self.waiting.iter().position(|step| self.is_ready(step) && self.has_lane(step))?;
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

    fn has_lane(&self, step: &Step) -> bool {
        match step.kind {
            Kind::Background => self.running.len() - self.in_foreground() < BACKGROUND_LANES,
            Kind::Build | Kind::Tests => self.in_foreground() < LANES,
        }
    }

    fn in_foreground(&self) -> usize {
        self.running.iter().filter(|step| step.kind != Kind::Background).count()
    }
}

/// Runs `steps`, and shows their output one after the other, in the order in which they began.
pub(super) fn run(steps: &[&'static Step]) -> Result<Tested> {
    let mut queue = Queue::of(steps);
    let mut processes = Vec::<Running>::new();
    let mut transcripts = VecDeque::<Transcript>::new();
    let mut sum = Tested::default();
    loop {
        while let Some(step) = queue.begin() {
            let process = Running::start(step, queue.is_done(&BUILD_ALTHING))?;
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
            // A step in the background may get no time at all while others run.
            let may_be_silent = process.step.kind == Kind::Background && queue.in_foreground() > 0;
            match process.poll(may_be_silent)? {
                Some(tested) => {
                    process.report(tested);
                    queue.end(process.step, tested.failed == 0);
                    sum += tested;
                }
                None => processes.push(process),
            }
        }
    }
    for step in queue.waiting {
        report::not_run(step.name, "a step that it needs has failed");
    }
    Ok(sum)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test::steps::TIERS;

    const fn step(name: &'static str, kind: Kind, after: &'static [&'static Step]) -> Step {
        Step { name, kind, after, run: || Ok(Tested::default()) }
    }

    const BUILD: Step = step("build", Kind::Build, &[]);
    const LONG: Step = step("long", Kind::Tests, &[&BUILD]);
    const SHORT: Step = step("short", Kind::Tests, &[&BUILD]);
    const THIRD: Step = step("third", Kind::Tests, &[&BUILD]);
    const LINTS: Step = step("lints", Kind::Background, &[]);
    const LICENCES: Step = step("licences", Kind::Background, &[]);
    const ALL: &[&Step] = &[&LONG, &SHORT, &THIRD, &BUILD, &LINTS, &LICENCES];

    fn begin_all(queue: &mut Queue) -> Vec<&'static str> {
        std::iter::from_fn(|| queue.begin()).map(|step| step.name).collect()
    }

    #[test]
    fn a_step_waits_for_its_prerequisites_and_for_a_lane_of_its_kind() {
        let mut queue = Queue::of(ALL);
        assert_eq!(begin_all(&mut queue), ["build", "lints"]);
        queue.end(&BUILD, true);
        assert_eq!(begin_all(&mut queue), ["long", "short"]);
        queue.end(&LINTS, true);
        assert_eq!(begin_all(&mut queue), ["licences"]);
        queue.end(&SHORT, false);
        assert_eq!(begin_all(&mut queue), ["third"]);
    }

    #[test]
    fn a_failure_holds_back_only_the_steps_that_need_it() {
        let mut queue = Queue::of(ALL);
        begin_all(&mut queue);
        queue.end(&BUILD, false);
        queue.end(&LINTS, false);
        assert_eq!(begin_all(&mut queue), ["licences"]);
    }

    #[test]
    fn each_tier_has_the_prerequisites_of_its_steps() {
        for tier in TIERS {
            let mut queue = Queue::of(tier.steps);
            while let Some(step) = queue.begin() {
                queue.end(step, true);
            }
            let left = Vec::from_iter(queue.waiting.iter().map(|step| step.name));
            assert!(left.is_empty(), "{}: {left:?}", tier.name);
        }
    }
}
