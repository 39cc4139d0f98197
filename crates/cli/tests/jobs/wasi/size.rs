//! The limit on the size of a command.

use crate::tasks::with_worker;
use althing_harness::House;
use althing_protocol::Hash;
use std::fs::{self, File};

/// Writes `large.wasm`, a command that a custom section pads to `bytes`.
fn write_command(house: &House, bytes: u64) {
    let mut head = wat::parse_str(r#"(module (func (export "_start")))"#).unwrap();
    // The section's id is 0, and its length is five bytes of LEB128.
    let length = bytes - head.len() as u64 - 6;
    head.push(0);
    head.extend([0, 7, 14, 21].map(|shift| (length >> shift) as u8 | 0x80));
    head.push((length >> 28) as u8);
    let path = house.user.path("large.wasm");
    fs::write(&path, head).unwrap();
    File::options().write(true).open(path).unwrap().set_len(bytes).unwrap();
}

#[test]
fn a_large_command_runs_only_where_the_owner_has_raised_the_limit() {
    let house = with_worker("task.allowed.package_bytes_max = 70000000");
    write_command(&house, 70_000_000);
    assert_eq!(house.json("inspect large.wasm")["bytes"], 70_000_000);
    house.ends("inspect large.wasm", 0, "package_bytes_max = 70000000");
    house.ends("job install large.wasm", 0, "package_bytes_max = 70000000 in [worker.task.large]");
    house.ends("job submit large --attempts 1 --wait", 8, "raise package_bytes_max");
    house.says("job install large.wasm --name allowed");
    house.says("job submit allowed --attempts 1 --wait");
}

#[test]
fn inspect_gives_the_true_size_and_hash_of_a_command_above_every_limit() {
    let house = House::new();
    write_command(&house, 260 << 20);
    house.ends("inspect large.wasm", 1, "260.00 MiB");
    house.ends("inspect large.wasm", 1, &Hash::of(&house.read("large.wasm")).to_string());
    house.ends("job install large.wasm", 2, "is larger than 268435456 bytes");
}
