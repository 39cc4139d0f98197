//! Queue settings: job retention, limits and pauses.

use super::tables::{META, RULES};
use crate::{
    Fault,
    family::{Editor, check_size},
};
use althing_protocol::{limits, v1};

pub(super) fn configure(
    editor: &mut Editor<'_>,
    change: v1::JobRulesChange,
) -> Result<v1::JobRules, Fault> {
    let mut rules = editor.tables().rules()?;
    rules.keep_us = change.keep_us.unwrap_or(rules.keep_us);
    rules.keep_jobs = change.keep_jobs.unwrap_or(rules.keep_jobs);
    rules.queue_jobs = change.queue_jobs.unwrap_or(rules.queue_jobs);
    rules.limits.retain(|limit| !change.unlimit.contains(&limit.selector));
    for limit in change.limit {
        rules.limits.retain(|former| former.selector != limit.selector);
        rules.limits.push(limit);
    }
    rules.paused.retain(|selector| !change.resume.contains(selector));
    rules.paused.extend(change.pause);
    rules.paused.sort();
    rules.paused.dedup();
    check_size("rules of the queue", rules.limits.len(), "limits", limits::JOB_LIMITS_MAX)?;
    check_size("rules of the queue", rules.paused.len(), "pauses", limits::JOB_LIMITS_MAX)?;
    editor.put(META, RULES, &rules)?;
    Ok(rules)
}
