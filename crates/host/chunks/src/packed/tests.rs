use super::*;
use althing_protocol::Hash;

#[test]
fn packed_map_matches_a_reference_map() {
    let mut packed = PackedMap::default();
    let mut plain = BTreeMap::new();
    let mut blocks_max = 0;
    for step in 0..8_000_u32 {
        let [folder, name, length, chance, size, tail, ..] = Hash::of(&step.to_le_bytes()).0;
        // The empty key, keys that are prefixes of other keys, and keys longer than a block.
        let mut key = vec![folder % 3; [0, 1, 40, 300][usize::from(length % 4)]];
        key.extend(vec![name % 12; [0, 1, 2, 2_500][usize::from(length / 4 % 4)]]);
        key.extend((tail < 128).then_some(tail % 3));
        let expected = plain.range(key.clone()..).map(|(k, v)| (Vec::clone(k), String::clone(v)));
        assert!(packed.from(&key).take(20).eq(expected.take(20)), "step {step}");
        assert_eq!(packed.get(&key), plain.get(&key).cloned(), "step {step}");
        // Alternate between growing and shrinking the map.
        if chance > if step % 4_000 < 1_500 { 64 } else { 250 } {
            let value = step.to_string().repeat(usize::from(size % 50));
            packed.insert(&key, &value);
            plain.insert(key, value);
        } else {
            assert_eq!(packed.remove(&key), plain.remove(&key), "step {step}");
        }
        assert_eq!(packed.len(), plain.len());
        blocks_max = blocks_max.max(packed.blocks.len());
    }
    assert!(blocks_max > 50, "{blocks_max}");
    assert!(packed.iter().eq(plain.clone()));
    plain.keys().for_each(|key| _ = packed.remove(key));
    assert!(packed.blocks.is_empty());
}

#[test]
fn sibling_paths_compress_well_in_any_insertion_order() {
    for is_rising in [true, false] {
        let mut packed = PackedMap::default();
        for step in 0..1_000 {
            let number = if is_rising { step } else { 1_000 - step };
            packed.insert(format!("/photos/2026/holidays/IMG_{number:04}.jpg").as_bytes(), &());
        }
        assert!(packed.bytes() < 10_000, "{} bytes", packed.bytes());
    }
}

#[test]
fn numbers_of_every_length_round_trip() {
    for number in (0..64).flat_map(|bit| [(1 << bit) - 1, 1 << bit]).chain([u64::MAX]) {
        let mut bytes = Vec::new();
        number.pack(&mut bytes);
        let mut unread = &bytes[..];
        assert_eq!(u64::unpack(&mut unread), Some(number));
        assert!(unread.is_empty());
    }
}

#[test]
fn interned_handle_is_stable_until_the_last_release() {
    let mut numbering = Numbering::<String>::default();
    let first = numbering.take("a".to_owned());
    let second = numbering.take("a".to_owned());
    numbering.release(first);
    let other = numbering.take("b".to_owned());
    assert_eq!(numbering.get(second).map(|it| it.as_str()), Some("a"));
    numbering.release(second);
    assert_eq!(numbering.len(), 1);
    let third = numbering.take("c".to_owned());
    assert_eq!(numbering.get(other).map(|it| it.as_str()), Some("b"));
    assert_eq!(numbering.get(third).map(|it| it.as_str()), Some("c"));
}
