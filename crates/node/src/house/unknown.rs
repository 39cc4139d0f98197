//! Facts that this node could not read. The house is not well while one is unknown.

use super::{Problem, words};
use althing_protocol::Result;

#[derive(Clone, Debug, Default)]
pub(crate) struct Unknown {
    /// The problems that depend on these facts, as in [`althing_context::ProblemReport::unknown`].
    pub(super) problem_ids: Vec<&'static str>,
    /// The parts of the house, each with its error.
    parts: Vec<(&'static str, String)>,
}

impl Unknown {
    /// If `read` failed, records that for the `part` and its `problem_ids`, and returns empty facts.
    pub(super) fn unless<T: Default>(
        &mut self,
        part: &'static str,
        read: Result<T>,
        problem_ids: &[&'static str],
    ) -> T {
        read.unwrap_or_else(|error| {
            self.problem_ids.extend(problem_ids);
            self.parts.push((part, error.message));
            T::default()
        })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    /// One problem for all parts, because they usually fail for one reason.
    pub(super) fn problem(&self) -> Option<Problem> {
        let (_, reason) = self.parts.first()?;
        let parts: Vec<_> = self.parts.iter().map(|(part, _)| *part).collect();
        let title = format!("This machine cannot check the state of: {}", parts.join(", "));
        let remedy = "Fix the cause. Until then, a fault there goes unnoticed.";
        Some(Problem::new("unknown", title, words::said(reason), remedy).command("althing doctor"))
    }
}
