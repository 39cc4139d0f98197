//! The devices with which screens call their contracts: one for each person and application.
//!
//! Such a device is limited to that contract, so the log itself keeps an application from acting as its visitor
//! anywhere else. Its key is derived from the newest realm key. Every member can thus sign with it, and no browser
//! ever has it.

use crate::Apps;
use althing_extensions::App;
use althing_operations::Context;
use althing_protocol::{Error, PublicKey, Result, SecretKey, people, v1};
use althing_realm::Freshness;
use std::sync::Arc;

fn name_of(app: &str) -> String {
    format!("app {app}")
}

/// The application that `device` is for, if it is for one.
fn app_of(device: &v1::Device) -> Option<&str> {
    let [limit] = device.limits.as_slice() else { return None };
    (device.name == name_of(&limit.program) && limit.method == "*").then_some(&limit.program)
}

impl Apps {
    async fn device_key(&self, person: &PublicKey, app: &App) -> Result<SecretKey> {
        let keyring = Arc::clone(&self.keyring);
        let signer = format!("visitor {person} of {} {}", app.name, app.installation);
        let keys =
            self.node.read(Freshness::Local, move |view| keyring.signing_keys(view, &signer));
        keys.await?.into_iter().next().ok_or_else(|| Error::internal("the realm has no keys"))
    }

    /// The device of `person` for `app`, if they have opened it since the last rotation.
    pub(crate) async fn device(&self, person: &PublicKey, app: &App) -> Result<Option<SecretKey>> {
        let key = self.device_key(person, app).await?;
        let (grants, now_us) = self.node.realm.grants()?;
        Ok(grants.device(&key.public()).is_some_and(|it| it.is_live(now_us)).then_some(key))
    }

    /// Gives the caller a device for `app`, unless they have one.
    pub(crate) async fn provide_device(&self, context: &Context, app: &App) -> Result<()> {
        let person = context.caller.key;
        if self.device(&person, app).await?.is_some() {
            return Ok(());
        }
        self.end_devices(context, Some(person)).await?;
        let key = self.device_key(&person, app).await?;
        let limit =
            v1::Grant { program: app.name.clone(), method: "*".into(), ..v1::Grant::default() };
        let device = v1::DeviceAdd::new(&key, &person, &name_of(&app.name));
        let add = people::add_device(&v1::DeviceAdd { limits: vec![limit], ..device });
        let added = context.submit_each(vec![add]).await;
        // Another tab may have added it first.
        self.node.realm.view(Freshness::Linearizable).await?;
        if self.device(&person, app).await?.is_some() { Ok(()) } else { added }
    }

    /// Signs out everybody's devices whose keys an earlier realm key gives. This is a step of a rotation.
    ///
    /// # Errors
    /// `denied` if there are any, and the caller may not grant.
    pub async fn end_old_devices(&self, context: &Context) -> Result<()> {
        self.end_devices(context, None).await
    }

    /// Signs out the devices that no installed application uses any more, of one person or of all.
    async fn end_devices(&self, context: &Context, only: Option<PublicKey>) -> Result<()> {
        let apps = self.all(Freshness::Linearizable).await?;
        let (grants, _) = self.node.realm.grants()?;
        let mut unused = Vec::new();
        for (key, device) in grants.devices() {
            let person = grants.person_of(key);
            let is_meant = !device.is_signed_out && only.is_none_or(|only| only == person);
            let Some(name) = app_of(device).filter(|_| is_meant) else { continue };
            match apps.iter().find(|app| app.name == name) {
                Some(app) if self.device_key(&person, app).await?.public() == *key => {}
                _ => unused.push(people::sign_out(key)),
            }
        }
        context.submit_each(unused).await
    }
}
