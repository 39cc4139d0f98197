//! The grant table: subject x program x method x path prefix. Denies by default.
//!
//! An exclusive grant reserves its prefix: below it, only grants for this prefix or a longer one count. So a single
//! grant can restrict writes to `/processed_photos` to the desktop's key, even against keys with full access.

mod cache;
mod devices;
mod reads;
mod tokens;

pub(crate) use cache::GrantCache;
pub(crate) use devices::check_reach;

use crate::{
    Halt,
    bounds::check_bytes,
    cached::{self, Versions},
    keyspace,
};
use althing_protocol::{
    ACTOR, Cause, Error, ProgramId, PublicKey, RequiredGrant, Result, SYS,
    grant::{APP, visit_grant, visitors_of},
    limits, v1,
};
use althing_state::{Key, Page, Range, Scope, StateError, Value, View, decode_semantics};
use imbl::OrdMap;
use prost::Message;
use std::{collections::BTreeSet, fmt, sync::Arc};

/// The key of the table's version, which changes with every grant, revocation, role, device and switch.
const VERSION: &[u8] = b"grants";

/// The first semantics with the subject `visitor:APP`.
const VISITORS_SINCE: u32 = 4;

/// Maximum path length shown in an error. Long enough for any actor id.
const PATH_BYTES_SHOWN: usize = limits::ACTOR_ID_BYTES_MAX;

/// Read access to either a view or a scope.
pub(crate) trait Read {
    fn read(&self, key: &Key) -> Result<Option<Value>, StateError>;
    fn page(&self, keyspace: &str, range: Range<'_>, limit: usize) -> Result<Page, StateError>;

    /// See [`View::get_often`].
    fn read_often(&self, key: &Key) -> Result<Option<Value>, StateError> {
        self.read(key)
    }

    fn pairs(&self, keyspace: &str, prefix: &[u8], limit: usize) -> Result<Pairs, StateError> {
        Ok(self.page(keyspace, Range::of_prefix(prefix), limit)?.pairs)
    }
}

pub(crate) type Pairs = Vec<(Vec<u8>, Value)>;

impl Read for View {
    fn read(&self, key: &Key) -> Result<Option<Value>, StateError> {
        self.get(key)
    }

    fn read_often(&self, key: &Key) -> Result<Option<Value>, StateError> {
        self.get_often(key)
    }

    fn page(&self, keyspace: &str, range: Range<'_>, limit: usize) -> Result<Page, StateError> {
        self.range(keyspace, range, limit, usize::MAX)
    }
}

impl Read for Scope {
    fn read(&self, key: &Key) -> Result<Option<Value>, StateError> {
        self.get(key)
    }

    fn read_often(&self, key: &Key) -> Result<Option<Value>, StateError> {
        self.get_often(key)
    }

    fn page(&self, keyspace: &str, range: Range<'_>, limit: usize) -> Result<Page, StateError> {
        self.range(keyspace, range, limit, usize::MAX)
    }
}

/// The holder of a grant: an author, or a program that calls another program.
#[derive(Clone, Copy, Debug)]
pub enum Subject<'a> {
    /// A key, with the roles it has.
    Key(&'a PublicKey),
    /// A program.
    Program(&'a str),
}

/// Formats the subject as it appears in a grant.
impl fmt::Display for Subject<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Key(key) => write!(f, "key:{key}"),
            Self::Program(program) => write!(f, "program:{program}"),
        }
    }
}

impl<'a> From<&'a PublicKey> for Subject<'a> {
    fn from(key: &'a PublicKey) -> Self {
        Self::Key(key)
    }
}

/// A grant with its id.
#[derive(Clone, Debug, PartialEq)]
struct Held {
    id: u64,
    grant: v1::Grant,
}

impl Held {
    fn reaches(&self, need: &RequiredGrant, now_us: u64) -> bool {
        self.grant.is_live(now_us) && self.grant.covers(need)
    }
}

/// The grants of one subject, by rising id.
type Holdings = Arc<Vec<Arc<Held>>>;

fn each<'a>(lists: impl IntoIterator<Item = &'a Holdings>) -> impl Iterator<Item = &'a Held> {
    lists.into_iter().flat_map(|list| list.iter().map(Arc::as_ref))
}

/// All grants, roles and devices of one state, indexed by subject. A clone shares its parts, so a change copies little.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct GrantTable {
    by_key: OrdMap<PublicKey, Holdings>,
    by_role: OrdMap<String, Holdings>,
    by_program: OrdMap<String, Holdings>,
    /// What the visitors of each app may do with its contract.
    by_app: OrdMap<String, Holdings>,
    to_any: Holdings,
    exclusive: Holdings,
    roles: OrdMap<PublicKey, Arc<BTreeSet<String>>>,
    devices: OrdMap<PublicKey, Arc<v1::Device>>,
    pub(crate) grant_count: usize,
    pub(crate) membership_count: usize,
    /// The active semantics version. Cached here to save a read, since intake and apply load the table for every entry.
    semantics: u32,
}

impl GrantTable {
    pub(crate) fn load(state: &impl Read) -> Result<Self, Halt> {
        let semantics = decode_semantics(state.read(&Key::semantics())?.as_deref())?;
        let mut table = Self { semantics, ..Self::default() };
        for (key, bytes) in state.pairs(keyspace::GRANT, b"", usize::MAX)? {
            table.add(id_of(&key), decode_stored("grant", &bytes)?)?;
        }
        for (key, _) in state.pairs(keyspace::ROLE, b"", usize::MAX)? {
            let (role, member) = split_role(&key)?;
            table.add_role(member, role);
        }
        for (_, bytes) in state.pairs(keyspace::DEVICE, b"", usize::MAX)? {
            table.set_device(decode_stored("device", &bytes)?)?;
        }
        Ok(table)
    }

    /// Adds a grant whose id is higher than all others.
    pub(crate) fn add(&mut self, id: u64, grant: v1::Grant) -> Result<(), Halt> {
        let held = Arc::new(Held { id, grant });
        if held.grant.exclusive {
            Arc::make_mut(&mut self.exclusive).push(Arc::clone(&held));
        }
        Arc::make_mut(self.list_for(&held.grant.subject)?).push(held);
        self.grant_count += 1;
        Ok(())
    }

    pub(crate) fn revoke(&mut self, id: u64, grant: &v1::Grant) -> Result<(), Halt> {
        if grant.exclusive {
            Arc::make_mut(&mut self.exclusive).retain(|held| held.id != id);
        }
        let list = Arc::make_mut(self.list_for(&grant.subject)?);
        list.retain(|held| held.id != id);
        if list.is_empty() {
            match grant.subject.split_once(':') {
                Some(("key", key)) => {
                    key.parse().ok().and_then(|key: PublicKey| self.by_key.remove(&key))
                }
                Some(("role", role)) => self.by_role.remove(role),
                Some(("visitor", app)) => self.by_app.remove(app),
                Some((_, id)) => self.by_program.remove(id),
                None => None,
            };
        }
        self.grant_count -= 1;
        Ok(())
    }

    pub(crate) fn add_role(&mut self, member: PublicKey, role: String) {
        Arc::make_mut(self.roles.entry(member).or_default()).insert(role);
        self.membership_count += 1;
    }

    pub(crate) fn remove_role(&mut self, member: PublicKey, role: &str) {
        let roles = Arc::make_mut(self.roles.entry(member).or_default());
        roles.remove(role);
        if roles.is_empty() {
            self.roles.remove(&member);
        }
        self.membership_count -= 1;
    }

    /// Returns the grant list for `subject`. Stored subjects have already passed [`check_subject`].
    fn list_for(&mut self, subject: &str) -> Result<&mut Holdings, Halt> {
        let malformed = || Halt::new(format!("state: subject {subject:?} of a grant is malformed"));
        Ok(match subject.split_once(':') {
            Some(("key", key)) => {
                self.by_key.entry(key.parse().map_err(|_| malformed())?).or_default()
            }
            Some(("role", role)) => self.by_role.entry(role.to_owned()).or_default(),
            Some(("program", id)) => self.by_program.entry(id.to_owned()).or_default(),
            Some(("visitor", app)) => self.by_app.entry(app.to_owned()).or_default(),
            None if subject == "any" => &mut self.to_any,
            _ => return Err(malformed()),
        })
    }

    /// Returns a hash chain over all grant and role changes up to `view`. An unchanged value means an unchanged table.
    ///
    /// # Errors
    /// When the state cannot be read.
    pub fn version(view: &View) -> Result<Value, StateError> {
        Ok(view.get_often(&version_key())?.unwrap_or_default())
    }

    /// The semantics version that the next entry runs under.
    pub fn semantics(&self) -> u32 {
        self.semantics
    }

    /// Checks that `subject` has a grant for `need` at time `now_us`.
    pub fn allow<'a>(
        &self,
        subject: impl Into<Subject<'a>>,
        need: &RequiredGrant,
        now_us: u64,
    ) -> Result<()> {
        self.granting(subject, need, now_us).map(drop)
    }

    /// The most specific grant of `subject` that covers `need` at time `now_us`.
    ///
    /// If exclusive grants apply, the one with the longest prefix wins: only grants for that prefix or a longer one
    /// count.
    ///
    /// # Errors
    /// `denied`, naming the missing grant and the command that gives it.
    pub fn granting<'a>(
        &self,
        subject: impl Into<Subject<'a>>,
        need: &RequiredGrant,
        now_us: u64,
    ) -> Result<&v1::Grant> {
        Ok(&self.held(subject.into(), need, now_us)?.grant)
    }

    /// The id of the grant that [`granting`](Self::granting) finds.
    pub(crate) fn granting_id(
        &self,
        key: &PublicKey,
        need: &RequiredGrant,
        now_us: u64,
    ) -> Result<u64> {
        Ok(self.held(key.into(), need, now_us)?.id)
    }

    fn held(&self, subject: Subject<'_>, need: &RequiredGrant, now_us: u64) -> Result<&Held> {
        self.find(subject, need, now_us).map_err(|reserved| denial(subject, need, reserved))
    }

    /// Like [`allow`](Self::allow), without the cost of formatting an error.
    pub fn allows<'a>(
        &self,
        subject: impl Into<Subject<'a>>,
        need: &RequiredGrant,
        now_us: u64,
    ) -> bool {
        self.find(subject.into(), need, now_us).is_ok()
    }

    /// Finds a matching grant. If there is none, the error indicates whether an exclusive grant reserves `need`.
    fn find(
        &self,
        subject: Subject<'_>,
        need: &RequiredGrant,
        now_us: u64,
    ) -> std::result::Result<&Held, bool> {
        let floor = self.floor(need, now_us);
        self.grants_of(subject)
            .chain(each(self.as_visitor(subject, &need.program, now_us)))
            .filter(|held| held.reaches(need, now_us))
            .filter(|held| held.grant.prefix.len() >= floor.unwrap_or(0))
            .max_by_key(|held| held.grant.prefix.len())
            .ok_or(floor.is_some())
    }

    /// The grants of the visitors of `app`, if it has any and `subject` is among them.
    fn as_visitor(&self, subject: Subject<'_>, app: &str, now_us: u64) -> Option<&Holdings> {
        let Subject::Key(key) = subject else { return None };
        self.by_app.get(app).filter(|_| self.may_visit(key, app, now_us))
    }

    /// Whether `key` may open `app`. A grant to `any` does not count, since it would let in the guests of shared links.
    pub fn may_visit(&self, key: &PublicKey, app: &str, now_us: u64) -> bool {
        let need = visit_grant(app);
        let floor = self.floor(&need, now_us);
        self.grants_of(Subject::Key(key))
            .filter(|held| held.grant.subject != "any" && held.reaches(&need, now_us))
            .any(|held| held.grant.prefix.len() >= floor.unwrap_or(0))
    }

    /// Whether an exclusive grant reserves `need` at time `now_us`.
    pub fn is_reserved(&self, need: &RequiredGrant, now_us: u64) -> bool {
        self.reserving(need, now_us).next().is_some()
    }

    /// The length of the longest prefix that is reserved for `need`.
    fn floor(&self, need: &RequiredGrant, now_us: u64) -> Option<usize> {
        self.reserving(need, now_us).map(|held| held.grant.prefix.len()).max()
    }

    fn reserving(&self, need: &RequiredGrant, now_us: u64) -> impl Iterator<Item = &Held> {
        each(Some(&self.exclusive)).filter(move |held| held.reaches(need, now_us))
    }

    /// Whether anything at all is granted to `key`.
    pub fn knows(&self, key: &PublicKey, now_us: u64) -> bool {
        self.grants_of(Subject::Key(key)).any(|held| held.grant.is_live(now_us))
    }

    /// The roles of `key`.
    pub fn roles(&self, key: &PublicKey) -> impl Iterator<Item = &str> {
        self.roles.get(key).into_iter().flat_map(|roles| roles.iter()).map(String::as_str)
    }

    /// All keys with a role that begins with `prefix`, by role.
    pub fn with_role(&self, prefix: &str) -> BTreeSet<(&str, PublicKey)> {
        self.roles
            .iter()
            .flat_map(|(key, roles)| roles.iter().map(|role| (role.as_str(), *key)))
            .filter(|(role, _)| role.starts_with(prefix))
            .collect()
    }

    pub(crate) fn has_role(&self, key: &PublicKey, role: &str) -> bool {
        self.roles.get(key).is_some_and(|roles| roles.contains(role))
    }

    fn grants_of(&self, subject: Subject<'_>) -> impl Iterator<Item = &Held> {
        let (own, roles) = match subject {
            Subject::Key(key) => (self.by_key.get(key), self.roles.get(key)),
            Subject::Program(program) => (self.by_program.get(program), None),
        };
        let of_roles = roles.into_iter().flat_map(|roles| roles.iter());
        let of_roles = of_roles.filter_map(|role| self.by_role.get(role));
        each(own.into_iter().chain([&self.to_any]).chain(of_roles))
    }

    /// Whether some key holds a permanent grant of `sys/grant`, directly or through a role, and has a device to use it.
    pub(crate) fn has_grantor(&self) -> bool {
        let need = RequiredGrant::new(SYS, "grant");
        let lasting = |held: &Arc<Held>| held.grant.expires_us == 0 && held.grant.covers(&need);
        let is_held = |role: &str| {
            self.roles.iter().any(|(key, roles)| roles.contains(role) && self.can_sign(key))
        };
        self.by_key.iter().any(|(key, grants)| grants.iter().any(lasting) && self.can_sign(key))
            || self.by_role.iter().any(|(role, grants)| grants.iter().any(lasting) && is_held(role))
    }
}

/// All grants with their ids.
pub(crate) fn list(state: &impl Read) -> Result<Vec<(u64, v1::Grant)>, Halt> {
    let pairs = state.pairs(keyspace::GRANT, b"", limits::GRANTS_MAX + 1)?;
    pairs.iter().map(|(key, bytes)| Ok((id_of(key), decode_stored("grant", bytes)?))).collect()
}

/// The id of the grant that is stored under `key`.
fn id_of(key: &[u8]) -> u64 {
    key.try_into().map_or(0, u64::from_be_bytes)
}

fn denial(subject: Subject<'_>, need: &RequiredGrant, reserved: bool) -> Error {
    let cause = Cause::of_denial(&need.path, reserved);
    let reserved = if reserved { "; an exclusive grant reserves it for others" } else { "" };
    let RequiredGrant { program, method, path } = need;
    let (at, prefix) = match path.is_empty() {
        true => Default::default(),
        false => (format!(" at {}", start(path)), format!(" --prefix '{}'", start(path))),
    };
    Error::denied(format!(
        "{} lacks a grant for {program}/{method}{at}{reserved}; who may grant runs: althing grant \
         {subject} {program}/{method}{prefix}",
        subject.to_string().replacen(':', " ", 1)
    ))
    .because(cause)
}

/// Truncates a path so that an error message can include it twice, plus the suggested fix.
fn start(path: &[u8]) -> String {
    match path.split_at_checked(PATH_BYTES_SHOWN) {
        Some((start, rest)) if !rest.is_empty() => format!("{}...", start.escape_ascii()),
        _ => path.escape_ascii().to_string(),
    }
}

/// Checks a grant before it enters the table.
pub(crate) fn check_grant(grant: &v1::Grant, semantics: u32) -> Result<()> {
    let is_for_visitors = semantics >= VISITORS_SINCE
        && grant.subject == visitors_of(&grant.program)
        && ![SYS, ACTOR, APP, "*"].contains(&grant.program.as_str());
    if !is_for_visitors {
        check_subject(&grant.subject)?;
    }
    if grant.program != "*" {
        ProgramId::new(grant.program.as_str())?;
    }
    let part = |m: &str| !m.is_empty() && m.bytes().all(|b| b.is_ascii_graphic());
    if grant.method.len() > limits::METHOD_BYTES_MAX || !grant.method.split('|').all(part) {
        return Err(Error::invalid(format!(
            "method {:?} of the grant: wants a method, several with | between, or *",
            grant.method
        )));
    }
    check_bytes("prefix of the grant", grant.prefix.len(), limits::KEY_BYTES_MAX)
}

fn check_subject(subject: &str) -> Result<()> {
    let known = match subject.split_once(':') {
        Some(("key", key)) => key.parse::<PublicKey>().is_ok_and(|k| k.to_string() == key),
        Some(("role", name)) => check_role(name).is_ok(),
        Some(("program", id)) => ProgramId::new(id).is_ok(),
        _ => subject == "any",
    };
    if known {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "subject {subject:?} of the grant: wants key:HEX in lower case, role:NAME, program:ID or any"
    )))
}

/// Validates a role name, using the rules for program ids.
pub(crate) fn check_role(role: &str) -> Result<()> {
    ProgramId::new(role).map(drop).map_err(|_| {
        Error::invalid(format!("role {role:?}: use 1 to 64 of a-z 0-9 - _, a letter first"))
    })
}

pub(crate) fn role_key(role: &str, member: &PublicKey) -> Key {
    Key::new(keyspace::ROLE, &[role.as_bytes(), &[0], member.as_bytes()].concat())
}

pub(crate) fn split_role(key: &[u8]) -> Result<(String, PublicKey), Halt> {
    let broken = || Halt::new("state: a role membership is malformed");
    let at = key.iter().position(|b| *b == 0).ok_or_else(broken)?;
    let role = String::from_utf8(key[..at].to_vec()).map_err(|_| broken())?;
    Ok((role, PublicKey::try_from(&key[at + 1..]).map_err(|_| broken())?))
}

pub(crate) fn decode_stored<M: Message + Default>(what: &str, bytes: &[u8]) -> Result<M, Halt> {
    keyspace::stored(what, bytes).map_err(|e| Halt::new(e.message))
}

/// Returns whether the writes in `scope` changed the grant table.
pub(crate) fn is_touched(scope: &Scope) -> bool {
    scope.writes().get(&version_key()).is_some()
}

/// Marks the table as changed by `change`. The new version identifies the new content.
pub(crate) fn touch(scope: &mut Scope, change: &[u8]) -> Result<Versions, crate::Fault> {
    cached::touch(scope, version_key(), change)
}

fn version_key() -> Key {
    Key::new(keyspace::META, VERSION)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn denial_message_always_ends_with_the_suggested_fix() {
        let program = "p".repeat(limits::PROGRAM_ID_BYTES_MAX);
        let method = "m".repeat(limits::METHOD_BYTES_MAX);
        let subject = Subject::Program(&program);
        for (bytes, shown, rest) in [
            (1, 1, ""),
            (PATH_BYTES_SHOWN, PATH_BYTES_SHOWN, ""),
            (limits::KEY_BYTES_MAX, PATH_BYTES_SHOWN, "..."),
        ] {
            let need = RequiredGrant::new(program.as_str(), method.as_str()).at(vec![0xff; bytes]);
            let text = denial(subject, &need, true).message;
            let path = "\\xff".repeat(shown);
            let remedy = format!("grant {subject} {program}/{method} --prefix '{path}{rest}'");
            assert!(text.ends_with(&remedy), "{text}");
        }
    }
}
