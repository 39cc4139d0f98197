//! Fetch settings, and the stored record for a connected account.

use althing_capsules::{FilePath, path};
use althing_context::Failure;
use althing_context::records::{Folder, Record, check_name};
use althing_operations::{Context, text::shell_word};
use althing_outbound::credentials::{self, Receiver};
use althing_outbound::tls::check_certificates;
use althing_protocol::{Error, Kind, NODE_ROLE, RequiredGrant, Result, SYS, limits::within};
use althing_realm::{Realm, View, kv};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

pub(crate) const ACCOUNTS: Folder<Followed> = Folder::new("/.althing/mail/");
/// Maximum accounts per realm, including those used for one-off fetches.
pub(crate) const ACCOUNTS_MAX: usize = 64;
/// Maximum folders per account.
const FOLDERS_MAX: usize = 16;
/// Maximum length of a folder name, user name or destination path.
const NAME_BYTES_MAX: usize = 512;
/// Maximum size of an account's trusted certificates, in PEM.
pub const CERTIFICATES_BYTES_MAX: usize = 64 << 10;
/// The `sys` methods needed to store mail in a folder. Transaction conditions require `get`.
pub(crate) const WRITER_METHODS: &str = "get|put";

/// A mailbox and the destination folder for its messages.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "MailSource")]
pub struct Source {
    /// `imaps://HOST[:PORT]` for TLS, or `imap://HOST[:PORT]` for STARTTLS.
    pub address: String,
    /// The credential with the password, or with the OAuth grant. It must be stored for `address`.
    pub credential: String,
    /// The server folders to fetch, at least one. Only the first gets new-mail notifications.
    #[serde(default)]
    pub folders: Vec<String>,
    /// The folder in which the messages are stored. Default: `/receipts/mail/ACCOUNT`.
    #[serde(default)]
    pub path: String,
    /// Store the inbox, or mail that was private, although `path` is not. It lapses when `folders` or `path` change.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub shared: bool,
    /// Skip messages that arrived before this day: `YYYY-MM-DD`.
    pub since: Option<String>,
    /// Mark the fetched messages as read. Otherwise, nothing changes in the mailbox.
    #[serde(default)]
    pub mark_read: bool,
    /// The CA certificates to trust, in PEM. Default: those of each machine.
    pub ca: Option<String>,
    /// The connection counts as dead if the server does not respond for this many seconds: 1 to 300.
    #[serde(default = "timeout_s")]
    pub timeout_s: u32,
}

impl Default for Source {
    fn default() -> Self {
        Self {
            address: String::new(),
            credential: String::new(),
            folders: Vec::new(),
            shared: false,
            path: String::new(),
            since: None,
            mark_read: false,
            ca: None,
            timeout_s: timeout_s(),
        }
    }
}

fn timeout_s() -> u32 {
    30
}

/// A connected account, as stored under [`ACCOUNTS`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Followed {
    pub(crate) source: Source,
    pub(crate) poll_s: u32,
    pub(crate) lease_s: u32,
}

/// Returns an account's destination folder. The `receipts` extension reads from the default folder.
///
/// # Errors
/// `invalid` for a bad name, or a path that cannot hold capsules.
pub fn folder_of(account: &str, path: Option<&str>) -> Result<String> {
    check_name("account", account)?;
    let folder = match path.filter(|path| !path.is_empty()) {
        Some(path) => FilePath::parse(path.trim_end_matches('/'))?.into(),
        None => format!("/receipts/mail/{account}"),
    };
    check_text("path", &folder)?;
    path::check_is_free(&format!("{folder}/mail.eml")).map(|()| folder)
}

pub(crate) fn key(account: &str) -> Result<String> {
    check_name("account", account).map(|()| ACCOUNTS.key(account))
}

pub(crate) fn lease_name(account: &str) -> String {
    format!("althing/mail/{account}")
}

/// Returns the account's revision, or 0 if it is not connected. Blocks.
pub(crate) fn revision(view: &View, account: &str) -> Result<u64> {
    kv::revision(view, &ACCOUNTS.key(account))
}

impl Source {
    /// Validates the source and normalises its address and path.
    pub(crate) fn checked(mut self, account: &str) -> Result<Self> {
        self.address = self.server()?.to_string();
        credentials::use_need(&self.credential)?;
        self.path = folder_of(account, Some(&self.path))?;
        within("number of folders", self.folders.len(), 0..=FOLDERS_MAX)?;
        self.folders.iter().try_for_each(|folder| check_text("folder", folder))?;
        if !self.since.as_deref().is_none_or(is_day) {
            return Err(Error::invalid("since: is not a date; give YYYY-MM-DD, like 2025-01-31"));
        }
        self.ca.iter().try_for_each(|pem| check_certificates(pem, CERTIFICATES_BYTES_MAX))?;
        within("timeout_s", self.timeout_s, 1..=300).map(|_| self)
    }

    /// Whether this source would show a whole inbox to everybody who can read the realm's files.
    pub(crate) fn exposes_inbox(&self, realm: &Realm) -> Result<bool> {
        Ok(self.folders.iter().any(|folder| folder.eq_ignore_ascii_case("INBOX"))
            && !self.shared
            && !self.is_private(realm)?)
    }

    pub(crate) fn is_private(&self, realm: &Realm) -> Result<bool> {
        let privacy = realm.privacy()?;
        Ok(privacy.is_private(self.path.as_bytes()))
    }

    /// Parses the server address. Errors omit the address, because it may contain a password.
    pub(crate) fn server(&self) -> Result<Receiver> {
        self.address.parse().ok().filter(|it: &Receiver| it.scheme.starts_with("imap")).ok_or_else(|| {
            Error::invalid("address: is not the address of a mail server; give imaps://HOST[:PORT], or imap://HOST[:PORT] for STARTTLS")
        })
    }

    pub(crate) fn timeout(&self) -> Duration {
        Duration::from_secs(self.timeout_s.into())
    }

    /// Checks that the caller may write messages and their deduplication marks.
    pub(crate) async fn allow_writing(&self, context: &Context) -> Result<()> {
        for method in WRITER_METHODS.split('|') {
            context.allow(&RequiredGrant::new(SYS, method).at(self.path.as_str())).await?;
        }
        Ok(())
    }

    /// Like [`allow_writing`](Self::allow_writing), but the error suggests a grant for all nodes.
    pub(crate) async fn allow_nodes(&self, context: &Context) -> Result<(), Failure> {
        self.allow_writing(context).await.map_err(|error| match error.kind {
            Kind::Denied => Failure::fixed_by(
                Error::denied(format!("the nodes may not write below {}", self.path)),
                format!(
                    "althing grant role:{NODE_ROLE} '{SYS}/{WRITER_METHODS}' --prefix {}",
                    shell_word(&self.path)
                ),
            ),
            _ => error.into(),
        })
    }
}

/// Checks the length and rejects control characters, since a line break would inject an IMAP command.
pub(crate) fn check_text(what: &str, text: &str) -> Result<()> {
    if (1..=NAME_BYTES_MAX).contains(&text.len()) && !text.contains(char::is_control) {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "{what}: is empty, too long, or has a control character; give one line of at most {NAME_BYTES_MAX} bytes"
    )))
}

fn is_day(text: &str) -> bool {
    let has_digits = |part: &str, count: usize, most: u16| {
        let is_number = part.len() == count && part.bytes().all(|byte| byte.is_ascii_digit());
        is_number && part.parse().is_ok_and(|number| (1..=most).contains(&number))
    };
    matches!(text.split('-').collect::<Vec<_>>()[..],
        [year, month, day] if has_digits(year, 4, 9999) && has_digits(month, 2, 12) && has_digits(day, 2, 31))
}

impl Record for Followed {
    const NOUN: &str = "account";
    const VERSION: u32 = 1;
}

impl Followed {
    pub(crate) fn checked(self, account: &str) -> Result<Self> {
        // Servers and routers drop connections that are idle for half an hour.
        within("poll_s", self.poll_s, 1..=1_500)?;
        within("lease_s", self.lease_s, 3..=3_600)?;
        Ok(Self { source: self.source.checked(account)?, ..self })
    }

    /// Reads the account and its revision. Revalidates it, since an owner can write arbitrary bytes to its key. Blocks.
    pub(crate) fn read(view: &View, account: &str) -> Result<Option<(Self, u64)>> {
        check_name("account", account)?;
        let Some(entry) = ACCOUNTS.get(view, account)? else { return Ok(None) };
        let followed = entry.record.ok();
        let followed = followed.and_then(|it| it.checked(account).ok()).ok_or_else(|| {
            Error::invalid("its settings are damaged; give them again with `althing mail connect`")
        })?;
        Ok(Some((followed, entry.revision)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn with(field: &str, value: Value) -> Result<Source> {
        let mut source = json!({"address": "IMAPS://Mail.test/", "credential": "home"});
        source[field] = value;
        serde_json::from_value::<Source>(source).unwrap().checked("home")
    }

    #[test]
    fn a_source_is_normalized() {
        let source = with("since", json!("2025-01-31")).unwrap();
        assert_eq!(
            (&*source.address, &*source.path),
            ("imaps://mail.test:993", "/receipts/mail/home")
        );
        assert_eq!(with("path", json!("post/")).unwrap().path, "/post");
        assert!(with("folders", json!(vec!["x".repeat(NAME_BYTES_MAX); FOLDERS_MAX])).is_ok());
    }

    #[test]
    fn errors_identify_the_invalid_setting() {
        for (field, value, named) in [
            ("address", json!("https://mail.test"), "address"),
            ("address", json!("imaps://me:sesame@mail.test"), "address"),
            ("path", json!("/"), "path"),
            ("path", json!("/.althing/nodes"), "path"),
            ("path", json!("/a/.vdfs"), "path"),
            ("folders", json!(vec!["a"; FOLDERS_MAX + 1]), "number of folders"),
            ("folders", json!(["a\r\nb DELETE INBOX"]), "folder"),
            ("folders", json!(["x".repeat(NAME_BYTES_MAX + 1)]), "folder"),
            ("since", json!("2025-1-31"), "since"),
            ("since", json!("2025-13-01"), "since"),
            ("ca", json!("no PEM"), "ca"),
            ("ca", json!("x".repeat(CERTIFICATES_BYTES_MAX + 1)), "ca: has more"),
            ("timeout_s", json!(0), "timeout_s"),
        ] {
            let Error { message, .. } = with(field, value).unwrap_err();
            assert!(message.starts_with(named) && !message.contains("sesame"), "{message}");
        }
    }
}
