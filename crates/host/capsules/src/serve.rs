//! Handles capsule requests from the local realm and from other nodes.

use crate::{
    Capsules,
    maintenance::{complete, doubt},
    record::{Record, claimed_size},
};
use althing_chunks::wire::{Line, Question, Request};
use althing_context::json::encode;
use althing_peers::Pipe;
use althing_protocol::Result;
use althing_realm::{Bulk, View};
use futures::{FutureExt, future::BoxFuture};
use std::sync::Arc;

impl Bulk for Capsules {
    fn serve(self: Arc<Self>, pipe: Pipe) -> BoxFuture<'static, ()> {
        let mut line = Line::new(pipe, Arc::clone(&self.store.counters));
        let served = self.tasks.clone().spawn(async move {
            let outcome = self.answer(&mut line).await;
            line.end(outcome).await
        });
        served.map(drop).boxed()
    }

    fn size(&self, view: &View, key: &[u8], value: &[u8]) -> Option<u64> {
        // Most values are not records, so avoid loading the keys for them.
        let size = claimed_size(value)?;
        // Without keys the seal cannot be verified. Assume a record, so that it is never served as file content.
        let Ok(keys) = self.keyring.get(view) else { return Some(size) };
        (Record::open(keys.as_deref()?, key, value) != Ok(None)).then_some(size)
    }
}

impl Capsules {
    /// Handles `question` and returns the response as JSON.
    async fn reply(self: &Arc<Self>, question: Question) -> Result<Vec<u8>> {
        let maintenance = &self.maintenance;
        let records = &self.records;
        Ok(match question {
            Question::Reads => encode(&maintenance.reads.of_this_node()),
            Question::Complete { index, ids } => encode(&complete(records, index, ids).await?),
            Question::Doubt { ids } => encode(&doubt(records, ids).await?),
            Question::Standing { index } => encode(&maintenance.repair_backlog(index).await?),
            Question::Report { index } => encode(&self.report_at(index).await?),
            Question::Collect => encode(&maintenance.collector.collect().await?),
            Question::MakeRoom(shortage) => {
                encode(&maintenance.collector.make_room(shortage).await?)
            }
            Question::Verify { prefix } => encode(&maintenance.repair.verify(&prefix, None).await?),
        })
    }

    async fn answer(self: &Arc<Self>, line: &mut Line) -> Result<()> {
        match line.hear().await? {
            Request::Parts(request) => self.store.serve(line, request).await,
            Request::Run { path, index, result, range } => {
                self.results.serve_run(line, &path, index, &result, range).await
            }
            Request::Maintenance(question) => {
                line.send(self.reply(question).boxed().await?.into()).await
            }
            Request::Witness => self.maintenance.collector.serve_witness(line).await,
        }
    }
}
