//! The bundled placement program. Replicates small or hot capsules, and erasure-codes large media.
//!
//! The argument `scheme`, like `2+1` or `3`, forces one scheme on all capsules of a policy.

use althing_sdk::placement::{Capsule, Decision, Facts, Scheme};

/// Sharding smaller capsules saves little, and each shard costs a file. A put of unknown size reports exactly this
/// size.
const LARGE_BYTES_MIN: u64 = 4 << 20;
/// Read count at which a capsule is hot. Full copies can be read locally, while shards must be fetched from other
/// nodes.
const HOT_READS_MIN: u32 = 100;
const COPIES: u8 = 3;
const MEDIA: [&str; 3] = ["audio", "image", "video"];

fn decide(facts: &Facts) -> Result<Decision, String> {
    if let Some(name) = facts.args.keys().find(|name| *name != "scheme") {
        return Err(format!("argument {name:?}: is unknown; the only one is `scheme`"));
    }
    if let Some(scheme) = facts.args.get("scheme") {
        return scheme.parse::<Scheme>().map(Decision::from);
    }
    // Free space is ignored. Otherwise one full disk would cause all media to be re-encoded.
    Ok(match (wants_shards(&facts.capsule), facts.present()) {
        (true, 6..) => Decision::erasure(4, 2),
        (true, 3..) => Decision::erasure(2, 1),
        (_, nodes) => Decision::replicate(nodes.clamp(1, COPIES)),
    })
}

fn wants_shards(capsule: &Capsule) -> bool {
    let family = capsule.content_type.split('/').next().unwrap_or_default();
    capsule.size >= LARGE_BYTES_MIN
        && capsule.reads_a_day < HOT_READS_MIN
        && MEDIA.iter().any(|media| media.eq_ignore_ascii_case(family))
}

althing_sdk::placement!(decide);

#[cfg(test)]
mod tests {
    use super::*;

    fn film(nodes: u64) -> Facts {
        Facts::example("/films/a.mp4", "Video/MP4", LARGE_BYTES_MIN, nodes)
    }

    fn with(name: &str, value: &str) -> Result<Decision, String> {
        decide(&Facts { args: [(name.to_owned(), value.to_owned())].into(), ..film(6) })
    }

    #[test]
    fn erasure_scheme_for_large_media_depends_on_node_count() {
        assert_eq!(decide(&film(300)), Ok(Decision::erasure(4, 2)));
        assert_eq!(decide(&film(6)), Ok(Decision::erasure(4, 2)));
        assert_eq!(decide(&film(3)), Ok(Decision::erasure(2, 1)));
        assert_eq!(decide(&film(2)), Ok(Decision::replicate(2)));
        assert_eq!(decide(&film(1)), Ok(Decision::replicate(1)));
        let mut one_gone = film(6);
        one_gone.nodes[0].is_absent = true;
        assert_eq!(decide(&one_gone), Ok(Decision::erasure(2, 1)));
    }

    #[test]
    fn small_hot_and_other_capsules_get_three_copies() {
        let changes: [fn(&mut Capsule); 3] = [
            |capsule| capsule.size -= 1,
            |capsule| capsule.reads_a_day = HOT_READS_MIN,
            |capsule| capsule.content_type = "application/pdf".into(),
        ];
        for change in changes {
            let mut facts = film(6);
            change(&mut facts.capsule);
            assert_eq!(decide(&facts), Ok(Decision::replicate(3)), "{:?}", facts.capsule);
        }
    }

    #[test]
    fn the_argument_forces_a_scheme_and_an_invalid_one_is_reported() {
        assert_eq!(with("scheme", "2+1"), Ok(Decision::erasure(2, 1)));
        assert_eq!(with("scheme", " 2 "), Ok(Decision::replicate(2)));
        for wrong in ["", "2+", "two", "256", "2+1+1"] {
            assert!(with("scheme", wrong).is_err_and(|error| error.contains("like 2+1")));
        }
        assert!(with("sheme", "3").is_err_and(|error| error.contains("sheme")));
    }
}
