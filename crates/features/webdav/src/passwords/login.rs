//! What a request may do with the key that its password has unlocked.

use super::{credentials::PasswordId, refused, store};
use crate::ROOT;
use althing_capsules::{FolderPath, path::RESERVED};
use althing_operations::{Authority, Caller, Context, Freshness, presets::ON_KEYS};
use althing_protocol::{Error, RequiredGrant, Result, SYS, is_prefix, v1};
use althing_realm::{Realm, blocking};
use futures::future::BoxFuture;
use std::sync::Arc;

/// A request's accepted password.
#[derive(Clone)]
pub struct Login {
    /// The person to act as.
    pub caller: Caller,
    /// The device's name, which is unique for that person.
    pub device: String,
    /// For a phone, the only folder that it may reach.
    pub camera: Option<FolderPath>,
    pub(super) id: PasswordId,
    pub(super) realm: Arc<Realm>,
}

impl Login {
    /// Narrows the person's `context` to the files that this password reaches.
    pub fn confine(&self, context: Context) -> Context {
        let confined = Confined { login: self.clone(), person: Arc::clone(&context.authority) };
        Context { authority: Arc::new(confined), ..context }
    }
}

struct Confined {
    login: Login,
    person: Arc<dyn Authority>,
}

impl Authority for Confined {
    fn allow(&self, caller: &Caller, need: &RequiredGrant) -> Result<()> {
        check_reach(self.login.camera.as_ref(), need)?;
        self.person.allow(caller, need)
    }

    fn reach(&self, read: Freshness) -> BoxFuture<'_, Result<()>> {
        self.person.reach(read)
    }

    fn submit<'a>(
        &'a self,
        caller: &'a Caller,
        instructions: Vec<v1::Instruction>,
    ) -> BoxFuture<'a, Result<Vec<v1::Outcome>>> {
        Box::pin(async move {
            // An upload can outlast its password.
            let view = self.login.realm.view(Freshness::Local).await?;
            let id = self.login.id;
            if !blocking(move || store::exists(&view, id)).await? {
                return Err(refused());
            }
            self.person.submit(caller, instructions).await
        })
    }
}

fn check_reach(camera: Option<&FolderPath>, need: &RequiredGrant) -> Result<()> {
    let is_within = |folder: &str| is_prefix(folder.trim_end_matches('/').as_bytes(), &need.path);
    if need.program != SYS || !ON_KEYS.contains(&need.method.as_str()) || is_within(RESERVED) {
        return Err(Error::denied(format!(
            "{need}: a device password reaches only files; use a token"
        )));
    }
    match camera {
        Some(folder) if !is_within(folder) => Err(Error::denied(format!(
            "this phone's password reaches only {folder}; correct the address in the app, so that it ends in \
             {ROOT}{folder}"
        ))),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_capsules::need;

    #[test]
    fn a_password_reaches_only_files() {
        assert!(check_reach(None, &need("put", "/photos/a.jpg")).is_ok());
        assert!(check_reach(None, &need("get", "/.althing/nodes/keys")).is_err());
        assert!(check_reach(None, &need("grant", "")).is_err());
        assert!(check_reach(None, &RequiredGrant::new("counter", "get")).is_err());
    }

    #[test]
    fn a_phone_reaches_only_its_folder() {
        let folder = FolderPath::new("/camera/ann");
        let reaches = |path| check_reach(Some(&folder), &need("list", path)).is_ok();
        assert!(reaches("/camera/ann") && reaches("/camera/ann/") && reaches("/camera/ann/a.jpg"));
        assert!(!reaches("/camera/") && !reaches("/camera/anna") && !reaches(""));
    }
}
