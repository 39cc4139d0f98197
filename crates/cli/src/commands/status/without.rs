//! `althing status --without`: predicts the impact of losing machines. Also used by commands that remove a member.

use crate::prelude::*;
use althing_node::{
    api::{HOUSE_SHOW, HOUSE_WITHOUT, WithoutInput},
    outputs::house::{Effect, EffectKind, Outlook, State},
};

pub(super) async fn run(context: &Context, machines: Vec<String>) -> Outcome {
    let remote = context.remote().await?;
    let outlook = remote.answer(HOUSE_WITHOUT, &WithoutInput { machines }).await?;
    let house = remote.send(HOUSE_SHOW, &Nothing {}).await?;
    let away = house.machines.iter().filter(|machine| machine.state == State::Away);
    let away = Vec::from_iter(away.map(|machine| machine.id));
    context.out.show(&outlook, || shown(&outlook, &away))
}

/// Formats the predicted impact. Suggests removal only for a single offline machine, and only if nothing would be lost.
fn shown(outlook: &Outlook, away: &[u64]) -> String {
    let Outlook { members, names, effects } = outlook;
    let names = printable(&names.join(" and ")).into_owned();
    let is_away = members.iter().any(|id| away.contains(id));
    let mut text = match effects[..] {
        [] if is_away => {
            format!("Without {names}, writes and files keep working, and nothing is lost.")
        }
        [] => format!("Without {names}, everything keeps working, and nothing is lost."),
        _ => format!("Without {names}:{}", lines(effects)),
    };
    let is_harmless = |it: &Effect| it.kind == EffectKind::Stops && it.part != Effect::WRITES;
    match members[..] {
        [id] if away.contains(&id) && effects.iter().any(|it| it.kind <= EffectKind::AtRisk) => {
            text += "\n\nKeep its disk, and do not remove it. Start it again if you can.";
        }
        [id] if away.contains(&id) && effects.iter().all(is_harmless) => {
            text += &format!("\n\nIf it is gone for good: althing member remove {id}");
        }
        _ => {}
    }
    text
}

/// Formats `effects` as a bullet list, with a newline before each item.
pub(crate) fn lines(effects: &[Effect]) -> String {
    let line = |effect: &Effect| {
        let unknown = if effect.kind == EffectKind::Unknown { "unknown: " } else { "" };
        format!("\n- {unknown}{}", printable(&effect.text))
    };
    effects.iter().map(line).collect()
}

/// Returns the effects of losing `member` that reconfiguring the voters would not fix, or `None` if the node is an
/// observer or the caller lacks permission.
pub(crate) async fn lasting_effects(remote: &Remote, member: u64) -> Result<Option<Vec<Effect>>> {
    let input = WithoutInput { machines: vec![member.to_string()] };
    let unanswered = [Kind::NotFound, Kind::Denied, Kind::Conflict];
    let outlook = none_if(&unanswered, remote.send(HOUSE_WITHOUT, &input).await)?;
    let lasts = |effect: &Effect| ![Effect::WRITES, Effect::PUTS].contains(&effect.part.as_str());
    Ok(outlook.map(|outlook| outlook.effects.into_iter().filter(lasts).collect()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn offline_machine_is_not_reported_as_having_no_impact() {
        let outlook = Outlook { members: vec![3], names: vec!["nas".into()], effects: Vec::new() };
        assert_eq!(
            shown(&outlook, &[]),
            "Without nas, everything keeps working, and nothing is lost."
        );
        let offline = shown(&outlook, &[3]);
        assert!(offline.starts_with("Without nas, writes and files keep working"), "{offline}");
    }

    #[test]
    fn removal_is_offered_only_for_an_offline_machine_if_nothing_is_lost() {
        let offers = |effect: Option<(EffectKind, &str)>, away: &[u64]| {
            let effect = effect.map(|(kind, part)| Effect {
                kind,
                part: part.into(),
                text: "".into(),
                files: None,
            });
            let members = vec![3];
            let names = vec!["nas".into()];
            let outlook = Outlook { members, names, effects: Vec::from_iter(effect) };
            shown(&outlook, away).contains("althing member remove 3")
        };
        assert!(offers(None, &[3]) && offers(Some((EffectKind::Stops, "backup")), &[3]));
        assert!(!offers(None, &[2]));
        for effect in [
            (EffectKind::Lost, Effect::FILES),
            (EffectKind::AtRisk, Effect::FILES),
            (EffectKind::Stops, Effect::WRITES),
            (EffectKind::Unknown, "members"),
        ] {
            assert!(!offers(Some(effect), &[3]), "{effect:?}");
        }
    }
}
