//! Writes made outside the log, because no entry for them could be signed or committed. A stopped node makes them when
//! it restores or recovers a realm. Other nodes do not repeat them, but receive the resulting state.

use crate::{
    Fault, Halt,
    grants::{self, Read, decode_stored},
    keyspace, members, programs,
};
use althing_protocol::{Error, NODE_ROLE, PublicKey, SYS, v1};
use althing_state::{Key, Scope, View, Writes};
use prost::Message;

/// The path of the realm's own records, such as policies and keys.
const RESERVED: &[u8] = b"/.althing";

/// The last recovery in the history of a state.
#[derive(Clone, PartialEq, Message)]
pub struct Recovery {
    /// The log index at which `member` became the only member.
    #[prost(uint64, tag = "1")]
    pub index: u64,
    /// A random id for the history after this recovery. Two recoveries from the same state get different ids.
    #[prost(string, tag = "2")]
    pub line: String,
    /// The surviving member.
    #[prost(uint64, tag = "3")]
    pub member: u64,
    /// The recovery time on the surviving member's clock, in microseconds since the Unix epoch.
    #[prost(uint64, tag = "4")]
    pub at_us: u64,
    /// Id, key and address of each node that lost its membership.
    #[prost(message, repeated, tag = "5")]
    pub former: Vec<v1::Member>,
    /// Log indexes of earlier recoveries, oldest first.
    #[prost(uint64, repeated, tag = "6")]
    pub earlier: Vec<u64>,
}

/// The machine that takes a realm over.
#[derive(Clone, Copy)]
pub struct SoleMember<'a> {
    /// The id of the member that this machine replaces.
    pub member: u64,
    /// The node's key.
    pub node: &'a PublicKey,
    /// The operator's key.
    pub operator: &'a PublicKey,
    /// Whether the machine has an image.
    pub has_image: &'a dyn Fn(&[u8]) -> bool,
}

impl Recovery {
    /// The last recovery of the state in `view`, if there was one.
    pub fn of(view: &View) -> Result<Option<Self>, Halt> {
        view.read(&key())?.map(|bytes| decode_stored("recovery", &bytes)).transpose()
    }

    /// Returns the writes that make `sole` the only member, as of the last entry in `view`, and give its operator full
    /// access. Also returns the record that they store, and the programs that they disable.
    ///
    /// # Errors
    /// When this node's disk fails, or there is no such member.
    pub fn begin(
        view: &View,
        sole: SoleMember<'_>,
        line: String,
        at_us: u64,
    ) -> Result<(Self, Writes, Vec<String>), Halt> {
        let before = Self::of(view)?;
        let earlier = before.map(|before| [before.earlier, vec![before.index]].concat());
        let index = view.applied().index;
        let earlier = earlier.unwrap_or_default();
        let mut scope = Scope::new(view.clone());
        let mut write = || -> Result<_, Fault> {
            let former = dismiss_others(&mut scope, sole)?;
            let disabled = take_over(&mut scope, sole)?;
            grant_reserved(&mut scope, sole.operator)?;
            for (invite, _) in members::invites(&scope)? {
                scope.delete(members::invite_key(invite.as_bytes()))?;
            }
            Ok((former, disabled))
        };
        let (former, disabled) = write().map_err(halt)?;
        let recovery = Self { index, line, member: sole.member, at_us, former, earlier };
        let mut writes = scope.into_writes();
        writes.put(key(), recovery.encode_to_vec());
        Ok((recovery, writes, disabled))
    }
}

/// Returns the writes that make `sole` replace its member and give its operator full access, or `None` if that node
/// already is the member. Used when a realm is restored from a snapshot on another machine.
///
/// # Errors
/// When this node's disk fails, or there is no such member.
pub fn adoption_writes(view: &View, sole: SoleMember<'_>) -> Result<Option<Writes>, Halt> {
    let mut scope = Scope::new(view.clone());
    if member(&scope, sole.member).map_err(halt)?.key == sole.node.0 {
        return Ok(None);
    }
    take_over(&mut scope, sole).map_err(halt)?;
    Ok(Some(scope.into_writes()))
}

fn key() -> Key {
    Key::new(keyspace::META, b"recovery")
}

fn halt(fault: Fault) -> Halt {
    match fault {
        Fault::Halt(halt) => halt,
        Fault::Outcome(error) => Halt::new(error.message),
    }
}

fn member(scope: &Scope, id: u64) -> Result<v1::Member, Fault> {
    let found = members::list(scope)?.into_iter().find(|member| member.id == id);
    let absent = || Error::internal(format!("member {id}: is not in the state that was restored"));
    Ok(found.ok_or_else(absent)?)
}

/// Ends all memberships except that of `sole`. Returns the former members, including the node that `sole` replaces.
fn dismiss_others(scope: &mut Scope, sole: SoleMember<'_>) -> Result<Vec<v1::Member>, Fault> {
    let mut former = members::list(scope)?;
    former.retain(|member| member.is_current() && member.key != sole.node.0);
    for member in former.iter().filter(|member| member.id != sole.member) {
        let removed = v1::Member { removed: scope.applied().index, ..member.clone() };
        scope.put(members::key(member.id), removed.encode_to_vec())?;
        let key = PublicKey::try_from(member.key.as_slice())?;
        scope.delete(grants::role_key(NODE_ROLE, &key))?;
    }
    let contact = |v1::Member { id, key, address, .. }| v1::Member {
        id,
        key,
        address,
        ..v1::Member::default()
    };
    Ok(former.into_iter().map(contact).collect())
}

/// Makes `sole` a voter, and gives its operator full access. Returns the programs that this disabled.
fn take_over(scope: &mut Scope, sole: SoleMember<'_>) -> Result<Vec<String>, Fault> {
    let mut member = member(scope, sole.member)?;
    let before = PublicKey::try_from(member.key.as_slice())?;
    if before != *sole.node {
        (member.key, member.address) = (sole.node.0.to_vec(), String::new());
        scope.delete(grants::role_key(NODE_ROLE, &before))?;
        scope.put(grants::role_key(NODE_ROLE, sole.node), Vec::new())?;
    }
    member.set_role(v1::MemberRole::Voter);
    scope.put(members::key(member.id), member.encode_to_vec())?;
    give(scope, 0xff, &grant_to(sole.operator, "*", "*"))?;
    disable_without_image(scope, sole)
}

fn grant_to(operator: &PublicKey, program: &str, method: &str) -> v1::Grant {
    let subject = format!("key:{operator}");
    let program = program.into();
    let method = method.into();
    v1::Grant { subject, program, method, ..v1::Grant::default() }
}

/// Adds `grant` unless the realm already has it. `slot` is free, because no entry has that many instructions.
fn give(scope: &mut Scope, slot: u8, grant: &v1::Grant) -> Result<(), Fault> {
    let bytes = grant.encode_to_vec();
    // The roles may have changed too, so the table needs a new version even without a new grant.
    grants::touch(scope, &bytes)?;
    if !grants::list(scope)?.iter().any(|(_, given)| given == grant) {
        let id = scope.applied().index << 8 | u64::from(slot);
        scope.put(Key::new(keyspace::GRANT, &id.to_be_bytes()), bytes)?;
    }
    Ok(())
}

/// Grants `operator` access to the reserved path if it has exclusive grants, which `*/*` does not cover. Otherwise does
/// nothing, since adding the first exclusive grant would lock out all other keys.
fn grant_reserved(scope: &mut Scope, operator: &PublicKey) -> Result<(), Fault> {
    if !grants::list(scope)?.iter().any(|(_, grant)| grant.exclusive && grant.prefix == RESERVED) {
        return Ok(());
    }
    let owner = grant_to(operator, SYS, "put|delete");
    give(scope, 0xfe, &v1::Grant { prefix: RESERVED.into(), exclusive: true, ..owner })
}

/// Disables programs whose active image is missing. A call would wait for the image and block all later entries.
fn disable_without_image(scope: &mut Scope, sole: SoleMember<'_>) -> Result<Vec<String>, Fault> {
    let mut disabled = Vec::new();
    for mut info in programs::list(scope)? {
        let has_all = info.active.as_ref().is_none_or(|active| (sole.has_image)(&active.image));
        if !has_all && info.disabled.is_none() {
            let index = scope.applied().index;
            let author = sole.operator.0.to_vec();
            info.disabled = Some(v1::Disabled { index, author, removing: false });
            scope.put(programs::key(&info.program), info.encode_to_vec())?;
            disabled.push(info.program);
        }
    }
    Ok(disabled)
}
