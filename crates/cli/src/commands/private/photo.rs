//! Refuses to make a single photo private while other files would give it away.

use crate::{commands::capsule::select::starting_with, prelude::*};
use althing_media::CompanionNames;
use althing_operations::text::shell_word;

pub(super) async fn check_has_no_companions(remote: &Remote, path: &str) -> Result<()> {
    let Some(names) = CompanionNames::of(path) else { return Ok(()) };
    for prefix in names.prefixes() {
        let files = match starting_with(remote, &prefix).await {
            // An owner is denied only what is private already.
            Err(error) if error.kind == Kind::Denied => continue,
            files => files?,
        };
        if let Some(file) = files.iter().find(|file| names.contains(&file.path)) {
            return Err(Error::conflict(format!(
                "file {path} was not made private, because {} would stay readable and give it away; move the \
                 photo into a private folder, which takes its companions along: althing file mv {} FOLDER/",
                printable(&file.path),
                shell_word(path)
            )));
        }
    }
    Ok(())
}
