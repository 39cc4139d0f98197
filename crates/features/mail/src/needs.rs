//! Mail accounts that need a person.

use crate::{Account, AccountList, State};
use althing_context::{Need, Needs, words};

/// A mail server that restarts is back within this time, and mail can wait.
const OUTAGE_US_MAX: u64 = 300_000_000;

pub(crate) fn all(AccountList { accounts, .. }: &AccountList, now_us: u64) -> Needs {
    let failing = accounts.iter().filter(|account| account.trouble.is_some());
    Needs {
        present: accounts.iter().filter_map(|account| need(account, now_us)).collect(),
        pending: failing.map(|account| format!("mail-{}", account.name)).collect(),
    }
}

fn need(account: &Account, now_us: u64) -> Option<Need> {
    let Account { name, trouble, since_us, .. } = account;
    let trouble = trouble.as_deref()?;
    let lasts = since_us.is_some_and(|us| now_us.saturating_sub(us) >= OUTAGE_US_MAX);
    let (reason, remedy) = trouble.split_once("; ").unwrap_or((trouble, "look at the account"));
    let (remedy, command) = match remedy.strip_prefix("run `").and_then(|it| it.strip_suffix('`')) {
        Some(command) if account.state == State::Reconnect => ("log in again", command),
        Some(command) => ("run the command", command),
        None => (remedy, "althing mail"),
    };
    let last = account.last_mail_us.map(|us| words::time(us, now_us));
    let last = last.map(|time| format!(" Mail was last seen at {time}.")).unwrap_or_default();
    let (id, title) = (format!("mail-{name}"), format!("The account {name} gets no mail"));
    let need = Need::new(id, title, words::said(reason) + &last, words::said(remedy));
    (lasts || !account.may_pass).then(|| need.since(*since_us).command(command))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_outage_needs_nobody() {
        let trouble = Some("no answer; look".to_owned());
        let failing = |may_pass| Account {
            trouble: trouble.clone(),
            since_us: Some(0),
            may_pass,
            ..Account::default()
        };
        assert!(need(&failing(true), OUTAGE_US_MAX - 1).is_none());
        assert!(need(&failing(true), OUTAGE_US_MAX).is_some());
        assert!(need(&failing(false), 0).is_some());
    }
}
