//! Facts that this node could not read. The house is not well while one is unknown.

use super::{Need, words};
use althing_protocol::Result;

#[derive(Clone, Debug, Default)]
pub(crate) struct Unknown {
    /// The needs that depend on these facts, as in [`althing_context::NeedReport::unknown`].
    pub(super) needs: Vec<&'static str>,
    /// The parts of the house, each with its error.
    parts: Vec<(&'static str, String)>,
}

impl Unknown {
    /// If `read` has failed, notes that for the `part` and its `needs`, and gives empty facts.
    pub(super) fn unless<T: Default>(
        &mut self,
        part: &'static str,
        read: Result<T>,
        needs: &[&'static str],
    ) -> T {
        read.unwrap_or_else(|error| {
            self.needs.extend(needs);
            self.parts.push((part, error.message));
            T::default()
        })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    /// One need for all parts, because they usually fail for one reason.
    pub(super) fn need(&self) -> Option<Need> {
        let (_, reason) = self.parts.first()?;
        let parts = Vec::from_iter(self.parts.iter().map(|(part, _)| *part));
        let title = format!("This machine cannot tell how these are: {}", parts.join(", "));
        let remedy = "Mend the cause. Until then, a fault there goes unnoticed.";
        Some(Need::new("unknown", title, words::said(reason), remedy).command("althing doctor"))
    }
}
