use super::*;
use althing_protocol::Hash;

#[test]
fn a_packed_map_agrees_with_a_plain_one() {
    let (mut packed, mut plain) = (PackedMap::default(), BTreeMap::new());
    for step in 0..4_000_u32 {
        let [folder, name, length, chance, ..] = Hash::of(&step.to_le_bytes()).0;
        // The empty key, keys that begin other keys, and long keys.
        let mut key = vec![folder % 3; [0, 1, 40, 300][usize::from(length % 4)]];
        key.extend(vec![name % 24; [0, 1, 280][usize::from(length / 4 % 3)]]);
        let value = (chance > if step < 3_000 { 64 } else { 240 }).then_some(step);
        let expected = plain.range(key.clone()..).map(|(key, value)| (Vec::clone(key), *value));
        assert!(packed.from(&key).take(40).eq(expected.take(40)), "step {step}");
        assert_eq!(packed.get(&key), plain.get(&key).copied(), "step {step}");
        packed.set(&key, value);
        match value {
            Some(value) => plain.insert(key, value),
            None => plain.remove(&key),
        };
    }
    assert!(packed.from(b"").eq(plain.clone()));
    plain.keys().for_each(|key| packed.set(key, None));
    assert!(packed.0.is_empty());
}

#[test]
fn the_paths_of_a_folder_take_a_few_bytes_each_in_any_order() {
    for is_rising in [true, false] {
        let mut packed = PackedMap::default();
        for step in 0..1_000 {
            let number = if is_rising { step } else { 1_000 - step };
            packed.set(format!("/photos/2026/holidays/IMG_{number:04}.jpg").as_bytes(), Some(()));
        }
        let bytes: usize = packed.0.iter().map(|(first, it)| first.len() + it.rests.len()).sum();
        assert!(bytes < 9_000 && packed.0.len() < 64, "{bytes} bytes, {} blocks", packed.0.len());
    }
}
