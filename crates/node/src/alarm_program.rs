//! Prevents a program that happens to be called `alarm` from replacing the one that runs the house's alarms.

use althing_alarms::{DESCRIPTION, PROGRAM};
use althing_protocol::{Error, PublicKey, RequiredGrant, Result, SYS, decode, v1};
use althing_realm::{Freshness, Realm, blocking_with};
use std::sync::Arc;

pub(crate) const METHOD: &str = "stage";

/// # Errors
/// `conflict` if `instructions` stage another program over the house's, unless that is disabled.
pub(crate) async fn check(
    realm: &Arc<Realm>,
    author: &PublicKey,
    instructions: &[v1::Instruction],
) -> Result<()> {
    let calls = instructions.iter().filter(|it| it.program_id == SYS && it.method == METHOD);
    let stages_another = calls
        .filter_map(|it| decode::<v1::Stage>(METHOD, &it.args).ok())
        .any(|stage| stage.program == PROGRAM && !is_shipped(stage.manifest.as_ref()));
    if !stages_another || realm.observes() {
        return Ok(());
    }
    let view = realm.view(Freshness::Linearizable).await?;
    realm.allow(author, &RequiredGrant::new(SYS, METHOD).at(PROGRAM))?;
    let program = blocking_with(realm, move |realm| realm.program(&view, PROGRAM)).await?;
    let running = program.filter(|it| it.disabled.is_none()).and_then(|it| it.active);
    if !running.is_some_and(|image| is_shipped(image.manifest.as_ref())) {
        return Ok(());
    }
    Err(Error::conflict(format!(
        "program {PROGRAM}: runs the house's alarms, which would stop firing; give your program another \
         name in its manifest, or, to replace it on purpose, first run `althing disable {PROGRAM}`"
    )))
}

fn is_shipped(manifest: Option<&v1::Manifest>) -> bool {
    manifest.is_some_and(|manifest| manifest.description == DESCRIPTION)
}
