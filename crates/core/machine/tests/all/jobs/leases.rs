//! Named leases and their keys.

use super::*;
use althing_protocol::{leases, limits, sys};

fn acquire(name: &str) -> v1::Instruction {
    leases::acquire(&v1::LeaseAcquire { name: name.into(), ttl_us: TTL, note: String::new() })
}

fn hold(world: &mut World, name: &str) -> v1::LeaseHeld {
    let named: v1::NamedLease = world.answer(&founder(), acquire(name));
    v1::LeaseHeld { name: named.name, fence: named.lease.unwrap().fence }
}

fn bind(held: &v1::LeaseHeld, txn: Option<v1::Txn>) -> v1::Instruction {
    leases::txn(&v1::LeaseTxn { name: held.name.clone(), fence: Some(held.fence), txn, bind: true })
}

#[test]
fn a_former_holder_cannot_write_even_with_the_same_key() {
    let mut world = house();
    let first = hold(&mut world, "backup");
    output(&world.run(&founder(), bind(&first, putting(["/a"]))));
    world.pass(TTL - SECOND);
    output(&world.run(&founder(), leases::renew(&first)));
    world.pass(TTL - SECOND);
    world.refuses(&founder(), acquire("backup"), "is held");
    world.now_us += SECOND;
    assert_eq!(hold(&mut world, "backup").fence, world.index);
    for late in [bind(&first, putting(["/a"])), leases::renew(&first), leases::release(&first)] {
        world.refuses(&founder(), late, "has the fence");
    }
    assert_eq!(world.value("/a"), None);
}

#[test]
fn a_later_put_detaches_a_key_from_its_lease() {
    let mut world = house();
    let held = hold(&mut world, "here");
    output(&world.run(&founder(), bind(&held, putting(["/a", "/b"]))));
    output(&world.run(&founder(), sys::put("/b", "v")));
    assert_eq!(world.pass(TTL), [leases::KEY_DELETED, "leases.ended"]);
    assert_eq!((world.value("/a"), world.value("/b")), (None, Some(b"v".into())));
}

#[test]
fn binding_keys_to_a_lease_requires_delete_permission() {
    let mut world = house();
    world.grant(grant(&desktop(), "sys", leases::HOLD, "here"));
    output(&world.run(&desktop(), acquire("here")));
    let held = v1::LeaseHeld { name: "here".into(), fence: world.index };
    world.refuses(&desktop(), bind(&held, putting(["/out/a"])), "sys/delete");
}

#[test]
fn full_leases_expiring_together_do_not_overflow_a_tick() {
    let mut world = house();
    for name in ["a", "b", "c"] {
        let held = hold(&mut world, name);
        let keys = (0..limits::LEASE_KEYS_MAX).map(|n| format!("/{name}{n:0126}"));
        output(&world.run(&founder(), bind(&held, putting(keys))));
        world.refuses(&founder(), bind(&held, putting(["/more"])), "second lease");
    }
    assert_eq!(world.pass(TTL).len(), 3 * (limits::LEASE_KEYS_MAX + 1));
    assert_eq!(world.value("/more"), None);
}
