//! Asks the owner for consent. The answers come from flags or stdin.

use super::named;
use crate::{
    output::{Output, preview, printable},
    values::file_error,
};
use althing_extensions::{Extension, Permit, RequestShown, VersionShown};
use althing_protocol::{Error, Result};
use std::io::{IsTerminal as _, stdin};

/// Length limit for author-supplied text, so that it cannot push trusted output off the screen.
const AUTHOR_CHARS_MAX: usize = 300;

/// Flags that answer the consent prompts non-interactively.
#[derive(Clone, Debug, Default, PartialEq, clap::Args)]
pub(super) struct Answers {
    /// Do not ask; allow all requests, none, or the requests with these numbers, like 1,3
    #[arg(long, value_name = "all|none|N", value_parser = choice)]
    grant: Option<Choice>,
    /// Accept inherited data, a new publisher or visitor, higher limits or a refused request
    #[arg(long)]
    yes: bool,
}

#[derive(Clone, Debug, PartialEq)]
enum Choice {
    All,
    Numbers(Vec<usize>),
}

fn choice(text: &str) -> Result<Choice, &'static str> {
    match text {
        "all" => Ok(Choice::All),
        "none" => Ok(Choice::Numbers(Vec::new())),
        _ => {
            let numbers: Result<_, _> =
                text.split(',').map(|number| number.trim().parse()).collect();
            numbers.map(Choice::Numbers).map_err(|_| "expected all, none, or numbers like 1,3")
        }
    }
}

impl Answers {
    pub(super) fn allowing_all() -> Self {
        Self { grant: Some(Choice::All), yes: true }
    }

    /// Returns a copy that never prompts and denies any request not allowed by a flag.
    pub(super) fn unattended(&self) -> Self {
        Self { grant: self.grant.clone().or(Some(Choice::Numbers(Vec::new()))), yes: self.yes }
    }

    /// Like [`Self::unattended`], but also accepts every caution.
    pub(super) fn approving(&self) -> Self {
        Self { yes: true, ..self.unattended() }
    }

    /// Whether the flags leave a question about `staged` open. The prompt then shows its cautions.
    pub(super) fn prompts_for(&self, staged: &VersionShown) -> bool {
        self.grant.is_none() && (!self.yes || open(staged).next().is_some())
    }

    /// Asks for consent to run `staged`. Returns the approved grants, or `None` if the version remains pending.
    pub(super) fn to_version(
        &self,
        out: Output,
        extension: &Extension,
        staged: &VersionShown,
    ) -> Result<Option<Vec<Permit>>> {
        let is_asked = self.prompts_for(staged);
        if extension.waits_for.is_empty() {
            return self.unattended().to_requests(staged);
        }
        let changes = &extension.cautions;
        if is_asked {
            introduce(&extension.name, staged, changes);
            recall_answers(extension.active.as_ref(), staged);
        }
        let Some(grants) = self.to_requests(staged)? else { return Ok(None) };
        let doubts = |active| !changes.is_empty() || lacks_new_grant(active, staged, &grants);
        let is_doubtful =
            extension.inherits_data() || extension.active.as_ref().is_some_and(doubts);
        let may_run = match is_asked {
            // Always prompt at least once.
            true if !self.yes && (is_doubtful || open(staged).next().is_none()) => {
                ask("\nRun this version?", "--yes")? == Some(true)
            }
            _ => !is_doubtful || self.yes,
        };
        // For a version that stays pending, the caller prints all that it waits for.
        if may_run && !is_asked {
            changes.iter().for_each(|sentence| out.note(sentence));
        }
        Ok(may_run.then_some(grants))
    }

    /// Asks about each open request and returns the approved grants, or `None` if stdin closes early.
    pub(super) fn to_requests(&self, version: &VersionShown) -> Result<Option<Vec<Permit>>> {
        let count = version.requests.len();
        let mut grants = Vec::new();
        if let Some(Choice::Numbers(numbers)) = &self.grant
            && let Some(wrong) = numbers.iter().find(|number| !(1..=count).contains(number))
        {
            return Err(Error::invalid(format!(
                "--grant {wrong}: no such request; this version has {count}, numbered from 1"
            )));
        }
        if version.has_contract && self.grant.is_none() {
            return to_whole_list(version);
        }
        for (number, request) in open(version) {
            let is_allowed = match &self.grant {
                Some(Choice::All) => Some(true),
                Some(Choice::Numbers(numbers)) => Some(numbers.contains(&number)),
                None => ask(&format!("{}\nAllow?", described(number, count, request)), "--grant")?,
            };
            match is_allowed {
                Some(true) => grants.extend_from_slice(&request.grants),
                Some(false) => {}
                None => return Ok(None),
            }
        }
        Ok(Some(grants))
    }
}

/// Asks once, because the parts of an application do not work without each other's grants.
fn to_whole_list(version: &VersionShown) -> Result<Option<Vec<Permit>>> {
    let mut grants = Vec::new();
    for (number, request) in open(version) {
        eprintln!("{}", described(number, version.requests.len(), request));
        grants.extend_from_slice(&request.grants);
    }
    let is_allowed = grants.is_empty() || ask("\nAllow all of this?", "--grant")? == Some(true);
    Ok(is_allowed.then_some(grants))
}

/// Iterates over the ungranted requests and their 1-based numbers.
fn open(version: &VersionShown) -> impl Iterator<Item = (usize, &RequestShown)> {
    (1..).zip(&version.requests).filter(|(_, request)| !request.granted)
}

/// Whether the owner denied a grant that is new in the staged version.
fn lacks_new_grant(active: &VersionShown, staged: &VersionShown, allowed: &[Permit]) -> bool {
    let was_asked = |permit| active.requests.iter().any(|old| old.grants.contains(permit));
    let mut wanted = open(staged).flat_map(|(_, request)| &request.grants);
    wanted.any(|permit| !allowed.contains(permit) && !was_asked(permit))
}

fn introduce(name: &str, version: &VersionShown, changes: &[String]) {
    match version.description.as_str() {
        "" => eprintln!("{name}: {}", named(version)),
        description => eprintln!("{name} {}: {}", named(version), quoted(description)),
    }
    match &version.publisher {
        Some(publisher) => eprintln!("It is signed by {publisher}."),
        None => eprintln!("It is not signed."),
    }
    for schedule in &version.schedules {
        eprintln!("It runs on the schedule {}.", printable(schedule));
    }
    for sentence in changes {
        eprintln!("{}", printable(sentence));
    }
}

/// Reminds the owner of earlier answers: granted requests are not asked again, and approving a withheld one reverses an
/// earlier refusal.
fn recall_answers(active: Option<&VersionShown>, staged: &VersionShown) {
    let before = active.map_or(&[][..], |old| &old.requests);
    for (number, request) in (1..).zip(&staged.requests) {
        if request.granted {
            let words = request.words.join("; ");
            eprintln!("Request {number} is granted already: {}.", printable(&words));
        } else if before.iter().any(|old| old.grants == request.grants) {
            eprintln!("Request {number} is not new: you have withheld it from the active version.");
        }
    }
}

fn described(number: usize, count: usize, request: &RequestShown) -> String {
    let deeds: Vec<_> = request.words.iter().map(|words| printable(words)).collect();
    format!(
        "\nRequest {number} of {count}. The author's reason: {}\n  It may {}.",
        quoted(&request.reason),
        deeds.join(".\n  It may ")
    )
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", preview(text.as_bytes(), AUTHOR_CHARS_MAX))
}

/// Asks a yes/no question, which a script answers with `flag`. Returns `None` on EOF.
fn ask(question: &str, flag: &str) -> Result<Option<bool>> {
    eprint!("{question} [y/N] ");
    loop {
        let mut line = String::new();
        let bytes = stdin().read_line(&mut line).map_err(|error| file_error("stdin", &error))?;
        let answer = line.trim_start_matches('\u{feff}').trim().to_lowercase();
        if bytes == 0 {
            eprintln!("\nNo answer was given. In a script, use {flag}.");
            return Ok(None);
        }
        if !stdin().is_terminal() {
            eprintln!("{}", printable(&answer));
        }
        match answer.as_str() {
            "y" | "yes" => return Ok(Some(true)),
            "n" | "no" | "" => return Ok(Some(false)),
            _ if stdin().is_terminal() => eprint!("Answer y or n: "),
            // Don't re-prompt on a pipe: its next line answers the next question.
            _ => return Err(Error::invalid(format!("answer {answer:?}: expected y or n"))),
        }
    }
}
