//! The state a realm is born with.

use crate::{Fault, Halt, grants, keyspace, members, programs};
use althing_protocol::{
    Error, FORMAT, NODE_ROLE, PublicKey, Result, SEMANTICS, SEMANTICS_FIRST, SYS, decode, limits,
    v1,
};
use althing_state::{Key, Scope, View, Writes};
use prost::Message;

/// What members sign in the log.
const NODE_METHODS: &str = "member_join|member_report|member_leave";

/// Decodes a genesis that this binary can run.
///
/// # Errors
/// `invalid`, naming the field; `unavailable` when this binary cannot run the realm.
pub fn check_genesis(bytes: &[u8]) -> Result<v1::Genesis> {
    if bytes.len() > limits::VALUE_BYTES_MAX {
        return Err(Error::invalid(format!(
            "genesis: {} bytes, the limit is {}; grant less at the start",
            bytes.len(),
            limits::VALUE_BYTES_MAX
        )));
    }
    let genesis: v1::Genesis = decode("genesis", bytes)?;
    if genesis.format != FORMAT || !(SEMANTICS_FIRST..=SEMANTICS).contains(&genesis.semantics) {
        return Err(Error::unavailable(format!(
            "genesis of realm {:?}: format {} and semantics {}; this binary runs format {FORMAT} \
             and semantics {SEMANTICS_FIRST} to {SEMANTICS}; use one that matches",
            genesis.name, genesis.format, genesis.semantics
        )));
    }
    if genesis.name.is_empty() || genesis.name.len() > limits::PROGRAM_ID_BYTES_MAX {
        return Err(Error::invalid(format!(
            "name of the realm: {} bytes, wants 1 to {}",
            genesis.name.len(),
            limits::PROGRAM_ID_BYTES_MAX
        )));
    }
    for (who, key) in [("founder", &genesis.founder), ("first node", &genesis.node)] {
        PublicKey::try_from(key.as_slice())
            .map_err(|e| Error::invalid(format!("{who} of the realm: {}", e.message)))?;
    }
    if genesis.grants.len() > limits::GRANTS_MAX / 2 {
        return Err(Error::invalid(format!(
            "grants of the genesis: {}, the limit is {}; grant the rest later",
            genesis.grants.len(),
            limits::GRANTS_MAX / 2
        )));
    }
    genesis.grants.iter().try_for_each(grants::check_grant)?;
    Ok(genesis)
}

/// The writes of index 0: the founder holds every grant, the first node is a member, members may
/// do what members do, and the grants of the genesis are there.
///
/// # Errors
/// As [`check_genesis`].
pub fn genesis_writes(genesis: &[u8]) -> Result<Writes> {
    let genesis = check_genesis(genesis)?;
    let founder = PublicKey::try_from(genesis.founder.as_slice())?;
    let node = PublicKey::try_from(genesis.node.as_slice())?;
    let everything = v1::Grant {
        subject: format!("key:{founder}"),
        program: "*".into(),
        method: "*".into(),
        ..v1::Grant::default()
    };
    let for_nodes = v1::Grant {
        subject: format!("role:{NODE_ROLE}"),
        program: SYS.into(),
        method: NODE_METHODS.into(),
        ..v1::Grant::default()
    };
    let mut writes = Writes::new();
    for (id, grant) in (1_u64..).zip([&everything, &for_nodes].into_iter().chain(&genesis.grants)) {
        writes.put(Key::new(keyspace::GRANT, &id.to_be_bytes()), grant.encode_to_vec());
    }
    let member = members::first(&node);
    writes.put(members::key(member.id), member.encode_to_vec());
    writes.put(grants::role_key(NODE_ROLE, &node), Vec::new());
    writes.put_semantics(genesis.semantics);
    Ok(writes)
}

/// The writes that put the node with the key `node` into the place of member `id`, and let `operator` do
/// everything; none if that node is the member. They are for a realm that comes back from a snapshot on
/// another machine. No entry does this, because nobody could sign it.
///
/// Programs whose image is not on the machine are disabled: a call of one would wait for the image, and all
/// that follows in the log would wait too.
///
/// # Errors
/// When this node's disk fails, or there is no such member.
pub fn adoption_writes(
    view: &View,
    id: u64,
    node: &PublicKey,
    operator: &PublicKey,
    has_image: &dyn Fn(&[u8]) -> bool,
) -> Result<Option<Writes>, Halt> {
    let mut scope = Scope::new(view.clone());
    let mut adopt = || -> Result<bool, Fault> {
        let all = members::list(&scope)?;
        let member = all.into_iter().find(|member| member.id == id).ok_or_else(|| {
            Error::internal(format!("member {id}: is not in the state that was restored"))
        })?;
        let before = PublicKey::try_from(member.key.as_slice())?;
        if before == *node {
            return Ok(false);
        }
        let member = v1::Member { key: node.0.to_vec(), address: String::new(), ..member };
        scope.put(members::key(id), member.encode_to_vec())?;
        scope.delete(grants::role_key(NODE_ROLE, &before))?;
        scope.put(grants::role_key(NODE_ROLE, node), Vec::new())?;
        let everything = v1::Grant {
            subject: format!("key:{operator}"),
            program: "*".into(),
            method: "*".into(),
            ..v1::Grant::default()
        }
        .encode_to_vec();
        // No entry has so many instructions that one of them has given this id.
        let grant = view.applied().index << 8 | 0xff;
        grants::touch(&mut scope, &everything)?;
        scope.put(Key::new(keyspace::GRANT, &grant.to_be_bytes()), everything)?;
        let (index, author) = (view.applied().index, operator.0.to_vec());
        for mut info in programs::list(&scope)? {
            let has_all = info.active.as_ref().is_none_or(|active| has_image(&active.image));
            if !has_all && info.disabled.is_none() {
                let author = author.clone();
                info.disabled = Some(v1::Disabled { index, author, removing: false });
                scope.put(programs::key(&info.program), info.encode_to_vec())?;
            }
        }
        Ok(true)
    };
    match adopt() {
        Ok(is_new) => Ok(is_new.then(|| scope.into_writes())),
        Err(Fault::Halt(halt)) => Err(halt),
        Err(Fault::Outcome(error)) => Err(Halt::new(error.message)),
    }
}
