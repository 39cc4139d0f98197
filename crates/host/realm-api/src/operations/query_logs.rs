//! Gathers what a program's queries have logged on the other members. Every member runs each call, but only one a query.

use super::programs::DescribeInput;
use crate::{api, errors::internal};
use althing_operations::{Context, GrantTemplate, Operation, RequiredGrant, with};
use althing_protocol::Result;
use althing_realm::{LoggedLine, PeerService, Realm, blocking_with};
use bytes::Bytes;
use futures::future::{BoxFuture, join_all};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{sync::Arc, time::Duration};
use tokio::time::timeout;

const TOPIC: &str = "query-logs";
const ANSWER_WAIT: Duration = Duration::from_secs(1);
/// The newest lines that a member gives.
const LINES_MAX: usize = 100;

pub(super) fn operation(realm: &Arc<Realm>) -> Operation {
    let service = Arc::new(Service(Arc::clone(realm)));
    realm.offer_service(TOPIC, Arc::<Service>::downgrade(&service));
    Operation::query(
        api::PROGRAM_QUERY_LOGS,
        "Reads the last 100 lines that a program's queries logged on each other member.",
        GrantTemplate::new("{program}", "logs"),
        |input: &DescribeInput| Ok(RequiredGrant::new(&input.program, "logs")),
        with(&service, gather),
    )
    .example(json!({"program": "counter"}))
}

/// The lines of a program's queries on the other members.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct QueryLogs {
    /// The members that have responded.
    pub members: Vec<MemberQueryLog>,
}

/// The lines of a program's queries on one member.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct MemberQueryLog {
    /// The member's id.
    pub member: u64,
    /// The lines, oldest first.
    pub lines: Vec<LoggedLine>,
}

struct Service(Arc<Realm>);

async fn gather(service: Arc<Service>, _: Context, input: DescribeInput) -> Result<QueryLogs> {
    let realm = &service.0;
    if realm.observes() {
        return Ok(QueryLogs::default());
    }
    let members = blocking_with(realm, |realm| realm.members()).await?;
    let others = members.iter().map(|member| member.id).filter(|id| *id != realm.me());
    let question = &Bytes::from(input.program);
    let ask = |member| async move {
        let answer = realm.ask_member(member, TOPIC, question.clone(), ANSWER_WAIT);
        let lines = serde_json::from_slice(&timeout(ANSWER_WAIT, answer).await.ok()?.ok()?).ok()?;
        Some(MemberQueryLog { member, lines })
    };
    let answers = join_all(Vec::from_iter(others).into_iter().map(ask)).await;
    Ok(QueryLogs { members: answers.into_iter().flatten().collect() })
}

impl PeerService for Service {
    fn answer(self: Arc<Self>, program: Bytes) -> BoxFuture<'static, Result<Bytes>> {
        Box::pin(async move {
            let lines = self.0.query_logs(&String::from_utf8_lossy(&program));
            let last = &lines[lines.len().saturating_sub(LINES_MAX)..];
            Ok(serde_json::to_vec(last).map_err(internal)?.into())
        })
    }
}
