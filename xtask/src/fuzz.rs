//! `cargo xtask fuzz`: runs libFuzzer on our parsers for untrusted input.
//!
//! Each target is a unit test of its crate: see `crates/tools/fuzz`. Only that crate is compiled again.

use crate::{
    Result,
    checkout::{cargo, target_dir},
    command::{output, run, step},
    tools::debian,
};
use std::{
    env,
    ffi::OsString,
    fs,
    num::NonZeroU32,
    path::{Path, PathBuf},
    process::Command,
};

const USAGE: &str = "cargo xtask fuzz [TARGET]... [--seconds N]";
const SECONDS_DEFAULT: u32 = 600;

#[derive(Clone, Copy, Debug, PartialEq)]
struct Target {
    name: &'static str,
    package: &'static str,
}

const TARGETS: [Target; 5] = [
    Target { name: "imap", package: "althing-mail" },
    Target { name: "readings", package: "althing-readings" },
    Target { name: "s3", package: "althing-s3" },
    Target { name: "peers", package: "althing-peers" },
    Target { name: "backup", package: "althing-backup" },
];

const TEST_ARGS: [&str; 2] = ["fuzz_target", "--nocapture"];

/// cargo-fuzz's coverage flags, minus the sanitizer, which needs nightly Rust.
const RUSTC_FLAGS: [&str; 7] = [
    "-Cpasses=sancov-module",
    "-Cllvm-args=-sanitizer-coverage-level=4",
    "-Cllvm-args=-sanitizer-coverage-inline-8bit-counters",
    "-Cllvm-args=-sanitizer-coverage-pc-table",
    "-Cllvm-args=-sanitizer-coverage-trace-compares",
    "-Copt-level=1",
    // Optimised builds would otherwise disable debug assertions and overflow checks.
    "-Cdebug-assertions=on",
];

#[derive(Debug, PartialEq)]
struct Flags {
    targets: Vec<Target>,
    seconds: u32,
}

/// Builds and runs each target in turn. A crash stops only its own target.
pub(crate) fn run_targets(args: &[OsString]) -> Result<()> {
    let flags = Flags::parse(args).map_err(|error| format!("{error}\nUsage: {USAGE}"))?;
    let link_args = provide_libfuzzer()?;
    let mut failures = Vec::new();
    for Target { name, package } in flags.targets {
        let dir = target_dir().join("fuzz").join(name);
        step(&format!("building {name}"), || build(package, &link_args, &dir))?;
        if let Err(error) = step(&format!("fuzzing {name}"), || fuzz(&dir, flags.seconds)) {
            failures.push(error);
        }
    }
    if failures.is_empty() { Ok(()) } else { Err(failures.join("\n")) }
}

/// Returns the linker's arguments for libFuzzer.
fn provide_libfuzzer() -> Result<Vec<String>> {
    find_libfuzzer().or_else(|_| {
        let otherwise = "fuzzing needs Linux, and clang with compiler-rt; install them";
        debian::provide(&["clang", "libclang-rt-dev"], otherwise)?;
        find_libfuzzer()
    })
}

fn find_libfuzzer() -> Result<Vec<String>> {
    Ok(vec![
        clang_library("fuzzer_no_main")?,
        // The interceptors expose `memcmp` operands to libFuzzer. They are unreferenced, so force the linker to keep
        // them.
        format!("-Wl,--whole-archive,{},--no-whole-archive", clang_library("fuzzer_interceptors")?),
        // Repeat the system libraries, because libFuzzer follows Rust's libraries in the link order.
        "-Wl,-lstdc++,-lm,-lgcc,-lc".into(),
    ])
}

/// Locates a clang runtime library. Depending on the distribution, the architecture is in the file or directory name.
fn clang_library(name: &str) -> Result<String> {
    for suffix in [format!("-{}", env::consts::ARCH), String::new()] {
        let question = format!("--print-file-name=libclang_rt.{name}{suffix}.a");
        let path = output(Command::new("clang").arg(question))?;
        if Path::new(path.trim()).exists() {
            return Ok(path.trim().to_owned());
        }
    }
    Err(format!("libclang_rt.{name}: clang does not find it; install clang's compiler-rt"))
}

/// Builds the unit tests of `package` as `dir/fuzzer`.
fn build(package: &str, link_args: &[String], dir: &Path) -> Result<()> {
    let mut rustc = cargo();
    rustc.args(["rustc", "--locked", "--package", package, "--lib", "--profile", "test"]);
    rustc.args(["--features", "althing-fuzz/libfuzzer"]);
    rustc.args(["--message-format", "json-render-diagnostics", "--"]).args(RUSTC_FLAGS);
    rustc.args(link_args.iter().map(|arg| format!("-Clink-arg={arg}")));
    let built = executable(&output(&mut rustc)?).ok_or("cargo has named no test binary")?;
    let copied = fs::create_dir_all(dir).and_then(|()| fs::copy(built, dir.join("fuzzer")));
    copied.map(drop).map_err(|error| format!("{}: {error}", dir.display()))
}

/// The last binary in cargo's JSON messages.
fn executable(messages: &str) -> Option<PathBuf> {
    let (_, rest) = messages.rsplit_once(r#""executable":""#)?;
    rest.split('"').next().map(PathBuf::from)
}

fn fuzz(dir: &Path, seconds: u32) -> Result<()> {
    let mut fuzzer = Command::new(dir.join("fuzzer"));
    fuzzer.current_dir(dir).args(TEST_ARGS);
    // Disable function printing, because libFuzzer cannot symbolise without a sanitizer.
    fuzzer.env("ALTHING_FUZZ_ARGS", format!("-max_total_time={seconds} -print_funcs=0 corpus"));
    run(&mut fuzzer).map_err(|error| {
        format!(
            "{error}; to repeat the input that libFuzzer has saved, run \
             `ALTHING_FUZZ_ARGS=FILE ./fuzzer {}` in {}",
            TEST_ARGS.join(" "),
            dir.display()
        )
    })
}

impl Flags {
    fn parse(args: &[OsString]) -> Result<Self> {
        let mut flags = Self { targets: Vec::new(), seconds: SECONDS_DEFAULT };
        let mut args = args.iter().map(|arg| arg.to_string_lossy());
        while let Some(arg) = args.next() {
            if arg == "--seconds" {
                // Reject 0, which libFuzzer treats as unlimited.
                let seconds = args.next().and_then(|value| value.parse::<NonZeroU32>().ok());
                flags.seconds = seconds.ok_or("--seconds: expected a number above 0")?.get();
            } else {
                flags.targets.push(Target::named(&arg)?);
            }
        }
        if flags.targets.is_empty() {
            flags.targets = TARGETS.into();
        }
        Ok(flags)
    }
}

impl Target {
    fn named(name: &str) -> Result<Self> {
        TARGETS.into_iter().find(|target| target.name == name).ok_or_else(|| {
            let names = TARGETS.map(|target| target.name).join(", ");
            format!("{name:?} is not a target; choose from {names}")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Flags> {
        Flags::parse(&line.split_whitespace().map(OsString::from).collect::<Vec<_>>())
    }

    #[test]
    fn defaults_to_all_targets_for_ten_minutes() {
        assert_eq!(parse(""), Ok(Flags { targets: TARGETS.into(), seconds: 600 }));
        assert_eq!(parse("--seconds 5 imap"), Ok(Flags { targets: vec![TARGETS[0]], seconds: 5 }));
        for line in ["smtp", "--seconds", "--seconds 0", "--seconds soon"] {
            assert!(parse(line).is_err(), "{line}");
        }
    }
}
