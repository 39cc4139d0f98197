//! Locates the `althing-models` executable and checks that its version is compatible.

use althing_models_wire::{Confinement, GREETING, OCR_NICENESS, PROGRAM};
use althing_protocol::{Cause, Error, Result};
use std::{
    env::{self, consts::ARCH},
    io,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    process::Stdio,
    time::Duration,
};
use tokio::{
    io::AsyncReadExt as _,
    process::{Child, Command},
    sync::Mutex,
    time::timeout,
};

/// Startup timeout. A small board takes seconds to load the executable from its SD card.
const GREETING_WAIT: Duration = Duration::from_secs(30);
const RETRY_AFTER_MS: u64 = 10_000;

/// The local worker executable. Looked up on each use, since it may be installed, replaced or removed at runtime.
#[derive(Debug, Default)]
pub struct Program {
    /// The setting `ai.program`.
    named: Option<PathBuf>,
    /// The setting `ai.ocr_niceness`.
    ocr_niceness: u8,
    /// The inode and change time of the file that last passed the check.
    checked: Mutex<Option<(u64, i64, i64)>>,
}

impl Program {
    /// Uses the executable at `path`, or the one next to `althing` if `path` is empty.
    pub fn new(path: &str, ocr_niceness: u8) -> Self {
        Self { named: (!path.is_empty()).then(|| path.into()), ocr_niceness, ..Self::default() }
    }

    /// Returns the executable's path, after checking that it runs and is compatible.
    ///
    /// # Errors
    /// Returns a description of the problem, such as "is missing".
    pub async fn find(&self) -> Result<PathBuf, String> {
        let path = self.path();
        let file = tokio::fs::metadata(&path).await.map_err(fault)?;
        let identity = Some((file.ino(), file.ctime(), file.ctime_nsec()));
        let mut checked = self.checked.lock().await;
        if *checked != identity {
            self.start("--version").await?;
            *checked = identity;
        }
        Ok(path)
    }

    /// Has a worker confine itself, and returns what the kernel has granted.
    ///
    /// # Errors
    /// Returns a description of the problem, such as "is missing".
    pub async fn confinement(&self) -> Result<Confinement, String> {
        let ended = timeout(GREETING_WAIT, self.start("confinement").await?.wait_with_output());
        let output = ended.await.map_err(|late| fault(late.into()))?.map_err(fault)?;
        serde_json::from_slice(&output.stdout).map_err(|error| fault(error.into()))
    }

    pub(crate) async fn exists(&self) -> bool {
        tokio::fs::metadata(self.path()).await.is_ok()
    }

    /// Starts the program and reads its greeting. Dropping the child kills the process.
    pub(super) async fn start(&self, argument: &str) -> Result<Child, String> {
        let mut child = spawn(&self.path(), argument, self.ocr_niceness).map_err(fault)?;
        let mut greeting = [0; GREETING.len()];
        if let Some(output) = &mut child.stdout {
            // A read error is caught by the comparison below.
            let _ = timeout(GREETING_WAIT, output.read_exact(&mut greeting)).await;
        }
        if greeting != GREETING.as_bytes() {
            return Err("is not compatible with this version of althing".into());
        }
        Ok(child)
    }

    fn path(&self) -> PathBuf {
        self.named.clone().unwrap_or_else(|| {
            let plain = env::current_exe().unwrap_or_default().with_file_name(PROGRAM);
            // `cargo xtask dist` appends the CPU architecture to file names.
            let distributed = plain.with_file_name(format!("{PROGRAM}-{ARCH}"));
            if distributed.exists() && !plain.exists() { distributed } else { plain }
        })
    }

    /// Builds the error for an unusable executable. It suggests installing `model`, which also builds the executable.
    /// The `receipts` extension keeps work queued on this error, and its released versions match on the message prefix.
    pub(crate) fn refusal(&self, fault: &str, model: &str) -> Error {
        let path = self.path();
        let remedy = match self.named {
            Some(_) => "correct ai.program in the node's host.toml, or replace that file".into(),
            None => format!(
                "run `althing models install {model}` on that machine, or put the program of the same release there"
            ),
        };
        Error::conflict(format!("the program {PROGRAM} {fault}, at {}; {remedy}", path.display()))
            .because(Cause::ModelsProgramMissing)
            .retry_after_ms(RETRY_AFTER_MS)
    }
}

fn fault(error: io::Error) -> String {
    match error.kind() {
        io::ErrorKind::NotFound => "is missing".into(),
        _ => format!("failed to start ({error})"),
    }
}

fn spawn(path: &Path, argument: &str, ocr_niceness: u8) -> io::Result<Child> {
    Command::new(path)
        .arg(argument)
        // The node's environment may hold secrets.
        .env_clear()
        .env(OCR_NICENESS, ocr_niceness.to_string())
        // Leave the other cores for the log.
        .envs([("RTEN_NUM_THREADS", "1"), ("RAYON_NUM_THREADS", "1")])
        // By default mimalloc reserves 1 GiB at a time, which counts towards the memory limit.
        .env("MIMALLOC_ARENA_RESERVE", "256MiB")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        // A panic message could leak file content.
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .spawn()
}
