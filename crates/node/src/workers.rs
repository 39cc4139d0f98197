//! Reports the job types that depend on this machine's built-in worker or on an `althing worker` running on it.

use crate::labels::{HOST, MEMBER_ID};
use althing_context::{Duty, Feature, NodeContext};
use althing_operations::{Operation, text::on_one_line};
use althing_protocol::{Result, limits::NAME_BYTES_MAX, v1};
use althing_realm::Freshness;
use futures::future::BoxFuture;
use std::{collections::BTreeMap, sync::Arc};

/// The feature that reports workers' job types as duties.
pub(crate) struct Workers(pub(crate) NodeContext);

impl Feature for Workers {
    fn name(&self) -> &'static str {
        "workers"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        Vec::new()
    }

    fn duties(&self) -> BoxFuture<'_, Result<Vec<Duty>>> {
        Box::pin(async move {
            let realm = &self.0.realm;
            let offers = realm.job_offers(realm.view(Freshness::Local).await?).await?;
            let members = realm.members()?;
            let mut here = BTreeMap::new();
            let mut outside = Vec::new();
            for (offer, _) in offers.iter().filter(|(_, is_away)| !is_away) {
                let machines: Vec<_> = members.iter().filter(|it| runs_on(offer, it)).collect();
                if machines.is_empty() {
                    outside.extend(duties_of(offer));
                } else if machines.iter().any(|member| member.id == realm.me()) {
                    here.extend(duties_of(offer).map(|duty| (duty.id.clone(), duty)));
                }
            }
            // Workers outside the cluster keep running when a member fails.
            Ok(here.into_values().filter(|duty| !outside.contains(duty)).collect())
        })
    }
}

fn runs_on(offer: &v1::JobOffer, member: &v1::Member) -> bool {
    let value = |labels: &[v1::Label], name| {
        labels.iter().find(|label| label.name == name).map(|label| label.value.clone())
    };
    match (value(&offer.labels, MEMBER_ID), value(&offer.labels, HOST)) {
        (Some(id), _) => id == member.id.to_string(),
        (None, host) => host.is_some() && host == value(&member.labels, HOST),
    }
}

fn duties_of(offer: &v1::JobOffer) -> impl Iterator<Item = Duty> {
    let commands = offer.types.iter().map(|command| {
        let name = on_one_line(&command.name, NAME_BYTES_MAX);
        Duty::new(format!("jobs/{name}"), format!("no worker runs jobs of the type {name}"))
    });
    commands.chain(offer.runs_tasks.then(|| Duty::new("tasks", "no worker runs tasks")))
}
