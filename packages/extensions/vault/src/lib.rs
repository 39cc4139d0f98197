//! The `vault` extension, which moves files tagged `vault.keep` from `/documents` to `/vault`.
//!
//! The node encrypts a file when it is moved to a path whose policy requires encryption.

use althing_sdk::{extension, extension::*, info, warn};
use serde_json::{Value, json};

const DOCUMENTS: &str = "/documents";
const VAULT: &str = "/vault";

struct Vault {
    /// Resync cursor: the last path processed.
    after: Option<String>,
}

impl Extension for Vault {
    fn init(_: &Client) -> Result<Self> {
        Ok(Self { after: None })
    }

    fn on_event(&mut self, client: &Client, event: Event) -> Result<Progress> {
        match event {
            // Moving an already tagged file into the folder produces a `Written` event.
            Event::Entry(Change {
                kind: ChangeKind::Metadata | ChangeKind::Written, path, ..
            }) => {
                if let Some(entry) = client.get_entry(path).optional()? {
                    lock_away(client, &entry)?;
                }
            }
            Event::Resync { .. } => {
                let page = client.list_entries(DOCUMENTS, self.after.as_deref())?;
                page.entries.iter().try_for_each(|entry| lock_away(client, entry))?;
                self.after = page.next;
                return Ok(if self.after.is_some() { Progress::More } else { Progress::Done });
            }
            _ => {}
        }
        Ok(Progress::Done)
    }
}

fn lock_away(client: &Client, entry: &Entry) -> Result<()> {
    let Entry { path, metadata, content_type, .. } = entry;
    if metadata.get("vault").and_then(|fields| fields.get("keep")) != Some(&Value::Bool(true)) {
        return Ok(());
    }
    if content_type.is_none() {
        warn!("{path}: stays, because no policy encrypts a plain value; store it as a capsule");
        return Ok(());
    }
    let to = format!("{VAULT}{}", &path[DOCUMENTS.len()..]);
    let on_conflict = Some(ops::OnConflict::Rename);
    let moved = check_is_encrypted(client, &to).and_then(|()| {
        client.send(&ops::MoveEntry { entry: path.clone(), to: to.clone(), on_conflict })
    });
    match moved.optional() {
        Ok(Some(moved)) => info!("{path}: is now {}", moved.path),
        Ok(None) => {}
        // Skip an invalid destination path so that it does not block other files.
        Err(error) if error.kind() == Kind::Invalid => warn!("{path}: stays: {}", error.message()),
        Err(error) => return Err(error),
    }
    Ok(())
}

/// The event is redelivered after an error, so the file moves once the owner has fixed the policy.
fn check_is_encrypted(client: &Client, path: &str) -> Result<()> {
    let rule: Value = client.call("query:policy.get.v1", &json!({ "path": path }))?;
    if rule["policy"]["encryption"].as_str().is_some_and(|cipher| cipher != "none") {
        return Ok(());
    }
    Err(Error::new(format!(
        "{path}: its policy does not encrypt, so the file waits; change that with `althing policy set`"
    )))
}

extension!(Vault);
