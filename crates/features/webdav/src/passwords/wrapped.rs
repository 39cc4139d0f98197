//! Turns a password of 0.1.2, whose record wraps its person's key, into a device.
//!
//! Only the password gives its own key and opens the person's, so this happens at its first use.

use super::{
    credentials::Password,
    store::{PREFIX, PasswordRecord, Signer, Store, path_of},
};
use althing_context::{LastRecovery, Transaction};
use althing_keys::unwrap_key;
use althing_protocol::{Kind, Result, SecretKey};
use althing_realm::{Freshness, kv};

/// Returns the key with which `password` signs, or `None` if it has none that is still valid.
pub(super) async fn signing_key(
    store: &Store,
    password: &Password,
    record: &mut PasswordRecord,
) -> Result<Option<SecretKey>> {
    let own = password.key();
    let Signer::WrappedKey(wrapped) = &record.signer else { return Ok(Some(own)) };
    let Some(seed) = unwrap_key(&own, PREFIX.as_bytes(), wrapped) else { return Ok(None) };
    let person = SecretKey::from_seed(&seed);
    let realm = &store.node.realm;
    let path = path_of(password.id());
    let at = path.clone();
    let read = store.node.read(Freshness::Local, move |view| {
        let revision = kv::revision(view, &at)?;
        Ok((revision, LastRecovery::read(view)?.follows(revision)))
    });
    let (revision, is_restored) = read.await?;
    // A new revision would hide that the password is from before a restore.
    if is_restored || !realm.is_upgraded()? {
        return Ok(Some(person));
    }
    let admission = record.device.admission(&own, &person.public());
    let outcomes = realm.submit_as(&person, vec![admission]).await;
    // A conflict means that another request with this password has been quicker.
    match outcomes.and_then(|all| all.into_iter().try_for_each(|it| it.into_output().map(drop))) {
        Err(error) if error.kind == Kind::Denied => return Ok(None),
        Err(error) if error.kind != Kind::Conflict => return Err(error),
        _ => {}
    }
    record.signer = Signer::Key(own.public().to_string());
    let unchanged = Transaction::default().expect(&path, Some(revision));
    match store.write(unchanged, password.id(), record).await {
        Err(error) if error.kind != Kind::Conflict => Err(error),
        _ => realm.view(Freshness::Linearizable).await.map(|_| Some(own)),
    }
}
