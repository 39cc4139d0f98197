//! The changes of rights that take several instructions: private folders, invitations, and all that one key holds.
//!
//! Each is planned from the current [`Rights`] as a [`Change`]. The caller signs it, so the log checks every step.

mod change;
mod founders;
mod invitations;
mod keys;
mod private;
mod snapshot;

pub use change::Changed;
pub(crate) use change::{Change, need_to_plan};
pub use invitations::{Invitation, InvitationInput};
pub(crate) use keys::hand_over;
pub use keys::{MoveRightsInput, RevokeRightsInput, RightsRemoved};
pub use private::{
    FolderChanged, HolderInput, HoldersInput, KeepInput, OpenInput, PrivateList, PrivateShown,
    is_of_realm, opener,
};
pub(crate) use snapshot::Rights;

use crate::{api, tokens::Tokens};
use althing_capsules::need;
use althing_context::{Feature, Features};
use althing_operations::{Context, GrantTemplate, Operation, with};
use althing_protocol::{Result, SYS};
use althing_realm::Realm;
use serde_json::json;
use std::sync::Arc;

pub(crate) struct RightsManager {
    pub(crate) tokens: Arc<Tokens>,
    pub(crate) features: Features,
}

impl RightsManager {
    fn realm(&self) -> &Arc<Realm> {
        &self.tokens.node.realm
    }

    /// A plan and its notes show the grants, so the caller must be allowed to list them.
    async fn rights(&self, context: &Context) -> Result<Rights> {
        context.allow(&need("grants", "")).await?;
        Rights::current(self.realm()).await
    }
}

impl Feature for RightsManager {
    fn name(&self) -> &'static str {
        "rights"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        let of_sys = |method| GrantTemplate::new(SYS, method);
        let key = "00".repeat(32);
        vec![
            Operation::needing(
                api::PRIVATE_LIST,
                "Lists the private folders and their holders.",
                need("grants", ""),
                with(&self, Self::list_private),
            ),
            Operation::local_action(
                api::PRIVATE_ADD,
                "Makes a folder private, or gives a private one more holders. It requires sys/grants too.",
                of_sys("grant"),
                |input: &HoldersInput| Ok(need_to_plan("grant", input.sign)),
                with(&self, Self::add_holders),
            )
            .example(json!({"path": "/papers", "holders": ["role:parents"]})),
            Operation::local_action(
                api::PRIVATE_REMOVE,
                "Takes a folder from one holder. The folder stays private. It requires sys/grants too.",
                of_sys("revoke"),
                |input: &HolderInput| Ok(need_to_plan("revoke", input.sign)),
                with(&self, Self::remove_holder),
            )
            .example(json!({"path": "/papers", "holder": "role:parents"})),
            Operation::local_action(
                api::PRIVATE_OPEN,
                "Lets the grants for parent folders apply in a private folder again. It requires sys/grants and \
                 sys/revoke too.",
                of_sys("grant"),
                |input: &OpenInput| Ok(need_to_plan("grant", input.sign)),
                with(&self, Self::open_folder),
            )
            .example(json!({"path": "/papers"})),
            Operation::local_action(
                api::PRIVATE_KEEP,
                "Keeps the paths of some exclusive grants private after these end. It requires sys/grants too.",
                of_sys("grant"),
                |input: &KeepInput| Ok(need_to_plan("grant", input.sign)),
                with(&self, Self::keep_private),
            )
            .example(json!({"grants": [7]})),
            Operation::local_action(
                api::GRANT_REVOKE_ALL,
                "Revokes all grants and roles of a key, unless that could lock you out, and gives its programs to a \
                 founder. It requires sys/grants, sys/status, sys/programs and sys/role_remove too.",
                of_sys("revoke"),
                |input: &RevokeRightsInput| Ok(need_to_plan("revoke", input.sign)),
                with(&self, Self::revoke_key),
            )
            .example(json!({"key": key})),
            Operation::local_action(
                api::GRANT_MOVE,
                "Moves the grants, roles and programs of a key to another, unless that could lock you out. It requires \
                 sys/grants, sys/status, sys/programs and the grants for these changes too.",
                of_sys("grant"),
                |input: &MoveRightsInput| Ok(need_to_plan("grant", input.sign)),
                with(&self, Self::move_key),
            )
            .example(json!({"key": key, "to": "11".repeat(32)})),
            Operation::local_action(
                api::INVITATION_ADD,
                "Invites one machine, and returns its join token. Making it an owner requires sys/grant too.",
                of_sys("member_invite"),
                |input: &InvitationInput| Ok(need_to_plan("member_invite", input.sign)),
                with(&self, Self::invite),
            )
            .admits_machine()
            .example(json!({"role": "learner", "owner": true})),
        ]
    }
}
