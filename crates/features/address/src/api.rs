//! The operations on the realm's address, with their inputs and outputs.

pub use crate::operations::{AddressMember, AddressSetInput, AddressShown, AddressSignInput};
pub use althing_capsules::Concluded;

use althing_operations::{Nothing, Op};

/// Shows the address of the realm, and the members behind it.
pub const ADDRESS_SHOW: Op<Nothing, AddressShown> = Op::new("query:address.show.v1");
/// Names the realm.
pub const ADDRESS_SET: Op<AddressSetInput, Concluded> = Op::new("action:address.set.v1");
/// Forgets the name from the router's DNS.
pub const ADDRESS_UNSET: Op<AddressSignInput, Concluded> = Op::new("action:address.unset.v1");
/// Replaces the authority.
pub const ADDRESS_NEW_AUTHORITY: Op<AddressSignInput, Concluded> =
    Op::new("action:address.new_authority.v1");
