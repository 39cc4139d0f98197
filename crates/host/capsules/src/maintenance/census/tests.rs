use super::*;
use crate::{record::Details, trash::VERSIONS};
use althing_chunks::chunk::Link;

fn record(id: Uuid, size: u64) -> Record {
    let link = Link { name: Hash::default(), print: None, size, is_list: false };
    Record { links: vec![link], details: Details { id, ..Details::default() } }
}

#[test]
fn capsule_is_counted_once_and_its_override_outlives_its_last_reference() {
    let mut census = Census::default();
    let id = Uuid::max();
    let record = record(id, 0);
    let name = |path: &str| Name { path: path.into(), place: Place::Path };
    census.set_row(
        id,
        Some(&LayoutOverride {
            moving_from: Some(Source { layout: None }),
            ..LayoutOverride::default()
        }),
    );
    census.add(name("/a"), &record);
    census.add(name("/b"), &record);
    census.remove(id, name("/a"));
    assert_eq!((census.count(|_| true), census.moving.len()), (1, 1));
    census.remove(id, name("/b"));
    assert_eq!((census.tally.len(), census.moving.len(), census.to_check.len()), (0, 0, 0));
    assert!(census.to_decide.contains(id), "the leader must delete the row");
    census.set_row(id, None);
    assert!(census.is_empty() && census.to_decide.len() == 0);
}

#[test]
fn review_without_programs_only_queues_capsules_with_overrides() {
    let mut census = Census::default();
    census.add(Name { path: "/a".into(), place: Place::Path }, &record(Uuid::nil(), 0));
    census.set_row(Uuid::max(), Some(&LayoutOverride::default()));
    census.to_decide = Queue::default();
    census.decide_all(false);
    assert!(census.to_decide.iter().eq([(Uuid::max(), ())]));
}

#[test]
fn name_index_matches_a_reference_set() {
    const PATHS: [&str; 6] = ["/a", "/a/", "/a/b", "/a/c/ä", "/b/b", "plain"];
    let position = Position::of_key(format!("{VERSIONS}{:016x}{:08x}", 300, 2).as_bytes());
    let places = [Place::Path, Place::Hold("7".into()), position.map_or(Place::Path, Place::Trash)];
    let mut census = Census::default();
    let mut plain = BTreeSet::new();
    let all = |plain: &BTreeSet<Vec<u8>>| {
        plain.iter().filter_map(|it| Name::of_key(it)).collect::<Vec<_>>()
    };
    for step in 0..2_000_u32 {
        let [capsule, path, place, chance, ..] = Hash::of(&step.to_le_bytes()).0;
        let id = Uuid::from_u64_pair(0, u64::from(capsule % 4));
        let path = PATHS[usize::from(path) % PATHS.len()].into();
        let name = Name { path, place: places[usize::from(place % 3)].clone() };
        // Alternate between adding and removing, to cover capsules with zero, one and many names.
        if chance > if step % 500 < 100 { 100 } else { 250 } {
            plain.insert(name.key(id));
            census.add(name, &record(id, 10));
        } else {
            plain.remove(&name.key(id));
            census.remove(id, name);
        }
        census.set_row(id, (chance % 3 == 0).then(LayoutOverride::default).as_ref());
        let expected = plain.iter().filter(|key| key.starts_with(id.as_bytes())).cloned();
        assert!(census.names(id).map(|name| name.key(id)).eq(expected), "step {step}");
        let named = BTreeSet::from_iter(plain.iter().map(|key| &key[..16])).len() as u64;
        assert_eq!((census.count(|_| true), census.bytes), (named, named * 10), "step {step}");
        if step % 20 == 0 {
            let under = all(&plain).into_iter().filter(|(_, name)| name.path.starts_with("/b/"));
            assert!(
                BTreeSet::from_iter(under.map(|(id, _)| id)).into_iter().eq(census.under("/b"))
            );
        }
    }
    all(&plain).into_iter().for_each(|(id, name)| census.remove(id, name));
    (0..4).for_each(|capsule| census.set_row(Uuid::from_u64_pair(0, capsule), None));
    assert!(census.is_empty() && census.further_names.is_empty());
    assert_eq!((census.folders.0.len(), census.shapes.len(), census.rows), (0, 0, 0));
}
