//! Compiles, activates and stops an application's contract. The owner who changes the application signs each step.

use crate::record::Version;
use althing_operations::{Context, Freshness};
use althing_protocol::{
    Error, Hash, Result,
    grant::visitors_of,
    limits::METHOD_BYTES_MAX,
    sys,
    v1::{self, ProgramInfo},
};
use althing_realm::{ImageState, Realm, blocking_with};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc, time::Duration};
use tokio::time::{sleep, timeout};

const POLL_INTERVAL: Duration = Duration::from_millis(100);
const COMPILING_MAX: Duration = Duration::from_mins(30);
/// A grant for one of these names also shows all that a program has logged or emitted.
const RESERVED_METHODS: [&str; 2] = ["events", "logs"];

/// The contract of a stored version.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct ContractPart {
    /// BLAKE3 of its component.
    pub(crate) image: String,
    /// Its calls and queries.
    pub(crate) methods: BTreeSet<String>,
}

#[derive(Deserialize)]
struct Description {
    calls: Vec<Method>,
    queries: Vec<Method>,
}

#[derive(Deserialize)]
struct Method {
    name: String,
}

impl ContractPart {
    /// Blocks.
    pub(crate) fn of(image: &[u8]) -> Result<Self> {
        let description =
            althing_sandbox::description(image).and_then(|json| serde_json::from_str(json).ok());
        let Description { calls, queries } = description.ok_or_else(|| {
            Error::invalid(
                "package: has no contract that lists its methods; build it with `althing build`",
            )
        })?;
        let methods =
            BTreeSet::from_iter(calls.into_iter().chain(queries).map(|method| method.name));
        let is_plain =
            |name: &str| name.bytes().all(|it| it.is_ascii_alphanumeric() || b"_-.".contains(&it));
        let is_unfit =
            |name: &&String| RESERVED_METHODS.contains(&name.as_str()) || !is_plain(name);
        if let Some(name) = methods.iter().find(is_unfit) {
            return Err(Error::invalid(format!(
                "method {name:?} of the contract: a grant for this name would give visitors more than the method; \
                 rename it"
            )));
        }
        Ok(Self { image: Hash::of(image).to_string(), methods })
    }

    /// The grants with which the visitors of `app` call these methods.
    pub(crate) fn grants(&self, app: &str) -> Vec<v1::Grant> {
        let mut lists = Vec::<String>::new();
        for method in &self.methods {
            match lists.last_mut() {
                Some(list) if list.len() + 1 + method.len() <= METHOD_BYTES_MAX => {
                    *list += &format!("|{method}")
                }
                _ => lists.push(method.clone()),
            }
        }
        let grant = |method| v1::Grant {
            subject: visitors_of(app),
            program: app.into(),
            method,
            ..Default::default()
        };
        lists.into_iter().map(grant).collect()
    }
}

impl Version {
    /// Whether the active image of `program` is this version's contract.
    pub(crate) fn is_active_in(&self, program: &ProgramInfo) -> bool {
        program.active.as_ref().zip(self.contract.as_ref()).is_some_and(|(active, own)| {
            Hash::try_from(active.image.as_slice()).is_ok_and(|hash| hash.to_string() == own.image)
                && active.manifest.as_ref() == Some(&self.manifest.of_contract())
        })
    }
}

/// Stores `image`, and waits until enough members have compiled it.
pub(crate) async fn prepare(realm: &Realm, image: Vec<u8>) -> Result<Hash> {
    let hash = realm.put_image(image.into()).await?;
    let compiled = async {
        loop {
            let status = realm.prepare_image(hash).await?;
            if status.state == ImageState::Ready && status.members.is_empty() {
                return Ok(hash);
            }
            sleep(POLL_INTERVAL).await;
            // Preparing it again would hide a failure, and start anew.
            let status = realm.image_status(&hash);
            match status.reason {
                Some(reason) if status.state == ImageState::Refused => {
                    return Err(Error::invalid(reason));
                }
                Some(reason) => return Err(Error::unavailable(reason)),
                None => {}
            }
        }
    };
    let late = || {
        Error::unavailable("is still being compiled; see the members' logs, and deploy it again")
    };
    timeout(COMPILING_MAX, compiled)
        .await
        .unwrap_or_else(|_| Err(late()))
        .map_err(|error| error.at("contract"))
}

/// The program that an application's contract is, as its owner changes it.
pub(crate) struct Program<'a> {
    pub(crate) realm: &'a Arc<Realm>,
    pub(crate) context: &'a Context,
    pub(crate) name: &'a str,
}

impl Program<'_> {
    /// Makes `image` the active one, and waits for its migration. Returns whether it has replaced another.
    ///
    /// # Errors
    /// Unless the error is `unavailable`, the contract and its data are as they were.
    pub(crate) async fn activate(&self, version: &Version, image: Vec<u8>) -> Result<bool> {
        let before = self.settled().await?;
        if before.as_ref().is_some_and(|program| version.is_active_in(program)) {
            return Ok(false);
        }
        let (program, image) = (self.name.to_owned(), prepare(self.realm, image).await?.0.to_vec());
        let manifest = Some(version.manifest.of_contract());
        let stage =
            v1::Stage { program: program.clone(), image: image.clone(), manifest, signature: None };
        let steps = vec![sys::stage(&stage), sys::activate(&v1::Activate { program, image })];
        self.context.submit_each(steps).await?;
        let after = self.settled().await?.unwrap_or_default();
        if version.is_active_in(&after) {
            return Ok(before.is_some_and(|before| before.active.is_some()));
        }
        Err(match after.undone.and_then(|undone| undone.failure) {
            Some(failure) => Error::from(&failure),
            None => {
                Error::conflict(format!("program {}: was changed meanwhile; try again", self.name))
            }
        })
    }

    /// Goes back to the image before. The realm refuses that across a migration.
    pub(crate) async fn roll_back(&self) -> Result<()> {
        let rollback = v1::Rollback { program: self.name.into(), image: None };
        self.context.submit_each(vec![sys::rollback(&rollback)]).await
    }

    pub(crate) async fn set_disabled(&self, is_disabled: bool) -> Result<()> {
        let step = if is_disabled { sys::disable(self.name) } else { sys::enable(self.name) };
        let differs =
            self.find().await?.is_some_and(|program| program.disabled.is_some() != is_disabled);
        self.context.submit_each(Vec::from_iter(differs.then_some(step))).await
    }

    /// The program, once no upgrade is under way.
    async fn settled(&self) -> Result<Option<ProgramInfo>> {
        loop {
            match self.find().await {
                Ok(program) if program.as_ref().is_none_or(|it| it.upgrade.is_none()) => {
                    return Ok(program);
                }
                // The upgrade outlasts a change of leader, so this does too.
                Err(error) if self.realm.stopped().is_some() => return Err(error),
                _ => sleep(POLL_INTERVAL).await,
            }
        }
    }

    async fn find(&self) -> Result<Option<ProgramInfo>> {
        let (view, name) = (self.realm.view(Freshness::Linearizable).await?, self.name.to_owned());
        blocking_with(self.realm, move |realm| realm.program(&view, &name)).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::DESCRIPTION_SECTION;
    use serde_json::json;

    fn with_methods(names: &[String]) -> Result<ContractPart> {
        let calls = Vec::from_iter(names.iter().map(|name| json!({ "name": name })));
        let json = json!({"calls": calls, "queries": []}).to_string();
        let text = format!("(component (@custom {DESCRIPTION_SECTION:?} {json:?}))");
        ContractPart::of(&wat::parse_str(text).unwrap())
    }

    #[test]
    fn visitors_get_each_method_and_nothing_else() {
        let names = Vec::from_iter((10..50).map(|number| format!("method_{number}")));
        let grants = with_methods(&names).unwrap().grants("shop");
        assert!(grants.iter().all(|grant| grant.method.len() <= METHOD_BYTES_MAX));
        assert_eq!(Vec::from_iter(grants.iter().flat_map(|grant| grant.method.split('|'))), names);
        for name in ["events", "logs", "*", "a|logs", "later/settle"] {
            assert!(with_methods(&[name.into()]).is_err(), "{name}");
        }
    }
}
