//! Measures JSON text without building it.

/// What parsing costs for each byte of text, each value and each object: the strict form, the `Value`, and the copy
/// that goes into an instruction. An object's map takes a whole node even for one field.
const COST_OF_BYTE: usize = 4;
const COST_OF_VALUE: usize = 96;
const COST_OF_OBJECT: usize = 832;

/// The size of JSON text, in the terms that decide the cost of parsing it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shape {
    bytes: usize,
    /// About the number of values at all depths. An empty list or object counts twice.
    values: usize,
    objects: usize,
}

impl Shape {
    /// Measures `text`, which need not be valid.
    pub fn of(text: &[u8]) -> Self {
        let mut shape = Self { bytes: text.len(), values: 1, objects: 0 };
        let mut rest = text;
        while let Some(byte) = rest.split_off_first() {
            match byte {
                b',' | b'[' => shape.values += 1,
                b'{' => {
                    shape.values += 1;
                    shape.objects += 1;
                }
                b'"' => rest = after_string(rest),
                _ => {}
            }
        }
        shape
    }

    /// No spelling of the same value is much shorter than this: each part takes a byte and a separator.
    pub fn bytes_min(self) -> usize {
        self.values + self.values / 2
    }

    /// About how much memory the text takes while an operation works on it.
    pub fn memory_bytes(self) -> usize {
        COST_OF_BYTE * self.bytes + COST_OF_VALUE * self.values + COST_OF_OBJECT * self.objects
    }
}

/// Skips the rest of a string. Most bytes of a large input are in strings.
fn after_string(mut text: &[u8]) -> &[u8] {
    while let Some(at) = memchr::memchr2(b'"', b'\\', text) {
        if text[at] == b'"' {
            return &text[at + 1..];
        }
        text = text.get(at + 2..).unwrap_or_default();
    }
    &[]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_stands_outside_of_strings_counts() {
        let shape = Shape::of(br#"{"a,\"[{": [1, {"b": "\\"}, 3], "c": "unfinished{,"#);
        assert_eq!((shape.values, shape.objects), (7, 2));
    }

    #[test]
    fn the_densest_text_is_no_shorter_than_the_minimum() {
        for item in ["0", "[]", "{}", "[[[[0]]]]"] {
            let text = format!("[{}]", [item; 1_000].join(","));
            assert!(Shape::of(text.as_bytes()).bytes_min() <= text.len() + 2, "{item}");
        }
    }
}
