//! The operations on credentials, with their inputs and outputs.

pub use super::{
    CredentialList, CredentialSecret,
    operations::{ConnectInput, DeleteInput, GetInput, ListInput, StoreInput},
};
pub use althing_capsules::Concluded;

use althing_operations::Op;

/// Stores a secret.
pub const CREDENTIALS_STORE: Op<StoreInput, Concluded> = Op::new("action:credentials.store.v1");
/// Exchanges an OAuth 2 code for tokens, and stores them.
pub const CREDENTIALS_CONNECT: Op<ConnectInput, Concluded> =
    Op::new("action:credentials.connect.v1");
/// Deletes a credential.
pub const CREDENTIALS_DELETE: Op<DeleteInput, Concluded> = Op::new("action:credentials.delete.v1");
/// Lists the credentials, without their secrets.
pub const CREDENTIALS_LIST: Op<ListInput, CredentialList> = Op::new("query:credentials.list.v1");
/// Returns the secret of a credential.
pub const CREDENTIALS_GET: Op<GetInput, CredentialSecret> = Op::new("query:credentials.get.v1");
