//! Tests the `capsules` interface's host calls and their fuel costs.

use crate::common::{Memory, apply, component_of, engine, load, on_stack, query, world};
use althing_protocol::{Error, Kind, limits::FUEL_MAX};
use althing_sandbox::{
    Call, CallContext, CapsuleInfo, Effort, Finished, Halt, Holds, Host, HostError, Image, Level,
    Observed, Streams, inspect_under, limits::CAPSULE_BLOCK_BYTES_MAX,
};
use std::sync::{Arc, LazyLock};

/// The largest chunk of a capsule, in bytes.
const CHUNK_BYTES: u64 = 3 << 20;

const IMPORTS: &[(&str, &str)] = &[
    ("stat", "i32 i32"),
    ("hold", "i32 i32"),
    ("release", "i32 i32"),
    ("open", "i32 i32"),
    ("read", "i32 i32"),
    ("seek", "i32 i64"),
    ("close", "i32"),
    ("create", ""),
    ("write", "i32 i32 i32"),
    ("finish", "i32"),
];

/// The corpus contract that uses capsules. Its header comment explains its args.
fn guest() -> Vec<u8> {
    let import = |interface: &str, (name, params): &(&str, &str)| {
        format!(
            r#"(import "althing:contract/{interface}@0.1.0" "{name}" (func ${name} (param {params} i32)))"#
        )
    };
    let mut parts: Vec<_> = IMPORTS.iter().map(|one| import("capsules", one)).collect();
    parts.extend([("get", "i32 i32"), ("put", "i32 i32 i32 i32")].map(|one| import("db", &one)));
    parts.push(include_str!("../../../../../verify/corpus/guests/prelude.wat").into());
    parts.push(include_str!("../../../../../verify/corpus/guests/prelude-contract.wat").into());
    parts.push(include_str!("../../../../../verify/corpus/guests/capsules.wat").into());
    component_of("capsule-contract", &format!("(module {})", parts.join("\n")))
}

static IMAGE: LazyLock<Image> = LazyLock::new(|| load(engine(), &guest()));

/// A mock host that records each call and reports a fixed `Effort`.
#[derive(Default)]
struct Noting {
    memory: Memory,
    asked: Vec<String>,
    observed: Vec<Observed>,
    effort: Effort,
    failure: Option<HostError>,
}

impl Noting {
    fn note(&mut self, asked: String, effort: &mut Effort) -> Result<CapsuleInfo, HostError> {
        self.asked.push(asked);
        *effort = self.effort;
        let info = CapsuleInfo { id: "abcdef0123".into(), size: 1 << 40, holds: 2 };
        self.failure.clone().map_or(Ok(info), Err)
    }

    fn step(&mut self, asked: String) -> Result<(), HostError> {
        self.note(asked, &mut Effort::default()).map(drop)
    }
}

impl Holds for Noting {
    fn stat(&mut self, name: &str, effort: &mut Effort) -> Result<CapsuleInfo, HostError> {
        self.note(format!("stat {name}"), effort)
    }

    fn hold(&mut self, name: &str, effort: &mut Effort) -> Result<CapsuleInfo, HostError> {
        self.note(format!("hold {name}"), effort)
    }

    fn release(&mut self, id: &str, effort: &mut Effort) -> Result<(), HostError> {
        self.note(format!("release {id}"), effort).map(drop)
    }
}

impl Streams for Noting {
    fn open(&mut self, name: &str, effort: &mut Effort) -> Result<u32, HostError> {
        self.note(format!("open {name}"), effort).map(|_| 7)
    }

    fn read(
        &mut self,
        reader: u32,
        length: usize,
        effort: &mut Effort,
    ) -> Result<Vec<u8>, HostError> {
        self.note(format!("read {reader} {length}"), effort).map(|_| vec![b'x'; length])
    }

    fn seek(&mut self, reader: u32, offset: u64) -> Result<(), HostError> {
        self.step(format!("seek {reader} {offset}"))
    }

    fn close(&mut self, handle: u32) -> Result<(), HostError> {
        self.step(format!("close {handle}"))
    }

    fn create(&mut self) -> Result<u32, HostError> {
        self.step("create".into()).map(|()| 8)
    }

    fn write(&mut self, writer: u32, bytes: &[u8]) -> Result<(), HostError> {
        self.step(format!("write {writer} {}", bytes.len()))
    }

    fn finish(&mut self, to: u32, effort: &mut Effort) -> Result<CapsuleInfo, HostError> {
        self.note(format!("finish {to}"), effort)
    }
}

impl Host for Noting {
    fn db_put(&mut self, _: &[u8], _: Arc<[u8]>) -> Result<(), HostError> {
        Ok(())
    }

    fn holds(&mut self) -> Result<&mut dyn Holds, HostError> {
        Ok(self)
    }

    fn streams(&mut self) -> Result<&mut dyn Streams, HostError> {
        Ok(self)
    }

    fn context(&self) -> &CallContext {
        &self.memory.context
    }

    fn log(&mut self, _: Level, _: &str) {}

    fn observes(&self) -> bool {
        true
    }

    fn observe(&mut self, observed: Observed) {
        self.observed.push(observed);
    }
}

fn call(host: Noting, call: Call<'_>) -> (Noting, Result<Finished, Halt>) {
    on_stack(|| IMAGE.call(host, Call { fuel: FUEL_MAX, ..call }))
}

fn said(asked: Call<'_>) -> (Noting, String) {
    let (host, finished) = call(Noting::default(), asked);
    (host, String::from_utf8(finished.unwrap().output.unwrap()).unwrap())
}

#[test]
fn each_import_calls_the_host_and_charges_fuel() {
    let (host, said) = said(apply(b"s/a h/a rid o/a n3 j9 c b wsecret f"));
    assert_eq!(
        said.split_whitespace().collect::<Vec<_>>()[1..3],
        ["abcdef:1099511627776:2", "xxx"]
    );
    assert_eq!(
        host.asked.join(", "),
        "stat /a, hold /a, release id, open /a, read 7 3, seek 7 9, close 7, create, write 8 6, finish 8"
    );
    let observed = host.observed.iter().filter(|one| one.function != "db.put");
    let shown = |one: &Observed| {
        format!("{} {:?} {}: {}", one.function, one.args, one.fuel, one.result)
            .trim_end()
            .to_owned()
    };
    let info = "capsule abcdef0123, 1099511627776 bytes, 2 holds";
    assert_eq!(
        observed.map(shown).collect::<Vec<_>>().join("\n"),
        format!(
            r#"capsules.stat [("capsule", "\"/a\"")] 15002: {info}
capsules.hold [("capsule", "\"/a\"")] 30002: {info}
capsules.release [("id", "\"id\"")] 30002:
capsules.open [("capsule", "\"/a\"")] 15002: reader 7
capsules.read [("reader", "7"), ("length", "3")] 503: 3 bytes
capsules.seek [("reader", "7"), ("offset", "9")] 500:
capsules.close [("handle", "7")] 500:
capsules.create [] 15000: writer 8
capsules.write [("writer", "8"), ("bytes", "6")] 788:
capsules.finish [("writer", "8")] 10000000: {info}"#
        )
    );
    let (resolve, _) = world("capsule-contract");
    let mut interfaces = resolve.interfaces.iter().map(|(_, interface)| interface);
    let declared = interfaces.find(|one| one.name.as_deref() == Some("capsules")).unwrap();
    assert!(declared.functions.keys().eq(IMPORTS.iter().map(|(name, _)| name)));
}

#[test]
fn lengths_are_checked_before_calling_the_host() {
    let args = format!("n4294967295 x4096 x4097 s{}", "/".repeat(4_097));
    let (host, said) = said(apply(args.as_bytes()));
    assert_eq!(host.asked, ["read 0 4096", "write 0 4096"]);
    assert_eq!(
        &said[CAPSULE_BLOCK_BYTES_MAX..],
        "  <bytes of capsules.write: 4097 bytes, the limit is 4096> \
         <capsule of capsules.stat: 4097 bytes, the limit is 4096> "
    );
}

#[test]
fn queries_have_read_only_access_to_capsules() {
    let (host, said) = said(query(b"h/a rid b wtext f s/a o/a j1 n1 c"));
    assert_eq!(host.asked, ["stat /a", "open /a", "seek 7 1", "read 7 1", "close 7"]);
    assert_eq!(said.matches("a query cannot change anything").count(), 5, "{said}");
}

#[test]
fn fuel_bounds_the_bytes_loaded_and_stored() {
    let effort = Effort { chunks: 1, chunk_bytes: CHUNK_BYTES, ..Effort::default() };
    for (args, function, times) in [("z3145728", "read", 7), ("y9999", "write", 2_482)] {
        let (host, finished) = call(Noting { effort, ..Noting::default() }, apply(args.as_bytes()));
        assert_eq!(finished.unwrap().output.unwrap_err().kind, Kind::Exhausted);
        assert_eq!(host.asked.iter().filter(|asked| asked.starts_with(function)).count(), times);
    }
}

#[test]
fn a_refusal_is_charged_and_a_halt_is_not_an_outcome() {
    let effort = Effort { rows: 2, record_bytes: 100, parsed_bytes: 10, ..Effort::default() };
    let failure = Some(Error::denied("no").into());
    let (host, finished) = call(Noting { effort, failure, ..Noting::default() }, apply(b"o/a"));
    assert_eq!(finished.unwrap().output.unwrap(), b"<no> ");
    assert_eq!(host.observed[0].fuel, 15_002 + 10_000 + 800 + 500);

    let effort = Effort { chunks: u64::MAX, chunk_bytes: u64::MAX, ..Effort::default() };
    let failure = Some(Halt::new("disk").into());
    let (_, finished) = call(Noting { effort, failure, ..Noting::default() }, apply(b"n1"));
    assert_eq!(finished, Err(Halt::new("disk")));
}

#[test]
fn semantics_1_rejects_the_capsules_interface() {
    const OFFERED: &str = "which is not offered to contracts; offered are althing:contract/types@0.1.0, \
        althing:contract/db@0.1.0, althing:contract/context@0.1.0, althing:contract/events@0.1.0, \
        althing:contract/log@0.1.0, althing:contract/crypto@0.1.0, althing:contract/programs@0.1.0";
    const CAPSULES: &str = "althing:contract/capsules@0.1.0";
    assert_eq!(IMAGE.semantics_min(), 2);
    assert_eq!(crate::common::image("", "unreachable").semantics_min(), 1);
    let refusal = inspect_under(1, &guest()).unwrap_err().message;
    assert_eq!(refusal, format!("component: imports `{CAPSULES}`, {OFFERED}"));

    let other = wat::parse_str(r#"(component (import "sleep" (func)))"#).unwrap();
    let refusal = format!("component: imports `sleep`, {OFFERED}");
    assert_eq!(inspect_under(1, &other).unwrap_err().message, refusal);
    assert_eq!(inspect_under(3, &other).unwrap_err().message, format!("{refusal}, {CAPSULES}"));
}
