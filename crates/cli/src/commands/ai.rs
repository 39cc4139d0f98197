//! `althing ai`: labels, prompts and embeddings for a text, and the index for `althing search`.

use super::confirm;
use crate::{output::printable_lines, prelude::*, values::Source};
use althing_ai::{
    Classified, Indexed, Labelled, PromptProvider, Providers,
    api::{
        AI_CLASSIFY_TEXT, AI_GENERATE_EMBEDDING, AI_PROVIDERS, ClassifyInput, EmbedInput,
        IndexInput, VDFS_INDEX_ENTRIES,
    },
    limits::{PROMPT_BYTES_MAX, SCHEMA_BYTES_MAX, TEXT_BYTES_MAX},
};
use althing_protocol::without_subject;

/// Multiplier for the input size limit, to allow for UTF-16 files and indented JSON.
const FILE_FACTOR: usize = 4;

/// Classify a text, ask a language model about it, and index files for `althing search`
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Examples:
  althing ai classify 'Rye bread 3.40' --label food --label travel
  althing ai ask @receipt.txt --prompt 'Extract shop and total' --schema @receipt.schema.json
  althing ai index /notes")]
pub(crate) enum Command {
    /// Choose the label that is nearest in meaning; the text stays on your nodes
    Classify {
        /// Text, @FILE, or @- for stdin
        text: Source,
        /// A word or phrase; give two or more
        #[arg(long = "label", short, value_name = "LABEL", required = true)]
        labels: Vec<String>,
    },
    /// Have the language model answer a prompt about a text, in JSON
    Ask(Ask),
    /// Print the embedding of a text
    Embed {
        /// Text, @FILE, or @- for stdin
        text: Source,
    },
    /// Compute embeddings for new and changed files, so that `althing search` finds them
    Index {
        /// The folder in the realm, including its subfolders
        folder: String,
        /// Index plain values too, and not only files
        #[arg(long)]
        values: bool,
    },
    /// Show where a text and its prompt would be sent
    Provider,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Ask {
    /// Text, @FILE, or @- for stdin
    text: Source,
    /// The task for the model: text or @FILE
    #[arg(long)]
    prompt: Source,
    /// The JSON schema that the answer must match: JSON or @FILE
    #[arg(long)]
    schema: Option<Source>,
    /// Do not ask before the text goes to an endpoint on another machine
    #[arg(long)]
    yes: bool,
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    let remote = context.patient_remote().await?;
    let read = |text: &Source| text.read_text(FILE_FACTOR * TEXT_BYTES_MAX);
    match command {
        Command::Classify { text, labels } => {
            let text = read(&text)?;
            let labels = Some(labels);
            let input = ClassifyInput { text, labels, ..ClassifyInput::default() };
            show_labels(context, &remote.send(AI_CLASSIFY_TEXT, &input).await?)
        }
        Command::Ask(args) => ask(&remote, read(&args.text)?, args).await,
        Command::Embed { text } => {
            let input = EmbedInput { text: read(&text)? };
            let made = remote.send(AI_GENERATE_EMBEDDING, &input).await?;
            note_truncation(context, made.truncated);
            context.out.show(&made, || format!("{:?}", made.embedding))
        }
        Command::Index { folder, values } => index(context, &remote, &folder, values).await,
        Command::Provider => {
            let providers = remote.send(AI_PROVIDERS, &Nothing {}).await?;
            context.out.show(&providers, || format!("text is sent to {}", place(&providers)))
        }
    }
}

fn note_truncation(context: &Context, is_truncated: bool) {
    if is_truncated {
        context.out.note("the model read only the beginning of the text");
    }
}

fn show_labels(context: &Context, classified: &Classified) -> Outcome {
    let labelled: Labelled = serde_json::from_value(classified.result.clone())
        .map_err(|error| Error::internal(format!("answer of {AI_CLASSIFY_TEXT}: {error}")))?;
    note_truncation(context, labelled.truncated);
    let rows = labelled.scores.iter();
    let rows = rows.map(|each| vec![each.label.clone(), format!("{:.2}", each.score)]);
    context.out.show(classified, || table(&["LABEL", "SCORE"], rows, "no labels"))
}

fn place(providers: &Providers) -> String {
    let PromptProvider { provider, model, member, leaves } = &providers.prompts;
    let machine = match (*leaves, *member == providers.member) {
        (true, _) => "on another machine".to_owned(),
        (false, true) => "on the node's own machine".to_owned(),
        (false, false) => format!("on the machine of member {member}"),
    };
    printable(&format!("the model {model} at {provider}, {machine}")).into()
}

async fn ask(remote: &Remote, text: String, args: Ask) -> Outcome {
    let prompt = args.prompt.read_text(FILE_FACTOR * PROMPT_BYTES_MAX)?;
    let schema = args.schema.map(|schema| schema.read_json(FILE_FACTOR * SCHEMA_BYTES_MAX));
    let schema = schema.transpose()?;
    let providers = remote.send(AI_PROVIDERS, &Nothing {}).await?;
    let may_leave = providers.prompts.leaves;
    match may_leave && !args.yes {
        true => confirm(args.yes, &format!("Send the text to {}?", place(&providers)))?,
        false => remote.out.note(&format!("asking {}", place(&providers))),
    }
    // If the user was told that the text stays local, no other member may send it to a remote endpoint.
    let input = ClassifyInput {
        text,
        labels: None,
        prompt: Some(prompt),
        schema,
        may_leave: Some(may_leave),
    };
    let classified = remote.send(AI_CLASSIFY_TEXT, &input).await?;
    remote.out.show(&classified, || printable_lines(&format!("{:#}", classified.result)))
}

async fn index(context: &Context, remote: &Remote, folder: &str, values: bool) -> Outcome {
    context.refuse_key("embeddings")?;
    let mut all = Indexed::default();
    loop {
        let input = IndexInput { path: folder.into(), values, after: all.next };
        let page = remote.send(VDFS_INDEX_ENTRIES, &input).await?;
        for unread in &page.unread {
            let reason = without_subject(&unread.reason, &unread.path);
            context.out.note(&format!("{}: not read: {reason}", unread.path));
        }
        if (all.indexed + page.indexed) / 200 > all.indexed / 200 {
            context.out.note(&format!("{} indexed so far", number(all.indexed + page.indexed)));
        }
        all.indexed += page.indexed;
        all.unchanged += page.unchanged;
        all.unread.extend(page.unread);
        all.next = page.next;
        if all.next.is_none() {
            break;
        }
    }
    context.out.show(&all, || match (all.indexed, all.unchanged, all.unread.len()) {
        (0, 0, 0) => {
            format!("no files below {}; --values includes plain values too", printable(folder))
        }
        (indexed, unchanged, _) => {
            format!("{} indexed, {} unchanged", number(indexed), number(unchanged))
        }
    })
}
