//! Intake checks for `sys` methods.

use super::Args;
use crate::{Fault, Handling, Prerequisite, members, programs, semantics::SWITCH};
use althing_protocol::{Error, Hash, PublicKey, Result, decode, limits, v1};
use althing_state::View;

pub(super) fn handling(method: &str) -> Handling {
    let plain = Handling::default();
    match method {
        "stage" | "activate" | "rollback" | "enable" | "member_set" | "member_remove"
        | "member_leave" | SWITCH => Handling { is_prepared: true, ..plain },
        // Without a session, an author could not send the calls that free space.
        "session_open" | "session_close" | "remove" => Handling { frees_space: true, ..plain },
        "delete" => Handling { frees_space: true, has_one_key: true, ..plain },
        "put" | "compare_and_swap" => Handling { has_one_key: true, ..plain },
        _ => plain,
    }
}

pub(super) fn footprint(args: Args) -> Option<Vec<Vec<u8>>> {
    let written = |op: v1::Op| match op.op? {
        v1::op::Op::Put(put) => Some(put.key),
        v1::op::Op::Delete(delete) => Some(delete.key),
        v1::op::Op::Get(_) => None,
    };
    Some(match args {
        Args::Put(args) => vec![args.key],
        Args::Delete(args) => vec![args.key],
        Args::CompareAndSwap(args) => vec![args.key],
        Args::Txn(txn) => txn.success.into_iter().chain(txn.failure).filter_map(written).collect(),
        _ => return None,
    })
}

/// Apply accepts session labels of any length, and existing logs may have long ones. So only the intake rejects them.
pub(super) fn check(method: &str, args: &[u8]) -> Result<()> {
    const BYTES_MAX: usize = limits::SESSION_LABEL_BYTES_MAX;
    if method != "session_open" {
        return Ok(());
    }
    let open: v1::SessionOpen = decode("args of sys/session_open", args)?;
    match open.label.len() {
        0..=BYTES_MAX => Ok(()),
        bytes => Err(Error::invalid(format!(
            "label of the session: {bytes} bytes, the limit is {BYTES_MAX}; use a shorter one"
        ))),
    }
}

/// Returns a call's prerequisites. There are none if the program, version or member is missing, since apply then
/// rejects the call with the reason.
pub(super) fn prerequisites(
    view: &View,
    author: &PublicKey,
    args: Args,
) -> Result<Vec<Prerequisite>, Fault> {
    use Prerequisite::{ImageHere, ImageOnQuorum, MembersRun, QuorumWithout};
    let hash = |image: &[u8]| Hash::try_from(image);
    Ok(match args {
        Args::Stage(args) => vec![ImageHere(hash(&args.image)?)],
        Args::Activate(args) => vec![ImageOnQuorum(hash(&args.image)?)],
        Args::Rollback(args) => {
            let info = programs::find(view, &args.program)?.unwrap_or_default();
            match programs::rollback_target(&info, &args) {
                Some(kept) => {
                    vec![ImageHere(hash(&kept.image)?), ImageOnQuorum(hash(&kept.image)?)]
                }
                None => Vec::new(),
            }
        }
        Args::Enable(args) => {
            match programs::find(view, &args.program)?.and_then(|info| info.active) {
                Some(active) => vec![ImageHere(hash(&active.image)?)],
                None => Vec::new(),
            }
        }
        Args::MemberSet(args)
            if matches!(args.role(), v1::MemberRole::Learner | v1::MemberRole::Standby) =>
        {
            vec![QuorumWithout(args.id)]
        }
        Args::MemberRemove(args) => vec![QuorumWithout(args.id)],
        Args::MemberLeave => {
            let own = members::list(view)?.into_iter().filter(|member| member.key == author.0);
            own.map(|member| QuorumWithout(member.id)).collect()
        }
        Args::Semantics(args) => vec![MembersRun(args)],
        _ => Vec::new(),
    })
}
