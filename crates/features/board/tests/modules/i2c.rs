//! The I²C bus, against the kernel's `i2c-stub`: chips with 256 registers behind an adapter for SMBus.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use althing_board::linux::Buses;
use althing_board::{Board, Fault, Linux, Step};

use crate::module::{Module, modprobe};
use crate::{assert_says, until, wiring};

/// Points `link` at the stub's device, whose number changes with each load.
fn link_stub(link: &Path) {
    modprobe(&["i2c-dev"]).unwrap();
    let mut adapters = fs::read_dir("/sys/class/i2c-dev").unwrap().flatten();
    let name = |adapter: &fs::DirEntry| fs::read_to_string(adapter.path().join("name")).unwrap();
    let stub = adapters.find(|adapter| name(adapter).starts_with("SMBus stub")).unwrap();
    std::os::unix::fs::symlink(Path::new("/dev").join(stub.file_name()), link).unwrap();
    until("the device", || link.exists());
}

fn write(data: &[u8]) -> Step {
    Step::Write(data.to_vec())
}

#[test]
fn i2c_stub_registers_round_trip() {
    let _stub = Module::load("i2c-stub", &["chip_addr=0x48,0x49"]);
    let dir = tempfile::tempdir().unwrap();
    let mut wiring = wiring(dir.path());
    let stub = Buses { i2c: dir.path().join("stub"), ..wiring.buses.clone() };
    wiring.named.insert("stub".into(), stub);
    let board = Linux::new(wiring).on_bus("stub").unwrap();
    assert!(matches!(board.i2c(0x48, &[Step::Read(1)]), Err(Fault::Absent(_))));
    link_stub(&dir.path().join("stub"));

    let block: Vec<u8> = (100..132).collect();
    let fill = [write(&[&[0x10], &block[..]].concat()), write(&[0x05, 7])];
    assert_eq!(board.i2c(0x48, &fill), Ok(vec![]));
    assert_eq!(board.i2c(0x48, &[write(&[0x10]), Step::Read(32)]), Ok(block));
    assert_eq!(board.i2c(0x49, &[write(&[0x05]), Step::Read(1)]), Ok(vec![0]), "another chip");

    let begun = Instant::now();
    let steps = [write(&[0x05]), Step::Read(1), write(&[0x11]), Step::Delay(30_000), Step::Read(1)];
    assert_eq!(board.i2c(0x48, &steps), Ok(vec![7, 101]));
    assert!(begun.elapsed() >= Duration::from_millis(30));

    // The kernel rejects more than 42 messages per transaction, regardless of the adapter.
    let many: Vec<Step> = (0..128).flat_map(|_| [write(&[0x05]), Step::Read(1)]).collect();
    assert_eq!(board.i2c(0x48, &many), Ok(vec![7; 128]));

    assert_eq!(board.i2c(0x50, &[write(&[])]), Err(Fault::NoAnswer));
    assert_eq!(board.i2c(0x48, &[write(&[])]), Ok(vec![]));
    assert_says(board.i2c(0x48, &[write(&[0]), Step::Read(33)]), &["SMBus", "32 bytes"]);
}
