//! Chooses a phone's camera folder, and makes it private.
//!
//! Only grants make a folder private, and an ordinary member may not give any. So this machine's caller `local` gives
//! them for her, but only for `/camera/PERSON`, only while that is unused, and only with rights that she has there.

use super::Passwords;
use super::people::{Person, may};
use crate::api::PasswordCreateInput;
use althing_capsules::{
    FilePath, FolderPath, HOLDER_METHODS, need,
    path::{check_is_free, composed},
};
use althing_operations::{Context, text::shell_word};
use althing_protocol::{Error, Result, is_prefix, v1::Grant};
use std::collections::{BTreeMap, BTreeSet};

/// One request to set up a phone.
pub(super) struct Setup<'a> {
    pub(super) passwords: &'a Passwords,
    pub(super) context: &'a Context,
    pub(super) person: &'a Person,
    /// The folders of the person's phones, also of revoked ones, by device.
    pub(super) phones: &'a BTreeMap<String, FolderPath>,
}

impl Setup<'_> {
    /// Returns the folder, without a slash at the end. The device's `present` folder stays, since its listing is there.
    pub(super) async fn run(
        &self,
        input: &PasswordCreateInput,
        present: Option<&str>,
    ) -> Result<String> {
        let capsules = &self.passwords.capsules;
        let folder = self.prepare_folder(input, present).await?;
        capsules.add_camera_folder(&FolderPath::new(&folder)).await?;
        Ok(folder)
    }

    async fn prepare_folder(
        &self,
        input: &PasswordCreateInput,
        present: Option<&str>,
    ) -> Result<String> {
        let name = &self.person.name;
        let personal = format!("/camera/{name}");
        let known = match input.folder.as_deref().or(present) {
            Some(folder) => Some(folder),
            None => self.earlier_folder(input)?,
        };
        let folder = match known {
            Some(folder) => parse_folder(folder)?,
            None if input.shared => format!("/photos/{name}-{}", input.device),
            None => format!("{personal}/{}", input.device),
        };
        let capsules = &self.passwords.capsules;
        let folder = capsules.resolve(self.context, &folder).await?;
        if let Some(present) = present.filter(|present| composed(present) != composed(&folder)) {
            return Err(Error::conflict(format!(
                "the phone {} keeps its folder {present}; to send elsewhere, set it up under another name",
                input.device
            )));
        }
        self.check_rights(&folder)?;
        if input.shared || present.is_some() {
            return Ok(folder);
        }
        let privacy = capsules.realm().privacy()?;
        if is_prefix(personal.as_bytes(), folder.as_bytes()) {
            // A private `/camera` is not enough, because it may have other holders.
            let read = need("get", &folder);
            let is_own =
                |grant: &Grant| grant.covers(&read) && grant.prefix.len() >= personal.len();
            let is_closed = privacy.exclusive_grants().any(is_own);
            if !is_closed {
                self.check_rights(&personal)?;
                self.reserve(&personal, &self.grantor()).await?;
            }
        } else if !privacy.is_private(folder.as_bytes()) {
            self.reserve(&folder, self.context).await?;
        }
        Ok(folder)
    }

    /// A new phone usually has the old one's photos. Only the old folder knows which of them were hidden or deleted.
    fn earlier_folder(&self, input: &PasswordCreateInput) -> Result<Option<&str>> {
        let privacy = self.passwords.capsules.realm().privacy()?;
        let fits = |folder: &&str| {
            privacy.is_private(folder.as_bytes()) != input.shared
                && self.check_rights(folder).is_ok()
        };
        let folders = self.phones.values().map(|folder| folder.trim_end_matches('/'));
        let mut folders = BTreeSet::from_iter(folders.filter(fits));
        if folders.len() > 1 {
            return Err(Error::conflict(format!(
                "your phones send to {}; name the camera folder of the phone that this one replaces, so that \
                 hidden and deleted photos stay out, or else a new one",
                Vec::from_iter(folders).join(" and ")
            )));
        }
        Ok(folders.pop_first())
    }

    fn check_rights(&self, folder: &str) -> Result<()> {
        if HOLDER_METHODS.iter().all(|method| may(self.context, method, folder)) {
            return Ok(());
        }
        Err(Error::denied(format!(
            "you may not read and change {folder}; name another camera folder, or {}",
            self.ask_owner(folder)
        )))
    }

    /// The caller if it may grant, or else this machine's caller `local`.
    fn grantor(&self) -> Context {
        let local = self.passwords.signers().ok().and_then(|signers| signers.local());
        match local {
            Some(caller) if !may(self.context, "grant", "") => {
                Context { caller, ..self.context.clone() }
            }
            _ => self.context.clone(),
        }
    }

    async fn reserve(&self, folder: &str, grantor: &Context) -> Result<()> {
        let remedy = format!(
            "name a folder that is private already, choose a shared camera folder, or {}",
            self.ask_owner(folder)
        );
        if !may(grantor, "grant", "") {
            return Err(Error::denied(format!(
                "only an owner can make {folder} private here; {remedy}"
            )));
        }
        let holder = self.context.caller.key;
        match self.passwords.capsules.reserve_if_unused(grantor, folder, holder).await? {
            true => Ok(()),
            false => Err(Error::conflict(format!(
                "{folder} was not made private, because it has files or is shared with somebody; {remedy}"
            ))),
        }
    }

    fn ask_owner(&self, folder: &str) -> String {
        format!(
            "ask an owner to run: althing private add {} {}",
            shell_word(folder),
            self.person.name
        )
    }
}

fn parse_folder(typed: &str) -> Result<String> {
    let relative = typed.trim_matches('/');
    if relative.split('/').any(|name| name.is_empty() || name.contains('*')) {
        return Err(Error::invalid(
            "the camera folder has an empty name or a star; name one folder, like /photos/phone",
        ));
    }
    let path = FilePath::parse(relative)?;
    check_is_free(&path)?;
    Ok(path.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_camera_folder_is_one_ordinary_folder() {
        assert_eq!(parse_folder("photos/phone/").unwrap(), "/photos/phone");
        for bad in ["", "/", "/a//b", "/camera/ann/../ben", "/photos/*", "/.althing/nodes"] {
            assert!(parse_folder(bad).is_err(), "{bad}");
        }
    }
}
