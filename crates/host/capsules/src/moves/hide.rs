//! Hides and unhides a file or a folder.
//!
//! What is hidden lies in a [hidden folder](crate::hidden_folder) under its whole old path, so that names rarely collide.

use super::{
    MoveInput, MoveStep,
    copies::may_write,
    hiding::{all_taken, numbered},
    no_files,
    step::Purpose,
};
use crate::{
    Capsules, FilePath, FolderPath, HOMES, Selection,
    access::{may, need},
    hidden_folder::SEGMENT,
    path,
};
use althing_operations::Context;
use althing_protocol::{Error, Kind, Result, is_prefix};
use althing_realm::{Freshness, kv};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

/// A file or a folder to hide.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HideInput {
    /// A file, or a folder with a trailing slash.
    pub path: String,
    /// One of the caller's private folders. Default: the one in `/home`. What is private already stays in its own.
    pub folder: Option<String>,
    /// The `next` value of the previous call.
    pub after: Option<String>,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

/// A hidden file or folder.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UnhideInput {
    /// Its path in the hidden folder. That of a folder ends with a slash.
    pub path: String,
    /// The `next` value of the previous call.
    pub after: Option<String>,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

/// One transaction of hiding or unhiding.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct HideStep {
    /// The new path. A file gets a number if its name is taken there. Unhiding a folder gives that of this step's file, or
    /// an empty text.
    pub to: String,
    /// What has moved.
    #[serde(flatten)]
    pub moved: MoveStep,
}

impl Capsules {
    /// Runs the next step of hiding.
    ///
    /// # Errors
    /// `denied`; `conflict` if the caller has no private folder, or the file is hidden already; any error of a move.
    pub async fn hide(
        self: &Arc<Self>,
        context: &Context,
        HideInput { path, folder, after, sign }: HideInput,
    ) -> Result<HideStep> {
        let from = path::rooted(&path);
        if from == "/" {
            return Err(Error::invalid("path: is the whole house; name a file or a folder"));
        }
        context.allow(&need("get", &from)).await?;
        let own = self.own_private_folders(context).await?;
        if is_hidden(&own, &from) {
            return Err(Error::conflict(format!(
                "{from}: is hidden already; `althing file unhide` puts it back"
            )));
        }
        let to =
            format!("{}{SEGMENT}{}", hiding_place(&own, &from, folder.as_deref())?, &from[1..]);
        let input = MoveInput { from, to, after, sign, ..MoveInput::default() };
        self.move_beside_others(context, input, Purpose::Hide).await
    }

    /// Runs the next step of putting a hidden file or folder back, where the readers of that place see it again.
    ///
    /// # Errors
    /// `denied`; `invalid` unless the path is in a hidden folder of the caller; `conflict` if a single file's origin is
    /// unknown; any error of a move.
    pub async fn unhide(
        self: &Arc<Self>,
        context: &Context,
        UnhideInput { path, after, sign }: UnhideInput,
    ) -> Result<HideStep> {
        let from = path::rooted(&path);
        context.allow(&need("get", &from)).await?;
        let own = self.own_private_folders(context).await?;
        if !is_hidden(&own, &from) {
            let place = hiding_place(&own, &from, None).unwrap_or("PRIVATE-FOLDER");
            return Err(Error::invalid(format!(
                "{from}: is nothing that you have hidden; name a file or a folder below {place}{SEGMENT}"
            )));
        }
        if !from.ends_with('/') {
            return self.unhide_file(context, from, sign).await;
        }
        // Each file has an origin of its own, so a step takes one.
        let is_first = after.is_none();
        let selection = Selection { prefix: from.clone(), after, limit: 1, ..Selection::default() };
        let listing = self.list(context, selection).await?;
        let Some(file) = Vec::from(listing.capsules).pop() else {
            if is_first && listing.next.is_none() {
                return Err(no_files(&from));
            }
            let moved = MoveStep { next: listing.next, ..MoveStep::default() };
            return Ok(HideStep { moved, ..HideStep::default() });
        };
        let mut step = HideStep::default();
        match self.unhide_file(context, file.path.clone(), sign).await {
            Ok(done) => step = done,
            Err(error) => step.moved.skip(&file, error)?,
        }
        step.moved.next = listing.next;
        Ok(step)
    }

    /// `from` may be a folder's marker.
    async fn unhide_file(
        self: &Arc<Self>,
        context: &Context,
        from: String,
        sign: bool,
    ) -> Result<HideStep> {
        let file = match self.open(context, &from, false).await {
            Ok(file) => file,
            Err(error) => return self.if_taken_along(context, &from, error).await,
        };
        let Some(to) = file.identity().hidden_from else {
            // It may never have been shared, so any guess could show it to others.
            return Err(Error::conflict(format!(
                "{from}: stays hidden, because its old folder is not known; move it to where you want it"
            )));
        };
        if from.ends_with('/') {
            let marker = self.rename(context, &from, &to).await?;
            let change = self.conclude(context, marker, sign).await?;
            let moved = MoveStep { paths: vec![from], change, ..MoveStep::default() };
            return Ok(HideStep { to, moved });
        }
        let input = MoveInput { from, to, widen: true, sign, ..MoveInput::default() };
        self.move_beside_others(context, input, Purpose::Unhide).await
    }

    /// The private folders that the caller reads and writes, without their final slashes.
    async fn own_private_folders(&self, context: &Context) -> Result<BTreeSet<String>> {
        self.realm.view(Freshness::Linearizable).await?;
        let privacy = self.realm.privacy()?;
        let own = privacy.folders().filter(|folder| {
            let folder = FolderPath::new(folder);
            may(context, "get", &folder) && may_write(context, "put", &folder)
        });
        Ok(own.map(str::to_owned).collect())
    }

    /// Moves without replacing anything.
    async fn move_beside_others(
        self: &Arc<Self>,
        context: &Context,
        mut input: MoveInput,
        purpose: Purpose,
    ) -> Result<HideStep> {
        if !input.from.ends_with('/') {
            input.to = self.free_name(context, &input.to).await?;
        }
        match self.move_for(purpose, context, &input).await {
            Ok(moved) => Ok(HideStep { to: input.to, moved }),
            Err(error) => self.if_taken_along(context, &input.from, error).await,
        }
    }

    /// A selection may name a photo and its raw file, which goes along with the photo. Otherwise this returns `error`.
    async fn if_taken_along(
        self: &Arc<Self>,
        context: &Context,
        from: &str,
        error: Error,
    ) -> Result<HideStep> {
        let to = self.hiding.taken_along.get(context, from);
        let Some(to) = to.filter(|_| error.kind == Kind::NotFound) else { return Err(error) };
        let done = self.begin_move(context, from, &to).await?.done_at().await?;
        done.map(|_| HideStep { to, moved: MoveStep::default() }).ok_or(error)
    }

    async fn free_name(self: &Arc<Self>, context: &Context, wanted: &str) -> Result<String> {
        let wanted = FilePath::parse(&self.resolve(context, wanted).await?)?;
        let free = self.inspect(Freshness::Local, move |_, view| {
            for path in numbered(&wanted) {
                if kv::revision(view, &path)? == 0 {
                    return Ok(path);
                }
            }
            Err(all_taken(&wanted))
        });
        free.await
    }
}

/// Whether `path` is in the hidden folder of one of the `private` folders.
fn is_hidden(private: &BTreeSet<String>, path: &str) -> bool {
    let mut rests = private.iter().filter_map(|folder| path.strip_prefix(folder.as_str()));
    rests.any(|rest| rest.starts_with(SEGMENT))
}

/// Chooses among the caller's `own` private folders. A private file stays in its folder, and so gains no reader.
fn hiding_place<'a>(
    own: &'a BTreeSet<String>,
    path: &str,
    wanted: Option<&str>,
) -> Result<&'a str> {
    if let Some(around) = own.iter().rfind(|folder| is_prefix(folder.as_bytes(), path.as_bytes())) {
        return Ok(around);
    }
    let fits = |folder: &&String| match wanted {
        Some(wanted) => path::rooted(wanted).trim_end_matches('/') == folder.as_str(),
        None => own.len() == 1 || is_prefix(HOMES.as_bytes(), folder.as_bytes()),
    };
    match Vec::from_iter(own.iter().filter(fits))[..] {
        [folder] => Ok(folder),
        _ if own.is_empty() => Err(Error::conflict(format!(
            "{path}: was not hidden, because you have no private folder; `althing person home` makes one"
        ))),
        _ => Err(Error::invalid(format!(
            "{path}: was not hidden; with --into, name one of your private folders: {}",
            Vec::from_iter(own.iter().map(String::as_str)).join(", ")
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_hidden_at_home_unless_it_is_private_or_the_choice_is_unclear() {
        let place = |own: &[&str], path, wanted| {
            let own = own.iter().map(|it| it.to_string()).collect();
            hiding_place(&own, path, wanted).map(str::to_owned).ok()
        };
        let own = ["/camera/ann", "/home/ann", "/papers"];
        assert_eq!(place(&own, "/photos/a.jpg", None).unwrap(), "/home/ann");
        assert_eq!(place(&own, "/photos/a.jpg", Some("papers/")).unwrap(), "/papers");
        assert_eq!(place(&own, "/camera/ann/a.jpg", Some("/papers")).unwrap(), "/camera/ann");
        assert_eq!(place(&own, "/photos/a.jpg", Some("/photos")), None);
        assert_eq!(place(&["/home/ann", "/home/child"], "/photos/a.jpg", None), None);
        assert_eq!(place(&[], "/photos/a.jpg", None), None);
    }
}
