//! Follows the log of the program under development. Its source depends on the kind of program.

use super::{Route, Version};
use crate::{
    commands::{extension, job, plugins, program},
    output::printable_lines,
    prelude::*,
};
use althing_node::api::drivers::DEVICE_LIST;
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_millis(300);

pub(super) struct Log {
    name: String,
    route: Route,
    tasks: Option<Vec<String>>,
    tails: Vec<Tail>,
}

enum Tail {
    Program(program::Tail),
    Extension(extension::Tail),
    Jobs(job::Tail),
    Plugin(PluginTail),
}

impl Log {
    /// Starts following the log, skipping existing lines.
    pub(super) async fn begin(remote: &Remote, version: &Version) -> Result<Self, Stop> {
        let Version { name, route, tasks, .. } = version;
        let tail = match route {
            Route::Program => Some(Tail::Program(program::Tail::new(name))),
            Route::Extension => Some(Tail::Extension(extension::Tail::new(name))),
            Route::Task => Some(Tail::Jobs(job::Tail::new(name))),
            Route::Plugin => Some(Tail::Plugin(PluginTail::default())),
            Route::Transform => None,
        };
        let mut tails = Vec::from_iter(tail);
        if let Some(tasks) = tasks {
            tails.push(Tail::Program(program::Tail::new(name)));
            tails.extend(tasks.iter().map(|task| Tail::Jobs(job::Tail::new(task))));
        }
        let mut log = Self { name: name.clone(), route: *route, tasks: tasks.clone(), tails };
        log.print_new_lines(remote, 0).await.map(|()| log)
    }

    pub(super) fn is_of(&self, version: &Version) -> bool {
        (&self.name, self.route, &self.tasks) == (&version.name, version.route, &version.tasks)
    }

    /// Prints new lines until a permanent error occurs.
    pub(super) async fn follow(&mut self, remote: &Remote) -> Outcome {
        loop {
            self.print_new_lines(remote, usize::MAX).await?;
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Prints new log lines, limited to the last `wanted`.
    async fn print_new_lines(&mut self, remote: &Remote, wanted: usize) -> Outcome {
        for tail in &mut self.tails {
            let printed = match tail {
                Tail::Program(tail) => tail.print_new_lines(remote, wanted).await,
                Tail::Extension(tail) => tail.print_new_lines(remote, wanted).await,
                Tail::Jobs(tail) => tail.print_new_lines(remote, wanted).await,
                Tail::Plugin(tail) => tail.print_new_lines(remote, &self.name, wanted).await,
            };
            match printed {
                // The program may not be installed yet, and the node may restart.
                Err(Stop::Failed(Error {
                    kind: Kind::NotFound | Kind::Unavailable | Kind::Exhausted,
                    ..
                })) => {}
                printed => printed?,
            }
        }
        Ok(())
    }
}

/// Follows a plugin's log and its startup problems, without repeating lines.
#[derive(Default)]
struct PluginTail {
    last_us: u64,
    problems: Vec<String>,
}

impl PluginTail {
    async fn print_new_lines(&mut self, remote: &Remote, name: &str, wanted: usize) -> Outcome {
        let mut devices = remote.send(DEVICE_LIST, &Nothing {}).await?;
        devices.plugins.retain(|plugin| plugin.name == name);
        let lines = devices.plugins.iter().flat_map(|plugin| &plugin.log);
        let lines = Vec::from_iter(lines.filter(|line| line.time_us > self.last_us));
        for line in &lines[lines.len().saturating_sub(wanted)..] {
            plugins::print_line(remote.out, line)?;
        }
        self.last_us = lines.last().map_or(self.last_us, |line| line.time_us);

        let mut problems = plugins::problems(&devices);
        problems.extend(devices.board.is_none().then(|| plugins::NO_BOARD.to_owned()));
        for problem in problems.iter().filter(|problem| !self.problems.contains(problem)) {
            remote.out.item(&json!({ "problem": problem }), || printable_lines(problem))?;
        }
        self.problems = problems;
        Ok(())
    }
}
