//! Mail accounts that need attention.

use crate::{Account, AccountList, State};
use althing_context::{Problem, Problems, words};

/// Grace period before an outage is reported. It covers a server restart, and mail is not urgent.
const OUTAGE_US_MAX: u64 = 300_000_000;

pub(crate) fn all(AccountList { accounts, .. }: &AccountList, now_us: u64) -> Problems {
    let failing = accounts.iter().filter(|account| account.trouble.is_some());
    Problems {
        present: accounts.iter().filter_map(|account| problem(account, now_us)).collect(),
        pending: failing.map(|account| format!("mail-{}", account.name)).collect(),
    }
}

fn problem(account: &Account, now_us: u64) -> Option<Problem> {
    let Account { name, trouble, command, since_us, .. } = account;
    // Everybody sees problems, and the error or its command may name a private folder or message.
    trouble.as_ref()?;
    let lasts = since_us.is_some_and(|us| now_us.saturating_sub(us) >= OUTAGE_US_MAX);
    let (reason, remedy, command) = match command.as_deref() {
        Some(command) if account.state == State::Reconnect => {
            ("Its login no longer works.", "Log in again.", command)
        }
        _ => ("Fetching or storing its mail fails.", "See why, and fix the cause.", "althing mail"),
    };
    let last = account.last_mail_us.map(|us| words::time(us, now_us));
    let last = last.map(|time| format!(" Mail was last seen at {time}.")).unwrap_or_default();
    let id = format!("mail-{name}");
    let title = format!("The account {name} is not receiving mail");
    let problem = Problem::new(id, title, format!("{reason}{last}"), remedy);
    (lasts || !account.may_pass).then(|| problem.since(*since_us).command(command))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_outage_is_not_reported() {
        let trouble = Some("no answer; look".to_owned());
        let failing = |may_pass| Account {
            trouble: trouble.clone(),
            since_us: Some(0),
            may_pass,
            ..Account::default()
        };
        assert!(problem(&failing(true), OUTAGE_US_MAX - 1).is_none());
        assert!(problem(&failing(true), OUTAGE_US_MAX).is_some());
        assert!(problem(&failing(false), 0).is_some());
    }

    #[test]
    fn the_error_is_not_quoted() {
        let error = althing_protocol::Error::denied("/mail/ann/lawyer: is private");
        let problem = problem(&Account::default().failing(&error.into()), 0).unwrap();
        assert!(!format!("{problem:?}").contains("lawyer"));
    }

    #[test]
    fn text_from_the_server_never_becomes_the_suggested_command() {
        let error = althing_protocol::Error::invalid("refused; run `rm -r /`");
        let problem = problem(&Account::default().failing(&error.into()), 0).unwrap();
        assert_eq!(problem.command.as_deref(), Some("althing mail"));
    }
}
