//! The operations on device passwords, with their inputs and outputs.

use althing_operations::{Nothing, Op};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::ops::Not;

/// Makes or replaces the password of one of the caller's devices.
pub const PASSWORD_CREATE: Op<PasswordCreateInput, PasswordCreated> =
    Op::new("action:password.create.v1");
/// Lists device passwords.
pub const PASSWORD_LIST: Op<Nothing, PasswordList> = Op::new("query:password.list.v1");
/// Revokes a device's password.
pub const PASSWORD_REVOKE: Op<PasswordRevokeInput, PasswordRevoked> =
    Op::new("action:password.revoke.v1");

/// A device of the caller. Nobody can make a password for another person.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PasswordCreateInput {
    /// 1 to 64 of a-z 0-9 - _. A known device gets a new password.
    pub device: String,
    /// Sets up a phone, whose password reaches only its camera folder.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub camera: bool,
    /// The camera folder. Default: that of the caller's earlier phone, or else `/camera/PERSON/DEVICE`, or
    /// `/photos/PERSON-DEVICE` if `shared`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub folder: Option<String>,
    /// Does not make the camera folder private.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub shared: bool,
    /// Confirms that this is the phone that had the name before. It keeps its camera folder and its listing.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub same_phone: bool,
}

/// What to enter on the device.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
pub struct PasswordCreated {
    /// The user name, which is the name of the person's token.
    pub user: String,
    /// It is shown only once. Case, spaces and dashes do not matter.
    pub password: String,
    /// The WebDAV address, with a slash at the end. For a phone, it leads to the camera folder.
    pub url: String,
    /// A phone's camera folder, without a slash at the end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub folder: Option<String>,
    /// Whether the camera folder is private.
    pub is_private: bool,
    /// Whether the device had a password, which has now ended.
    pub is_replacement: bool,
    /// How to get an address that survives a failure, if this one depends on a single member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advice: Option<String>,
}

/// The caller's passwords. An owner sees everybody's.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PasswordList {
    /// Sorted by person and device.
    pub passwords: Vec<PasswordListed>,
    /// The names of the caller's phones, also revoked ones. A new password for one of them needs `same_phone`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub known_phones: Vec<String>,
}

/// A password, without its secret.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PasswordListed {
    /// The name of the person's token, which is also the user name.
    pub person: String,
    /// The device's name.
    pub device: String,
    /// Whether the password is the caller's.
    pub is_own: bool,
    /// Whether it reaches only a camera folder.
    pub camera: bool,
    /// The camera folder, if the caller may list it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub folder: Option<String>,
    /// Creation time in microseconds since the Unix epoch.
    pub created_us: u64,
}

/// A password to revoke.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PasswordRevokeInput {
    /// The device's name.
    pub device: String,
    /// Whose device it is. Default: the caller's. Only an owner may name somebody else.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub person: Option<String>,
}

/// A password that was revoked. A phone's camera folder stays, with its files and its memory.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PasswordRevoked {
    /// The name of the person's token.
    pub person: String,
    /// The device's name.
    pub device: String,
}
