//! Invites a machine. The secret exists only in the join token.

use super::{Change, Changed, RightsManager};
use crate::{membership, tokens};
use althing_capsules::need;
use althing_operations::{Context, sys::Role};
use althing_protocol::{Result, sys, v1};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

const TTL_SECONDS: u32 = 3_600;

/// A machine to invite.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InvitationInput {
    /// The machine's role in the realm.
    #[serde(default)]
    pub role: Role,
    /// How long the token is valid. Default: an hour.
    pub ttl_seconds: Option<u32>,
    /// Whether commands on the new machine may do everything.
    #[serde(default)]
    pub owner: bool,
    /// Return the instructions for the client to sign. This requires sys/members.
    #[serde(default)]
    pub sign: bool,
}

/// An open invitation.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
pub struct Invitation {
    /// The secret for `althing join`. It is not stored on any node.
    pub token: String,
    /// Its public key, for action:member.uninvite.v1.
    pub invite: String,
    /// When it expires, in microseconds since the Unix epoch.
    pub expires_us: u64,
    /// What was done.
    #[serde(flatten)]
    pub changed: Changed,
}

impl RightsManager {
    pub(super) async fn invite(
        self: Arc<Self>,
        context: Context,
        InvitationInput { role, ttl_seconds, owner, sign }: InvitationInput,
    ) -> Result<Invitation> {
        if owner && !sign {
            context
                .allow(&need("grant", ""))
                .await
                .map_err(|error| error.at("an owner's machine"))?;
        }
        if sign {
            // The token shows the members' addresses.
            context.allow(&need("members", "")).await?;
        }
        let token = membership::join_token(self.realm()).await?;
        let key = token.invite();
        let ttl_us = u64::from(ttl_seconds.unwrap_or(TTL_SECONDS)) * 1_000_000;
        let expires_us = self.realm().log_time_us() + ttl_us;
        // The joining machine uses this grant to become an owner, then revokes it.
        let lent = v1::Grant {
            subject: format!("key:{key}"),
            program: "*".into(),
            method: "*".into(),
            expires_us,
            ..v1::Grant::default()
        };
        let role = v1::MemberRole::from(role).into();
        let invitation = v1::MemberInvite { invite: key.0.to_vec(), role, expires_us };
        let mut change = Change::default();
        // The grant goes first, so that no open invitation ever lacks it.
        change.in_turn(owner.then(|| sys::grant(&lent)));
        change.in_turn([sys::member_invite(&invitation)]);
        match change.conclude(&context, sign).await {
            Ok(changed) => {
                let token = token.text().to_string();
                Ok(Invitation { token, invite: key.to_string(), expires_us, changed })
            }
            Err(error) => tokens::end(self.realm(), &context, &key).await.and(Err(error)),
        }
    }
}
