//! Runs libFuzzer inside a test. Each failure aborts the process, and libFuzzer then saves the input.
#![allow(unsafe_code)]

use crate::{Target, allocator};
use std::{
    env,
    ffi::{CString, c_char, c_int},
    fs, io, panic, process, ptr, slice,
    sync::{
        OnceLock,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    thread,
    time::Duration,
};

/// Environment variable with libFuzzer's flags, and the corpus folders or the input files to replay.
const ARGS: &str = "ALTHING_FUZZ_ARGS";
const INPUT_TIME_MAX: Duration = Duration::from_secs(20);
const SIGNAL_STACK_BYTES: usize = 1 << 20;

type Check = fn(&[u8]) -> bool;

/// The target's check. It is global because libFuzzer passes no context to its callback.
static CHECK: OnceLock<Check> = OnceLock::new();
static INPUTS_DONE: AtomicU64 = AtomicU64::new(0);

unsafe extern "C" {
    fn LLVMFuzzerRunDriver(
        argc: *mut c_int,
        argv: *mut *mut *mut c_char,
        callback: unsafe extern "C" fn(*const u8, usize) -> c_int,
    ) -> c_int;
}

/// Writes the seeds into `./corpus`, and fuzzes until the process ends.
pub(crate) fn run(target: &Target) -> io::Result<()> {
    fs::create_dir_all("corpus")?;
    for (number, seed) in target.seeds.iter().enumerate() {
        fs::write(format!("corpus/seed-{number}"), seed)?;
    }
    let args = env::var(ARGS).unwrap_or_else(|_| "corpus".into());
    // With the default `-len_control`, inputs would barely outgrow the seeds in ten minutes.
    let line = format!("fuzzer -len_control=20 -max_len={} {args}", target.input_bytes_max);
    let mut words = Vec::new();
    for word in line.split_whitespace() {
        words.push(CString::new(word)?.into_raw());
    }
    let mut argc = words.len() as c_int;
    words.push(ptr::null_mut());

    CHECK.get_or_init(|| target.check);
    thread::spawn(abort_on_hang);
    enlarge_signal_stack()?;
    allocator::limit(target.allocation_bytes_max);
    // SAFETY: `words` has `argc` C strings, which are never freed.
    let status = unsafe { LLVMFuzzerRunDriver(&mut argc, &mut words.as_mut_ptr(), check_input) };
    process::exit(status)
}

unsafe extern "C" fn check_input(data: *const u8, size: usize) -> c_int {
    // SAFETY: libFuzzer allocates a copy of the input for this call, even of an empty one.
    let input = unsafe { slice::from_raw_parts(data, size) };
    // Use `catch_unwind`, because a panic hook would also fire for panics that the parser catches itself.
    if panic::catch_unwind(|| CHECK.wait()(input)).is_err() {
        process::abort();
    }
    INPUTS_DONE.fetch_add(1, Relaxed);
    0
}

/// Enlarges the signal stack. libFuzzer runs on it to save the input after a stack overflow, and Rust's default is too
/// small.
fn enlarge_signal_stack() -> io::Result<()> {
    let memory = vec![0_u8; SIGNAL_STACK_BYTES].leak();
    let stack =
        libc::stack_t { ss_sp: memory.as_mut_ptr().cast(), ss_flags: 0, ss_size: memory.len() };
    // SAFETY: the memory is never freed, and has no other use.
    match unsafe { libc::sigaltstack(&stack, ptr::null_mut()) } {
        0 => Ok(()),
        _ => Err(io::Error::last_os_error()),
    }
}

/// Aborts if an input hangs. libFuzzer's `-timeout` works only on the main thread, which tests do not run on.
fn abort_on_hang() {
    loop {
        let before = INPUTS_DONE.load(Relaxed);
        thread::sleep(INPUT_TIME_MAX);
        if INPUTS_DONE.load(Relaxed) == before {
            eprintln!("one input has taken more than {INPUT_TIME_MAX:?}");
            process::abort();
        }
    }
}
