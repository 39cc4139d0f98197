//! The operations that Rust code calls, with their inputs and outputs.

use crate::{
    DeleteInput,
    moves::{CopyFolderInput, MoveStep},
};

pub use crate::operations::{
    bytes::{Piece, ReadInput},
    camera::{
        CameraCheck, CameraCheckInput, CameraDismissInput, CameraFolderInput, CameraFolders,
        CameraPutInput,
    },
    capsule::{
        CapsulePage, ConfirmInput, CopyInput, ListInput, PutInput, RemoveInput, Stat, StatInput,
        Uploaded,
    },
    keys::{Export, ImportInput, RotateInput},
    placement::{
        Again, ExplainInput, Explanation, Forecast, Forecasts, Keeper, Run,
        TestInput as PlacementTestInput,
    },
    policy::{
        GetInput as PolicyGetInput, Policies, PolicyShown, RemoveInput as PolicyRemoveInput,
        Sample, SetInput as PolicySetInput, Trial,
    },
    share::{
        NewLink, ShareCheckInput, ShareCreateInput, ShareListInput, ShareRevokeInput, SharedLink,
        SharedLinks, WithheldFile, WithheldFiles,
    },
    snapshot::{
        FolderSnapshot, FolderSnapshots, ListInput as SnapshotListInput,
        RemoveInput as SnapshotRemoveInput, ScheduleInput as SnapshotScheduleInput,
        SnapshotSchedule, TakeInput as SnapshotTakeInput,
    },
    spelling::{Spelling, SpellingInput, Twins},
    store::{Answer, Answers, DrainInput, VerifyInput},
    trash::{EmptyInput, TrashListInput, TrashPage, TrashStep, TrashedVersion, UndeleteInput},
    trust::{AddInput as TrustAddInput, Publisher, RemoveInput as TrustRemoveInput, Trusted},
};
pub use crate::{Checked, Collected, Concluded, Drained, Health, Report, Rule};

use crate::camera::Delivered;
use althing_operations::{Nothing, Op};

/// Makes a folder a camera folder.
pub const CAMERA_ADD: Op<CameraFolderInput, Nothing> = Op::new("action:camera.add.v1");
/// Makes a camera folder an ordinary one.
pub const CAMERA_REMOVE: Op<CameraFolderInput, Nothing> = Op::new("action:camera.remove.v1");
/// Asks for a camera folder's deleted files again.
pub const CAMERA_RESEND: Op<CameraFolderInput, Nothing> = Op::new("action:camera.resend.v1");
/// Lists the camera folders.
pub const CAMERA_LIST: Op<Nothing, CameraFolders> = Op::new("query:camera.list.v1");
/// Predicts whether a camera folder would leave a file out.
pub const CAMERA_CHECK: Op<CameraCheckInput, CameraCheck> = Op::new("query:camera.check.v1");
/// Creates a capsule from an upload, unless a camera folder leaves it out.
pub const CAMERA_PUT: Op<CameraPutInput, Delivered> = Op::new("action:camera.put.v1");
/// Ends the problem of a silent phone.
pub const CAMERA_DISMISS: Op<CameraDismissInput, Nothing> = Op::new("action:camera.dismiss.v1");
/// Reads a byte range of a capsule.
pub const CAPSULE_READ: Op<ReadInput, Piece> = Op::new("query:capsule.read.v1");
/// Describes a capsule.
pub const CAPSULE_STAT: Op<StatInput, Stat> = Op::new("query:capsule.stat.v1");
/// Lists capsules and folders.
pub const CAPSULE_LIST: Op<ListInput, CapsulePage> = Op::new("query:capsule.list.v1");
/// Creates a capsule from an upload.
pub const CAPSULE_PUT: Op<PutInput, Concluded> = Op::new("action:capsule.put.v1");
/// Copies a capsule to another path.
pub const CAPSULE_COPY: Op<CopyInput, Concluded> = Op::new("action:capsule.copy.v1");
/// Copies a folder.
pub const FOLDER_COPY: Op<CopyFolderInput, MoveStep> = Op::new("action:folder.copy.v1");
/// Moves a capsule to another path.
pub const CAPSULE_MOVE: Op<CopyInput, Concluded> = Op::new("action:capsule.move.v1");
/// Removes one path of a capsule.
pub const CAPSULE_REMOVE: Op<RemoveInput, Concluded> = Op::new("action:capsule.remove.v1");
/// Moves a folder to the trash.
pub const FOLDER_REMOVE: Op<DeleteInput, MoveStep> = Op::new("action:folder.remove.v1");
/// Completes a change that the client has signed.
pub const CAPSULE_CONFIRM: Op<ConfirmInput, Nothing> = Op::new("action:capsule.confirm.v1");
/// Explains where a capsule is stored, and why.
pub const CAPSULE_EXPLAIN: Op<ExplainInput, Explanation> = Op::new("query:capsule.explain.v1");
/// Reports each member's storage status.
pub const CAPSULE_STATUS: Op<Nothing, Answers<Report>> = Op::new("query:capsule.status.v1");
/// Reports whether all capsules are intact.
pub const CAPSULE_HEALTH: Op<Nothing, Health> = Op::new("query:capsule.health.v1");
/// Moves the data off a member.
pub const CAPSULE_DRAIN: Op<DrainInput, Drained> = Op::new("action:capsule.drain.v1");
/// Verifies the chunks on every member.
pub const CAPSULE_VERIFY: Op<VerifyInput, Answers<Checked>> = Op::new("action:capsule.verify.v1");
/// Deletes unused chunks on every member.
pub const CAPSULE_GC: Op<Nothing, Answers<Collected>> = Op::new("action:capsule.gc.v1");
/// Takes a snapshot of a folder.
pub const FOLDER_SNAPSHOT: Op<SnapshotTakeInput, Concluded> = Op::new("action:folder.snapshot.v1");
/// Removes a snapshot of a folder.
pub const FOLDER_REMOVE_SNAPSHOT: Op<SnapshotRemoveInput, Concluded> =
    Op::new("action:folder.remove_snapshot.v1");
/// Sets or removes a snapshot schedule.
pub const FOLDER_SCHEDULE_SNAPSHOTS: Op<SnapshotScheduleInput, Concluded> =
    Op::new("action:folder.schedule_snapshots.v1");
/// Lists snapshots and schedules.
pub const FOLDER_SNAPSHOTS: Op<SnapshotListInput, FolderSnapshots> =
    Op::new("query:folder.snapshots.v1");
/// Generates a new realm key.
pub const KEYS_ROTATE: Op<RotateInput, Concluded> = Op::new("action:keys.rotate.v1");
/// Exports the realm keys in plaintext.
pub const KEYS_EXPORT: Op<Nothing, Export> = Op::new("action:keys.export.v1");
/// Imports previously exported realm keys.
pub const KEYS_IMPORT: Op<ImportInput, Concluded> = Op::new("action:keys.import.v1");
/// Dry-runs a placement program.
pub const PLACEMENT_TEST: Op<PlacementTestInput, Forecasts> = Op::new("query:placement.test.v1");
/// Sets the policy of a prefix.
pub const POLICY_SET: Op<PolicySetInput, Concluded> = Op::new("action:policy.set.v1");
/// Dry-runs a policy.
pub const POLICY_TEST: Op<PolicySetInput, Trial> = Op::new("action:policy.test.v1");
/// Removes the policy of a prefix.
pub const POLICY_REMOVE: Op<PolicyRemoveInput, Concluded> = Op::new("action:policy.remove.v1");
/// Returns the policy of a path.
pub const POLICY_GET: Op<PolicyGetInput, PolicyShown> = Op::new("query:policy.get.v1");
/// Lists all policies.
pub const POLICY_LIST: Op<Nothing, Policies> = Op::new("query:policy.list.v1");
/// Lists the files whose location metadata cannot be stripped.
pub const SHARE_CHECK: Op<ShareCheckInput, WithheldFiles> = Op::new("query:share.check.v1");
/// Makes a link.
pub const SHARE_CREATE: Op<ShareCreateInput, NewLink> = Op::new("action:share.create.v1");
/// Lists the links of a folder.
pub const SHARE_LIST: Op<ShareListInput, SharedLinks> = Op::new("query:share.list.v1");
/// Ends a link.
pub const SHARE_REVOKE: Op<ShareRevokeInput, Nothing> = Op::new("action:share.revoke.v1");
/// Returns the stored Unicode spelling of a path.
pub const SPELLING_RESOLVE: Op<SpellingInput, Spelling> = Op::new("query:spelling.resolve.v1");
/// Lists the names that exist in two Unicode forms.
pub const SPELLING_TWINS: Op<Nothing, Twins> = Op::new("query:spelling.twins.v1");
/// Lists versions in the trash.
pub const TRASH_LIST: Op<TrashListInput, TrashPage> = Op::new("query:trash.list.v1");
/// Restores versions from the trash.
pub const TRASH_UNDELETE: Op<UndeleteInput, TrashStep> = Op::new("action:trash.undelete.v1");
/// Destroys versions in the trash.
pub const TRASH_EMPTY: Op<EmptyInput, TrashStep> = Op::new("action:trash.empty.v1");
/// Trusts a publisher.
pub const TRUST_ADD: Op<TrustAddInput, Concluded> = Op::new("action:trust.add.v1");
/// Stops trusting a publisher.
pub const TRUST_REMOVE: Op<TrustRemoveInput, Concluded> = Op::new("action:trust.remove.v1");
/// Lists the trusted publishers.
pub const TRUST_LIST: Op<Nothing, Trusted> = Op::new("query:trust.list.v1");
