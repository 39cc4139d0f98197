//! Tracks status data that this node failed to read. The cluster is not reported as healthy while any is missing.

use super::{Problem, words};
use althing_protocol::Result;

#[derive(Clone, Debug, Default)]
pub(crate) struct Unknown {
    /// The problems that depend on these facts, as in [`althing_context::ProblemReport::unknown`].
    pub(super) problem_ids: Vec<&'static str>,
    /// Each subsystem that could not be read, with its error.
    parts: Vec<(&'static str, String)>,
}

impl Unknown {
    /// Unwraps `read`. On error, marks `part` and its `problem_ids` as unknown and returns the default.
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

    /// Combines all read failures into one problem, because they usually share a cause.
    pub(super) fn problem(&self) -> Option<Problem> {
        let (_, reason) = self.parts.first()?;
        let parts: Vec<_> = self.parts.iter().map(|(part, _)| *part).collect();
        let title = format!("This machine cannot check the state of: {}", parts.join(", "));
        let remedy = "Fix the cause. Until then, a fault there goes unnoticed.";
        Some(Problem::new("unknown", title, words::said(reason), remedy).command("althing doctor"))
    }
}
