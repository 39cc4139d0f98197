//! The operations on the realm's address, with their inputs and outputs.

pub use crate::operations::{AddressMember, AddressSetInput, AddressShown, AddressSignInput};
pub use althing_context::Concluded;

use althing_operations::{Nothing, Op};

/// Shows the realm's address and the members that serve it.
pub const ADDRESS_SHOW: Op<Nothing, AddressShown> = Op::new("query:address.show.v1");
/// Sets the realm's host name.
pub const ADDRESS_SET: Op<AddressSetInput, Concluded> = Op::new("action:address.set.v1");
/// Clears the realm's DNS name.
pub const ADDRESS_UNSET: Op<AddressSignInput, Concluded> = Op::new("action:address.unset.v1");
/// Replaces the realm's certificate authority.
pub const ADDRESS_NEW_AUTHORITY: Op<AddressSignInput, Concluded> =
    Op::new("action:address.new_authority.v1");
