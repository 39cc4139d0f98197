//! Incremental compilation: a cache of compiled functions, and a progress count.
//!
//! The compiler looks up each function by a hash of all inputs of its code. The number of look-ups measures progress. A
//! cached function is not compiled again, which helps because two programs in Python share nearly all their code. The
//! functions are stored in one file beside the compiled images:
//!
//! ```text
//!   records: 32 bytes of key, length of the code (4 bytes, little endian), the code
//!   BLAKE3 of the file's name and of the records   32 bytes
//!   magic and version                              16 bytes
//! ```

use crate::cache::Cache;
use std::{
    borrow::Cow,
    collections::HashMap,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU32, Ordering},
    },
};
use wasmparser::{Parser, Payload};
use wasmtime::CacheStore;

pub(crate) const MAGIC: &[u8; 16] = b"althing funcs 1\n";
const KEY_BYTES: usize = 32;
/// Size limit of the on-disk function cache. Fits two large runtimes such as Python's.
pub(crate) const KEPT_BYTES_MAX: usize = 96 << 20;
/// Images with fewer functions skip the cache, because reading it takes about as long as compiling them.
const KEPT_FUNCTIONS_MIN: u32 = 1_000;
/// Less code than this compiles in a few MiB of memory.
const LARGE_CODE_BYTES_MIN: u64 = 512 << 10;

/// The progress of an image's compilation.
#[derive(Debug, Default)]
pub struct Progress {
    done: AtomicU32,
    total: AtomicU32,
}

impl Progress {
    /// The number of compiled functions, and the total. Both are 0 before compilation begins.
    pub fn functions(&self) -> (u32, u32) {
        let total = self.total.load(Ordering::Relaxed);
        // The compiler adds trampolines between guest and host, so `done` can exceed `total`.
        (self.done.load(Ordering::Relaxed).min(total), total)
    }

    pub(crate) fn begin(&self, total: u32) {
        self.total.store(total, Ordering::Relaxed);
    }

    pub(crate) fn reach(&self, done: u32) {
        self.done.store(done, Ordering::Relaxed);
    }
}

/// The compiler's function cache. Only one compilation runs at a time, because it uses all processors.
#[derive(Debug, Default)]
pub(crate) struct Functions {
    one: Mutex<()>,
    run: Mutex<Run>,
}

/// The state of the current compilation.
#[derive(Debug, Default)]
struct Run {
    progress: Arc<Progress>,
    /// Whether the compiled functions will be written to the cache.
    is_kept: bool,
    known: HashMap<[u8; KEY_BYTES], Code>,
}

#[derive(Debug)]
struct Code {
    bytes: Vec<u8>,
    is_used: bool,
}

impl Functions {
    /// Runs `compile`, which compiles `component`, and keeps its functions in `cache`.
    pub(crate) fn during<T>(
        &self,
        component: &[u8],
        cache: Option<&Cache>,
        progress: &Arc<Progress>,
        compile: impl FnOnce() -> T,
    ) -> T {
        let _one = self.one.lock().unwrap_or_else(PoisonError::into_inner);
        let total = Size::of(component).functions;
        let cache = cache.filter(|_| total >= KEPT_FUNCTIONS_MIN);
        let changed = cache.and_then(Cache::functions_changed);
        let known = cache.and_then(Cache::functions).map(|records| parse(&records));
        progress.begin(total);
        let progress = Arc::clone(progress);
        let known = known.unwrap_or_default();
        *self.run() = Run { progress, is_kept: cache.is_some(), known };
        let compiled = compile();
        let mut run = std::mem::take(&mut *self.run());
        if let Some(cache) = cache {
            // Another process that shares the cache has stored its functions meanwhile.
            if cache.functions_changed() != changed {
                for (key, code) in parse(&cache.functions().unwrap_or_default()) {
                    run.known.entry(key).or_insert(code);
                }
            }
            cache.keep_functions(&run.records());
        }
        compiled
    }

    fn run(&self) -> MutexGuard<'_, Run> {
        self.run.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl CacheStore for Functions {
    fn get(&self, key: &[u8]) -> Option<Cow<'_, [u8]>> {
        let mut run = self.run();
        run.progress.done.fetch_add(1, Ordering::Relaxed);
        let code = run.known.get_mut(key)?;
        code.is_used = true;
        Some(Cow::Owned(code.bytes.clone()))
    }

    fn insert(&self, key: &[u8], bytes: Vec<u8>) -> bool {
        let mut run = self.run();
        let Ok(key) = key.try_into() else { return false };
        if run.is_kept {
            run.known.insert(key, Code { bytes, is_used: true });
        }
        run.is_kept
    }
}

impl Run {
    /// Serialises the cache up to its size limit, prioritising functions used by this compilation.
    fn records(&self) -> Vec<u8> {
        let mut records = Vec::new();
        let used = self.known.iter().filter(|(_, code)| code.is_used);
        let others = self.known.iter().filter(|(_, code)| !code.is_used);
        for (key, code) in used.chain(others) {
            if records.len() + KEY_BYTES + 4 + code.bytes.len() > KEPT_BYTES_MAX {
                break;
            }
            records.extend_from_slice(key);
            records.extend_from_slice(&(code.bytes.len() as u32).to_le_bytes());
            records.extend_from_slice(&code.bytes);
        }
        records
    }
}

/// Parses `records`, whose checksum is already verified.
fn parse(mut records: &[u8]) -> HashMap<[u8; KEY_BYTES], Code> {
    let mut known = HashMap::new();
    while let Some((key, rest)) = records.split_first_chunk()
        && let Some((len, rest)) = rest.split_first_chunk()
        && let Some((code, rest)) = rest.split_at_checked(u32::from_le_bytes(*len) as usize)
    {
        known.insert(*key, Code { bytes: code.to_vec(), is_used: false });
        records = rest;
    }
    known
}

/// Total code size across a guest's modules.
#[derive(Default)]
pub(crate) struct Size {
    pub(crate) functions: u32,
    pub(crate) code_bytes: u64,
}

impl Size {
    pub(crate) fn of(guest: &[u8]) -> Self {
        let mut all = Self::default();
        for payload in Parser::new(0).parse_all(guest).map_while(Result::ok) {
            if let Payload::CodeSectionEntry(body) = payload {
                all.functions = all.functions.saturating_add(1);
                all.code_bytes += body.range().len() as u64;
            }
        }
        all
    }

    pub(crate) fn is_large(&self) -> bool {
        self.functions >= KEPT_FUNCTIONS_MIN || self.code_bytes >= LARGE_CODE_BYTES_MIN
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn module(functions: u32) -> Vec<u8> {
        wat::parse_str(format!("(module {})", "(func)".repeat(functions as usize))).unwrap()
    }

    #[test]
    fn a_compilation_reuses_the_functions_of_the_previous_one() {
        let dir = tempfile::tempdir().unwrap();
        let cache = Cache::open(dir.path(), &wasmtime::Engine::default()).unwrap();
        let key = [7; KEY_BYTES];
        for (functions, is_kept) in [(KEPT_FUNCTIONS_MIN - 1, false), (KEPT_FUNCTIONS_MIN, true)] {
            let progress = Arc::default();
            let during = |compile: &dyn Fn(&Functions) -> bool| {
                let functions_of = Functions::default();
                let compile = || compile(&functions_of);
                functions_of.during(&module(functions), Some(&cache), &progress, compile)
            };
            assert!(!during(&|found| found.get(&key).is_some()));
            assert_eq!(during(&|found| found.insert(&key, vec![1, 2, 3])), is_kept);
            let finds = |found: &Functions| found.get(&key).is_some_and(|code| *code == [1, 2, 3]);
            assert_eq!(during(&finds), is_kept);
            assert_eq!(progress.functions(), (2, functions));
        }
    }

    #[test]
    fn concurrent_compilations_both_cache_their_functions() {
        let dir = tempfile::tempdir().unwrap();
        let cache = Cache::open(dir.path(), &wasmtime::Engine::default()).unwrap();
        let guest = module(KEPT_FUNCTIONS_MIN);
        let progress = Arc::default();
        let outer = Functions::default();
        let inner = Functions::default();
        outer.during(&guest, Some(&cache), &progress, || {
            outer.insert(&[1; KEY_BYTES], vec![1]);
            inner
                .during(&guest, Some(&cache), &progress, || inner.insert(&[2; KEY_BYTES], vec![2]));
        });
        assert_eq!(parse(&cache.functions().unwrap()).len(), 2);
    }

    fn run(codes: &[(u8, usize, bool)]) -> Run {
        let code = |(key, len, is_used): &(u8, usize, bool)| {
            ([*key; KEY_BYTES], Code { bytes: vec![*key; *len], is_used: *is_used })
        };
        Run { known: codes.iter().map(code).collect(), ..Run::default() }
    }

    #[test]
    fn records_round_trip() {
        let found = parse(&run(&[(1, 0, true), (2, 300, false), (3, 7, true)]).records());
        let mut found: Vec<_> = found.iter().map(|(key, code)| (key[0], &code.bytes[..])).collect();
        found.sort_unstable();
        assert_eq!(found, [(1, &[][..]), (2, &[2; 300]), (3, &[3; 7])]);
    }

    #[test]
    fn unused_functions_are_evicted_first() {
        let third = KEPT_BYTES_MAX / 3;
        let records = run(&[(1, third, false), (2, third, true), (3, third, true)]).records();
        assert!(records.len() <= KEPT_BYTES_MAX);
        let known = parse(&records);
        assert!(known.contains_key(&[2; KEY_BYTES]) && known.contains_key(&[3; KEY_BYTES]));
        assert!(!known.contains_key(&[1; KEY_BYTES]));
    }
}
