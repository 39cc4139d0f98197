//! Formats a policy as YAML. Structs are destructured exhaustively, so that a new field causes a compile error.

use crate::{commands::word, output::printable};
use althing_capsules::Rule;
use althing_operations::text::steers;
use althing_transforms::{Placement, Policy, Resources, Transform, Verification};

/// Formats `rule` as YAML, with its prefix in a header comment.
pub(super) fn document(rule: &Rule) -> String {
    let title = match rule.prefix.as_str() {
        "" => "No policy is set here. These are the defaults.".to_owned(),
        prefix => format!("The policy of {}", printable(prefix)),
    };
    let mut blocks = blocks(&rule.policy);
    blocks.retain(|block| !block.is_empty());
    format!("# {title}\n{}", blocks.join("\n"))
}

/// Formats the changed settings and transforms as a diff.
pub(super) fn difference(before: &Policy, after: &Policy) -> String {
    let before = blocks(before);
    let after = blocks(after);
    let mut lines = Vec::new();
    for at in (0..before.len().max(after.len())).filter(|at| before.get(*at) != after.get(*at)) {
        for (mark, block) in [('-', before.get(at)), ('+', after.get(at))] {
            let block = block.map_or("", String::as_str);
            lines.extend(block.lines().map(|line| format!("{mark} {line}")));
        }
    }
    let same = "The policy is the same as the current one.";
    if lines.is_empty() { same.to_owned() } else { lines.join("\n") }
}

/// Returns one YAML block per setting and transform. Unset settings yield empty strings.
fn blocks(policy: &Policy) -> Vec<String> {
    let Policy {
        transform,
        compression,
        encryption,
        dedupe,
        require_signature,
        placement,
        trash,
        read_papers,
    } = policy;
    let settings = [
        format!("compression: {}", word(compression)),
        format!("encryption: {}", word(encryption)),
        format!("dedupe: {dedupe}"),
        format!("require_signature: {require_signature}"),
        trash.as_ref().map(|time| format!("trash: {}", quoted(time))).unwrap_or_default(),
        read_papers.map(|reads| format!("read_papers: {reads}")).unwrap_or_default(),
        placement.as_ref().map(placement_block).unwrap_or_default(),
        format!("transform:{}", if transform.is_empty() { " []" } else { "" }),
    ];
    settings.into_iter().chain(transform.iter().map(block)).collect()
}

fn placement_block(Placement { program, args }: &Placement) -> String {
    if args.is_empty() {
        return format!("placement: {}", quoted(program));
    }
    let arg =
        |(name, value): (&String, &String)| format!("\n    {}: {}", quoted(name), quoted(value));
    let args: String = args.iter().map(arg).collect();
    format!("placement:\n  program: {}\n  args:{args}", quoted(program))
}

fn block(transform: &Transform) -> String {
    let Transform { name, image, trigger, args, resources, verification } = transform;
    let Resources { max_memory_pages, fuel_limit } = resources;
    let Verification { sha256, signature } = verification;
    let mut lines = vec![
        format!("  - name: {}", quoted(name)),
        format!("image: {}", quoted(image)),
        format!("trigger: {}", word(trigger)),
    ];
    lines.extend((!args.is_empty()).then(|| "args:".to_owned()));
    lines.extend(args.iter().map(|(name, value)| format!("  {}: {}", quoted(name), quoted(value))));
    lines.extend(["resources:".to_owned(), format!("  max_memory_pages: {max_memory_pages}")]);
    lines.extend(fuel_limit.map(|fuel| format!("  fuel_limit: {fuel}")));
    lines.extend((*verification != Verification::default()).then(|| "verification:".to_owned()));
    lines.extend(sha256.iter().map(|hash| format!("  sha256: {}", quoted(hash))));
    lines.extend(signature.iter().map(|signature| format!("  signature: {}", quoted(signature))));
    lines.join("\n    ")
}

/// Quotes `text` as a scalar that is safe for both YAML and a terminal.
fn quoted(text: &str) -> String {
    let escape = |c| match c {
        '"' | '\\' => format!("\\{c}"),
        c if steers(c) || matches!(c, '\u{fffe}' | '\u{ffff}') => {
            format!("\\U{:08x}", u32::from(c))
        }
        c => c.to_string(),
    };
    format!("\"{}\"", text.chars().map(escape).collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn printed_policy_round_trips(name in "(?s).{0,8}|null|no", value in "(?s).{0,16}|007|~") {
            let transform = vec![Transform::of("a #b.wasm".as_ref(), &[(name, value)]).unwrap()];
            let placement = Some(Placement { program: "no".into(), args: transform[0].args.clone() });
            let rule = Rule { policy: Policy { transform, placement, ..Policy::default() }, ..Rule::default() };
            prop_assert_eq!(Policy::parse(&document(&rule)), Ok(rule.policy));
        }
    }
}
