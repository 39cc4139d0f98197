//! Decides where a capsule is stored. Decisions must be deterministic, so the program has no clock, no randomness and
//! no state between calls.

use althing_sdk::placement::{Decision, Facts};

/// Capsules of at least this size are erasure-coded.
const LARGE_BYTES: u64 = 4 << 20;

fn decide(facts: &Facts) -> Result<Decision, String> {
    let nodes = facts.present();
    if facts.capsule.size >= LARGE_BYTES && nodes >= 3 {
        // Any two of the three shards can rebuild the data, using half the space of three copies.
        return Ok(Decision::erasure(2, 1));
    }
    Ok(Decision::replicate(nodes.min(3)))
}

althing_sdk::placement!(decide);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_file_is_sharded_if_there_are_three_nodes() {
        let film = |nodes| Facts::example("/a.mp4", "video/mp4", 1 << 30, nodes);
        assert_eq!(decide(&film(3)), Ok(Decision::erasure(2, 1)));
        assert_eq!(decide(&film(2)), Ok(Decision::replicate(2)));
    }

    #[test]
    fn small_file_is_replicated() {
        let note = Facts::example("/a.txt", "text/plain", 120, 6);
        assert_eq!(decide(&note), Ok(Decision::replicate(3)));
    }
}
