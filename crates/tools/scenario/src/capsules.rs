//! Scenario steps that set up capsules for the contract.

use althing_capsules::api::{CAPSULE_PUT, CAPSULE_REMOVE, PutInput, RemoveInput};
use althing_client::{Bytes, Client, Upload};
use althing_operations::{Freshness, api::GRANT_ADD, sys::AddInput};
use althing_protocol::{ProgramId, Result, SYS};
use futures::stream;

/// Grants `program` access to every path. The realm contains only the scenario's capsules.
pub(super) async fn grant(client: &Client, program: &ProgramId) -> Result<()> {
    let grant = AddInput {
        subject: format!("program:{program}"),
        program: SYS.into(),
        method: "get".into(),
        prefix: Some("/".into()),
        ..AddInput::default()
    };
    client.send(GRANT_ADD, &grant, Freshness::default()).await.map(drop)
}

pub(super) async fn put(client: &Client, path: &str, text: &str) -> Result<()> {
    let upload = Upload::new(path, false);
    let bytes = Bytes::from(text.to_owned());
    let rest = |offset: u64| stream::iter([Ok(bytes.slice(offset as usize..))]);
    let size = client.append(&upload, 0, rest).await?;
    let input = PutInput { path: path.into(), upload: upload.name, size, ..PutInput::default() };
    client.send(CAPSULE_PUT, &input, Freshness::default()).await.map(drop)
}

pub(super) async fn remove(client: &Client, path: &str) -> Result<()> {
    let input = RemoveInput { path: path.into(), ..RemoveInput::default() };
    client.send(CAPSULE_REMOVE, &input, Freshness::default()).await.map(drop)
}
