//! The output of `query:doctor.check.v1` and of `althing doctor`.

use althing_context::{Problem, TaskStatus};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The results of a node's health checks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Diagnosis {
    /// Whether the node responded. If not, the results come from its data directory.
    pub is_running: bool,
    /// Each check, with or without findings.
    pub checks: Vec<Checked>,
    /// The problems, in the order of the checks. Empty for a healthy node.
    pub findings: Vec<Finding>,
    /// The background tasks of a running node.
    #[serde(default)]
    pub tasks: Vec<TaskStatus>,
}

/// The summary of one health check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "DoctorCheck")]
pub struct Checked {
    /// `node`, `quorum`, `clocks`, `disk`, `versions`, `ports`, `certificates`, `images`, `capsules`,
    /// `backup`, `roles`, `models` or `house`.
    pub check: String,
    /// What the check observed, in a few sentences.
    pub seen: String,
}

/// A problem and its remedy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "DoctorFinding")]
pub struct Finding {
    /// The check that found the problem.
    pub check: String,
    /// An id that is stable while the problem lasts. Problems from the realm's status keep their original id.
    pub id: String,
    /// The problem and its consequence, in full sentences.
    pub finding: String,
    /// How to fix the problem, in full sentences.
    pub remedy: String,
    /// A command that fixes the problem or shows details.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
}

/// Collects a check's observations and findings.
#[derive(Clone, Debug, Default)]
pub(super) struct Notes {
    seen: Vec<String>,
    findings: Vec<Finding>,
}

impl Notes {
    /// Creates the notes with an initial observation.
    pub(super) fn new(fact: impl Into<String>) -> Self {
        Self { seen: vec![fact.into()], findings: Vec::new() }
    }

    /// Records an informational observation.
    pub(super) fn see(&mut self, fact: impl Into<String>) {
        self.seen.push(fact.into());
    }

    /// Replaces all observations, keeping the findings.
    pub(super) fn see_only(&mut self, fact: &str) {
        self.seen = vec![fact.to_owned()];
    }

    pub(super) fn find(
        &mut self,
        id: impl Into<String>,
        finding: impl Into<String>,
        remedy: impl Into<String>,
        command: Option<&str>,
    ) {
        self.findings.push(Finding {
            check: String::new(),
            id: id.into(),
            finding: finding.into(),
            remedy: remedy.into(),
            command: command.map(str::to_owned),
        });
    }

    pub(super) fn add_problem(&mut self, problem: &Problem) {
        let finding = format!("{}. {}", problem.title, problem.reason);
        self.find(&problem.id, finding, &problem.remedy, problem.command.as_deref());
    }

    pub(super) fn has(&self, id: &str) -> bool {
        self.findings.iter().any(|finding| finding.id == id)
    }

    #[cfg(test)]
    pub(super) fn ids(&self) -> Vec<&str> {
        self.findings.iter().map(|finding| finding.id.as_str()).collect()
    }
}

impl Diagnosis {
    pub(super) fn add(&mut self, check: &str, notes: Notes) {
        self.checks.push(Checked { check: check.to_owned(), seen: notes.seen.join(" ") });
        let named = |finding| Finding { check: check.to_owned(), ..finding };
        self.findings.extend(notes.findings.into_iter().map(named));
    }
}
