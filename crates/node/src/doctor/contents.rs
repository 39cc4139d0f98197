//! Checks the stored images and capsules.

use super::{counted, diagnosis::Notes, words::size};
use althing_capsules::{Inventory, Report};
use althing_realm::Examined;

/// Maximum number of paths listed in a finding.
const NAMED_MAX: usize = 3;

pub(super) fn images(examined: &Examined) -> Notes {
    let Examined { programs, without_image, .. } = examined;
    let whole = programs - without_image.len() as u64;
    let mut notes =
        Notes::new(format!("Programs whose image is here and intact: {whole} of {programs}."));
    for program in without_image {
        notes.find(
            format!("image-{program}"),
            format!(
                "The image of the program {program} is missing on this machine, or damaged. If no other \
                 member has the image, a call of the program may hold up all writes."
            ),
            "Deploy the same package again on this machine, while the node is running.",
            Some("althing deploy FILE"),
        );
    }
    notes
}

/// Summarises the capsule report. Degraded, damaged and lost capsules are reported separately, as cluster problems.
pub(super) fn capsules(report: &Report) -> Notes {
    if report.needs_import {
        return Notes::new("The capsules cannot be counted without the realm keys.");
    }
    if report.is_stale {
        return Notes::new("Not checked yet: this machine is still counting its capsules.");
    }
    let mut notes = Notes::new(format!("The realm has {}.", counted(report.paths, "capsule")));
    if report.left_bytes > 0 {
        notes.see(format!("This machine has yet to fetch {}.", size(report.left_bytes)));
    }
    notes
}

/// Checks a stopped node's capsules. Their placement is unknown without the realm keys, but a sole member should store
/// all of them.
pub(super) fn capsules_at_rest(found: &Inventory, is_only_place: bool) -> Notes {
    let mut notes = Notes::default();
    let Inventory { capsules, incomplete: paths } = found;
    let incomplete = paths.len() as u64;
    let complete = capsules - incomplete;
    notes.see(format!(
        "Files with a copy or shard of each chunk on this disk: {complete} of {capsules}."
    ));
    match (incomplete, is_only_place) {
        (0, _) => {}
        (_, false) => notes.see("The rest may be stored on other members or in a bucket. A running node checks that."),
        (_, true) => notes.find(
            "capsules-damaged",
            format!(
                "Chunks of {} are missing, and the realm has no other member. Among them: {}.",
                counted(incomplete, "capsule"),
                paths[..paths.len().min(NAMED_MAX)].join(", ")
            ),
            "If the folder capsules is on another disk, mount that disk. Otherwise restore a backup, \
             or start the node and put these files again.",
            Some("althing file verify"),
        ),
    }
    notes
}
