//! The native program `sys`: keys and values, transactions, sessions, grants, programs, members.

mod grants;
mod kv;
mod lifecycle;
mod members;
mod programs;
mod proposal;
mod sessions;
pub(crate) mod txn;

use crate::{
    Fault, Handling, Images, Native, Prerequisite,
    native::Call,
    semantics::{self, SWITCH},
};
use althing_protocol::{
    Cause, Error, ProgramId, PublicKey, RealmId, RequiredGrant, Result, SEMANTICS_FIRST, SYS,
    decode, v1,
};
use althing_state::View;
use prost::Message;
use std::sync::Arc;

pub(crate) use grants::keep_a_grantor;
pub use kv::{Pair, decode_pair, encode_pair};

/// The `sys` program. All its state is stored in the scope.
pub(crate) struct Sys {
    realm: RealmId,
    images: Arc<dyn Images>,
    /// Method and family names, each with the first semantics version that lists it.
    methods: Vec<(u32, String)>,
}

impl Sys {
    /// `families` holds the first semantics version and the id of each family.
    pub(crate) fn new(
        realm: RealmId,
        images: Arc<dyn Images>,
        families: impl Iterator<Item = (u32, &'static str)>,
    ) -> Self {
        let own = METHODS.into_iter().map(|(since, names)| (since, names.to_owned()));
        let methods = own.chain(families.map(|(since, id)| (since, format!("{id}.*")))).collect();
        Self { realm, images, methods }
    }

    /// The error for an unknown method, worded as in the version `semantics`.
    pub(crate) fn unknown(&self, semantics: u32, method: &str) -> Error {
        let known = self.methods.iter().filter(|(since, _)| *since <= semantics);
        let known = known.map(|(_, names)| names.as_str()).collect::<Vec<_>>().join(", ");
        Error::not_found(format!("method {method} of sys: does not exist; there are {known}"))
            .because(Cause::UnknownMethod)
    }

    fn args(&self, semantics: u32, method: &str, args: &[u8]) -> Result<Args> {
        Args::decode(method, args)?.ok_or_else(|| self.unknown(semantics, method))
    }
}

enum Args {
    Put(v1::Put),
    Delete(v1::Delete),
    CompareAndSwap(v1::CompareAndSwap),
    Txn(v1::Txn),
    SessionOpen(v1::SessionOpen),
    SessionClose(v1::SessionClose),
    Grant(v1::Grant),
    Revoke(v1::GrantId),
    RoleAdd(v1::RoleMember),
    RoleRemove(v1::RoleMember),
    Stage(v1::Stage),
    Activate(v1::Activate),
    Rollback(v1::Rollback),
    Disable(v1::ProgramName),
    Enable(v1::ProgramName),
    Remove(v1::ProgramName),
    ProgramRules(v1::ProgramRules),
    MemberInvite(v1::MemberInvite),
    MemberUninvite(v1::MemberUninvite),
    MemberJoin(v1::MemberJoin),
    MemberSet(v1::MemberSet),
    MemberReport(v1::MemberReport),
    MemberRemove(v1::MemberId),
    MemberLeave,
    Semantics(v1::Semantics),
}

/// The methods that each semantics version adds to the unknown-method error. The list is part of an outcome, so the
/// line for a released version must never change.
const METHODS: [(u32, &str); 2] = [
    (
        1,
        "put, delete, compare_and_swap, txn, session_open, session_close, grant, revoke, role_add, \
         role_remove, stage, activate, rollback, disable, enable, remove, program_rules, \
         member_invite, member_uninvite, member_join, member_set, member_report, member_remove, \
         member_leave",
    ),
    (2, SWITCH),
];

impl Args {
    /// Decodes the arguments for `method`, or returns `None` if `sys` has no such method.
    fn decode(method: &str, args: &[u8]) -> Result<Option<Self>> {
        let what = "args of sys";
        Ok(Some(match method {
            "put" => Self::Put(decode(what, args)?),
            "delete" => Self::Delete(decode(what, args)?),
            "compare_and_swap" => Self::CompareAndSwap(decode(what, args)?),
            "txn" => Self::Txn(decode(what, args)?),
            "session_open" => Self::SessionOpen(decode(what, args)?),
            "session_close" => Self::SessionClose(decode(what, args)?),
            "grant" => Self::Grant(decode(what, args)?),
            "revoke" => Self::Revoke(decode(what, args)?),
            "role_add" => Self::RoleAdd(decode(what, args)?),
            "role_remove" => Self::RoleRemove(decode(what, args)?),
            "stage" => Self::Stage(decode(what, args)?),
            "activate" => Self::Activate(decode(what, args)?),
            "rollback" => Self::Rollback(decode(what, args)?),
            "disable" => Self::Disable(decode(what, args)?),
            "enable" => Self::Enable(decode(what, args)?),
            "remove" => Self::Remove(decode(what, args)?),
            "program_rules" => Self::ProgramRules(decode(what, args)?),
            "member_invite" => Self::MemberInvite(decode(what, args)?),
            "member_uninvite" => Self::MemberUninvite(decode(what, args)?),
            "member_join" => Self::MemberJoin(decode(what, args)?),
            "member_set" => Self::MemberSet(decode(what, args)?),
            "member_report" => Self::MemberReport(decode(what, args)?),
            "member_remove" => Self::MemberRemove(decode(what, args)?),
            "member_leave" => {
                decode::<v1::MemberLeave>(what, args)?;
                Self::MemberLeave
            }
            SWITCH => Self::Semantics(decode(what, args)?),
            _ => return Ok(None),
        }))
    }

    /// Refuses arguments that are malformed or exceed a limit.
    fn check(&self, realm: &RealmId, semantics: u32) -> Result<()> {
        match self {
            Self::Put(put) => kv::check_put(put),
            Self::Delete(delete) => kv::check_key(&delete.key),
            Self::CompareAndSwap(args) => kv::check_swap(args),
            Self::SessionOpen(open) => sessions::check(open),
            Self::Grant(grant) => crate::grants::check_grant(grant, semantics),
            Self::RoleAdd(member) | Self::RoleRemove(member) => grants::check_member(member),
            Self::Stage(stage) => programs::check(stage),
            Self::Rollback(args) => programs::check_rollback(args),
            Self::ProgramRules(args) => lifecycle::check_rules(args),
            Self::MemberInvite(args) => members::check_invite(args, semantics),
            Self::MemberUninvite(args) => PublicKey::try_from(args.invite.as_slice()).map(drop),
            Self::MemberJoin(args) => members::check_join(realm, args),
            Self::MemberSet(args) => members::check_set(args, semantics),
            Self::MemberReport(args) => members::check_report(&args.address, &args.labels),
            // `needs` checks the keys of a transaction, and the id of a program.
            Self::Txn(_) | Self::Activate(_) => Ok(()),
            Self::Disable(_) | Self::Enable(_) | Self::Remove(_) => Ok(()),
            Self::SessionClose(_) | Self::Revoke(_) | Self::Semantics(_) => Ok(()),
            Self::MemberRemove(_) | Self::MemberLeave => Ok(()),
        }
    }

    /// Returns the required grants. Most methods need the grant of the same name.
    fn needs(&self, method: &str) -> Result<Vec<RequiredGrant>> {
        let at = |method: &str, path: &[u8]| RequiredGrant::new(SYS, method).at(path);
        Ok(match self {
            Self::Put(put) => vec![at(method, &put.key)],
            Self::Delete(delete) => vec![at(method, &delete.key)],
            Self::CompareAndSwap(args) => vec![at("get", &args.key), at("put", &args.key)],
            Self::Txn(txn) => txn::needs(txn)?,
            // An author needs no grant to close its own session.
            Self::SessionOpen(_) | Self::SessionClose(_) => Vec::new(),
            Self::Stage(args) => program_need(method, &args.program)?,
            Self::Activate(args) => program_need(method, &args.program)?,
            Self::Rollback(args) => program_need(method, &args.program)?,
            Self::ProgramRules(args) => program_need(method, &args.program)?,
            Self::Disable(args) | Self::Enable(args) | Self::Remove(args) => {
                program_need(method, &args.program)?
            }
            _ => vec![at(method, b"")],
        })
    }
}

/// Returns the grant for a program management method. Its path is the program id.
fn program_need(method: &str, program: &str) -> Result<Vec<RequiredGrant>> {
    ProgramId::new(program)?;
    Ok(vec![RequiredGrant::new(SYS, method).at(program)])
}

impl Native for Sys {
    fn id(&self) -> &'static str {
        SYS
    }

    fn since(&self) -> u32 {
        SEMANTICS_FIRST
    }

    fn needs(&self, semantics: u32, method: &str, args: &[u8]) -> Result<Vec<RequiredGrant>> {
        let args = self.args(semantics, method, args)?;
        args.check(&self.realm, semantics)?;
        args.needs(method)
    }

    fn apply(&self, call: &mut Call<'_>, method: &str, args: &[u8]) -> Result<Vec<u8>, Fault> {
        let images = &*self.images;
        Ok(match self.args(call.context.semantics, method, args)? {
            Args::Put(put) => kv::put(call, put)?.encode_to_vec(),
            Args::Delete(delete) => kv::delete(call, &delete.key)?.encode_to_vec(),
            Args::CompareAndSwap(args) => kv::compare_and_swap(call, args)?.encode_to_vec(),
            Args::Txn(txn) => txn::run(call, txn)?.encode_to_vec(),
            Args::SessionOpen(open) => sessions::open(call, open)?.encode_to_vec(),
            Args::SessionClose(close) => sessions::close(call, close.session)?,
            Args::Grant(grant) => grants::add(call, &grant)?.encode_to_vec(),
            Args::Revoke(id) => grants::revoke(call, id.id)?,
            Args::RoleAdd(member) => grants::role_add(call, &member)?,
            Args::RoleRemove(member) => grants::role_remove(call, &member)?,
            Args::Stage(stage) => programs::stage(call, images, stage)?.encode_to_vec(),
            Args::Activate(args) => programs::activate(call, &args)?.encode_to_vec(),
            Args::Rollback(args) => programs::rollback(call, &args)?.encode_to_vec(),
            Args::Disable(args) => lifecycle::disable(call, &args.program)?.encode_to_vec(),
            Args::Enable(args) => lifecycle::enable(call, &args.program)?.encode_to_vec(),
            Args::Remove(args) => lifecycle::remove(call, &args.program)?.encode_to_vec(),
            Args::ProgramRules(args) => lifecycle::set_rules(call, args)?.encode_to_vec(),
            Args::MemberInvite(args) => members::invite(call, &args)?,
            Args::MemberUninvite(args) => members::uninvite(call, &args.invite)?,
            Args::MemberJoin(args) => members::join(call, args)?.encode_to_vec(),
            Args::MemberSet(args) => members::set(call, args)?.encode_to_vec(),
            Args::MemberReport(args) => members::report(call, args)?.encode_to_vec(),
            Args::MemberRemove(args) => members::remove(call, args.id)?.encode_to_vec(),
            Args::MemberLeave => members::leave(call)?.encode_to_vec(),
            Args::Semantics(args) => semantics::switch(call, args.to)?,
        })
    }

    fn handling(&self, method: &str) -> Handling {
        proposal::handling(method)
    }

    fn footprint(&self, method: &str, args: &[u8]) -> Option<Vec<Vec<u8>>> {
        proposal::footprint(Args::decode(method, args).ok()??)
    }

    fn check_proposal(&self, method: &str, args: &[u8]) -> Result<()> {
        proposal::check(method, args)
    }

    fn prerequisites(
        &self,
        view: &View,
        author: &PublicKey,
        method: &str,
        args: &[u8],
    ) -> Result<Vec<Prerequisite>, Fault> {
        let Some(args) = Args::decode(method, args)? else { return Ok(Vec::new()) };
        proposal::prerequisites(view, author, args)
    }
}
