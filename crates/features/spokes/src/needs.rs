//! Things about hub and spokes that need a person.

use crate::{Link, LinkState, Refused, SpokeShown};
use althing_context::{Need, Needs, words};

/// A hub that is upgraded or started again is back within this time.
const AWAY_US_MAX: u64 = 600_000_000;

/// A spoke asks every two seconds.
const UNHEARD_US_MAX: u64 = 60_000_000;

pub(crate) fn all(link: Option<&Link>, refusals: &[Refused], now_us: u64) -> Needs {
    let of_hub = link.and_then(|link| hub(link, now_us));
    let pending =
        Vec::from_iter(link.and_then(|link| link.reason.as_ref()).map(|_| "hub@*".into()));
    Needs { present: of_hub.into_iter().chain(refusals.iter().map(refused)).collect(), pending }
}

/// The need for a spoke whose sensors are silent, if the spoke fell silent with them.
pub fn away(SpokeShown { name, heard_us, .. }: &SpokeShown, now_us: u64) -> Option<Need> {
    let (id, title) = (format!("spoke-away-{name}"), format!("The spoke {name} is away"));
    let reason = format!("The hub has not heard of it since {}.", words::time(*heard_us, now_us));
    let remedy =
        "Look at the machine and the network. If its node runs, `althing spokes` there says why.";
    let need = Need::new(id, title, reason, remedy).since(*heard_us);
    (now_us.saturating_sub(*heard_us) >= UNHEARD_US_MAX).then_some(need)
}

fn hub(link: &Link, now_us: u64) -> Option<Need> {
    let said = words::said(link.reason.as_ref()?);
    let (title, reason, remedy) = match (link.state, &link.command) {
        (LinkState::Refused, Some(_)) => (
            "The hub does not admit this machine yet",
            "The readings wait here.".into(),
            "Run the command on the hub.",
        ),
        (LinkState::Refused, None) => {
            ("The hub gets no readings", said, "The readings wait here until that is mended.")
        }
        _ if now_us.saturating_sub(link.since_us) < AWAY_US_MAX => return None,
        _ => (
            "The hub is away",
            format!(
                "{} has taken nothing since {}. {said}",
                link.url,
                words::time(link.since_us, now_us)
            ),
            "Look at the hub and the network. The readings wait here for as long as `althing readings keep` \
             keeps measured values.",
        ),
    };
    let need = Need::new("hub", title, reason, remedy).since(link.since_us);
    Some(Need { command: link.command.clone(), ..need })
}

fn refused(Refused { name, key, reason, command, since_us }: &Refused) -> Need {
    let (reason, remedy) = match command {
        Some(_) => (
            "Its readings wait until its key has a grant. Any machine on the network can ask."
                .into(),
            "If `althing status` on your spoke names the same key, admit it.",
        ),
        None => (words::said(reason), "If the machine is not yours, the hub goes on refusing it."),
    };
    let need =
        Need::new(format!("spoke-{key}"), format!("{name} asks to be a spoke"), reason, remedy);
    Need { command: command.clone(), ..need.since(*since_us) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_needs_a_person_at_once_and_an_absence_after_a_while() {
        let titles = |state, now_us| {
            let (url, name, reason) =
                ("http://hub:1/push".into(), "shed".into(), Some("no".into()));
            let link = Some(Link { url, name, state, since_us: 0, reason, command: None });
            all(link.as_ref(), &[], now_us)
                .present
                .into_iter()
                .map(|need| need.title)
                .collect::<Vec<_>>()
        };
        assert_eq!(titles(LinkState::Refused, 0), ["The hub gets no readings"]);
        assert!(titles(LinkState::Away, AWAY_US_MAX - 1).is_empty());
        assert_eq!(titles(LinkState::Away, AWAY_US_MAX), ["The hub is away"]);
    }
}
