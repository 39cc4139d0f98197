//! Prints the nanoseconds of one call from a guest of Extism to its host. Arguments: a count of calls, and a payload.
//!
//! As with Althing, the guest hands over JSON from its own memory, the host parses it and answers with JSON, and the
//! guest gets the answer into its own memory. Unlike Althing, the host has no registry, rates, metrics or journal.

use extism::{Error, PTR, PluginBuilder, UserData, convert::Json, host_fn};
use serde_json::Value;
use std::time::Instant;

host_fn!(echo(input: Json<Value>) -> Json<Value> { Ok(input) });

fn main() -> Result<(), Error> {
    let [_, calls, payload] = &std::env::args().collect::<Vec<_>>()[..] else {
        return Err(Error::msg("wants a count of calls, and a payload"));
    };
    let guest = include_str!("guest.wat").replace("CALLS", calls);
    let builder = PluginBuilder::new(guest.as_bytes()).with_cache_disabled();
    let mut plugin =
        builder.with_function("echo", [PTR], [PTR], UserData::new(()), echo).build()?;
    // The first call makes the instance.
    plugin.call::<&str, ()>("run", payload)?;
    let begun = Instant::now();
    plugin.call::<&str, ()>("run", payload)?;
    println!("{}", (begun.elapsed() / calls.parse()?).as_nanos());
    Ok(())
}
