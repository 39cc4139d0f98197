mod probes;

use althing_sdk::{
    Result, transform,
    transform::{Args, Transform},
};

pub struct Probes {
    probe: String,
    input: Vec<u8>,
}

impl Transform for Probes {
    fn new(args: &Args) -> Result<Self> {
        Ok(Self { probe: args.get("probe").unwrap().to_owned(), input: Vec::new() })
    }

    fn process(&mut self, input: &[u8], _: &mut Vec<u8>) -> Result<()> {
        self.input.extend(input);
        Ok(())
    }

    fn finish(&mut self, output: &mut Vec<u8>) -> Result<()> {
        let entries = || String::from_utf8_lossy(&self.input).lines().map(str::to_owned).collect();
        output.extend(probes::play(&self.probe, entries).bytes());
        Ok(())
    }
}

transform!(Probes);
