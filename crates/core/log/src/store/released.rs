//! Downgrade compatibility test. The released binary stores its log with the raft-log crate, so raft-log and
//! [`Segments`] alternate on one directory here, and both must match an in-memory model.

use super::codec::Change;
use super::{Body, Dir, Id, Record, Segments, State, Storage, Vote};
use crate::{LogConfig, NODE_MAX};
use proptest::{collection::vec, prelude::*, test_runner::RngSeed};
use raft_log::api::raft_log_writer::RaftLogWriter;
use raft_log::{RaftLog, chunked_wal};
use std::io;
use std::path::Path;
use std::sync::{Arc, mpsc};

/// Large enough for a few index stretches per segment.
const SEGMENT_BYTES_MAX: usize = 80 << 10;

/// The released binary's types, modelled as tuples with the same encoding.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Released;

impl raft_log::Types for Released {
    type LogId = (u64, u64);
    /// Mark, kind and bytes.
    type LogPayload = ((u64, u8), Vec<u8>);
    type Vote = ((u64, u64), bool);
    type Callback = mpsc::SyncSender<io::Result<()>>;
    type UserData = ();

    fn log_index(name: &(u64, u64)) -> u64 {
        name.1
    }

    fn payload_size(payload: &Self::LogPayload) -> u64 {
        payload.1.len() as u64
    }
}

fn name(id: Id) -> (u64, u64) {
    (id.term << 20 | id.node, id.index)
}

fn id(&(leader, index): &(u64, u64)) -> Id {
    Id { term: leader >> 20, node: leader & NODE_MAX, index }
}

#[derive(Default)]
struct Model {
    state: State,
    records: Vec<Record>,
    term: u64,
}

/// Two random numbers: the kind of a change, and its size.
type Step = (u8, u16);

impl Model {
    /// Turns a random step into a change, if Raft could request it in the current state.
    fn step(&mut self, (kind, size): Step) -> Option<Change> {
        let next = Id { term: self.term, node: 7, index: self.state.held().end };
        let decided = self.state.committed.max(self.state.purged);
        let old = self.records.iter().rev().nth(usize::from(size % 8)).map(|record| record.id);
        let change = match kind % 32 {
            0..=1 => Change::Vote(Vote { term: self.term, node: 7, committed: size % 2 == 0 }),
            2..=4 => Change::Commit(old.filter(|_| old > decided)?),
            5..=7 => Change::TruncateAfter(old.max(decided)),
            8 if size % 4 == 0 => Change::Purge(Id { index: next.index + 5, ..next }),
            8 => Change::Purge(old?),
            _ => {
                let body = Body::Command(vec![kind; usize::from(size >> (size % 8))].into());
                Change::Append { record: Record { id: next, body }, mark: 0 }
            }
        };
        self.state.change(&change).unwrap();
        match &change {
            Change::Append { record, .. } => self.records.push(record.clone()),
            _ => self.term += 1,
        }
        self.records.retain(|record| self.state.held().contains(&record.id.index));
        Some(change)
    }

    fn check(&self, log: &Segments, from: usize) {
        assert_eq!(log.state(), self.state);
        let start = self.state.held().start + from as u64;
        assert!(log.read(start..u64::MAX, usize::MAX).unwrap() == self.records[from..]);
    }
}

fn our_turn(dir: &Path, model: &mut Model, steps: &[Step]) {
    let config = LogConfig {
        segment_bytes_max: SEGMENT_BYTES_MAX,
        cache_bytes_max: 0,
        ..LogConfig::new(dir, 1)
    };
    let mut log = Box::new(Segments::open(Dir::create(dir, 1).unwrap(), &config).unwrap());
    model.check(&log, 0);
    for step in steps {
        match model.step(*step) {
            Some(Change::Append { record, .. }) => log.append(vec![record]),
            Some(Change::Vote(vote)) => log.save_vote(vote),
            Some(Change::Commit(id)) => log.save_committed(id),
            Some(Change::TruncateAfter(id)) => log.truncate_after(id),
            Some(Change::Purge(id)) => log.purge(id),
            _ => Ok(()),
        }
        .unwrap();
        if step.1 % 5 == 0 {
            log.flush(Box::new(Result::unwrap)).unwrap();
        }
        model.check(&log, usize::from(step.1) % (model.records.len() + 1));
    }
    log.close().unwrap();
}

fn open_released(dir: &Path) -> RaftLog<Released> {
    let wal = chunked_wal::Config {
        dir: dir.join("wal").to_str().unwrap().to_owned(),
        chunk_max_size: Some(SEGMENT_BYTES_MAX),
        read_buffer_size: Some(SEGMENT_BYTES_MAX),
        truncate_incomplete_record: Some(false),
        ..Default::default()
    };
    let config = raft_log::Config { wal, log_cache_max_items: None, log_cache_capacity: None };
    RaftLog::open(Arc::new(config)).unwrap()
}

fn released_turn(dir: &Path, model: &mut Model, steps: &[Step]) {
    let mut log = open_released(dir);
    let found = log.log_state();
    let vote = found.vote().map(|&((term, node), committed)| Vote { term, node, committed });
    let [last, committed, purged] =
        [found.last(), found.committed(), found.purged()].map(|name| name.map(id));
    assert_eq!(State { vote, last, committed, purged }, model.state);
    let records = log.read(0, u64::MAX).map(Result::unwrap);
    let records = records
        .map(|(name, (_, bytes))| Record { id: id(&name), body: Body::Command(bytes.into()) });
    assert!(records.eq(model.records.iter().cloned()));
    for change in steps.iter().filter_map(|step| model.step(*step)) {
        match change {
            Change::Append { record: Record { id, body: Body::Command(bytes) }, mark } => {
                log.append([(name(id), ((mark, 1), bytes.to_vec()))])
            }
            Change::Vote(vote) => log.save_vote(((vote.term, vote.node), vote.committed)),
            Change::Commit(id) => log.commit(name(id)),
            Change::TruncateAfter(id) => log.truncate(id.map_or(0, |id| id.index + 1)),
            Change::Purge(id) => log.purge(name(id)),
            other => panic!("the model makes no {other:?}"),
        }
        .unwrap();
    }
    log.flush(true, None).unwrap();
    log.wait_worker_idle().unwrap();
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, rng_seed: RngSeed::Fixed(1), ..Default::default() })]

    #[test]
    fn both_implementations_can_continue_from_each_others_files(turns in vec(vec(any::<Step>(), 1..80), 4)) {
        let dir = tempfile::tempdir().unwrap();
        let mut model = Model::default();
        for pair in turns.chunks(2) {
            our_turn(dir.path(), &mut model, &pair[0]);
            released_turn(dir.path(), &mut model, &pair[1]);
        }
        our_turn(dir.path(), &mut model, &[]);
    }
}
