//! Moves what runs with the rights of one key to another.

use crate::rights;
use althing_context::{Features, NodeContext, access::RESERVED};
use althing_operations::{Context, Freshness};
use althing_protocol::{Kind, PublicKey, Result, is_prefix, jobs, sys, v1};
use std::sync::Arc;

/// One thing to move: its name for people, and the steps that move it.
struct Bequest {
    what: String,
    steps: Vec<v1::Instruction>,
}

/// Names the private folders, programs, schedules, rules and links of `key`.
pub(crate) async fn list(
    node: &NodeContext,
    features: &Features,
    key: PublicKey,
) -> Result<Vec<String>> {
    // The names do not depend on the heir.
    let bequests = bequests(node, key, node.key.public()).await?;
    let mut things = Vec::from_iter(bequests.into_iter().map(|it| it.what));
    for feature in features.iter() {
        things.extend(Arc::clone(feature).estate(key).await?);
    }
    Ok(things)
}

/// Gives the caller of `heir` all that [`list`] names. Returns what has become of each.
pub(crate) async fn hand_over(
    node: &NodeContext,
    features: &Features,
    from: PublicKey,
    heir: &Context,
) -> Result<Vec<String>> {
    let mut moved = Vec::new();
    for Bequest { what, steps } in bequests(node, from, heir.caller.key).await? {
        moved.push(heir.submit_each(steps).await.map_err(|error| error.at(&what)).map(|()| what));
    }
    for feature in features.iter() {
        moved.extend(Arc::clone(feature).hand_over(from, heir.clone()).await?);
    }
    let note = |moved: Result<String>| match moved {
        Ok(what) => Ok(format!("{what} is yours now")),
        Err(error) if error.kind == Kind::Unavailable => Err(error),
        // The key may be stolen, so its rights must end regardless.
        Err(error) => Ok(format!("not taken over, so it stops: {}", error.message)),
    };
    moved.into_iter().map(note).collect()
}

/// The things that the log itself keeps.
async fn bequests(node: &NodeContext, from: PublicKey, to: PublicKey) -> Result<Vec<Bequest>> {
    let realm = Arc::clone(&node.realm);
    // The folders come first, because the other things may need them.
    let of_state = node.read(Freshness::Linearizable, move |view| {
        let privacy = realm.privacy()?;
        let mut grants = realm.grant_list(view)?;
        grants.retain(|(_, it)| {
            !is_prefix(RESERVED.as_bytes(), &it.prefix) && privacy.is_private(&it.prefix)
        });
        let grants = Vec::from_iter(grants.into_iter().map(|(_, grant)| grant));
        let programs = realm.programs(view)?.into_iter().filter_map(|it| program(it, from, to));
        Ok(Vec::from_iter(folders(&grants, from, to).into_iter().chain(programs)))
    });
    let mut bequests = of_state.await?;
    bequests.extend(node.realm.job_schedules_of(from).await?.iter().map(|schedule| Bequest {
        what: format!("the schedule {}", schedule.name),
        steps: vec![jobs::schedule(schedule)],
    }));
    Ok(bequests)
}

/// `private` are all grants within private folders.
fn folders(private: &[v1::Grant], from: PublicKey, to: PublicKey) -> Vec<Bequest> {
    let mut own = Vec::from_iter(private.iter().filter(|it| it.subject == format!("key:{from}")));
    own.sort_by_key(|grant| &grant.prefix);
    let bequest = |grants: &[&v1::Grant]| {
        let copies =
            grants.iter().map(|&it| v1::Grant { subject: format!("key:{to}"), ..it.clone() });
        Bequest {
            what: format!("the private folder {}", String::from_utf8_lossy(&grants[0].prefix)),
            steps: copies
                .filter(|copy| !private.contains(copy))
                .map(|it| sys::grant(&it))
                .collect(),
        }
    };
    own.chunk_by(|one, next| one.prefix == next.prefix).map(bequest).collect()
}

fn program(info: v1::ProgramInfo, from: PublicKey, to: PublicKey) -> Option<Bequest> {
    let step = rights::hand_over(&info, [from, to], true)?;
    Some(Bequest { what: format!("the program {}", info.program), steps: vec![step] })
}
