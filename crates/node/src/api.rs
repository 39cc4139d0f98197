//! The node's own operations, with their input and output types. Submodules cover the node's components.

pub use crate::{
    closed::Entrance,
    config::operations::{ConfigGetInput, ConfigSetInput, Setting},
    doctor::{ClockAccepted, Diagnosis},
    house::{House, Outlook, WithoutInput},
    membership::{JoinDraft, Left, Proceeded},
    names::Names,
    people::{
        DeviceAdded, DeviceInput, Estate, HomeInput, PeopleList, PersonAdded, PersonInput,
        PersonShown, PrivateFolder, RemoveInput, Removed, SignOutInput, SignedInDevice, WhoInput,
    },
    replaced::{Salvaged, SalvagedInput},
    rights::{
        Changed, FolderChanged, HolderInput, HoldersInput, Invitation, InvitationInput, KeepInput,
        MoveRightsInput, OpenInput, PrivateList, PrivateShown, RevokeRightsInput, RightsRemoved,
    },
    rooms::RoomInput,
    titles::{TitleInput, Titles},
    tokens::{IssueInput, Issued, List, RevokeTokenInput, Revoked, Shown, TokenInput},
};
pub use althing_address::api as address;
pub use althing_context::titles::TitleKind;
pub use althing_drivers::api as drivers;
pub use althing_installer::api as installer;
pub use althing_operations::jobs::JobTypes;
pub use althing_readings::api as readings;
pub use althing_realm_api::api as realm;
pub use althing_s3::api as s3;
pub use althing_spokes::api as spokes;

use althing_operations::{Nothing, Op};

/// Shows a setting of this node.
pub const CONFIG_GET: Op<ConfigGetInput, Setting> = Op::new("query:config.get.v1");
/// Changes a setting of this node.
pub const CONFIG_SET: Op<ConfigSetInput, Setting> = Op::new("action:config.set.v1");
/// Runs health checks on the node and its realm.
pub const DOCTOR_CHECK: Op<Nothing, Diagnosis> = Op::new("query:doctor.check.v1");
/// Confirms that this machine's clock is correct.
pub const NODE_ACCEPT_CLOCK: Op<Nothing, ClockAccepted> = Op::new("action:node.accept_clock.v1");
/// Says whether the realm is closed, and who would get in.
pub const NODE_ENTRANCE: Op<Nothing, Entrance> = Op::new("query:node.entrance.v1");
/// Opens a restored or recovered realm.
pub const NODE_OPEN: Op<Nothing, Entrance> = Op::new("action:node.open.v1");
/// Ends the reminder of the states that a restore has replaced.
pub const NODE_SALVAGED: Op<SalvagedInput, Salvaged> = Op::new("action:node.salvaged.v1");
/// Removes this node from the realm.
pub const NODE_LEAVE: Op<Nothing, Left> = Op::new("action:node.leave.v1");
/// Lets the running members go on without those that they wait for.
pub const NODE_PROCEED: Op<Nothing, Proceeded> = Op::new("action:node.proceed.v1");
/// Creates a join token.
pub const JOIN_DRAFT: Op<Nothing, JoinDraft> = Op::new("action:member.draft_token.v1");
/// Invites a machine.
pub const INVITATION_ADD: Op<InvitationInput, Invitation> = Op::new("action:invitation.add.v1");
/// Revokes all grants and roles of a key.
pub const GRANT_REVOKE_ALL: Op<RevokeRightsInput, RightsRemoved> =
    Op::new("action:grant.revoke_all.v1");
/// Moves the grants, roles and programs of a key to another.
pub const GRANT_MOVE: Op<MoveRightsInput, RightsRemoved> = Op::new("action:grant.move.v1");
/// Reports whether anything needs attention.
pub const HOUSE_SHOW: Op<Nothing, House> = Op::new("query:house.show.v1");
/// Predicts what would stop or be lost if the given machines failed.
pub const HOUSE_WITHOUT: Op<WithoutInput, Outlook> = Op::new("query:house.without.v1");
/// Lists the job types.
pub const JOBS_TYPES: Op<Nothing, JobTypes> = Op::new("query:jobs.types.v1");
/// Lists the names of public keys.
pub const NAME_LIST: Op<Nothing, Names> = Op::new("query:name.list.v1");
/// Lists people with their devices.
pub const PERSON_LIST: Op<Nothing, PeopleList> = Op::new("query:person.list.v1");
/// Adds a person.
pub const PERSON_ADD: Op<PersonInput, PersonAdded> = Op::new("action:person.add.v1");
/// Names what a person would leave behind.
pub const PERSON_ESTATE: Op<WhoInput, Estate> = Op::new("query:person.estate.v1");
/// Removes a person.
pub const PERSON_REMOVE: Op<RemoveInput, Removed> = Op::new("action:person.remove.v1");
/// Gives a person a private folder.
pub const PERSON_HOME: Op<HomeInput, PrivateFolder> = Op::new("action:person.home.v1");
/// Makes a token for one more device of a person.
pub const PERSON_ADD_DEVICE: Op<DeviceInput, DeviceAdded> = Op::new("action:person.add_device.v1");
/// Ends one device of a person.
pub const PERSON_SIGN_OUT: Op<SignOutInput, SignedInDevice> = Op::new("action:person.sign_out.v1");
/// Lists the private folders.
pub const PRIVATE_LIST: Op<Nothing, PrivateList> = Op::new("query:private.list.v1");
/// Makes a folder private, or adds holders.
pub const PRIVATE_ADD: Op<HoldersInput, FolderChanged> = Op::new("action:private.add.v1");
/// Takes a private folder from one holder.
pub const PRIVATE_REMOVE: Op<HolderInput, FolderChanged> = Op::new("action:private.remove.v1");
/// Opens a private folder.
pub const PRIVATE_OPEN: Op<OpenInput, FolderChanged> = Op::new("action:private.open.v1");
/// Keeps the paths of grants private after these end.
pub const PRIVATE_KEEP: Op<KeepInput, Changed> = Op::new("action:private.keep.v1");
/// Lists the user-assigned display names.
pub const TITLE_LIST: Op<Nothing, Titles> = Op::new("query:title.list.v1");
/// Sets the display name of a device, series, automation or person.
pub const TITLE_SET: Op<TitleInput, Nothing> = Op::new("action:title.set.v1");
/// Puts a device in a room.
pub const TITLE_SET_ROOM: Op<RoomInput, Nothing> = Op::new("action:title.set_room.v1");
/// Creates a token that is valid only on this node.
pub const TOKEN_CREATE: Op<TokenInput, Shown> = Op::new("action:token.create.v1");
/// Issues a token that is valid on every node.
pub const TOKEN_ISSUE: Op<IssueInput, Issued> = Op::new("action:token.issue.v1");
/// Revokes a token.
pub const TOKEN_REVOKE: Op<RevokeTokenInput, Revoked> = Op::new("action:token.revoke.v1");
/// Lists the tokens.
pub const TOKEN_LIST: Op<Nothing, List> = Op::new("query:token.list.v1");
