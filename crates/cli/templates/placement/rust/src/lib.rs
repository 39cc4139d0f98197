//! Says where the bytes of a capsule lie. The same facts must give the same decision, and they do: the program
//! has no clock, no randomness and no memory of earlier calls.

use althing_sdk::placement::{Decision, Facts};

/// A capsule of this size or more gets shards.
const LARGE_BYTES: u64 = 4 << 20;

fn decide(facts: &Facts) -> Result<Decision, String> {
    let nodes = facts.present();
    if facts.capsule.size >= LARGE_BYTES && nodes >= 3 {
        // Any two of the three shards give the bytes back. Together they take half the space of three copies.
        return Ok(Decision::erasure(2, 1));
    }
    Ok(Decision::replicate(nodes.min(3)))
}

althing_sdk::placement!(decide);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_film_gets_shards_if_there_are_three_nodes() {
        let film = |nodes| Facts::example("/a.mp4", "video/mp4", 1 << 30, nodes);
        assert_eq!(decide(&film(3)), Ok(Decision::erasure(2, 1)));
        assert_eq!(decide(&film(2)), Ok(Decision::replicate(2)));
    }

    #[test]
    fn a_note_gets_copies() {
        let note = Facts::example("/a.txt", "text/plain", 120, 6);
        assert_eq!(decide(&note), Ok(Decision::replicate(3)));
    }
}
