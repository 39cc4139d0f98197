//! Prints the latency of an Extism guest-to-host call, in nanoseconds. Arguments: call count and payload.
//!
//! As in Althing, the guest passes JSON from its own memory, the host parses it, and the JSON response is copied back
//! to the guest. Unlike Althing, the host has no registry, rate limits, metrics or journal.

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
    // Warm up, because the first call instantiates the plugin.
    plugin.call::<&str, ()>("run", payload)?;
    let begun = Instant::now();
    plugin.call::<&str, ()>("run", payload)?;
    println!("{}", (begun.elapsed() / calls.parse()?).as_nanos());
    Ok(())
}
