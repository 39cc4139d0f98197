mod probes;

use althing_sdk::placement::{Decision, Facts};

/// A label is the only text that a decision can carry.
fn decide(facts: &Facts) -> Result<Decision, String> {
    let answer = probes::play(&facts.args["probe"], probes::page);
    Ok(Decision::replicate(1).avoid("answer", &answer))
}

althing_sdk::placement!(decide);
