//! Prefixes each line with its line number.
//!
//! ```text
//!   first    the number of the first line [default: 1]
//! ```

use althing_sdk::{
    Result, transform,
    transform::{Args, Transform},
};

/// State carried between chunks, which may end mid-line.
pub struct Numbered {
    /// The number of the next line.
    number: u64,
    /// Whether the input so far ends mid-line.
    is_in_line: bool,
}

impl Transform for Numbered {
    fn new(args: &Args) -> Result<Self> {
        let first = args.parse::<u32>("first")?.unwrap_or(1);
        Ok(Self { number: first.into(), is_in_line: false })
    }

    fn process(&mut self, input: &[u8], output: &mut Vec<u8>) -> Result<()> {
        for line in input.split_inclusive(|byte| *byte == b'\n') {
            if !self.is_in_line {
                output.extend(format!("{} ", self.number).bytes());
                self.number += 1;
            }
            output.extend(line);
            self.is_in_line = !line.ends_with(b"\n");
        }
        Ok(())
    }

    fn finish(&mut self, output: &mut Vec<u8>) -> Result<()> {
        if self.is_in_line {
            output.push(b'\n');
        }
        Ok(())
    }
}

transform!(Numbered);

#[cfg(test)]
mod tests {
    use super::Numbered;
    use althing_sdk::transform::testing::run;

    #[test]
    fn numbering_is_independent_of_chunk_boundaries() {
        let text = "one\n\nthree";
        for chunk_bytes in 1..=text.len() {
            let output = run::<Numbered>(&[], text.as_bytes(), chunk_bytes).unwrap();
            assert_eq!(String::from_utf8(output).unwrap(), "1 one\n2 \n3 three\n");
        }
    }

    #[test]
    fn first_line_number_is_configurable() {
        assert_eq!(run::<Numbered>(&[("first", "10")], b"ten\n", 64).unwrap(), b"10 ten\n");
        let error = run::<Numbered>(&[("first", "ten")], b"", 64).unwrap_err();
        assert!(error.message().contains("`first`"), "{error}");
    }

    #[test]
    fn empty_input_produces_empty_output() {
        assert_eq!(run::<Numbered>(&[], b"", 64).unwrap(), b"");
    }
}
