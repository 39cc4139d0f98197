mod probes;

use althing_sdk::placement::{Decision, Facts};

/// Returns the probe's result in a label, the only text field of a decision.
fn decide(facts: &Facts) -> Result<Decision, String> {
    let answer = probes::play(&facts.args["probe"], probes::page);
    Ok(Decision::replicate(1).avoid("answer", &answer))
}

althing_sdk::placement!(decide);
