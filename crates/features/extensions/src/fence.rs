//! Hard restrictions on extensions, which no grant overrides.
//!
//! These are allowlists, so a method added to `sys` later is denied by default.

use crate::http::keyvalue::layout;
use althing_capsules::path::{RESERVED, SCRATCH};
use althing_outbound::http::place;
use althing_protocol::{
    ACTOR, Error, RequiredGrant, Result, SYS, capsules, decode,
    grant::{APP, VISIT},
    is_prefix, jobs, v1,
};
use v1::op::Op;

/// The program name in grants for node-local operations.
pub(crate) const NODE: &str = "node";
pub(crate) const ARGS: &str = "args of sys";
/// The `node` grant method for demanding a device's state. The grant's path is `DEVICE/NAME`.
pub const SWITCH_DEMAND: &str = "switch_demand";
pub(crate) const MQTT_PUBLISH: &str = "mqtt.publish";
pub(crate) const ALARM: &str = "alarm";
/// Below this path, `sys/alarm` allows notices to a credential. Anywhere else, it allows changing alarms.
pub(crate) const NOTICES: &str = "notice/";
/// The records of webhooks. Each operation on them needs a grant at this path.
const HOOKS: &str = "/.althing/hooks";

/// Rejects any access that would change the realm's rules.
pub(crate) fn check(need: &RequiredGrant) -> Result<()> {
    let is_open = match (need.program.as_str(), need.method.as_str()) {
        (SYS, _) if is_prefix(HOOKS.as_bytes(), &need.path) => false,
        (SYS, _) if is_prefix(layout::ROOT.as_bytes(), &need.path) => false,
        (SYS, "get" | "get_raw" | "list" | "events") => true,
        (SYS, "status" | "programs" | "members" | "grants" | "log_read" | "sessions") => true,
        (SYS, "put" | "put_raw" | "delete") => !is_prefix(RESERVED.as_bytes(), &need.path),
        (SYS, jobs::REQUEST) => !is_prefix(RESERVED.as_bytes(), &need.path),
        (SYS, jobs::READ | jobs::CANCEL | jobs::RETRY) => true,
        (SYS, "seal") => need.path == SCRATCH.as_bytes(),
        (SYS, ALARM) => need.path.starts_with(NOTICES.as_bytes()),
        (SYS, MQTT_PUBLISH) => !need.path.is_empty(),
        (NODE, SWITCH_DEMAND) => true,
        (NODE, "ocr" | "operation_list") => true,
        (NODE, "credential_use" | "credential_get" | "credential_store") => true,
        (NODE, "mail_fetch" | "mail_parse" | "ai_labels" | "ai_embed" | "ai_prompt") => true,
        (NODE, "events_publish" | "events_subscribe") => true,
        (NODE, method) if method.starts_with(place::METHODS) => true,
        (SYS | NODE | "*", _) => false,
        // A visit names its app. Without a path, this is a call to a contract named `app`.
        (APP, VISIT) => need.path.is_empty(),
        _ => true,
    };
    is_open.then_some(()).ok_or_else(|| closed(need))
}

/// Rejects what only an extension without `[http]` may do. An app could show it to its visitors.
pub(crate) fn check_app(need: &RequiredGrant) -> Result<()> {
    if need.program == SYS && need.method == "log_read" {
        return Err(Error::denied(format!(
            "{need}: no grant lets an app read the log, which has the settings of other apps; read the keys that it needs instead"
        )));
    }
    Ok(())
}

fn closed(need: &RequiredGrant) -> Error {
    Error::denied(format!(
        "{need}: no grant can allow an extension to do this; a person must do it"
    ))
}

/// Allows only plain job type names. A path could point to a package that the extension wrote, and an empty name would
/// grant all types.
pub(crate) fn check_job_type(name: &str) -> Result<()> {
    if !name.is_empty() && !name.contains(['/', '*']) {
        return Ok(());
    }
    Err(Error::denied(format!(
        "job type {name:?}: an extension may use only the names that `althing job types` shows"
    )))
}

/// Returns the grants that an instruction requires. Each instruction is checked, since the operation's name does not
/// constrain it.
pub(crate) fn needs(instruction: &v1::Instruction) -> Result<Vec<RequiredGrant>> {
    let v1::Instruction { program_id, method, args, .. } = instruction;
    let at = |method: &str, key: Vec<u8>| RequiredGrant::new(SYS, method).at(key);
    let of_op = |op: v1::Op| {
        op.op.map(|op| match op {
            Op::Put(put) => at("put", put.key),
            Op::Delete(delete) => at("delete", delete.key),
            Op::Get(get) => at("get", get.key),
        })
    };
    Ok(match (program_id.as_str(), method.as_str()) {
        (SYS, "put") => vec![at("put", decode::<v1::Put>(ARGS, args)?.key)],
        (SYS, "delete") => vec![at("delete", decode::<v1::Delete>(ARGS, args)?.key)],
        (SYS, "compare_and_swap") => {
            let key = decode::<v1::CompareAndSwap>(ARGS, args)?.key;
            vec![at("put", key.clone()), at("get", key)]
        }
        (SYS, "txn" | capsules::WRITE) => {
            let v1::Txn { conditions, success, failure } = decode(ARGS, args)?;
            let conditions = conditions.into_iter().map(|condition| at("get", condition.key));
            success.into_iter().chain(failure).filter_map(of_op).chain(conditions).collect()
        }
        (SYS, capsules::CALL) => {
            // The state machine only accepts contract calls as inner instructions.
            let inner = decode::<v1::CapsulesCall>(ARGS, args)?.instruction.unwrap_or_default();
            vec![RequiredGrant::new(inner.program_id, inner.method)]
        }
        (SYS, jobs::REQUEST) => {
            let spec = decode::<v1::JobRequest>(ARGS, args)?.spec.unwrap_or_default();
            check_job_type(&spec.job_type)?;
            spec.needs()
        }
        (SYS, jobs::CANCEL | jobs::RETRY) => vec![RequiredGrant::new(SYS, method)],
        (SYS, _) => return Err(closed(&RequiredGrant::new(SYS, method))),
        // Actors cannot call `sys`, and intake checks their path grants.
        (ACTOR, _) => Vec::new(),
        _ => vec![RequiredGrant::new(program_id, method)],
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn passes(instruction: &v1::Instruction) -> bool {
        needs(instruction).is_ok_and(|needs| needs.iter().all(|need| check(need).is_ok()))
    }

    #[test]
    fn notices_and_messages_need_a_named_receiver() {
        let is_open = |method, path: &str| check(&RequiredGrant::new(SYS, method).at(path)).is_ok();
        assert!(is_open(ALARM, "notice/phone") && is_open(MQTT_PUBLISH, "display"));
        assert!(!is_open(ALARM, "") && !is_open(ALARM, "notice") && !is_open(ALARM, "freezer"));
        assert!(!is_open(MQTT_PUBLISH, ""));
    }

    #[test]
    fn no_extension_visits_an_app_or_lists_its_webhooks() {
        assert!(check(&RequiredGrant::new(SYS, "list").at("/.althing/hooks/")).is_err());
        assert!(check(&crate::visit_grant("shop")).is_err());
        assert!(check(&crate::visit_grant("")).is_err());
    }

    #[test]
    fn a_contract_named_app_keeps_its_method_visit() {
        assert!(passes(&v1::Instruction::new(APP, VISIT, Vec::new())));
    }

    #[test]
    fn capsule_methods_allow_no_more_than_their_inner_instructions() {
        let call = |program, method| {
            capsules::call(v1::Instruction::new(program, method, Vec::new()), Vec::new())
        };
        let delete = |key: &str| {
            let op = v1::Op { op: Some(Op::Delete(v1::Delete { key: key.into() })) };
            capsules::write(&v1::Txn { success: vec![op], ..v1::Txn::default() })
        };
        assert!(passes(&call("wc", "count")) && passes(&delete("/zfs/photos/a.jpg")));
        assert!(!passes(&call(SYS, "grant")) && !passes(&delete("/.althing/mounts/zfs")));
        assert!(check(&RequiredGrant::new(SYS, althing_capsules::GET_KEYS).at("/")).is_err());
    }
}
