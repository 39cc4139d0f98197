//! Prices. One unit of fuel is about a nanosecond of the slowest board we support, for the cheapest operator. Prices
//! belong to the semantics: changing one changes outcomes.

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

/// Reading a field of the call's context.
pub(crate) const CONTEXT: u64 = 500;
/// One read of the state: it may go to the disk.
pub(crate) const DB_READ: u64 = 5_000;
/// One write to the state, including the later hashing and flushing.
pub(crate) const DB_WRITE: u64 = 5_000;
/// Each pair of a page, on top of its bytes.
pub(crate) const DB_SCAN_PAIR: u64 = 1_000;
/// One call to another program, excluding the cost of its image: looking up its grant and manifest, and creating a
/// store and an instance.
pub(crate) const PROGRAM: u64 = 100_000;
/// A hash, whatever its length.
pub(crate) const HASH: u64 = 1_000;
/// A byte hashed with BLAKE3: 250 MB/s on a core of the slowest board.
pub(crate) const BLAKE3_PER_BYTE: u64 = 4;
/// A byte hashed with SHA-256, for which the slowest board has no instructions.
pub(crate) const SHA256_PER_BYTE: u64 = 16;
/// Verifying a signature: 62 us on a desktop's core, and six times that on the slowest board.
pub(crate) const VERIFY: u64 = 400_000;
/// A byte of the signed message, which is hashed with SHA-512.
pub(crate) const VERIFY_PER_BYTE: u64 = 12;
/// One event.
pub(crate) const EMIT: u64 = 2_000;
/// A message that an actor sends, including its storage until delivery.
pub(crate) const SEND: u64 = 10_000;
/// One actor instance, excluding the cost of its image. Each has its own store, and a message needs two. Takes 10 us on
/// a desktop core.
pub(crate) const INSTANCE: u64 = 50_000;
/// A byte of JSON that is read, and written again in its canonical form: 5 to 25 ns on a desktop's core. Many small
/// members are the slowest case.
pub(crate) const JSON_PER_BYTE: u64 = 50;
/// One line of the log.
pub(crate) const LOG: u64 = 1_000;
/// A byte that is copied in or out.
pub(crate) const COPY_PER_BYTE: u64 = 1;
/// A byte that is written to the state: copied, hashed and flushed.
pub(crate) const WRITE_PER_BYTE: u64 = 4;

/// Finding a capsule: the grant, the record and the hold are looked up.
pub(crate) const CAPSULE_FIND: u64 = 3 * DB_READ;
/// Finding a capsule, and changing its hold and the sums.
pub(crate) const CAPSULE_HOLD: u64 = CAPSULE_FIND + 3 * DB_WRITE;
/// A byte of a capsule's record: hashed for the id, and perhaps written to a hold.
pub(crate) const RECORD_PER_BYTE: u64 = BLAKE3_PER_BYTE + WRITE_PER_BYTE;
/// One reader or writer operation, excluding its bytes.
pub(crate) const CAPSULE_STEP: u64 = 500;
/// Finding a chunk on an SD card, with the lists that lead to the chunk.
pub(crate) const CHUNK_LOAD: u64 = 1_000_000;
/// A byte of a chunk that is loaded. We reckon 25 ns for an SD card, and 17 ns for hash, cipher and
/// decompression on the slowest board. So all the fuel of a call loads 21 MB, in 0.9 s.
pub(crate) const CHUNK_LOAD_PER_BYTE: u64 = 24;
/// A byte that is written to a capsule. We reckon 70 ns for an SD card with its flushes, and 16 ns for hashes
/// and cipher. So all the fuel of a call stores 10 MB, in 0.9 s.
pub(crate) const CHUNK_STORE_PER_BYTE: u64 = 48;
/// Finishing a capsule: its last chunk is flushed to an SD card, and its record is sealed and held.
pub(crate) const CAPSULE_FINISH: u64 = 10_000_000;

/// The price of each operator.
///
/// Most cost 1, and those that generate no code nothing. The exceptions are below. The whole table is
/// on record in `tests/semantics-1.txt`: a test fails when the engine changes a price of its own or
/// learns an operator.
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
    // Asks the kernel for pages, and every one of them is wiped after the call.
    set!(255: MemoryGrow);
    cost.variable = VariableOperatorCost {
        memory_copy_per_byte: 1,
        memory_fill_per_byte: 1,
        memory_init_per_byte: 1,
        // The highest price that this field holds. The memory limit bounds the total cost of growth.
        memory_grow_per_page: 255,
        table_copy_per_element: 4,
        table_fill_per_element: 4,
        table_init_per_element: 16,
        table_grow_per_element: 16,
        ..VariableOperatorCost::new()
    };
    cost
}
