//! The methods `sys/leases.*`: one key holds a name until an expiry time on the log's clock.
//!
//! Every call checks the expiry time, so a lease ends on time. A tick only cleans up the rows.

mod keys;

use crate::{
    Call, Due, Fault, Halt, Handling, Native, Tick,
    family::{Deadlines, Editor, check_name, check_note, event_bytes, rows},
    sys::txn,
};
use althing_protocol::{
    Cause, Error, PublicKey, RequiredGrant, Result, decode, leases, limits, v1,
};
use althing_state::{Range, View};
use prost::Message;
use serde_json::json;
use std::ops::Bound;

/// name -> `NamedLease`.
const LEASE: &str = "leases.lease";
const META: &str = "leases.meta";
/// The row of [`META`] with the number of leases.
const COUNT: &[u8] = b"count";
const DEADLINES: Deadlines = Deadlines { space: "leases.alarm", meta: META };

/// The lease on `name`. It may have expired.
pub fn get(view: &View, name: &str) -> Result<Option<v1::NamedLease>, Halt> {
    rows::get(view, LEASE, name.as_bytes())
}

/// The leases whose names start with `prefix` and sort after `after`. Some may have expired.
pub fn list(
    view: &View,
    prefix: &str,
    after: &str,
    limit: usize,
) -> Result<Vec<v1::NamedLease>, Halt> {
    let range =
        Range { start: Bound::Excluded(after.as_bytes()), ..Range::of_prefix(prefix.as_bytes()) };
    Ok(rows::list(view, LEASE, range, limit)?.into_iter().map(|(_, lease)| lease).collect())
}

enum Args {
    Acquire(v1::LeaseAcquire),
    Renew(v1::LeaseHeld),
    Release(v1::LeaseHeld),
    Txn(v1::LeaseTxn),
}

impl Args {
    fn decode(method: &str, args: &[u8]) -> Result<Self> {
        let what = "args of sys";
        Ok(match method {
            "leases.acquire" => Self::Acquire(decode(what, args)?),
            "leases.renew" => Self::Renew(decode(what, args)?),
            "leases.release" => Self::Release(decode(what, args)?),
            "leases.txn" => Self::Txn(decode(what, args)?),
            _ => {
                return Err(Error::not_found(format!(
                    "method {method} of sys: does not exist; leases have acquire, renew, release, txn"
                )).because(Cause::UnknownMethod));
            }
        })
    }
}

pub(crate) struct Leases;

impl Native for Leases {
    fn id(&self) -> &'static str {
        "leases"
    }

    fn since(&self) -> u32 {
        2
    }

    fn needs(&self, _: u32, method: &str, args: &[u8]) -> Result<Vec<RequiredGrant>> {
        let (name, mut needs) = match Args::decode(method, args)? {
            Args::Acquire(args) => {
                leases::check_ttl(args.ttl_us)?;
                check_note("note of the lease", &args.note)?;
                (args.name, Vec::new())
            }
            Args::Renew(args) | Args::Release(args) => (args.name, Vec::new()),
            Args::Txn(args) => {
                let txn = args.txn.unwrap_or_default();
                (args.name, if args.bind { keys::needs(&txn)? } else { txn::needs(&txn)? })
            }
        };
        check_name("name of the lease", &name)?;
        needs.insert(0, leases::need(&name));
        Ok(needs)
    }

    fn apply(&self, call: &mut Call<'_>, method: &str, args: &[u8]) -> Result<Vec<u8>, Fault> {
        let author = &call.context.author;
        let editor = &mut call.editor();
        Ok(match Args::decode(method, args)? {
            Args::Acquire(args) => acquire(editor, author, args)?.encode_to_vec(),
            Args::Renew(args) => {
                let named = held(editor, author, &args.name, Some(args.fence))?;
                renew(editor, named)?.encode_to_vec()
            }
            Args::Release(args) => {
                end(editor, &held(editor, author, &args.name, Some(args.fence))?)?;
                Vec::new()
            }
            Args::Txn(args) => {
                let named = held(editor, author, &args.name, args.fence)?;
                let txn = args.txn.unwrap_or_default();
                let result =
                    if args.bind { keys::bind(call, named, txn) } else { txn::run(call, txn) };
                result?.encode_to_vec()
            }
        })
    }

    /// Allows renewal and release when disk space is low, since freeing space may depend on work that holds a lease.
    fn handling(&self, method: &str) -> Handling {
        let frees_space = matches!(method, "leases.renew" | "leases.release");
        Handling { frees_space, ..Handling::default() }
    }

    fn due(&self, view: &View, now_us: u64) -> Result<Due, Halt> {
        DEADLINES.due(view, now_us)
    }

    fn tick(&self, tick: &mut Tick<'_>) -> Result<(), Fault> {
        tick.repeat(|editor| {
            let Some(name) = DEADLINES.first_due(editor)? else { return Ok(false) };
            let named: v1::NamedLease =
                editor.get(LEASE, &name)?.ok_or_else(|| rows::missing("the lease of an alarm"))?;
            let bytes = event_bytes(name.len()) + keys::events_bytes(&named);
            if !editor.can_emit(1 + named.keys.len(), bytes) {
                return Ok(false);
            }
            end(editor, &named).map(|()| true)
        })
    }
}

fn terms(named: &v1::NamedLease) -> Result<&v1::Lease, Halt> {
    named.lease.as_ref().ok_or_else(|| rows::missing("the holder of a lease"))
}

fn acquire(
    editor: &mut Editor<'_>,
    author: &PublicKey,
    args: v1::LeaseAcquire,
) -> Result<v1::NamedLease, Fault> {
    let v1::LeaseAcquire { name, ttl_us, note } = args;
    if let Some(former) = editor.get(LEASE, name.as_bytes())? {
        let v1::Lease { ends_us, fence, .. } = *terms(&former)?;
        if ends_us > editor.now_us {
            return Err(Error::conflict(format!(
                "lease {name}: is held since entry {fence}; wait until the lease ends"
            ))
            .because(Cause::LeaseConflict)
            .into());
        }
        end(editor, &former)?;
    }
    if editor.update(META, COUNT, |count: &mut u64| *count += 1)? > limits::LEASES_MAX {
        return Err(Error::exhausted(format!(
            "lease {name}: the realm has its limit of {} leases; release some",
            limits::LEASES_MAX
        ))
        .into());
    }
    let lease = v1::Lease::new(author, editor.index, editor.now_us, ttl_us);
    let named = v1::NamedLease { name, lease: Some(lease), note, keys: Vec::new() };
    save(editor, &named)?;
    announce(editor, "leases.acquired", &named)?;
    Ok(named)
}

fn held(
    editor: &Editor<'_>,
    author: &PublicKey,
    name: &str,
    fence: Option<u64>,
) -> Result<v1::NamedLease, Fault> {
    let refusal = |why: &str| {
        Error::conflict(format!("lease {name}: {why}; take the lease with `althing lock`"))
            .because(Cause::LeaseConflict)
    };
    let named = editor.get(LEASE, name.as_bytes())?.ok_or_else(|| refusal("nobody holds it"))?;
    let lease = terms(&named)?;
    match lease.objection(author, fence.unwrap_or(lease.fence), editor.now_us) {
        Some(why) => Err(refusal(&why).into()),
        None => Ok(named),
    }
}

fn renew(editor: &mut Editor<'_>, mut named: v1::NamedLease) -> Result<v1::NamedLease, Fault> {
    DEADLINES.clear(editor, terms(&named)?.ends_us, named.name.as_bytes())?;
    named.lease.get_or_insert_default().renew(editor.now_us);
    save(editor, &named)?;
    Ok(v1::NamedLease { keys: Vec::new(), ..named })
}

fn save(editor: &mut Editor<'_>, named: &v1::NamedLease) -> Result<(), Fault> {
    DEADLINES.set(editor, terms(named)?.ends_us, named.name.as_bytes())?;
    editor.put(LEASE, named.name.as_bytes(), named)
}

fn end(editor: &mut Editor<'_>, named: &v1::NamedLease) -> Result<(), Fault> {
    keys::delete(editor, named)?;
    DEADLINES.clear(editor, terms(named)?.ends_us, named.name.as_bytes())?;
    editor.delete(LEASE, named.name.as_bytes())?;
    editor.update(META, COUNT, |count: &mut u64| *count -= 1)?;
    announce(editor, "leases.ended", named)
}

fn announce(editor: &mut Editor<'_>, topic: &str, named: &v1::NamedLease) -> Result<(), Fault> {
    let data = json!({ "fence": terms(named)?.fence, "name": named.name });
    editor.emit(topic, data.to_string().as_bytes())
}
