//! Reports broker connection problems that need attention.

use crate::{State, Status};
use althing_context::{Problem, Problems};

pub(crate) const ID: &str = "mqtt";
/// Grace period before an outage is reported, long enough for a broker restart.
const OUTAGE_US_MAX: u64 = 60_000_000;

pub(crate) fn all(status: &Status, now_us: u64) -> Problems {
    let pending = Vec::from_iter(status.trouble.as_ref().map(|_| ID.to_owned()));
    Problems { present: Vec::from_iter(problem(status, now_us)), pending }
}

fn problem(status: &Status, now_us: u64) -> Option<Problem> {
    let trouble = status.trouble.clone()?;
    let lasts = status.since_us.is_some_and(|us| now_us.saturating_sub(us) >= OUTAGE_US_MAX);
    let title = match status.state {
        State::Connected => "MQTT is only partly working",
        _ => "The MQTT broker is not receiving readings",
    };
    let problem = Problem::new(ID, title, trouble.reason, trouble.remedy).since(status.since_us);
    let command = trouble.command.as_deref().unwrap_or("althing mqtt");
    (lasts || !trouble.may_pass).then(|| problem.command(command))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Trouble;

    #[test]
    fn short_outage_is_not_reported() {
        let failing = |may_pass| {
            let trouble = Trouble { reason: "".into(), remedy: "".into(), command: None, may_pass };
            let state = State::Failing;
            let since_us = Some(0);
            Status { state, since_us, trouble: Some(trouble), ..Status::default() }
        };
        assert!(problem(&failing(true), OUTAGE_US_MAX - 1).is_none());
        assert!(problem(&failing(true), OUTAGE_US_MAX).is_some());
        assert!(problem(&failing(false), 0).is_some());
    }
}
