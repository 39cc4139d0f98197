//! Sample files and rules for `althing up --samples`. Removal is implemented in the web UI (`samples.ts`).

use super::{capsule::upload, poll, readings};
use crate::{plugins::Folder, prelude::*};
use althing_capsules::Upload;
use althing_capsules::api::{CAPSULE_PUT, PutInput};
use althing_node::{Node, outputs::readings::Reading};
use include_dir::{Dir, include_dir};
use std::{path::Path, time::Duration};

static FILES: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/samples");

/// Prefix of the marker keys that record which samples were handled. Markers outlive the samples, so each is added only
/// once.
const MARKS: &str = "/page/samples";
/// The plugin that the sample rules monitor.
const PLUGIN: &str = "dht22";
const SENSOR: &str = "/dht22/humidity";
/// Timeout for the sensor's first reading, including plugin compilation on first start.
const WAIT: Duration = Duration::from_secs(180);

/// Adds samples to `/photos` and `/receipts`, but only if they are empty, since sample receipts would distort real
/// totals.
pub(super) async fn add_files(remote: &Remote) -> Result<()> {
    let mut result = Ok(());
    for folder in FILES.dirs() {
        let part = folder.path().display().to_string();
        let add = async || -> Result<bool> {
            if has_keys(remote, &format!("/{part}/")).await? {
                return Ok(false);
            }
            for file in folder.files() {
                let name = file.path().file_name().unwrap_or_default().display();
                let path = format!("/{part}/samples/{name}");
                let bytes = file.contents().to_vec();
                let Upload { name: upload, size } = upload(&remote.client, &path, bytes).await?;
                let metadata = [("sample".into(), "true".into())].into();
                let input = PutInput { path, upload, size, metadata, ..PutInput::default() };
                remote.transact(CAPSULE_PUT, &input).await?;
            }
            Ok(true)
        };
        // Continue with the other folder if this one fails.
        result = result.and(once(remote, &part, add).await);
    }
    result
}

/// Sets an alarm and an automation on the simulated board of `node`.
pub(super) async fn add_rules(remote: &Remote, node: &Node, data: &Path) -> Result<()> {
    let add = async || -> Result<bool> {
        if Folder::of(data)?.never_installed()?.iter().any(|plugin| plugin.name == PLUGIN) {
            return Err(Error::not_found(format!("it needs the plugin {PLUGIN}")));
        }
        let read = async || readings::read(remote, None).await;
        let has_sensor = |all: &[Reading]| all.iter().any(|it| it.series.ends_with(SENSOR));
        poll(Duration::from_secs(1), WAIT, read, |it| has_sensor(&it.readings)).await?;
        let machine = althing_readings::node_name(node.realm(), &node.key(), "machine").await?;
        let series = format!("{machine}{SENSOR}");
        let alarm = json!({"name": "sample-damp", "series": series, "above": 80});
        remote.call("action:alarm.set.v1", alarm).await?;
        let fan = |speed: Option<u8>| json!({"node": machine, "speed": speed});
        let [on, off] = [Some(1), None]
            .map(|speed| json!({"operation": "action:command.fan.v1", "input": fan(speed)}));
        let when = json!({"kind": "limit", "series": series, "above": 65, "release": 55});
        let rule = json!({"name": "sample-fan", "when": when, "on": on, "off": off});
        remote.call("action:automation.set.v1", rule).await.map(|_| true)
    };
    once(remote, "rules", add).await
}

/// Runs `add` once per realm. `add` returns whether it has added samples.
async fn once(remote: &Remote, part: &str, add: impl AsyncFnOnce() -> Result<bool>) -> Result<()> {
    let key = format!("{MARKS}/{part}");
    if !has_keys(remote, &key).await? {
        let value = if add().await? { "added" } else { "skipped" };
        remote.call("action:kv.put.v1", json!({"key": key, "value": value})).await?;
    }
    Ok(())
}

async fn has_keys(remote: &Remote, prefix: &str) -> Result<bool> {
    let page = remote.call("query:kv.list.v1", json!({"prefix": prefix, "limit": 1})).await?;
    Ok(page["items"].get(0).is_some())
}
