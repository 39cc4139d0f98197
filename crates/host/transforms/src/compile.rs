//! Compiles a policy's transforms into a runnable chain.

use crate::{
    Chain, Transform, command,
    guest::{self, Code, Guest, Program},
    limits::{CALL_TIME_MAX, RUNNING_MAX},
};
use althing_plugins::Engine;
use althing_protocol::{Error, Result};
use std::{path::Path, sync::Arc, time::Duration};
use tokio::sync::Semaphore;

/// Compiles transforms. One instance per machine is enough.
pub struct Transforms {
    engine: Engine,
    call_time: Duration,
    /// Limits the number of concurrently running transforms.
    places: Arc<Semaphore>,
}

impl Transforms {
    /// Creates a compiler that caches its output in `cache_dir`, which must not be shared.
    pub fn new(cache_dir: &Path) -> Result<Self> {
        let engine = Engine::new(cache_dir)?;
        let places = Arc::new(Semaphore::new(RUNNING_MAX));
        Ok(Self { engine, call_time: CALL_TIME_MAX, places })
    }

    /// Sets the per-call timeout, capped at [`CALL_TIME_MAX`].
    #[must_use]
    pub fn with_call_time(self, time: Duration) -> Self {
        Self { call_time: time.min(CALL_TIME_MAX), ..self }
    }

    /// Returns the number of running transforms.
    pub fn running(&self) -> usize {
        RUNNING_MAX - self.places.available_permits()
    }

    /// Builds a chain of `transforms`; `image` returns the bytes of each. Blocks while the images compile, and while
    /// each guest starts once with its arguments.
    ///
    /// # Errors
    /// Any error from `image`; `invalid` if the image matches no ABI or rejects its arguments; `denied` on a hash or
    /// signature mismatch; `guest-failed` if the guest fails to start. Errors name the transform.
    pub fn chain(
        &self,
        transforms: Vec<Transform>,
        image: impl Fn(&Transform) -> Result<Vec<u8>>,
    ) -> Result<Chain> {
        let mut programs = Vec::new();
        let mut is_seekable = true;
        for transform in transforms {
            transform.check()?;
            let named = |error| transform.named(error);
            let program =
                self.compile(&transform, &image(&transform).map_err(named)?).map_err(named)?;
            is_seekable &= try_out(Arc::clone(&program)).map_err(named)?;
            programs.push(program);
        }
        Ok(Chain { programs, is_seekable, places: Arc::clone(&self.places) })
    }

    fn compile(&self, transform: &Transform, image: &[u8]) -> Result<Arc<Program>> {
        transform.verify(image)?;
        Ok(Arc::new(Program {
            transform: transform.clone(),
            code: Code::compile(&self.engine, image)?,
            clock: self.engine.clock(),
            call_time: self.call_time,
        }))
    }
}

/// Test-starts a guest and returns whether it is seekable. Uses a new thread, since the caller's stack may be too
/// small.
fn try_out(program: Arc<Program>) -> Result<bool> {
    let start = move || match &program.code {
        Code::Image(image) => Ok(Guest::start(image, &program, Arc::default())?.is_seekable()),
        // Commands are not test-run, since they may reject empty input.
        Code::Command(_) => command::words(&program.transform).map(|_| false),
    };
    guest::spawn(start)?.join().map_err(|_| Error::internal("its thread panicked"))?
}
