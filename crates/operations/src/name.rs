//! Names of operations: `query:kv.get.v1`, `action:kv.put.v1`.

use crate::OperationKind;
use althing_protocol::{Cause, Error};

/// Parses an operation name into its kind, dotted name and version.
pub(crate) fn parse(name: &str) -> Option<(OperationKind, &str, u32)> {
    let (kind, rest) = name.split_once(':')?;
    let kind = match kind {
        "query" => OperationKind::Query,
        "action" => OperationKind::Action,
        _ => return None,
    };
    let (middle, version) = rest.rsplit_once(".v")?;
    if version.starts_with('0') || !version.bytes().all(|b| b.is_ascii_digit()) {
        return None;
    }
    middle.split('.').all(is_segment).then_some((kind, middle, version.parse().ok()?))
}

fn is_segment(segment: &str) -> bool {
    segment.as_bytes().first().is_some_and(u8::is_ascii_lowercase)
        && segment
            .bytes()
            .all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-' || b == b'_')
}

/// Resolves the alias `action:X.input.v1` to `action:X.v1`.
pub(crate) fn without_alias(name: &str) -> Option<String> {
    let (kind, middle, version) = parse(name)?;
    let middle = middle.strip_suffix(".input")?;
    (kind == OperationKind::Action).then(|| format!("action:{middle}.v{version}"))
}

/// The error for an unknown `name`, with up to three suggestions from `names`.
pub fn unknown_operation<'a>(name: &str, names: impl Iterator<Item = &'a str>) -> Error {
    const SHOWN_MAX: usize = 128;
    let shown: String = name.chars().take(SHOWN_MAX).collect();
    let own = without_alias(&shown);
    let hint = match nearest(own.as_deref().unwrap_or(&shown), names).as_slice() {
        [] => String::new(),
        near => format!("did you mean {}? ", near.join(" or ")),
    };
    Error::not_found(format!(
        "operation {shown:?}: does not exist; {hint}`althing ops list` shows all operations"
    ))
    .because(Cause::UnknownOperation)
}

/// Returns whether `error` means that the node does not support the operation `name` or one of its input fields.
pub fn is_unknown_to_node(name: &str, error: &Error) -> bool {
    matches!(error.cause, Some(Cause::UnknownOperation | Cause::UnknownField))
        && error.mentions(name)
}

/// Returns up to three `names` similar to `wanted`, best match first.
fn nearest<'a>(wanted: &str, names: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    const ALIKE: f64 = 0.6;
    let mut scored: Vec<(f64, &str)> = names
        .map(|name| (strsim::normalized_damerau_levenshtein(middle(wanted), middle(name)), name))
        .filter(|(score, _)| *score >= ALIKE)
        .collect();
    scored.sort_by(|a, b| b.0.total_cmp(&a.0).then_with(|| a.1.cmp(b.1)));
    scored.into_iter().take(3).map(|(_, name)| name).collect()
}

/// Strips the kind and version, if present, leaving the part that people remember.
fn middle(name: &str) -> &str {
    let rest = name.split_once(':').map_or(name, |(_, rest)| rest);
    match rest.rsplit_once(".v") {
        Some((middle, version)) if version.bytes().all(|b| b.is_ascii_digit()) => middle,
        _ => rest,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn well_formed_names() {
        assert_eq!(parse("query:kv.get.v1"), Some((OperationKind::Query, "kv.get", 1)));
        assert_eq!(parse("action:a-b_2.v12"), Some((OperationKind::Action, "a-b_2", 12)));
        for bad in [
            "",
            "kv.get.v1",
            "query:kv.get",
            "query:.v1",
            "query:kv..get.v1",
            "query:Kv.get.v1",
            "query:kv.get.v0",
            "query:kv.get.v01",
            "query:kv.get.v",
            "query:kv.get.v1x",
            "query:kv.get.v99999999999",
            "thing:kv.get.v1",
            "query:1kv.v1",
            "query:kv get.v1",
        ] {
            assert_eq!(parse(bad), None, "{bad}");
        }
    }

    #[test]
    fn only_actions_have_aliases() {
        assert_eq!(without_alias("action:kv.put.input.v1").as_deref(), Some("action:kv.put.v1"));
        assert_eq!(without_alias("query:kv.get.input.v1"), None);
        assert_eq!(without_alias("action:kv.put.v1"), None);
    }

    #[test]
    fn suggests_similar_names() {
        let names = ["query:kv.get.v1", "query:kv.list.v1", "action:kv.put.v1", "query:x.y.v1"];
        assert_eq!(nearest("query:kv.gett.v1", names.into_iter())[0], "query:kv.get.v1");
        assert_eq!(nearest("kv.put", names.into_iter())[0], "action:kv.put.v1");
        assert!(nearest("query:something.else.v1", names.into_iter()).is_empty());
    }
}
