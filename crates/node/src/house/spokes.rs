//! Things about hub and spokes that need a person.

use super::{Need, words};
use althing_operations::Freshness;
use althing_protocol::Result;
use althing_spokes::{Link, LinkState, Refused, SpokeShown, Spokes};

/// A hub that is upgraded or started again is back within this time.
const AWAY_US_MAX: u64 = 600_000_000;

/// A spoke asks every two seconds.
const UNHEARD_US_MAX: u64 = 60_000_000;

/// The facts about hub and spokes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Facts {
    pub(super) link: Option<Link>,
    refused: Vec<Refused>,
    pub(super) spokes: Vec<SpokeShown>,
}

impl Facts {
    pub(super) async fn of(spokes: &Spokes) -> Result<Self> {
        let standing = spokes.standing(Freshness::Local).await?;
        Ok(Self { link: standing.hub, refused: standing.refused, spokes: standing.spokes })
    }
}

pub(super) fn needs(facts: &Facts, now_us: u64) -> impl Iterator<Item = Need> {
    let of_hub = facts.link.as_ref().and_then(|link| hub(link, now_us));
    of_hub.into_iter().chain(facts.refused.iter().map(refused))
}

/// If a spoke fell silent together with its sensors, the machine is the thing to mend.
pub(super) fn away(facts: &Facts, node: &str, now_us: u64) -> Option<Need> {
    let SpokeShown { name, heard_us, .. } = facts.spokes.iter().find(|spoke| spoke.name == node)?;
    (now_us.saturating_sub(*heard_us) >= UNHEARD_US_MAX).then(|| Need {
        id: format!("spoke-away-{name}"),
        title: format!("The spoke {name} is away"),
        reason: format!("The hub has not heard of it since {}.", words::time(*heard_us, now_us)),
        since_us: Some(*heard_us),
        remedy: "Look at the machine and the network. If its node runs, `althing spokes` there says why."
            .into(),
        command: None,
    })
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
    Some(Need {
        id: "hub".into(),
        title: title.into(),
        reason,
        since_us: Some(link.since_us),
        remedy: remedy.into(),
        command: link.command.clone(),
    })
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
    Need {
        id: format!("spoke-{key}"),
        title: format!("{name} asks to be a spoke"),
        reason,
        since_us: Some(*since_us),
        remedy: remedy.into(),
        command: command.clone(),
    }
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
            let facts = Facts { link, ..Facts::default() };
            needs(&facts, now_us).map(|need| need.title).collect::<Vec<_>>()
        };
        assert_eq!(titles(LinkState::Refused, 0), ["The hub gets no readings"]);
        assert!(titles(LinkState::Away, AWAY_US_MAX - 1).is_empty());
        assert_eq!(titles(LinkState::Away, AWAY_US_MAX), ["The hub is away"]);
    }
}
