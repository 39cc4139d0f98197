//! Tickets and sessions, which are both called passes here.
//!
//! A pass is sealed with the realm keys, and counts only while its hash is in its token's record. The record makes a
//! ticket single-use across members, and lets a token sign out. It also keeps a stolen member from making passes, since
//! the old keys still unseal after a rotation.

use crate::{
    cache::{Cache, Verified},
    limits::{PASSES_MAX, SESSION_LIFE_S, TICKET_LIFE_S},
};
use althing_context::{
    LastRecovery, NodeContext, json,
    records::{Folder, Record, Records},
};
use althing_keys::Keyring;
use althing_operations::Caller;
use althing_protocol::{PublicKey, Result};
use althing_realm::{Freshness, View};
use data_encoding::BASE64URL_NOPAD;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

const PREFIX: &str = "/.althing/nodes/app-sessions/";
/// The encryption context. That of a stored value starts with a slash.
const PURPOSE: &str = "app pass v1";

/// Says who may visit which installation of an app.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Visitor {
    key: [u8; 32],
    caller: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    device: Option<[u8; 32]>,
    pub(crate) app: String,
    pub(crate) installation: u64,
}

impl Visitor {
    pub(crate) fn new(caller: &Caller, app: &str, installation: u64) -> Self {
        Self {
            key: caller.key.0,
            caller: caller.name.clone(),
            device: caller.device.map(|key| key.0),
            app: app.to_owned(),
            installation,
        }
    }

    pub(crate) fn caller(&self) -> Caller {
        Caller {
            key: PublicKey(self.key),
            name: self.caller.clone(),
            device: self.device.map(PublicKey),
        }
    }

    fn record_name(&self) -> String {
        PublicKey(self.key).to_string()
    }
}

/// What a ticket says besides its visitor.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Landing {
    /// Where the browser goes once it is signed in.
    pub(crate) path: String,
    /// The value that the browser must have in its state cookie.
    pub(crate) state: Option<String>,
}

pub(crate) struct Ticket {
    pub(crate) visitor: Visitor,
    pub(crate) landing: Landing,
}

#[derive(Serialize, Deserialize)]
struct Pass {
    visitor: Visitor,
    expires_ms: u64,
    /// Only a ticket has one.
    landing: Option<Landing>,
}

/// The valid passes of one token, oldest first.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Passes {
    tickets: Vec<Issued>,
    sessions: Vec<Issued>,
}

#[derive(Clone, Serialize, Deserialize)]
struct Issued {
    blake3: String,
    /// The index of the last recovery when it was issued. A later one may have undone a sign-out.
    #[serde(default)]
    recovery: u64,
    expires_ms: u64,
}

impl Record for Passes {
    const NOUN: &str = "sign-in to apps";
    const VERSION: u32 = 1;

    fn is_finished(&self) -> bool {
        self.tickets.is_empty() && self.sessions.is_empty()
    }
}

impl Passes {
    fn prune(&mut self, now_ms: u64) {
        for list in [&mut self.tickets, &mut self.sessions] {
            list.retain(|issued| issued.expires_ms > now_ms);
            list.drain(..list.len().saturating_sub(PASSES_MAX));
        }
    }

    fn find(&self, hash: &str) -> Option<&Issued> {
        self.tickets.iter().chain(&self.sessions).find(|issued| issued.blake3 == hash)
    }
}

pub(crate) struct Sessions {
    node: NodeContext,
    keyring: Arc<Keyring>,
    records: Records<Passes>,
    verified: Cache<Pass>,
}

impl Sessions {
    pub(crate) fn new(node: &NodeContext, keyring: &Arc<Keyring>) -> Self {
        Self {
            node: node.clone(),
            keyring: Arc::clone(keyring),
            records: node.records(PREFIX),
            verified: Cache::new(),
        }
    }

    /// Returns the text for the sign-in address.
    pub(crate) async fn issue_ticket(&self, visitor: Visitor, landing: Landing) -> Result<String> {
        let expires_ms = self.node.log_time_ms() + TICKET_LIFE_S * 1_000;
        self.issue(Pass { visitor, expires_ms, landing: Some(landing) }).await
    }

    /// Starts a session, and returns the text for its cookie.
    pub(crate) async fn issue_cookie(&self, visitor: Visitor) -> Result<String> {
        let expires_ms = self.node.log_time_ms() + SESSION_LIFE_S * 1_000;
        self.issue(Pass { visitor, expires_ms, landing: None }).await
    }

    /// Uses up a ticket. If several members try at once, only one gets it.
    pub(crate) async fn redeem(&self, view: View, text: &str) -> Result<Option<Ticket>> {
        let Some(pass) = self.verify(view, text).await? else { return Ok(None) };
        let Some(landing) = pass.landing.clone() else { return Ok(None) };
        let hash = blake3::hash(text.as_bytes()).to_string();
        let mut was_unused = false;
        let mut take = |old: Option<Passes>| {
            let mut passes = old.unwrap_or_default();
            was_unused = passes.find(&hash).is_some();
            passes.tickets.retain(|issued| issued.blake3 != hash);
            Some(passes)
        };
        self.records.replace(&pass.visitor.record_name(), &mut take).await?;
        Ok(was_unused.then(|| Ticket { visitor: pass.visitor.clone(), landing }))
    }

    /// Returns whom a cookie stands for. This says nothing about their grants.
    pub(crate) async fn visitor(&self, view: View, cookie: &str) -> Result<Option<Visitor>> {
        let pass = self.verify(view, cookie).await?;
        Ok(pass.filter(|pass| pass.landing.is_none()).map(|pass| pass.visitor.clone()))
    }

    /// Ends all passes of a token. Writes nothing if it has none.
    pub(crate) async fn end_all(&self, key: &PublicKey) -> Result<()> {
        self.records.replace(&key.to_string(), &mut |_| None).await.map(drop)
    }

    /// Deletes expired passes, and with them the records of revoked tokens.
    pub(crate) async fn sweep(&self) -> Result<()> {
        let now_ms = self.node.log_time_ms();
        let all = self.records.all(Freshness::Local).await?;
        for name in all.keys() {
            self.records.update(name, |passes| passes.prune(now_ms)).await?;
        }
        Ok(())
    }

    async fn issue(&self, pass: Pass) -> Result<String> {
        // The seal's random salt makes the text unguessable, even with the keys.
        let sealed = self.keyring.seal_bytes(PURPOSE, &json::encode(&pass)).await?;
        let text = BASE64URL_NOPAD.encode(&sealed);
        let hash = blake3::hash(text.as_bytes());
        let now_ms = self.node.log_time_ms();
        let recovery = self.node.read(Freshness::Local, LastRecovery::read).await?.index;
        let mut add = |old: Option<Passes>| {
            let mut passes = old.unwrap_or_default();
            let list =
                if pass.landing.is_some() { &mut passes.tickets } else { &mut passes.sessions };
            list.push(Issued { blake3: hash.to_string(), recovery, expires_ms: pass.expires_ms });
            passes.prune(now_ms);
            Some(passes)
        };
        self.records.replace(&pass.visitor.record_name(), &mut add).await?;
        Ok(text)
    }

    async fn verify(&self, view: View, text: &str) -> Result<Option<Arc<Pass>>> {
        let hash = blake3::hash(text.as_bytes());
        let keyring = Arc::clone(&self.keyring);
        let text = text.to_owned();
        let read = move |view: &View| {
            let Some(pass) = unseal(&keyring, view, &text)? else { return Ok(None) };
            let folder = Folder::<Passes>::new(PREFIX);
            let name = pass.visitor.record_name();
            let entry = folder.get(view, &name)?;
            let passes = entry.and_then(|entry| entry.record.ok()).unwrap_or_default();
            let verified = Verified { value: pass, record: folder.key(&name) };
            let recovery = LastRecovery::read(view)?.index;
            let is_valid =
                passes.find(hash.to_hex().as_str()).is_some_and(|it| it.recovery == recovery);
            Ok(is_valid.then_some(verified))
        };
        let pass = self.verified.get(view, hash, read).await?;
        let now_ms = self.node.log_time_ms();
        Ok(pass.filter(|pass| pass.expires_ms > now_ms))
    }
}

/// Blocks.
fn unseal(keyring: &Keyring, view: &View, text: &str) -> Result<Option<Pass>> {
    let Ok(sealed) = BASE64URL_NOPAD.decode(text.as_bytes()) else { return Ok(None) };
    let plain = keyring.unseal_value(view, PURPOSE, &sealed)?;
    Ok(plain.and_then(|plain| serde_json::from_slice(&plain).ok()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_context::Feature;
    use althing_operations::Operation;
    use althing_test_host::{TestHost, TestNode, key};

    impl Feature for Sessions {
        fn name(&self) -> &'static str {
            "sessions"
        }

        fn operations(self: Arc<Self>) -> Vec<Operation> {
            Vec::new()
        }
    }

    /// Each call has its own lock and cache, as a member does.
    fn sessions(node: &TestNode) -> Arc<Sessions> {
        let capsules = node.capsules();
        node.add(|context| Arc::new(Sessions::new(&context, &capsules.keyring)))
    }

    fn ann() -> Visitor {
        Visitor::new(&Caller::new(key(2).public(), "token-ann"), "shop", 7)
    }

    async fn is_session(sessions: &Sessions, text: &str) -> bool {
        let view = sessions.node.realm.view(Freshness::Linearizable).await.unwrap();
        sessions.visitor(view, text).await.unwrap() == Some(ann())
    }

    #[tokio::test]
    async fn a_ticket_works_once_and_is_no_cookie() {
        let node = TestHost::new(Vec::new()).with_capsules().node().await;
        let one = sessions(&node);
        let other = sessions(&node);
        let ticket =
            one.issue_ticket(ann(), Landing { path: "/".into(), state: None }).await.unwrap();
        assert!(!is_session(&one, &ticket).await);
        let (first, second) = tokio::join!(
            one.redeem(node.realm.local_view(), &ticket),
            other.redeem(node.realm.local_view(), &ticket)
        );
        assert_ne!(first.unwrap().is_some(), second.unwrap().is_some());
    }

    #[tokio::test]
    async fn a_session_survives_a_rotation_and_ends_with_signing_out() {
        let node = TestHost::new(Vec::new()).with_capsules().node().await;
        let sessions = sessions(&node);
        let cookie = sessions.issue_cookie(ann()).await.unwrap();
        node.call("action:keys.rotate.v1", serde_json::json!({})).await;
        assert!(is_session(&sessions, &cookie).await);
        assert!(sessions.redeem(node.realm.local_view(), &cookie).await.unwrap().is_none());
        sessions.end_all(&key(2).public()).await.unwrap();
        assert!(!is_session(&sessions, &cookie).await);
    }

    #[tokio::test]
    async fn a_session_from_another_line_of_history_is_refused() {
        let node = TestHost::new(Vec::new()).with_capsules().node().await;
        let sessions = sessions(&node);
        let cookie = sessions.issue_cookie(ann()).await.unwrap();
        let name = ann().record_name();
        sessions.records.update(&name, |it| it.sessions[0].recovery = 7).await.unwrap();
        assert!(!is_session(&sessions, &cookie).await);
    }

    #[tokio::test]
    async fn the_realm_keys_alone_make_no_session() {
        let node = TestHost::new(Vec::new()).with_capsules().node().await;
        let sessions = sessions(&node);
        sessions.issue_cookie(ann()).await.unwrap();
        let pass = Pass { visitor: ann(), expires_ms: u64::MAX, landing: None };
        let sealed = sessions.keyring.seal_bytes(PURPOSE, &json::encode(&pass)).await.unwrap();
        assert!(!is_session(&sessions, &BASE64URL_NOPAD.encode(&sealed)).await);
    }

    #[test]
    fn the_oldest_and_the_expired_passes_go() {
        let issued =
            |number: usize| Issued { blake3: number.to_string(), recovery: 0, expires_ms: 10 };
        let mut passes =
            Passes { tickets: Vec::new(), sessions: (0..=PASSES_MAX).map(issued).collect() };
        passes.prune(9);
        assert!(passes.find("0").is_none() && passes.find("1").is_some());
        passes.prune(10);
        assert!(passes.is_finished());
    }
}
