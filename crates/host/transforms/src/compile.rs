//! From the transforms of a policy to a chain that can run.

use crate::{
    Chain, Transform, command,
    guest::{self, Code, Guest, Program},
    limits::{CALL_TIME_MAX, RUNNING_MAX},
};
use althing_plugins::Engine;
use althing_protocol::{Error, Result};
use std::{path::Path, sync::Arc, time::Duration};
use tokio::sync::Semaphore;

/// Compiles transforms. One for a machine is enough.
pub struct Transforms {
    engine: Engine,
    call_time: Duration,
    /// A permit for each transform that may run.
    places: Arc<Semaphore>,
}

impl Transforms {
    /// A compiler that keeps its files in `cache_dir`, which nothing else uses.
    pub fn new(cache_dir: &Path) -> Result<Self> {
        let engine = Engine::new(cache_dir)?;
        let places = Arc::new(Semaphore::new(RUNNING_MAX));
        Ok(Self { engine, call_time: CALL_TIME_MAX, places })
    }

    /// Gives each call of a guest less time than [`CALL_TIME_MAX`].
    #[must_use]
    pub fn with_call_time(self, time: Duration) -> Self {
        Self { call_time: time.min(CALL_TIME_MAX), ..self }
    }

    /// How many transforms work on streams now.
    pub fn running(&self) -> usize {
        RUNNING_MAX - self.places.available_permits()
    }

    /// Builds a chain of `transforms`; `image` returns the bytes of each. Blocks while the images compile, and while
    /// each guest starts once with its arguments.
    ///
    /// # Errors
    /// With the transform's name: the errors of `image`; `invalid` when the image fits no ABI or refuses its
    /// arguments; `denied` when hash or signature belong to another image; `guest-failed` when the guest does
    /// not start.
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

/// Starts a guest, and returns whether it is seekable. The caller's stack may be too small for a guest.
fn try_out(program: Arc<Program>) -> Result<bool> {
    let start = move || match &program.code {
        Code::Image(image) => Ok(Guest::start(image, &program, Arc::default())?.is_seekable()),
        // A command may refuse an empty input, so only a real file can try it.
        Code::Command(_) => command::words(&program.transform).map(|_| false),
    };
    guest::spawn(start)?.join().map_err(|_| Error::internal("its thread panicked"))?
}
