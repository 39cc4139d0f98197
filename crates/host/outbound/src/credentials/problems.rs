//! Reports OAuth accounts whose tokens cannot be refreshed.

use super::{Credential, CredentialList, CredentialState};
use althing_context::{Problem, Problems, words};

/// Grace period before refresh failures are reported. Most provider outages are shorter, and retries are automatic.
const OUTAGE_US_MAX: u64 = 30 * 60_000_000;

pub(crate) fn problems(list: &CredentialList, now_us: u64) -> Problems {
    let all = list.credentials.iter();
    let failing = all.clone().filter(|it| matches!(it.state, Some(CredentialState::Failing)));
    Problems {
        present: all.filter_map(|credential| problem(credential, now_us)).collect(),
        pending: failing.map(|credential| format!("credential-{}", credential.name)).collect(),
    }
}

fn problem(credential: &Credential, now_us: u64) -> Option<Problem> {
    let Credential { name, state, since_us, reason, command, .. } = credential;
    let lasts = since_us.is_some_and(|us| now_us.saturating_sub(us) >= OUTAGE_US_MAX);
    let (title, remedy) = match (*state)? {
        CredentialState::Reconnect => {
            (format!("The account {name} must be connected again"), "Log in again with a browser.")
        }
        CredentialState::Failing if lasts => (
            format!("The account {name} cannot refresh its token"),
            "Check the provider. The nodes keep the refresh token and will continue to try.",
        ),
        CredentialState::Connected | CredentialState::Failing => return None,
    };
    let id = format!("credential-{name}");
    let reason = words::said(reason.as_deref()?);
    let command = command.as_deref().unwrap_or("althing credentials list");
    Some(Problem::new(id, title, reason, remedy).since(*since_us).command(command))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_outage_is_not_reported_as_a_problem() {
        let account = |state| Credential {
            state: Some(state),
            since_us: Some(0),
            reason: Some("why".into()),
            ..Credential::default()
        };
        assert!(problem(&account(CredentialState::Connected), OUTAGE_US_MAX).is_none());
        assert!(problem(&account(CredentialState::Failing), OUTAGE_US_MAX - 1).is_none());
        assert!(problem(&account(CredentialState::Failing), OUTAGE_US_MAX).is_some());
        assert!(problem(&account(CredentialState::Reconnect), 0).is_some());
    }
}
