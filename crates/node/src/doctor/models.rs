//! Checks that the program which decodes strangers' files is confined.

use super::diagnosis::Notes;
use althing_ai::Confinement;

/// `confinement` is what a worker has just reported, or why none could be asked.
pub(super) fn check(confinement: Result<Confinement, String>) -> Notes {
    let means = match confinement {
        Err(fault) => return Notes::new(format!("althing-models {fault}, so it reads no files.")),
        Ok(Confinement { seccomp: false, landlock }) => return unconfined(landlock),
        Ok(Confinement { landlock: true, .. }) => "Landlock and seccomp",
        Ok(Confinement { landlock: false, .. }) => "seccomp alone, as this kernel lacks Landlock",
    };
    Notes::new(format!("althing-models is kept from files and sockets by {means}."))
}

fn unconfined(has_landlock: bool) -> Notes {
    let (lack, reach) = if has_landlock {
        ("seccomp", "the network")
    } else {
        ("Landlock and seccomp", "the node's keys and the network")
    };
    let mut notes = Notes::default();
    notes.find(
        "models-unconfined",
        format!(
            "althing-models runs without {lack}, so a flaw in a decoder could let a picture or a PDF reach {reach}."
        ),
        "Use a Linux kernel that has both, or leave the models to another member.",
        Some("althing config set ai.run_models false"),
    );
    notes
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::doctor::Diagnosis;

    #[test]
    fn a_missing_means_is_named_and_is_a_finding_unless_seccomp_holds() {
        for (landlock, seccomp, words) in [
            (true, true, "by Landlock and seccomp"),
            (false, true, "lacks Landlock"),
            (true, false, "without seccomp"),
            (false, false, "without Landlock and seccomp"),
        ] {
            let mut diagnosis = Diagnosis::default();
            diagnosis.add("models", check(Ok(Confinement { landlock, seccomp })));
            assert!(format!("{diagnosis:?}").contains(words), "{diagnosis:?}");
            assert_eq!(diagnosis.findings.is_empty(), seccomp);
        }
    }
}
