//! Safety checks for removing a member. They inspect the instructions, so they cover every operation as well as
//! client-signed envelopes.

use crate::salvage;
use althing_capsules::Capsules;
use althing_protocol::{Kind, PublicKey, RequiredGrant, Result, SYS, decode, sys, v1};
use althing_realm::Freshness;

pub(crate) const METHOD: &str = "member_remove";

/// The member removals found in one author's instructions.
pub(crate) struct Removals {
    author: PublicKey,
    members: Vec<u64>,
    /// Members whose files must be handed over first, because the author has not accepted losing them.
    guarded: Vec<u64>,
}

impl Removals {
    pub(crate) fn among(author: PublicKey, instructions: &[v1::Instruction]) -> Option<Self> {
        let removals = instructions.iter().filter(|it| it.program_id == SYS && it.method == METHOD);
        let ids = removals.filter_map(|it| decode::<v1::MemberId>(METHOD, &it.args).ok());
        let members = Vec::from_iter(ids.map(|member| member.id));
        // An instruction may also carry an idempotency key, so it is not compared whole.
        let has = |wanted: v1::Instruction| {
            instructions.iter().any(|it| {
                it.program_id == SYS && it.method == wanted.method && it.args == wanted.args
            })
        };
        let mut guarded = members.clone();
        guarded.retain(|id| !has(sys::member_lose_files(*id)));
        (!members.is_empty()).then_some(Self { author, members, guarded })
    }

    /// Hands over the members' files, runs `submit`, then rotates the realm keys.
    pub(crate) async fn around<T>(
        self,
        capsules: &Capsules,
        submit: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        let realm = capsules.realm();
        if realm.observes() {
            return submit.await;
        }
        realm.view(Freshness::Linearizable).await?;
        realm.allow(&self.author, &RequiredGrant::new(SYS, METHOD))?;
        for &member in &self.members {
            salvage::remind(capsules, member).await?;
        }
        let outcomes = after_hand_over(capsules, &self.guarded, submit).await?;
        // A failed rotation does not undo the removal, and the remaining members retry it.
        if !self.members.contains(&realm.me())
            && let Err(error) = capsules.rotate_after_removal().await
        {
            tracing::debug!(%error, "the realm keys are not rotated yet");
        }
        Ok(outcomes)
    }
}

/// Runs `end_membership` once no file depends on the `leaving` members.
pub(crate) async fn after_hand_over<T>(
    capsules: &Capsules,
    leaving: &[u64],
    end_membership: impl Future<Output = Result<T>>,
) -> Result<T> {
    let members = capsules.realm().members()?;
    for &member in leaving {
        // Skip the handover if the realm will reject the removal anyway, since its error is clearer.
        let can_go = members.iter().any(|it| it.id == member)
            && members.iter().any(|it| it.id != member && it.is_voter());
        if can_go {
            capsules.hand_over(member).await?;
        }
    }
    let ended = end_membership.await;
    if ended.as_ref().is_err_and(|error| error.kind != Kind::Unavailable) {
        for &member in leaving {
            capsules.cancel_hand_over(member).await;
        }
    }
    ended
}
