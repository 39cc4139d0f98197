//! Membership methods: invite, join, update and leave.

use super::grants;
use crate::{
    Fault, Halt, Machine,
    bounds::check_room,
    grants::{Read, decode_stored},
    members::{self, invite_key},
    native::Call,
};
use althing_protocol::{
    Error, NODE_ROLE, OFTEN_OFF, PublicKey, RealmId, Result, check_address, check_labels, limits,
    v1,
};
use althing_state::View;
use data_encoding::HEXLOWER;
use prost::Message;

/// The fewest voters of which one may fail.
const VOTERS_FOR_A_FAILURE: usize = 3;

pub(super) fn check_invite(args: &v1::MemberInvite, semantics: u32) -> Result<()> {
    PublicKey::try_from(args.invite.as_slice())?;
    v1::MemberRole::check(args.role, semantics).map(drop)
}

/// Validates a join request. Its signature proves possession of the invitation's secret.
pub(super) fn check_join(realm: &RealmId, args: &v1::MemberJoin) -> Result<()> {
    PublicKey::try_from(args.key.as_slice())?;
    check_report(&args.address, &args.labels)?;
    args.verify(realm)
}

/// Checks a member's address and labels. The address is empty if the member only makes outgoing connections.
pub(super) fn check_report(address: &str, labels: &[v1::Label]) -> Result<()> {
    if !address.is_empty() {
        check_address(address)?;
    }
    check_labels(labels)
}

pub(super) fn check_set(args: &v1::MemberSet, semantics: u32) -> Result<()> {
    let v1::MemberSet { id, role, priority, address, given } = args;
    if role.is_none() && priority.is_none() && address.is_none() && given.is_none() {
        return Err(Error::invalid(format!(
            "member {id}: wants a change of role, priority, address or given labels"
        )));
    }
    role.map(|role| v1::MemberRole::check(role, semantics)).transpose()?;
    let given = given.as_ref().map_or(&[][..], |given| &given.labels);
    check_report(address.as_deref().unwrap_or_default(), given)
}

/// Stores an invitation, and deletes the expired ones.
pub(super) fn invite(call: &mut Call<'_>, args: &v1::MemberInvite) -> Result<Vec<u8>, Fault> {
    let now_us = call.context.timestamp_us;
    if args.expires_us <= now_us {
        return Err(Error::invalid(format!(
            "expiry of the invitation: {} is not after {now_us}, the time of this entry, both in \
             microseconds since the Unix epoch",
            args.expires_us
        ))
        .into());
    }
    let all = members::list(call.scope)?;
    let is_known = call.scope.get(&invite_key(&args.invite))?.is_some();
    if is_known || user(&all, &args.invite).is_some() {
        return Err(Error::conflict(format!(
            "invitation {}: is there already; each has a key of its own",
            HEXLOWER.encode(&args.invite)
        ))
        .into());
    }
    let open = members::invites(call.scope)?;
    let (open, expired): (Vec<_>, Vec<_>) =
        open.into_iter().partition(|(_, invite)| now_us < invite.expires_us);
    for (key, _) in &expired {
        call.scope.delete(invite_key(key.as_bytes()))?;
    }
    if open.len() >= limits::INVITES_MAX {
        return Err(Error::exhausted(format!(
            "invitations of the realm: {} are open, which is the limit; take some back with \
             `althing uninvite`",
            open.len()
        ))
        .into());
    }
    let v1::MemberInvite { role, expires_us, .. } = *args;
    let index = call.context.index;
    let author = call.context.author.0.to_vec();
    let invite = v1::Invite { role, expires_us, index, author };
    call.scope.put(invite_key(&args.invite), invite.encode_to_vec())?;
    Ok(Vec::new())
}

pub(super) fn uninvite(call: &mut Call<'_>, invite: &[u8]) -> Result<Vec<u8>, Fault> {
    if call.scope.get(&invite_key(invite))?.is_none() {
        return Err(not_invited(invite).into());
    }
    call.scope.delete(invite_key(invite))?;
    Ok(Vec::new())
}

/// Adds a member. Each invitation admits one machine, which may repeat the call in case the response was lost.
pub(super) fn join(call: &mut Call<'_>, args: v1::MemberJoin) -> Result<v1::Member, Fault> {
    let all = members::list(call.scope)?;
    let role = match check_applicant(call.scope, &all, &args, call.context.timestamp_us)? {
        Applicant::Known(known) => return update(call, known.clone(), args.address, args.labels),
        Applicant::Invited(role) => role,
    };
    check_member_room(&all)?;
    if role == v1::MemberRole::Voter {
        check_voter_room(&all)?;
    }
    let member = v1::Member {
        id: members::next_id(&all),
        key: args.key,
        role: role.into(),
        priority: limits::PRIORITY_DEFAULT,
        address: args.address,
        labels: args.labels,
        given: Vec::new(),
        joined: call.context.index,
        removed: 0,
        invite: args.invite,
    };
    call.scope.delete(invite_key(&member.invite))?;
    grants::role_add(call, &node_role(&member))?;
    save(call, &member, "member.joined")?;
    promote_standbys(call, member)
}

impl Machine {
    /// Checks a validly signed join before it is proposed, so that uninvited machines cannot create log entries. The
    /// inner error rejects the join. An invitation that expired after the last entry is still accepted.
    pub fn check_join(&self, view: &View, join: &v1::MemberJoin) -> Result<Result<()>, Halt> {
        let all = members::list(view)?;
        Fault::outcome(check_applicant(view, &all, join, view.applied().timestamp_us).map(drop))
    }
}

/// A machine that may join.
enum Applicant<'a> {
    /// An existing member that repeats its request.
    Known(&'a v1::Member),
    /// A machine with an open invitation to this role.
    Invited(v1::MemberRole),
}

/// Checks whether the applicant in `args` may join at `now_us`. `all` lists the existing members.
fn check_applicant<'a>(
    state: &impl Read,
    all: &'a [v1::Member],
    args: &v1::MemberJoin,
    now_us: u64,
) -> Result<Applicant<'a>, Fault> {
    if let Some(known) = all.iter().find(|member| member.key == args.key) {
        check_retry(known, &args.invite)?;
        return Ok(Applicant::Known(known));
    }
    if let Some(user) = user(all, &args.invite) {
        return Err(Error::conflict(format!(
            "invitation {}: member {} joined with it, and it is for one machine; `althing invite` \
             makes another",
            HEXLOWER.encode(&args.invite),
            user.id
        ))
        .into());
    }
    accept(state, &args.invite, now_us).map(Applicant::Invited)
}

/// Validates an invitation and returns the role it offers.
fn accept(state: &impl Read, invite: &[u8], now_us: u64) -> Result<v1::MemberRole, Fault> {
    let Some(bytes) = state.read(&invite_key(invite))? else {
        return Err(not_invited(invite).into());
    };
    let open: v1::Invite = decode_stored("invitation", &bytes)?;
    if open.expires_us <= now_us {
        return Err(Error::denied(format!(
            "invitation {}: has expired; `althing invite` makes another",
            HEXLOWER.encode(invite)
        ))
        .into());
    }
    Ok(open.role())
}

fn check_retry(known: &v1::Member, invite: &[u8]) -> Result<()> {
    let id = known.id;
    let key = HEXLOWER.encode(&known.key);
    if !known.is_current() {
        return Err(Error::conflict(format!(
            "key {key}: was member {id} until entry {}, and a key that was removed never comes \
             back; join with an empty data directory, which makes another key",
            known.removed
        )));
    }
    if known.invite != invite {
        return Err(Error::conflict(format!(
            "key {key}: is member {id} already; start its node, or join with an empty data directory"
        )));
    }
    Ok(())
}

pub(super) fn set(call: &mut Call<'_>, args: v1::MemberSet) -> Result<v1::Member, Fault> {
    let all = members::list(call.scope)?;
    let mut member = current(&all, args.id)?.clone();
    let role =
        args.role.map(|role| v1::MemberRole::check(role, call.context.semantics)).transpose()?;
    match role {
        Some(v1::MemberRole::Voter) if !member.is_voter() => check_voter_room(&all)?,
        Some(v1::MemberRole::Learner | v1::MemberRole::Standby) => keep_a_voter(&all, args.id)?,
        _ => {}
    }
    member.role = args.role.unwrap_or(member.role);
    member.priority = args.priority.unwrap_or(member.priority);
    member.address = args.address.unwrap_or(member.address);
    member.given = args.given.map_or(member.given, |given| given.labels);
    save(call, &member, "member.changed")?;
    promote_standbys(call, member)
}

/// Gives the standbys a vote if that makes three voters or more. Two would be frailer than one, because each write needs
/// both. Returns `changed` as it is afterwards.
fn promote_standbys(call: &mut Call<'_>, mut changed: v1::Member) -> Result<v1::Member, Fault> {
    let mut all = members::list(call.scope)?;
    let voters = all.iter().filter(|member| member.is_voter()).count();
    all.retain(|member| {
        member.is_current()
            && member.role() == v1::MemberRole::Standby
            && !member.labels().contains_key(OFTEN_OFF)
    });
    if voters + all.len() < VOTERS_FOR_A_FAILURE {
        return Ok(changed);
    }
    for mut standby in all.into_iter().take(limits::VOTERS_MAX.saturating_sub(voters)) {
        standby.set_role(v1::MemberRole::Voter);
        save(call, &standby, "member.changed")?;
        if standby.id == changed.id {
            changed = standby;
        }
    }
    Ok(changed)
}

pub(super) fn report(call: &mut Call<'_>, args: v1::MemberReport) -> Result<v1::Member, Fault> {
    let member = author(call)?;
    update(call, member, args.address, args.labels)
}

/// Updates a member's address and labels. Writes and emits nothing if both are unchanged.
fn update(
    call: &mut Call<'_>,
    mut member: v1::Member,
    address: String,
    labels: Vec<v1::Label>,
) -> Result<v1::Member, Fault> {
    if (&member.address, &member.labels) != (&address, &labels) {
        (member.address, member.labels) = (address, labels);
        save(call, &member, "member.changed")?;
        return promote_standbys(call, member);
    }
    Ok(member)
}

pub(super) fn leave(call: &mut Call<'_>) -> Result<v1::Member, Fault> {
    let id = author(call)?.id;
    remove(call, id)
}

pub(super) fn remove(call: &mut Call<'_>, id: u64) -> Result<v1::Member, Fault> {
    let all = members::list(call.scope)?;
    let mut member = current(&all, id)?.clone();
    keep_a_voter(&all, id)?;
    member.removed = call.context.index;
    grants::role_remove(call, &node_role(&member))?;
    save(call, &member, "member.removed")?;
    Ok(member)
}

fn save(call: &mut Call<'_>, member: &v1::Member, topic: &str) -> Result<(), Fault> {
    call.scope.put(members::key(member.id), member.encode_to_vec())?;
    Ok(call.emit(topic, member.id.to_string().as_bytes())?)
}

/// Builds the member's assignment to the node role, which holds the grants that members need.
fn node_role(member: &v1::Member) -> v1::RoleMember {
    v1::RoleMember { role: NODE_ROLE.into(), key: member.key.clone() }
}

fn author(call: &Call<'_>) -> Result<v1::Member, Fault> {
    let author = call.context.author;
    let is_author = |member: &v1::Member| member.is_current() && member.key == author.0;
    members::list(call.scope)?.into_iter().find(is_author).ok_or_else(|| {
        Error::not_found(format!(
            "key {author}: is not that of a member, and only members speak of themselves; `althing \
             members` lists them"
        ))
        .into()
    })
}

fn current(all: &[v1::Member], id: u64) -> Result<&v1::Member> {
    match all.iter().find(|member| member.id == id) {
        Some(member) if member.is_current() => Ok(member),
        Some(member) => Err(Error::conflict(format!(
            "member {id}: was removed at entry {}, and does not come back",
            member.removed
        ))),
        None => Err(Error::not_found(format!(
            "member {id}: there never was one; `althing members` lists them"
        ))),
    }
}

/// The member that joined with `invite`.
fn user<'a>(all: &'a [v1::Member], invite: &[u8]) -> Option<&'a v1::Member> {
    all.iter().find(|member| member.invite == invite)
}

fn keep_a_voter(all: &[v1::Member], id: u64) -> Result<()> {
    let is_other_voter = |member: &v1::Member| member.is_voter() && member.id != id;
    if all.iter().any(is_other_voter) {
        return Ok(());
    }
    Err(Error::conflict(format!(
        "member {id}: is the last voter, and without one the realm could decide nothing any more; \
         make another member a voter first: althing promote ID"
    )))
}

fn check_member_room(all: &[v1::Member]) -> Result<()> {
    if all.len() < limits::MEMBERS_MAX {
        return Ok(());
    }
    Err(Error::exhausted(format!(
        "members of the realm: it had {} since its start, which is the limit",
        all.len()
    )))
}

fn check_voter_room(all: &[v1::Member]) -> Result<()> {
    let voters = all.iter().filter(|member| member.is_voter()).count();
    let remedy = "more make it slower and no safer; be a learner, or demote a voter first";
    check_room("voters", voters, limits::VOTERS_MAX, remedy)
}

fn not_invited(invite: &[u8]) -> Error {
    Error::not_found(format!(
        "invitation {}: is not open: it was taken back, or expired, or never made; `althing invite` \
         makes another",
        HEXLOWER.encode(invite)
    ))
}
