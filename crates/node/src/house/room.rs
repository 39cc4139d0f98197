//! The free space for files, and how to increase it.

use super::{Facts, Problem, outlook, problems::name, words};
use althing_capsules::Capacity;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// File storage capacity of the responding machines, assuming the default placement.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "HouseRoom")]
pub struct Room {
    /// Total size of all files, including the trash, before compression and deduplication.
    pub stored_bytes: u64,
    /// How many more bytes can be stored with full replication. Absent if buckets make the capacity unlimited.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub free_bytes: Option<u64>,
    /// Target number of copies per file.
    pub copies: u64,
    /// A human-readable summary of the capacity.
    pub text: String,
}

impl Room {
    /// Computes the capacity. Returns `None` if a keeper has not reported its free space.
    pub(super) fn of(facts: &Facts) -> Option<Self> {
        let capacity = capacity(facts)?;
        Some(Self {
            stored_bytes: capacity.stored_bytes,
            free_bytes: Some(capacity.free_bytes).filter(|bytes| *bytes < u64::MAX),
            copies: capacity.copies as u64,
            text: text(&capacity)
                + &held_back(facts).map(|step| format!(" {step}")).unwrap_or_default(),
        })
    }

    /// Coarsens the numbers for change detection, because other programs constantly change the free space.
    pub(super) fn noticeable(self) -> Self {
        let free_bytes = self.free_bytes.map(|bytes| bytes.min(1));
        Self { stored_bytes: self.stored_bytes >> 20, free_bytes, text: String::new(), ..self }
    }
}

fn capacity(facts: &Facts) -> Option<Capacity> {
    facts.redundancy.capacity(&outlook::holdings(facts)).filter(|_| facts.is_in_touch())
}

/// Whether no further file fits. That is no problem while the house has no files.
pub(super) fn is_used_up(facts: &Facts) -> bool {
    capacity(facts).is_some_and(|it| it.free_bytes == 0 && it.two_copies_bytes == 0)
}

fn text(capacity: &Capacity) -> String {
    let Capacity { copies, free_bytes, balanced_bytes, two_copies_bytes, .. } = *capacity;
    let each = match copies {
        1 => "one copy of each".to_owned(),
        _ => format!("{} copies of each", words::count(copies as u64)),
    };
    let now = match (free_bytes, two_copies_bytes) {
        (0, 0) => "There is no room for more files.".to_owned(),
        (0, _) => "Only two machines have room, so new files get two copies, and cannot be stored while one of the \
                   two is off."
            .to_owned(),
        (u64::MAX, _) => format!("Buckets set no limit on the files, with {each}."),
        _ => format!("There is room for {} of further files, with {each}.", words::size(free_bytes)),
    };
    if !capacity.gains_by_moving() {
        return now;
    }
    format!(
        "{now} Files move by themselves to raise the room to about {}.",
        words::size(balanced_bytes)
    )
}

/// Warns when only a fifth of the capacity is left. Offline machines are reported separately.
pub(super) fn problem(facts: &Facts) -> Option<Problem> {
    let capacity = capacity(facts)?;
    let is_complete =
        facts.members.iter().all(|it| it.silent_since_us.is_none() || it.is_often_off());
    // Files that are being moved take up space at both source and destination.
    if !is_complete
        || facts.capsules.moving > 0
        || !capacity.is_low(capacity.balanced_bytes.max(capacity.free_bytes))
    {
        return None;
    }
    let title = match capacity.free_bytes {
        0 => "The room for files has run out",
        _ => "The room for files is running out",
    };
    let reason = format!(
        "The files take {}, and {} has the least room left.",
        words::size(capacity.stored_bytes),
        name(facts, capacity.fullest)
    );
    let mut remedy =
        held_back(facts).unwrap_or_else(|| step(&capacity, name(facts, capacity.fullest)));
    if facts.capsules.trash_bytes > 0 {
        let trash = words::size(facts.capsules.trash_bytes);
        remedy += &format!(
            " The trash holds {trash}, and gives up its oldest files if a new one would not fit."
        );
    }
    Some(Problem::new("capsules-room", title, reason, remedy))
}

fn held_back(facts: &Facts) -> Option<String> {
    let keeper = name(facts, facts.redundancy.held_back_by()?);
    Some(format!(
        "Only three machines store files until {keeper} reports its disk: give it fewer node.labels."
    ))
}

fn step(capacity: &Capacity, fullest: &str) -> String {
    let Capacity { copies, stored_bytes, grown_bytes, .. } = *capacity;
    match grown_bytes {
        _ if copies < 3 => format!(
            "Give {fullest} a larger disk, or replace it with a larger machine. Up to the third, another machine adds \
             a copy, but no room."
        ),
        0 => "Add two machines with `althing invite`: a single one could not take all missing copies.".to_owned(),
        u64::MAX => "Add a machine with `althing invite`: all of its room would count.".to_owned(),
        _ => format!(
            "Add a machine with `althing invite`: one with {} free would make room for about {} of further files.",
            words::size(stored_bytes.saturating_add(grown_bytes)),
            words::size(grown_bytes)
        ),
    }
}
