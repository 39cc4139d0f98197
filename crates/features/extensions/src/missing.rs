//! Finds the series, devices, webhooks and roles that a manifest names but the realm lacks, usually because of a typo.
//!
//! Installing is still allowed, since the owner may add them afterwards.

use crate::{Manifest, flood::NOTIFY, http::visitors::Rights};
use althing_operations::presets::ReadyMade;
use althing_outbound::credentials;
use althing_protocol::{Result, TOKEN_ROLE};
use althing_readings::MQTT_IN;
use althing_realm::{View, kv};

/// How far a suggested role may be from the given one.
const TYPOS_MAX: usize = 2;

/// Returns one message for each missing thing. Blocks.
pub(crate) fn find(view: &View, manifest: &Manifest, rights: &Rights<'_>) -> Result<Vec<String>> {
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
    for role in rights.empty_roles(manifest) {
        let remedy = match similar_role(role, rights) {
            Some(similar) => format!("did you mean role:{similar}?"),
            None => "see `althing role list`".into(),
        };
        missing.push(format!(
            "the visitor role:{role} has no members, so it lets nobody in; {remedy}"
        ));
    }
    Ok(missing)
}

/// Also finds `token-ann` for `ann`.
fn similar_role<'a>(given: &str, rights: &Rights<'a>) -> Option<&'a str> {
    let mut roles: Vec<&str> = ReadyMade::all().map(ReadyMade::name).collect();
    roles.extend(rights.table.with_role("").into_iter().map(|(role, _)| role));
    let given = given.trim_start_matches(TOKEN_ROLE);
    let typos =
        |role: &str| strsim::damerau_levenshtein(given, role.trim_start_matches(TOKEN_ROLE));
    roles.into_iter().min_by_key(|role| typos(role)).filter(|role| typos(role) <= TYPOS_MAX)
}
