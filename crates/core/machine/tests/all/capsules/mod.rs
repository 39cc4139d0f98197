//! Contracts and capsules. The guest is the corpus's `capsules.wat`: each word of its args is one host call.

mod bytes;
mod holds;
mod mounts;
mod streams;

use crate::{
    common::{World, failure, founder, output},
    guests,
};
use althing_machine::{Fault, Machine, Prerequisite, capsules::holdings};
use althing_protocol::{
    Batch, Kind,
    capsules::{self, Link},
    sys, v1,
};
use althing_sandbox::Deadline;
use bytes::Alphabet;
use std::sync::{Arc, LazyLock};

const IMPORTS: [(&str, &str, &str); 12] = [
    ("db", "get", "i32 i32"),
    ("db", "put", "i32 i32 i32 i32"),
    ("capsules", "stat", "i32 i32"),
    ("capsules", "hold", "i32 i32"),
    ("capsules", "release", "i32 i32"),
    ("capsules", "open", "i32 i32"),
    ("capsules", "read", "i32 i32"),
    ("capsules", "seek", "i32 i64"),
    ("capsules", "close", "i32"),
    ("capsules", "create", ""),
    ("capsules", "write", "i32 i32 i32"),
    ("capsules", "finish", "i32"),
];

/// The guest's `migrate` runs the previous version's name as a script of host calls.
static GUEST: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let import = |(interface, name, params): (&str, &str, &str)| {
        format!(
            r#"(import "althing:contract/{interface}@0.1.0" "{name}" (func ${name} (param {params} i32)))"#
        )
    };
    let fields = [
        &IMPORTS.map(import).concat(),
        include_str!("../../../../../../verify/corpus/guests/prelude.wat"),
        include_str!("../../../../../../verify/corpus/guests/prelude-contract.wat"),
        include_str!("../../../../../../verify/corpus/guests/capsules.wat"),
        r#"(func (export "althing:contract/migration@0.1.0#migrate") (param i32 i32) (result i32)
             (call $run (i32.const 0) (i32.const 0) (local.get 0) (local.get 1)))"#,
    ];
    guests::component_of("migrating-capsule-contract", &format!("(module {})", fields.concat()))
});

/// A realm whose program `p` may read below `/in`.
struct Realm {
    world: World,
    node: Arc<Alphabet>,
}

impl Realm {
    fn new() -> Self {
        let mut world = World::new();
        let node = Arc::<Alphabet>::default();
        let machine = Machine::new(world.realm, Arc::clone(&world.images) as _, Vec::new());
        world.machine = machine.with_contents(Arc::clone(&node) as _);
        let mut realm = Self { world, node };
        realm.deploy("p", &GUEST, "1");
        realm.allow("p", "sys", "get", "/in");
        realm
    }

    fn run(&mut self, instruction: v1::Instruction) -> v1::Outcome {
        self.world.run(&founder(), instruction)
    }

    fn deploy(&mut self, program: &str, component: &[u8], version: &str) {
        let program = program.to_owned();
        let image = self.world.upload(component).0.to_vec();
        let manifest = Some(v1::Manifest { version: version.into(), ..Default::default() });
        let stage =
            v1::Stage { program: program.clone(), image: image.clone(), manifest, signature: None };
        output(&self.run(sys::stage(&stage)));
        output(&self.run(sys::activate(&v1::Activate { program, image })));
    }

    fn allow(&mut self, subject: &str, program: &str, method: &str, prefix: &str) {
        self.world.grant(v1::Grant {
            subject: format!("program:{subject}"),
            program: program.into(),
            method: method.into(),
            prefix: prefix.into(),
            ..Default::default()
        });
    }

    /// Writes a record, and returns the capsule's id.
    fn put(&mut self, path: &str, size: u64) -> String {
        output(&self.run(sys::put(path, record(size))));
        capsules::id(path, &record(size)).to_string()
    }

    /// The entry that a leader would build from `instructions` now.
    fn prepare(&mut self, instructions: Vec<v1::Instruction>) -> v1::Signed {
        let envelope = self.world.first_envelope(&founder(), instructions);
        let batch = Batch::decode(&envelope).unwrap();
        let mut prepared = v1::Prepared::default();
        for one in self.world.machine.prerequisites(&self.world.view(), &batch).unwrap().unwrap() {
            match one {
                Prerequisite::RealmKeyOnQuorum => prepared.key = b"key".to_vec(),
                Prerequisite::CapsuleOnQuorum(capsule) => {
                    prepared.capsules.push(capsule.id.0.into())
                }
                other => panic!("{other:?}"),
            }
        }
        v1::Signed { prepared: Some(prepared), ..envelope.into() }
    }

    fn apply(&mut self, signed: v1::Signed) -> Vec<v1::Outcome> {
        self.world.entry(v1::entry::Kind::Signed(signed)).result.outcomes
    }

    fn send(&mut self, instruction: v1::Instruction) -> v1::Outcome {
        let signed = self.prepare(vec![instruction]);
        self.apply(signed).remove(0)
    }

    /// Calls program `p` without capsules and returns its output.
    fn plain(&mut self, words: &str) -> String {
        said(&self.run(to("p", words)))
    }

    /// Calls program `p` with the capsules `names` and returns its output.
    fn call(&mut self, names: &[&str], words: &str) -> String {
        said(&self.send(naming(names, to("p", words))))
    }

    fn ask(&self, words: &str) -> String {
        let view = self.world.view();
        let deadline = Deadline::after_ms(60_000);
        match self.world.machine.query(
            view,
            founder().public(),
            "p",
            "run",
            words.as_bytes(),
            deadline,
        ) {
            Ok(asked) => String::from_utf8(asked.output.unwrap()).unwrap().trim().to_owned(),
            Err(Fault::Outcome(error)) => panic!("failed: {error}"),
            Err(Fault::Halt(halt)) => panic!("halted: {halt}"),
        }
    }

    /// Returns the count and total size of the capsules that `program` holds.
    fn holdings(&self, program: &str) -> (u64, u64) {
        let holdings = holdings(&self.world.view(), program).unwrap();
        (holdings.capsules, holdings.bytes)
    }
}

fn record(size: u64) -> Vec<u8> {
    capsules::clear_part(&[Link { name: Default::default(), print: None, size, is_list: false }])
}

fn to(program: &str, words: &str) -> v1::Instruction {
    v1::Instruction::new(program, "run", words.into())
}

fn naming(names: &[&str], inner: v1::Instruction) -> v1::Instruction {
    capsules::call(inner, names.iter().map(|name| (*name).to_owned()).collect())
}

fn said(outcome: &v1::Outcome) -> String {
    String::from_utf8(output(outcome)).unwrap().trim().to_owned()
}

#[track_caller]
fn has(text: &str, part: &str) {
    assert!(text.contains(part), "{text:?} lacks {part:?}");
}

#[test]
fn semantics_1_lacks_capsule_methods_and_allows_records_in_mounts() {
    let mut world = World::founded_at(1);
    let unknown = failure(&world.run(&founder(), v1::Instruction::new("sys", "fly", Vec::new())));
    assert!(unknown.message.ends_with("member_remove, member_leave"), "{unknown}");
    for instruction in [naming(&["/a"], to("p", "")), capsules::write(&v1::Txn::default())] {
        let message = unknown.message.replace("fly", &instruction.method);
        let envelope = world.first_envelope(&founder(), vec![instruction]);
        assert_eq!(world.admit(&envelope).unwrap_err().message, message);
        let refused = failure(&world.apply(&envelope)[0]);
        assert_eq!((refused.kind, refused.message), (Kind::NotFound, message));
    }
    output(&world.run(&founder(), sys::put("/.althing/mounts/m", "p")));
    output(&world.run(&founder(), sys::put("/m/a", record(1))));
}
