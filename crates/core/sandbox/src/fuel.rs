//! Fuel costs. One unit is the cheapest operator, about a nanosecond on the slowest supported board. Costs are part of
//! the semantics: changing one changes outcomes.

use wasmtime::{OperatorCost, VariableOperatorCost};

/// Fuel for instantiating a component of `bytes`: some for its start functions, and enough to copy all its data. It is
/// not charged to the call, because part of it depends on how the host initializes memories. Instantiation takes no
/// input, so it always does the same work: an image that starts once always starts.
pub(crate) fn instantiation(bytes: u64) -> u64 {
    10_000_000 + 2 * bytes
}

/// The price of starting a called program whose component has `bytes`, on top of [`PROGRAM`]. A component of 18 MB
/// takes milliseconds to start, one of 60 KB hardly any time.
pub(crate) fn nested_start(bytes: u64) -> u64 {
    bytes / 4
}

/// Cost of reading a call context field.
pub(crate) const CONTEXT: u64 = 500;
/// Cost of a state read, which may hit the disk.
pub(crate) const DB_READ: u64 = 5_000;
/// Cost of a state write, including the later hashing and flushing.
pub(crate) const DB_WRITE: u64 = 5_000;
/// Cost per scanned pair, in addition to its bytes.
pub(crate) const DB_SCAN_PAIR: u64 = 1_000;
/// Base cost of calling another program: looking up its grant and manifest, and creating a store and an instance.
/// Excludes the image-dependent cost.
pub(crate) const PROGRAM: u64 = 100_000;
/// Base cost of computing a hash.
pub(crate) const HASH: u64 = 1_000;
/// Cost per byte of BLAKE3, which runs at 250 MB/s per core on the slowest board.
pub(crate) const BLAKE3_PER_BYTE: u64 = 4;
/// Cost per byte of SHA-256, which the slowest board does not accelerate.
pub(crate) const SHA256_PER_BYTE: u64 = 16;
/// Verifying a signature: 62 us on a desktop's core, and six times that on the slowest board.
pub(crate) const VERIFY: u64 = 400_000;
/// Cost per byte of a verified message, which is hashed with SHA-512.
pub(crate) const VERIFY_PER_BYTE: u64 = 12;
/// Cost of emitting an event.
pub(crate) const EMIT: u64 = 2_000;
/// Cost of sending an actor message, including storage until delivery.
pub(crate) const SEND: u64 = 10_000;
/// Base cost of an actor instance and its store: 10 us on a desktop core. Each message needs two. Excludes the
/// image-dependent cost.
pub(crate) const INSTANCE: u64 = 50_000;
/// Cost per byte of canonicalising JSON: 5 to 25 ns on a desktop core, slowest with many small members.
pub(crate) const JSON_PER_BYTE: u64 = 50;
/// Cost of logging a line.
pub(crate) const LOG: u64 = 1_000;
/// Cost per byte copied between guest and host.
pub(crate) const COPY_PER_BYTE: u64 = 1;
/// Cost per byte written to the state, covering copying, hashing and flushing.
pub(crate) const WRITE_PER_BYTE: u64 = 4;

/// Base cost of using a table: reading its declaration.
pub(crate) const TABLE: u64 = DB_READ;
/// Cost of scheduling a call: its row, its place in the queue, and the sums.
pub(crate) const LATER: u64 = 4 * DB_READ + 6 * DB_WRITE;
/// Cost of dispatching or cancelling a job.
pub(crate) const LATER_JOB: u64 = LATER + 10 * DB_READ + 12 * DB_WRITE;
/// Cost of looking up a person's id and name.
pub(crate) const PERSON: u64 = 4 * DB_READ;

/// Cost of looking up a capsule's grant, record and hold.
pub(crate) const CAPSULE_FIND: u64 = 3 * DB_READ;
/// Cost of looking up a capsule and updating its hold and the totals.
pub(crate) const CAPSULE_HOLD: u64 = CAPSULE_FIND + 3 * DB_WRITE;
/// Cost per byte of a capsule record, which is hashed for the id and may be written to a hold.
pub(crate) const RECORD_PER_BYTE: u64 = BLAKE3_PER_BYTE + WRITE_PER_BYTE;
/// Base cost of a reader or writer operation.
pub(crate) const CAPSULE_STEP: u64 = 500;
/// Cost of locating a chunk on an SD card, including the chunk lists that lead to it.
pub(crate) const CHUNK_LOAD: u64 = 1_000_000;
/// Cost per chunk byte loaded. Estimated at 25 ns for an SD card, plus 17 ns to hash, decrypt and decompress on the
/// slowest board. A full fuel budget loads 21 MB in 0.9 s.
pub(crate) const CHUNK_LOAD_PER_BYTE: u64 = 24;
/// Cost per capsule byte written. Estimated at 70 ns for an SD card with flushes, plus 16 ns to hash and encrypt. A
/// full fuel budget stores 10 MB in 0.9 s.
pub(crate) const CHUNK_STORE_PER_BYTE: u64 = 48;
/// Cost of finishing a capsule: flushing the last chunk to an SD card, then sealing and holding its record.
pub(crate) const CAPSULE_FINISH: u64 = 10_000_000;

/// The price of each operator.
///
/// Most operators cost 1, or 0 if they generate no code. The full table is pinned in `tests/semantics-1.txt`, so a test
/// fails if the engine changes a default or adds an operator.
pub(crate) fn operator_cost() -> OperatorCost {
    let mut cost = OperatorCost::new();
    macro_rules! set {
        ($price:literal: $($operator:ident)*) => { $(cost.$operator = $price;)* };
    }
    // A call saves and restores registers, checks the stack, and adds its fuel.
    set!(4: Call);
    set!(8: CallIndirect);
    // Division takes tens of cycles on small cores, and so do roots.
    set!(8: I32DivS I32DivU I32RemS I32RemU I64DivS I64DivU I64RemS I64RemU);
    set!(8: F32Div F64Div F32Sqrt F64Sqrt);
    set!(16: F32x4Div F64x2Div F32x4Sqrt F64x2Sqrt);
    // A load may miss the cache.
    set!(2: I32Load I64Load F32Load F64Load I32Load8S I32Load8U I32Load16S I32Load16U);
    set!(2: I64Load8S I64Load8U I64Load16S I64Load16U I64Load32S I64Load32U V128Load);
    // These call out to the host.
    set!(100: MemoryCopy MemoryFill MemoryInit DataDrop);
    set!(100: TableCopy TableFill TableInit TableGrow ElemDrop);
    // Growing allocates pages from the kernel, and each must be wiped after the call.
    set!(255: MemoryGrow);
    cost.variable = VariableOperatorCost {
        memory_copy_per_byte: 1,
        memory_fill_per_byte: 1,
        memory_init_per_byte: 1,
        // The maximum value of this field. The memory limit bounds the total cost of growth.
        memory_grow_per_page: 255,
        table_copy_per_element: 4,
        table_fill_per_element: 4,
        table_init_per_element: 16,
        table_grow_per_element: 16,
        ..VariableOperatorCost::new()
    };
    cost
}
