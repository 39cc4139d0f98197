//! Prepares the manual for packaging, where its links to the source tree would be broken.

use super::{at, copy, read, write};
use crate::{Result, checkout::root};
use std::{fs, path::Path};

/// Copies `docs/` and the changelog, which has the steps of an upgrade, into the directory `to`.
pub(super) fn install(to: &Path) -> Result<()> {
    let changelog = read(&root().join("CHANGELOG.md"))?;
    write(&to.join("CHANGELOG.md"), &changelog.replace("](docs/", "]("))?;
    copy_folder(&root().join("docs"), to, "../")
}

/// `to_root` is the relative path from `from` to the root of the checkout.
fn copy_folder(from: &Path, to: &Path, to_root: &str) -> Result<()> {
    for entry in fs::read_dir(from).map_err(at(from))? {
        let name = entry.map_err(at(from))?.file_name();
        let from = from.join(&name);
        let to = to.join(&name);
        if from.is_dir() {
            copy_folder(&from, &to, &format!("../{to_root}"))?;
        } else if from.extension().is_some_and(|ending| ending == "md") {
            write(&to, &unlink_sources(&read(&from)?, to_root))?;
        } else {
            copy(&from, &to)?;
        }
    }
    Ok(())
}

/// Replaces links to files outside the manual with the link text and file path.
fn unlink_sources(page: &str, to_root: &str) -> String {
    let mut done = String::new();
    let mut rest = page;
    while let Some((before, after)) = rest.split_once(&format!("]({to_root}"))
        && let Some((before, text)) = before.rsplit_once('[')
        && let Some((target, after)) = after.split_once(')')
    {
        let path = target.split_once('#').map_or(target, |(path, _)| path);
        done += &format!("{before}{text} (`{path}` in the source tree)");
        rest = after;
    }
    done + rest
}

#[cfg(test)]
mod tests {
    use super::unlink_sources;

    #[test]
    fn only_links_that_leave_the_manual_become_text() {
        let page =
            "[Install](../install.md), [the world](../../wit/a.wit) and [tests](../../b.md#tests).";
        assert_eq!(
            unlink_sources(page, "../../"),
            "[Install](../install.md), the world (`wit/a.wit` in the source tree) and tests (`b.md` in the source tree)."
        );
    }
}
