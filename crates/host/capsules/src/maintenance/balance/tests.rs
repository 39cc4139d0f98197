use super::plan::{Planner, Subject};
use crate::{
    Layout,
    maintenance::{Capacity, Fleet, LayoutOverride, Rooms, census::Shape},
    placement::usable,
};
use std::collections::BTreeMap;
use uuid::Uuid;

const FILE_BYTES: u64 = 1 << 20;

/// Builds a planner for members 1, 2 and so on. `rooms` is each member's free space, in files.
fn planner(rooms: &[u64], gone: &[u64]) -> Planner {
    let mut free = BTreeMap::from_iter((1..).zip(rooms.iter().map(|room| room * FILE_BYTES)));
    let fleet = Fleet::of(&free.keys().copied().collect::<Vec<_>>(), gone);
    free.retain(|id, _| !gone.contains(id));
    Planner { rooms: Rooms { fleet, free, are_reported: true }, ..Planner::default() }
}

fn shape(members: &[u64]) -> Shape {
    Shape {
        layout: Some(Layout::copies(members.to_vec())),
        ..Shape::of(&LayoutOverride::default())
    }
}

fn subject(shape: &Shape) -> Subject<'_> {
    Subject { shape, seed: Uuid::nil(), size: FILE_BYTES, is_deleted: false, blocked: &[] }
}

fn target(planner: &Planner, subject: Subject<'_>) -> Option<Vec<u64>> {
    planner.next(subject).map(|it| it.to.members)
}

/// Adds files until three copies no longer fit.
fn fill(planner: &mut Planner, files: &mut Vec<Layout>) {
    loop {
        let layout =
            planner.rooms.layout(Uuid::from_u64_pair(files.len() as u64, 0), FILE_BYTES, &[]);
        if layout.members.len() < 3 {
            return;
        }
        planner.book(&Layout::copies(Vec::new()), &layout, FILE_BYTES);
        files.push(layout);
    }
}

#[test]
fn unequal_disks_fill_evenly_and_a_join_moves_the_minimum() {
    for (disks, newcomer) in [
        (&[100, 100, 200, 400, 800, 800][..], 800),
        (&[100, 100, 200, 400, 800, 800], 150),
        (&[300, 300, 300], 5_000),
        (&[50, 900, 900], 900),
    ] {
        let mut before = planner(disks, &[]);
        let mut files = Vec::new();
        fill(&mut before, &mut files);
        let stored = files.len() as u64;
        assert!(stored * 100 >= usable(disks.iter().copied(), 3) * 97, "{stored} on {disks:?}");

        let all = [disks, &[newcomer]].concat();
        let mut after = planner(&all, &[]);
        let loads =
            before.rooms.free.iter().map(|(id, free)| (*id, after.rooms.free[id] - free)).collect();
        after.rooms.free.extend(before.rooms.free);
        let capacity = Capacity::of(&after.rooms.free, &loads, stored * FILE_BYTES);
        after.level = capacity.gains_by_moving().then_some(capacity.balanced_bytes);
        let mut moved = 0;
        for (number, file) in (0..).zip(&files) {
            let shape = shape(&file.members);
            let seed = Uuid::from_u64_pair(!number, 0);
            if let Some(it) = after.next(Subject { seed, ..subject(&shape) }) {
                moved +=
                    it.to.members.iter().filter(|id| !file.members.contains(id)).count() as u64;
                after.book(&it.from, &it.to, FILE_BYTES);
            }
        }
        fill(&mut after, &mut files);
        let best = usable(all.iter().copied(), 3);
        assert!(files.len() as u64 * 100 >= best * 97, "{} on {all:?}", files.len());
        // The new member gets at most one copy of each later file, so moves must fill the rest of its share.
        assert!(
            moved <= newcomer.min(best).saturating_sub(best - stored) + 1,
            "{moved} on {all:?}"
        );
    }
}

#[test]
fn offline_or_blocked_member_is_only_replaced_by_one_with_free_space() {
    let file = shape(&[1, 2, 3]);
    assert_eq!(target(&planner(&[9, 9, 0, 0, 9], &[]), subject(&file)), None);
    assert_eq!(target(&planner(&[9, 9, 9, 0, 9], &[2]), subject(&file)), Some(vec![1, 3, 5]));
    assert_eq!(target(&planner(&[9, 9, 9, 0, 0], &[2]), subject(&file)), None);
    let blocked = Subject { blocked: &[3], ..subject(&file) };
    assert_eq!(target(&planner(&[9, 9, 0, 0, 9], &[]), blocked), Some(vec![1, 2, 5]));
    assert_eq!(target(&planner(&[9, 9, 0, 0], &[]), blocked), Some(vec![1, 2]));
    assert_eq!(target(&planner(&[9, 9, 0, 9], &[]), subject(&shape(&[1, 2]))), Some(vec![1, 2, 4]));
}

#[test]
fn planner_waits_for_offline_members_but_not_removed_ones() {
    assert_eq!(target(&planner(&[9; 5], &[1, 2, 3]), subject(&shape(&[1, 2, 3]))), None);
    assert_eq!(target(&planner(&[0], &[]), subject(&shape(&[2, 3, 4]))), Some(vec![1]));
}

#[test]
fn leaving_member_keeps_a_copy_that_fits_nowhere_else_unless_dead() {
    let mut planner = planner(&[9, 9, 9, 0], &[]);
    let file = shape(&[1, 2, 3]);
    planner.rooms.fleet.roster.leaving.insert(3, u64::MAX);
    planner.rooms.free.remove(&3);
    assert_eq!(target(&planner, subject(&file)), None);
    planner.silent.push(3);
    assert_eq!(target(&planner, subject(&file)), Some(vec![1, 2]));
}

#[test]
fn two_leaving_members_do_not_assume_each_others_removal() {
    let mut planner = planner(&[9; 4], &[]);
    planner.rooms.fleet.roster.leaving.extend([(3, u64::MAX), (4, u64::MAX)]);
    planner.rooms.free.retain(|id, _| *id < 3);
    assert_eq!(target(&planner, subject(&shape(&[1, 2, 4]))), None);
}

#[test]
fn trashed_file_drops_a_copy_when_space_is_low_and_regains_it_on_undelete() {
    let first_keepers = Shape::of(&LayoutOverride::default());
    let deleted = |shape| Subject { is_deleted: true, ..subject(shape) };
    assert_eq!(target(&planner(&[9, 9, 0], &[]), deleted(&first_keepers)), Some(vec![1, 2]));
    assert_eq!(target(&planner(&[9, 9, 0, 9], &[]), deleted(&first_keepers)), None);
    assert_eq!(target(&planner(&[9, 0], &[]), deleted(&first_keepers)), None);

    let thinned = Shape { copies: Some(2), ..shape(&[1, 2]) };
    assert_eq!(target(&planner(&[0, 0, 9], &[]), deleted(&thinned)), None);
    assert_eq!(target(&planner(&[9, 9, 9], &[]), subject(&thinned)), Some(vec![1, 2, 3]));
}

#[test]
fn implicit_layouts_are_kept_while_a_keeper_has_not_reported_its_free_space() {
    let mut planner = planner(&[9; 5], &[2]);
    let first_keepers = Shape::of(&LayoutOverride::default());
    assert!(planner.next(subject(&first_keepers)).is_some());
    planner.rooms.are_reported = false;
    assert!(planner.next(subject(&first_keepers)).is_none() && !planner.rooms.has_choice());
}
