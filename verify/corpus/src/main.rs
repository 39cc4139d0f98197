//! Runs corpus logs and prints each entry's result. The output is the same on every machine.

use althing_corpus::{Corpus, Log, NUMBERS, Runner, first_difference, generate};
use althing_sandbox::{Backend, EngineOptions};
use anyhow::{Context, Result, bail};
use clap::{Parser, Subcommand, ValueEnum};
use std::{
    fs,
    io::{self, Write},
    ops::RangeInclusive,
    path::PathBuf,
    process::ExitCode,
    time::Instant,
};

/// The generated log's name, seed, and minimum instruction count.
const GENERATED: &str = "generated";
const GENERATED_SEED: u64 = 1;
const GENERATED_INSTRUCTIONS: usize = 4_000;

/// Runs corpus logs and prints each entry's result, identically on every machine
#[derive(Parser)]
#[command(version)]
struct Args {
    /// A checkout, or a copy of its corpus, wit and target/guests
    #[arg(long, default_value = ".")]
    root: PathBuf,
    /// Only this semantics number [default: every number]
    #[arg(long)]
    number: Option<u32>,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// List the scenarios and their purposes
    List,
    /// Run scenarios [default: all, and the generated log]
    Run(Run),
}

#[derive(clap::Args)]
struct Run {
    /// Scenario names or name prefixes
    names: Vec<String>,
    /// The guest backend
    #[arg(long, default_value = "native")]
    backend: Engine,
    /// Use a node's pooling allocator; needs address space
    #[arg(long)]
    pool: bool,
    /// Skip scenarios that use this guest from target/guests
    #[arg(long, value_name = "GUEST")]
    without: Vec<String>,
    /// Compare with another machine's output instead of printing
    #[arg(long, value_name = "FILE")]
    against: Option<PathBuf>,
}

#[derive(Clone, Copy, ValueEnum)]
enum Engine {
    /// Native code
    Native,
    /// The portable interpreter
    Portable,
}

fn main() -> ExitCode {
    match command(&Args::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn command(args: &Args) -> Result<()> {
    let corpus = Corpus::at(&args.root);
    let numbers = match args.number {
        None => NUMBERS,
        Some(number) if NUMBERS.contains(&number) => number..=number,
        Some(number) => bail!("--number {number}: this binary runs the numbers {NUMBERS:?}"),
    };
    match &args.command {
        Command::List => {
            for (name, scenario) in corpus.scenarios(*numbers.end())? {
                writeln!(io::stdout(), "{name}: {}", scenario.about)?;
            }
            Ok(())
        }
        Command::Run(run) => run.all(&corpus, numbers),
    }
}

impl Run {
    fn all(&self, corpus: &Corpus, numbers: RangeInclusive<u32>) -> Result<()> {
        let others = match &self.against {
            Some(path) => Some(
                fs::read_to_string(path).with_context(|| format!("reading {}", path.display()))?,
            ),
            None => None,
        };
        let runner = self.runner()?;
        let mut lines = 0;
        for number in numbers {
            for (name, log) in self.logs(corpus, number)? {
                lines += Self::one(&runner, &format!("{number}/{name}"), &log, others.as_deref())?;
            }
        }
        let Some(others) = others else { return Ok(()) };
        let all = others.lines().count();
        if self.names.is_empty() && lines != all {
            bail!("the other machine has {all} lines, and this one {lines}: it ran something else");
        }
        Ok(writeln!(io::stdout(), "{lines} lines in all")?)
    }

    fn runner(&self) -> Result<Runner> {
        let backend = match self.backend {
            Engine::Native => Backend::Native,
            Engine::Portable => Backend::Portable,
        };
        Runner::new(&EngineOptions { backend, pooling: self.pool, ..EngineOptions::default() })
    }

    /// Returns the selected logs for semantics `number`, with their names.
    fn logs(&self, corpus: &Corpus, number: u32) -> Result<Vec<(String, Log)>> {
        let mut logs = Vec::new();
        for (name, scenario) in corpus.scenarios(number)? {
            let left_out =
                scenario.built_guests().any(|guest| self.without.iter().any(|w| w == guest));
            if self.wants(&name) && !left_out {
                let log = scenario.log(corpus, number, &name)?;
                logs.push((name, log));
            }
        }
        if self.wants(GENERATED) {
            let log = generate(corpus, number, GENERATED_SEED, GENERATED_INSTRUCTIONS)?;
            logs.push((GENERATED.to_owned(), log));
        }
        Ok(logs)
    }

    fn wants(&self, name: &str) -> bool {
        let mut names = self.names.iter();
        names.len() == 0 || names.any(|wanted| name.starts_with(wanted.as_str()))
    }

    /// Runs `log` and prints its lines, or compares them with those of the same name in `others`. Returns the line
    /// count.
    fn one(runner: &Runner, name: &str, log: &Log, others: Option<&str>) -> Result<usize> {
        let begun = Instant::now();
        let ran = runner.run(log).with_context(|| format!("running {name}"))?;
        let prefix = format!("{name}: ");
        let Some(others) = others else {
            // Write it all at once, so that partial output is recognizable by its missing end.
            let lines: String = ran.lines.iter().map(|line| format!("{prefix}{line}\n")).collect();
            io::stdout().write_all(lines.as_bytes())?;
            return Ok(ran.lines.len());
        };
        let ours = ran.texts();
        let theirs = others.lines().filter_map(|line| line.strip_prefix(&prefix));
        if let Some(difference) = first_difference(theirs, &ours) {
            bail!("{name}: the other machine, and this one, differ in {difference}");
        }
        let took = begun.elapsed().as_secs_f64();
        writeln!(io::stdout(), "{name}: {} lines are equal, {took:.1} s", ours.len())?;
        Ok(ours.len())
    }
}
