//! Chooses a phone's camera folder, and makes it private.
//!
//! Only grants make a folder private, and an ordinary member may not give any. So this machine's caller `local` gives
//! them for her, but only for `/camera/PERSON`, only while that is unused, and only with rights that she has there.

use super::Passwords;
use super::people::{Person, may};
use crate::api::PasswordCreateInput;
use althing_capsules::{
    Capsules, FilePath, FolderPath, need,
    path::{check_is_free, composed},
};
use althing_operations::{Context, Freshness, text::shell_word};
use althing_protocol::{Error, Result, SYS, grant::NOBODY, is_prefix, sys, v1::Grant};
use althing_realm::{GrantTable, View, access::is_private, kv};
use std::collections::{BTreeMap, BTreeSet};

const METHODS: [&str; 4] = ["get", "list", "put", "delete"];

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
        let (grants, now_us) = capsules.realm().grants()?;
        if is_prefix(personal.as_bytes(), folder.as_bytes()) {
            // A private `/camera` is not enough, because it may have other holders.
            let read = need("get", &folder);
            let is_own =
                |grant: &Grant| grant.covers(&read) && grant.prefix.len() >= personal.len();
            let is_closed = grants.exclusive_grants(now_us).any(is_own);
            if !is_closed {
                self.check_rights(&personal)?;
                self.reserve(&personal, &self.grantor(), &grants).await?;
            }
        } else if !is_private(&grants, folder.as_bytes(), now_us) {
            self.reserve(&folder, self.context, &grants).await?;
        }
        Ok(folder)
    }

    /// A new phone usually has the old one's photos. Only the old folder knows which of them were hidden or deleted.
    fn earlier_folder(&self, input: &PasswordCreateInput) -> Result<Option<&str>> {
        let (grants, now_us) = self.passwords.capsules.realm().grants()?;
        let fits = |folder: &&str| {
            is_private(&grants, folder.as_bytes(), now_us) != input.shared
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
        if METHODS.iter().all(|method| may(self.context, method, folder)) {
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

    async fn reserve(&self, folder: &str, grantor: &Context, grants: &GrantTable) -> Result<()> {
        let remedy = format!(
            "name a folder that is private already, choose a shared camera folder, or {}",
            self.ask_owner(folder)
        );
        if !may(grantor, "grant", "") {
            return Err(Error::denied(format!(
                "only an owner can make {folder} private here; {remedy}"
            )));
        }
        let key = self.context.caller.key;
        let holder = Grant {
            subject: format!("key:{key}"),
            program: SYS.into(),
            method: METHODS.join("|"),
            prefix: folder.into(),
            exclusive: false,
            // A token lives as long as its last grant, so this one must not outlast the others.
            expires_us: grants.ends_us(&key).unwrap_or(0),
        };
        let is_unused = {
            let folder = folder.to_owned();
            let subject = holder.subject.clone();
            self.passwords.capsules.inspect(Freshness::Linearizable, move |capsules, view| {
                Ok(is_empty(view, &folder)?
                    && !is_granted_to_others(capsules, view, &folder, &subject)?)
            })
        };
        if !is_unused.await? {
            return Err(Error::conflict(format!(
                "{folder} was not made private, because it has files or is shared with somebody; {remedy}"
            )));
        }
        let reservation =
            Grant { subject: NOBODY.into(), exclusive: true, expires_us: 0, ..holder.clone() };
        // The holder goes first, so that an interrupted setup can be repeated.
        let mut steps = Vec::new();
        if grants.own_grants(&key).all(|(_, grant)| *grant != holder) {
            steps.push(sys::grant(&holder));
        }
        steps.push(sys::grant(&reservation));
        grantor.submit_each(steps).await?;
        grantor.authority.reach(Freshness::Linearizable).await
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

/// Counts plain keys too, and those that the caller cannot see. The folder's own marker does not count.
fn is_empty(view: &View, folder: &str) -> Result<bool> {
    let marker = format!("{folder}/");
    let first = kv::first(view, &marker, format!("{marker}\0").as_bytes())?;
    Ok(first.is_none() && kv::get(view, folder)?.is_none())
}

/// Grants at or below a private folder still apply.
fn is_granted_to_others(
    capsules: &Capsules,
    view: &View,
    folder: &str,
    holder: &str,
) -> Result<bool> {
    let (with_links, now_us) = capsules.realm().grants_with_links()?;
    let is_foreign = |grant: &Grant| {
        is_prefix(folder.as_bytes(), &grant.prefix)
            && grant.is_live(now_us)
            && ![holder, NOBODY].contains(&grant.subject.as_str())
    };
    let stored = capsules.realm().grant_list(view)?;
    let links = capsules.link_keys(view)?;
    Ok(stored.iter().any(|(_, grant)| is_foreign(grant))
        || links.iter().any(|key| with_links.own_grants(key).any(|(_, grant)| is_foreign(grant))))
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
