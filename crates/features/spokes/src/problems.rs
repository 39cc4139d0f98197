//! Problems with the hub and its spokes.

use crate::{Link, LinkState, Refused, SpokeShown};
use althing_context::{Problem, Problems, words};

/// Grace period before a hub outage is reported, long enough for an upgrade or restart.
const AWAY_US_MAX: u64 = 600_000_000;

/// Time without a push after which a spoke is considered offline. Spokes poll every two seconds.
const UNHEARD_US_MAX: u64 = 60_000_000;

pub(crate) fn all(link: Option<&Link>, refusals: &[Refused], now_us: u64) -> Problems {
    let of_hub = link.and_then(|link| hub(link, now_us));
    let pending =
        Vec::from_iter(link.and_then(|link| link.reason.as_ref()).map(|_| "hub@*".into()));
    Problems { present: of_hub.into_iter().chain(refusals.iter().map(refused)).collect(), pending }
}

/// For a spoke with silent sensors, returns a problem if the spoke itself has also stopped pushing.
pub fn away(SpokeShown { name, heard_us, .. }: &SpokeShown, now_us: u64) -> Option<Problem> {
    let id = format!("spoke-away-{name}");
    let title = format!("The spoke {name} is offline");
    let reason = format!("The hub has not heard from it since {}.", words::time(*heard_us, now_us));
    let remedy = "Check the machine and the network. If its node is running, `althing spokes` there shows why.";
    let problem = Problem::new(id, title, reason, remedy).since(*heard_us);
    (now_us.saturating_sub(*heard_us) >= UNHEARD_US_MAX).then_some(problem)
}

fn hub(link: &Link, now_us: u64) -> Option<Problem> {
    let said = words::said(link.reason.as_ref()?);
    let (title, reason, remedy) = match (link.state, &link.command) {
        (LinkState::Refused, Some(_)) => (
            "The hub has not admitted this machine yet",
            "The readings are kept here in the meantime.".into(),
            "Run the command on the hub.",
        ),
        (LinkState::Refused, None) => (
            "The hub is not receiving readings",
            said,
            "The readings are kept here until that is fixed.",
        ),
        _ if now_us.saturating_sub(link.since_us) < AWAY_US_MAX => return None,
        _ => (
            "The hub is offline",
            format!(
                "{} has accepted nothing since {}. {said}",
                link.url,
                words::time(link.since_us, now_us)
            ),
            "Check the hub and the network. The readings stay here for as long as `althing readings keep` \
             keeps measured values.",
        ),
    };
    let problem = Problem::new("hub", title, reason, remedy).since(link.since_us);
    Some(Problem { command: link.command.clone(), ..problem })
}

fn refused(Refused { name, key, reason, command, since_us }: &Refused) -> Problem {
    let (reason, remedy) = match command {
        Some(_) => (
            "Its readings wait until its key has a grant. Any machine on the network can ask."
                .into(),
            "If `althing status` on your spoke names the same key, admit it.",
        ),
        None => {
            (words::said(reason), "If the machine is not yours, the hub will keep refusing it.")
        }
    };
    let problem = Problem::new(
        format!("spoke-{key}"),
        format!("{name} is asking to become a spoke"),
        reason,
        remedy,
    );
    Problem { command: command.clone(), ..problem.since(*since_us) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_is_reported_immediately_and_an_outage_after_a_delay() {
        let titles = |state, now_us| {
            let url = "http://hub:1/push".into();
            let name = "shed".into();
            let reason = Some("no".into());
            let link = Some(Link { url, name, state, since_us: 0, reason, command: None });
            all(link.as_ref(), &[], now_us)
                .present
                .into_iter()
                .map(|problem| problem.title)
                .collect::<Vec<_>>()
        };
        assert_eq!(titles(LinkState::Refused, 0), ["The hub is not receiving readings"]);
        assert!(titles(LinkState::Away, AWAY_US_MAX - 1).is_empty());
        assert_eq!(titles(LinkState::Away, AWAY_US_MAX), ["The hub is offline"]);
    }
}
