//! The later work of a test realm. Time passes, and jobs end, only when the test says so.

use super::{
    Realm,
    host::{check_writes, with},
};
use crate::{Contract, Error, Kind, Result, later::Job};
use serde_json::{Value, json};
use std::{collections::BTreeMap, time::Duration};

/// A contract that schedules without a pause meets this limit on a node.
const HOPS_MAX: usize = 1_024;

/// The items of all programs, by program and name.
pub(super) type Items = BTreeMap<(String, String), Item>;

#[derive(Clone, Debug)]
pub(super) struct Item {
    awaits: Awaited,
    method: String,
    args: Value,
}

#[derive(Clone, Debug)]
enum Awaited {
    Time(u64),
    Job(Job),
}

impl Realm {
    /// The contract's open jobs, by name.
    pub fn jobs(&self) -> BTreeMap<String, Job> {
        let jobs = self.items().filter_map(|(name, item)| match &item.awaits {
            Awaited::Job(job) => Some((name.clone(), job.clone())),
            Awaited::Time(_) => None,
        });
        jobs.collect()
    }

    /// Ends the job `name` with its answer, or as a dead letter with its error, and runs the call that waits for it.
    ///
    /// # Errors
    /// If there is no such job, or that call fails.
    pub fn end_job<C: Contract>(
        &mut self,
        name: &str,
        result: Result<Value, &str>,
    ) -> Result<(), String> {
        let item = self.kept.later.get_mut(&(self.context.program.clone(), name.to_owned()));
        let item = item.filter(|item| matches!(item.awaits, Awaited::Job(_)));
        let item = item.ok_or_else(|| format!("job {name}: is not open"))?;
        item.args["result"] =
            json!({"value": result.as_ref().ok(), "error": result.as_ref().err()});
        item.awaits = Awaited::Time(self.context.timestamp_us);
        self.advance::<C>(Duration::ZERO)
    }

    /// Lets `time` pass, and runs each call at its moment.
    ///
    /// # Errors
    /// The error of the first call that fails. It stays due.
    pub fn advance<C: Contract>(&mut self, time: Duration) -> Result<(), String> {
        let end_us = self.context.timestamp_us + time.as_micros() as u64;
        let mut hops = 0;
        while let Some((at_us, name)) = self.first_due(end_us) {
            hops = if at_us > self.context.timestamp_us { 0 } else { hops + 1 };
            if hops > HOPS_MAX + self.kept.later.len() {
                return Err(format!("later work {name}: is scheduled without end"));
            }
            self.context.timestamp_us = at_us.max(self.context.timestamp_us);
            self.run_item::<C>(name)?;
        }
        self.context.timestamp_us = end_us;
        Ok(())
    }

    fn items(&self) -> impl Iterator<Item = (&String, &Item)> {
        let own =
            self.kept.later.iter().filter(|((program, _), _)| *program == self.context.program);
        own.map(|((_, name), item)| (name, item))
    }

    fn first_due(&self, end_us: u64) -> Option<(u64, String)> {
        let due = self.items().filter_map(|(name, item)| match item.awaits {
            Awaited::Time(at_us) if at_us <= end_us => Some((at_us, name.clone())),
            _ => None,
        });
        due.min()
    }

    fn run_item<C: Contract>(&mut self, name: String) -> Result<(), String> {
        let key = (self.context.program.clone(), name);
        let Some(item) = self.kept.later.remove(&key) else { return Ok(()) };
        let caller = self.context.caller.replace(key.0.clone());
        let done = self.apply::<C>(&item.method, &item.args.to_string());
        self.context.caller = caller;
        done.map(drop).inspect_err(|_| drop(self.kept.later.insert(key, item)))
    }
}

fn schedule(name: &str, awaits: Awaited, method: &str, args: &str) -> Result<()> {
    with(|realm| {
        check_writes(realm)?;
        let key = (realm.context.program.clone(), name.to_owned());
        if realm.kept.later.get(&key).is_some_and(|item| matches!(item.awaits, Awaited::Job(_))) {
            let text = format!("later work {name}: waits for the result of a job; cancel it first");
            return Err(Error::of(Kind::Conflict, text));
        }
        let args = args.parse().unwrap_or_default();
        realm.kept.later.insert(key, Item { awaits, method: method.into(), args });
        Ok(())
    })
}

pub(crate) fn call(name: &str, at_us: u64, method: &str, args: &str) -> Result<()> {
    schedule(name, Awaited::Time(at_us), method, args)
}

pub(crate) fn job(name: &str, job: &str, method: &str, args: &str) -> Result<()> {
    schedule(name, Awaited::Job(serde_json::from_str(job).unwrap_or_default()), method, args)
}

pub(crate) fn cancel(name: &str) -> Result<bool> {
    with(|realm| {
        check_writes(realm)?;
        Ok(realm.kept.later.remove(&(realm.context.program.clone(), name.to_owned())).is_some())
    })
}
