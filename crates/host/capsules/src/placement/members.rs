//! Chooses the members for a placement decision.
//!
//! Each member gets a hash score for each capsule, and the highest scores win (rendezvous hashing). So a new member
//! takes its share, and no other data moves. The weights are the disk sizes. Free space would change with each put, and
//! so move data.

use super::{Decision, Facts, NodeFacts, Rank, usable};
use crate::Layout;
use std::collections::BTreeSet;
use uuid::Uuid;

/// Inputs to member selection that the program does not see.
#[derive(Clone, Copy, Default)]
pub(crate) struct Draw<'a> {
    /// The capsule's UUID. Only the first 8 bytes are used, since multipart uploads fix those in advance.
    pub(crate) seed: Uuid,
    /// The current layout. Reselected members keep their shards, so an unchanged decision yields the same layout.
    pub(crate) old: Option<&'a Layout>,
    /// Unresponsive members, which are ranked last.
    pub(crate) silent: &'a [u64],
    /// Whether to weight members by disk size. False for capsules that were placed without weights, to avoid
    /// moving them.
    pub(crate) by_size: bool,
}

impl Draw<'_> {
    /// Selects members for `decision`, or explains why the cluster cannot satisfy it.
    pub(crate) fn layout(&self, decision: &Decision, facts: &Facts) -> Result<Layout, String> {
        let scheme = decision.scheme;
        scheme.check()?;
        let mut nodes: Vec<&NodeFacts> = facts.nodes.iter().collect();
        let sizes =
            nodes.iter().filter(|node| decision.admits(node)).filter_map(|it| it.size_bytes());
        let capacity = self.is_weighted(facts).then(|| usable(sizes, scheme.width()));
        nodes
            .sort_by_cached_key(|node| (self.silent.contains(&node.id), self.rank(node, capacity)));
        let mut keep = |quality: &str, test: &mut dyn FnMut(&NodeFacts) -> bool| {
            nodes.retain(|node| test(node));
            match nodes.len() {
                count if count < scheme.width() => Err(format!(
                    "asks for {scheme}, which takes {} nodes that {quality}, but the realm has {count}",
                    scheme.width()
                )),
                _ => Ok(()),
            }
        };
        keep("keep chunks", &mut |_| true)?;
        keep("are not absent", &mut |node| !node.is_absent)?;
        keep("meet the constraints", &mut |node| decision.admits(node))?;
        let share = scheme.share(facts.capsule.size).max(1);
        // Current holders stay eligible when full. Otherwise data would move away, free up space, and move back.
        keep("have room", &mut |node| node.free_bytes >= share || self.keeps(node.id))?;
        if let Some(name) = &decision.spread_by {
            let mut seen = BTreeSet::new();
            let quality = format!("differ in the label {name:?}");
            keep(&quality, &mut |node| seen.insert(node.labels.get(name).cloned()))?;
        }
        let members = nodes.iter().take(scheme.width()).map(|node| node.id).collect();
        let new = Layout { stripe: scheme.stripe(), members };
        Ok(match self.old {
            Some(old) => fit(old, new),
            None => new,
        })
    }

    fn keeps(&self, member: u64) -> bool {
        self.old.is_some_and(|old| old.members.contains(&member))
    }

    /// Whether to weight by disk size. That takes the size of every node, since weighted and even ranks do not compare.
    pub(super) fn is_weighted(&self, facts: &Facts) -> bool {
        self.by_size && facts.nodes.iter().all(|node| node.size_bytes().is_some())
    }

    fn rank(&self, node: &NodeFacts, capacity: Option<u64>) -> Rank {
        match node.size_bytes().zip(capacity) {
            Some((size, capacity)) => Rank::weighted(self.seed, node.id, size, capacity),
            None => Rank::even(self.seed, node.id),
        }
    }
}

/// Reorders `new` so that members also in `old` keep their shard index. Returns `old` if the member set is unchanged.
fn fit(old: &Layout, new: Layout) -> Layout {
    if (old.stripe, old.members.len()) != (new.stripe, new.members.len()) {
        return new;
    }
    let mut joining = new.members.iter().filter(|member| !old.members.contains(member));
    let successor =
        |member| if new.members.contains(member) { Some(member) } else { joining.next() };
    let members = old.members.iter().filter_map(successor).copied().collect();
    Layout { stripe: new.stripe, members }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        Stripe,
        placement::{CapsuleFacts, Labels, Scheme},
    };

    const TWO_ONE: Scheme = Scheme::Erasure(Stripe { data: 2, parity: 1 });

    fn decision(scheme: Scheme) -> Decision {
        let require = Vec::new();
        let avoid = Vec::new();
        Decision { scheme, require, avoid, spread_by: None, compression: None, encryption: None }
    }

    /// Builds inputs for a 100-byte capsule and `count` members. Each consecutive pair shares a `room` label.
    fn facts(count: u64) -> Facts {
        let node = |id: u64| NodeFacts {
            id,
            labels: [("room".to_owned(), id.div_ceil(2).to_string())].into(),
            free_bytes: 100,
            is_absent: false,
        };
        let capsule = CapsuleFacts { size: 100, ..CapsuleFacts::default() };
        Facts { capsule, nodes: (1..=count).map(node).collect(), args: Labels::new() }
    }

    fn draws() -> impl Iterator<Item = Draw<'static>> {
        (0..700).map(|seed| Draw { seed: Uuid::from_u64_pair(seed, 0), ..Draw::default() })
    }

    fn room(number: &str) -> Vec<(String, String)> {
        vec![("room".to_owned(), number.to_owned())]
    }

    #[test]
    fn adding_a_member_moves_only_its_share_of_shards() {
        let mut taken = 0;
        for draw in draws() {
            let old = draw.layout(&decision(TWO_ONE), &facts(6)).unwrap();
            let again = Draw { old: Some(&old), ..draw };
            assert_eq!(again.layout(&decision(TWO_ONE), &facts(6)).as_ref(), Ok(&old));
            let new = again.layout(&decision(TWO_ONE), &facts(7)).unwrap();
            assert!(old.members.iter().zip(&new.members).all(|(a, b)| a == b || *b == 7));
            taken += usize::from(new != old);
        }
        assert!((250..350).contains(&taken), "3 of 7 are 300, not {taken}");
    }

    #[test]
    fn shards_are_weighted_by_disk_size_except_for_unweighted_capsules() {
        let plain = facts(6);
        let mut sized = facts(6);
        let sizes = [1, 1, 2, 4, 8, 8_u64];
        for (node, size) in sized.nodes.iter_mut().zip(sizes) {
            node.labels.insert(crate::SIZE_LABEL.into(), (size << 30).to_string());
        }
        let mut shards = [0_u64; 6];
        for draw in draws() {
            let decision = decision(TWO_ONE);
            assert_eq!(draw.layout(&decision, &sized), draw.layout(&decision, &plain));
            let layout = Draw { by_size: true, ..draw }.layout(&decision, &sized).unwrap();
            layout.members.iter().for_each(|id| shards[*id as usize - 1] += 1);
        }
        let is_fair = |(count, size): (&u64, u64)| count.abs_diff(700 * size / 8) < 70;
        assert!(shards.iter().zip(sizes).all(is_fair), "{shards:?}");
    }

    #[test]
    fn absent_full_and_unresponsive_members_are_skipped() {
        let mut facts = facts(6);
        facts.nodes[0].is_absent = true;
        facts.nodes[1].free_bytes = 49;
        facts.nodes[2].free_bytes = 50;
        for draw in draws() {
            let draw = Draw { silent: &[6], ..draw };
            let members = |scheme| {
                BTreeSet::from_iter(draw.layout(&decision(scheme), &facts).unwrap().members)
            };
            assert_eq!(members(TWO_ONE), [3, 4, 5].into());
            assert_eq!(members(Scheme::Replicate(3)), [4, 5, 6].into());
        }
    }

    #[test]
    fn a_member_that_becomes_full_keeps_its_shard() {
        let mut facts = facts(4);
        let old = Draw::default().layout(&decision(TWO_ONE), &facts).unwrap();
        facts.nodes.iter_mut().for_each(|node| node.free_bytes = 0);
        let again = Draw { old: Some(&old), ..Draw::default() };
        assert_eq!(again.layout(&decision(TWO_ONE), &facts).as_ref(), Ok(&old));
    }

    #[test]
    fn layout_satisfies_label_constraints() {
        let spread = Decision { spread_by: Some("room".into()), ..decision(TWO_ONE) };
        let spread = Decision { avoid: room("4"), ..spread };
        let facts = facts(8);
        let pair = Decision { require: room("2"), ..decision(Scheme::Replicate(2)) };
        for draw in draws() {
            let members = draw.layout(&spread, &facts).unwrap().members;
            let rooms: BTreeSet<_> = members.iter().map(|id| id.div_ceil(2)).collect();
            assert_eq!(rooms, [1, 2, 3].into());
            let members = draw.layout(&pair, &facts).unwrap().members;
            assert_eq!(BTreeSet::from_iter(members), [3, 4].into());
        }
    }

    #[test]
    fn an_impossible_decision_reports_the_reason() {
        let erasure = |data, parity| decision(Scheme::Erasure(Stripe { data, parity }));
        let spread = |name: &str| Decision { spread_by: Some(name.into()), ..decision(TWO_ONE) };
        for (decision, count, words) in [
            (decision(Scheme::Replicate(0)), 3, "no node would keep"),
            (decision(Scheme::Replicate(5)), 3, "5 nodes that keep chunks, but the realm has 3"),
            (erasure(0, 1), 3, "no shard would hold data"),
            (erasure(3, 0), 3, "without parity"),
            (erasure(4, 2), 5, "takes 6 nodes"),
            (erasure(30, 3), 40, "32 nodes at most"),
            (erasure(255, 255), 600, "32 nodes at most"),
            (
                Decision { require: room("1"), ..decision(TWO_ONE) },
                6,
                "constraints, but the realm has 2",
            ),
            (spread("room"), 4, "\"room\", but the realm has 2"),
            (spread("rack"), 6, "constraints, but the realm has 0"),
        ] {
            let fault = Draw::default().layout(&decision, &facts(count)).unwrap_err();
            assert!(fault.contains(words), "{fault}");
        }
        assert_eq!(Draw::default().layout(&erasure(30, 2), &facts(40)).unwrap().members.len(), 32);
    }
}
