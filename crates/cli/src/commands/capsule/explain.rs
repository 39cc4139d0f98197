//! `althing file explain`.

use super::store::Machines;
use crate::{commands::word, output::labels, prelude::*};
use althing_capsules::{
    Decision, Facts, Layout, NodeFacts,
    api::{Again, CAPSULE_EXPLAIN, ExplainInput, Explanation, Keeper, Run},
};

pub(super) async fn run(context: &Context, path: &str) -> Outcome {
    let remote = context.patient_remote().await?;
    let explained = remote.send(CAPSULE_EXPLAIN, &ExplainInput { path: path.into() }).await?;
    let machines = Machines::of(&remote).await;
    let shown = context.out.show(&explained, || {
        let mut parts = vec![fields(&overview(&explained, &machines))];
        let facts = explained.decided.as_ref().and_then(|run| run.facts.as_ref());
        parts.extend(facts.map(|facts| recorded(facts, &machines)));
        parts.push(chunks(&explained, &machines));
        parts.join("\n\n")
    });
    verdict(!matches!(explained.again, Some(Again { is_same: Some(false), .. }))).and(shown)
}

fn located(layout: &Layout, machines: &Machines) -> String {
    let names: Vec<_> = layout.members.iter().map(|id| machines.name(*id)).collect();
    format!("{layout} on {}", names.join(", "))
}

fn overview(explained: &Explanation, machines: &Machines) -> Vec<(&'static str, String)> {
    let Explanation { path, layout, is_settled, decided, again, now, .. } = explained;
    let moving = if *is_settled { "" } else { "; chunks are on their way" };
    let mut pairs = vec![("path", path.clone()), ("layout", located(layout, machines) + moving)];
    pairs.push(("decided by", decided.as_ref().map_or_else(|| "the default".to_owned(), author)));
    if let Some(Run { decision, warning, .. }) = decided {
        pairs.extend(decision.iter().map(|decision| ("decision", words(decision))));
        pairs.extend(warning.iter().map(|why| ("warning", format!("the default applies: {why}"))));
    }
    pairs.extend(again.as_ref().map(|again| ("run again", repeated(again))));
    let today = match now {
        None => "the policy names no placement program".to_owned(),
        Some(run @ Run { layout: Some(new), .. }) => {
            let stays = if new == layout { "the same layout" } else { "another layout" };
            format!("{} gives {}; {stays}", author(run), located(new, machines))
        }
        Some(Run { warning, .. }) => format!("warning: {}", warning.as_deref().unwrap_or_default()),
    };
    pairs.push(("now", today));
    pairs
}

fn author(run: &Run) -> String {
    match &run.image {
        Some(image) => format!("{} (image {})", run.program, short(image)),
        None => run.program.clone(),
    }
}

fn repeated(Again { is_same, decision, failure }: &Again) -> String {
    let answer = decision.as_ref().map(words).or_else(|| failure.clone()).unwrap_or_default();
    match (is_same, decision) {
        (Some(true), Some(_)) => "the same decision".to_owned(),
        (Some(true), None) => "no decision, as before".to_owned(),
        (Some(false), _) => format!("a DIFFERENT answer: {answer}"),
        (None, Some(_)) => format!("{answer}; the first run gave no answer"),
        (None, None) => format!("not possible: {answer}"),
    }
}

fn words(decision: &Decision) -> String {
    let Decision { scheme, require, avoid, spread_by, compression, encryption } = decision;
    let mut parts = vec![scheme.to_string()];
    parts.extend(require.iter().map(|(name, value)| format!("only on {name}={value}")));
    parts.extend(avoid.iter().map(|(name, value)| format!("not on {name}={value}")));
    parts.extend(spread_by.iter().map(|name| format!("spread by {name}")));
    parts.extend(compression.map(|choice| format!("compression {}", word(choice))));
    parts.extend(encryption.map(|choice| format!("encryption {}", word(choice))));
    parts.join(", ")
}

fn recorded(Facts { capsule, nodes, args }: &Facts, machines: &Machines) -> String {
    let mut pairs = vec![
        ("path", capsule.path.clone()),
        ("size", size(capsule.size)),
        ("type", capsule.content_type.clone()),
        ("reads a day", number(capsule.reads_a_day.into())),
        ("metadata", labels(&capsule.labels)),
        ("arguments", labels(args)),
    ];
    pairs.retain(|(_, value)| !value.is_empty());
    let row = |node: &NodeFacts| {
        let free = match node.free_bytes {
            _ if node.is_absent => "absent".to_owned(),
            u64::MAX => "unknown".to_owned(),
            bytes => size(bytes),
        };
        vec![machines.name(node.id), free, labels(&node.labels)]
    };
    let nodes = table(&["MACHINE", "FREE", "LABELS"], nodes.iter().map(row), "no machines");
    format!("The inputs to that decision:\n{}\n\n{nodes}", fields(&pairs))
}

fn chunks(explained: &Explanation, machines: &Machines) -> String {
    let Some(all) = explained.chunks else {
        return "No machine returned the list of chunks; see `althing file health`.".to_owned();
    };
    let rows = |Keeper { member, forms }: &Keeper| {
        let name = machines.name(*member);
        let row = |(form, count): (&String, &u64)| vec![name.clone(), form.clone(), number(*count)];
        match forms {
            Some(forms) => forms.iter().map(row).collect(),
            None => vec![vec![name.clone(), "not responding".to_owned()]],
        }
    };
    let rows = explained.members.iter().flat_map(rows);
    let found = table(&["MACHINE", "KEEPS", "CHUNKS"], rows, "nothing");
    format!("On the disks now, of {}:\n{found}", counted(all, "chunk"))
}
