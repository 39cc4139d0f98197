//! Finds the series, devices and webhooks that a manifest names but the realm lacks, usually because of a typo.
//!
//! Installing is still allowed, since the owner may add them afterwards.

use crate::{Manifest, flood::NOTIFY};
use althing_outbound::credentials;
use althing_protocol::Result;
use althing_readings::MQTT_IN;
use althing_realm::{View, kv};

/// Returns one message for each missing thing. Blocks.
pub(crate) fn find(view: &View, manifest: &Manifest) -> Result<Vec<String>> {
    let has_reading =
        |series: &str| althing_readings::reading(view, &series.parse()?).map(|it| it.is_some());
    let mut missing = Vec::new();
    for series in &manifest.readings {
        if !has_reading(series)? {
            missing.push(format!(
                "the series {series} has no reading yet; see `althing readings list`"
            ));
        }
    }
    for device in manifest.grants.iter().flat_map(|request| &request.devices) {
        if !has_reading(&format!("{MQTT_IN}/{device}"))? {
            missing.push(format!("the device {device} has not reported yet; see `althing device`"));
        }
    }
    let notices =
        manifest.grants.iter().filter(|it| it.operations.iter().any(|name| name == NOTIFY));
    for webhook in notices.flat_map(|request| &request.credentials) {
        if kv::get(view, &credentials::key(webhook)?)?.is_none() {
            missing.push(format!(
                "the webhook {webhook} is not stored; see `althing credentials list`"
            ));
        }
    }
    Ok(missing)
}
