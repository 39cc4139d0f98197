//! `althing policy`: controls how capsules under a prefix are stored and transformed.

mod file;
mod yaml;

use super::{capsule::select, word};
use crate::prelude::*;
use althing_capsules::{
    Rule,
    api::{
        POLICY_GET, POLICY_LIST, POLICY_REMOVE, POLICY_SET, POLICY_TEST, PolicyGetInput,
        PolicyRemoveInput, PolicySetInput, Sample,
    },
};
use althing_protocol::prefix;
use althing_transforms::{Policy, Transform, Trigger};
use clap::builder::{NonEmptyStringValueParser, TypedValueParser as _};
use file::Written;
use std::{path::Path, time::Duration};

/// Timeout for the trial run in `set`, because the sample file may be a large video.
const TRIAL_TIME_MAX: Duration = Duration::from_secs(20);

/// Set how files are stored, and which programs change them
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
A policy applies to all files under its prefix. The fields that it does not name follow the policy
above. A policy is YAML:

  transform:
    - name: small
      image: file://resize.wasm
      args: {width: 1920}

Examples:
  althing packages build resize
  althing policy test /photos photos.yaml
  althing policy set /photos photos.yaml
  althing policy get /photos/beach.jpg")]
pub(crate) enum Command {
    /// Set the fields of a policy that the file names, and pin its images
    Set(Proposal),
    /// Show the changes that a policy would make; exit code 1 if a read would fail
    Test(Proposal),
    /// Print the policy that applies to a path, as YAML that `set` accepts
    Get {
        /// The path of a file or a folder
        path: String,
    },
    /// List all policies
    List,
    /// Remove the policy of a prefix
    Rm {
        /// The prefix for which the policy was set
        #[arg(value_parser = NonEmptyStringValueParser::new())]
        prefix: String,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct Proposal {
    /// The policy applies to this path and everything below it
    #[arg(value_parser = NonEmptyStringValueParser::new().try_map(|it| prefix::read(&it)))]
    prefix: String,
    /// The policy in YAML; - for stdin. Relative file:// images resolve from this file's directory
    file: String,
    /// Start afresh: the fields that the file does not name follow the policy above
    #[arg(long)]
    replace: bool,
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    match command {
        Command::Set(proposal) => set(context, &proposal).await,
        Command::Test(proposal) => test(context, &proposal).await,
        Command::Get { path } => {
            let shown = context.remote().await?.send(POLICY_GET, &PolicyGetInput { path }).await?;
            context.out.show(&shown, || yaml::document(&shown.rule))
        }
        Command::List => list(context).await,
        Command::Rm { prefix } => {
            let input = PolicyRemoveInput { prefix: prefix.clone(), sign: false };
            let index = context.remote().await?.transact(POLICY_REMOVE, &input).await?;
            context.out.show(&json!({ "index": index }), || format!("policy of {prefix}: removed"))
        }
    }
}

pub(super) async fn rule(remote: &Remote, path: &str) -> Result<Rule> {
    remote.send(POLICY_GET, &PolicyGetInput { path: path.into() }).await.map(|shown| shown.rule)
}

async fn set(context: &Context, proposal: &Proposal) -> Outcome {
    let written = proposal.read()?;
    let remote = context.patient_remote().await?;
    let index = store(&remote, proposal, &written).await?;
    let policy = rule(&remote, &proposal.prefix).await.map_or(written.policy, |rule| rule.policy);
    context.out.show(&json!({ "index": index }), || {
        let on_read = chain(&policy, Trigger::OnRead);
        let on_write = chain(&policy, Trigger::OnWrite);
        let placed =
            placer(&policy).map(|program| format!("; the program {program} places the files"));
        let prefix = &proposal.prefix;
        let placed = or_blank(placed);
        let papers = if policy.read_papers == Some(false) { "; papers stay unread" } else { "" };
        format!("policy of {prefix}: set; reads run {on_read}; later puts run {on_write}{placed}{papers}")
    })
}

/// Sets the `written` policy, and tries it on one file. Returns the index of its entry.
async fn store(remote: &Remote, proposal: &Proposal, written: &Written) -> Result<Option<u64>> {
    let input = proposal.upload(remote, written).await?;
    let index = remote.transact(POLICY_SET, &input).await?;
    if select::is_folder(remote, &proposal.prefix).await == Some(false) {
        let folder = select::folder(&proposal.prefix);
        remote.out.note(&format!("there are no files below {folder} yet"));
    }
    let trial = async {
        let input = proposal.upload(remote, written).await?;
        remote.send(POLICY_TEST, &PolicySetInput { samples_max: Some(1), ..input }).await
    };
    // The policy is already set, so ignore a trial that cannot run.
    if !written.policy.transform.is_empty()
        && let Ok(Ok(trial)) = tokio::time::timeout(TRIAL_TIME_MAX, trial).await
    {
        trial.notes.iter().for_each(|note| remote.out.note(note));
        if let [Sample { path, failure: Some(failure), .. }] = &trial.samples[..] {
            remote.out.note(&format!("a read of {path} fails now: {failure}"));
        }
    }
    Ok(index)
}

/// Adds or updates the transform `name` in the policy for `prefix`. New transforms run on read, where a bug cannot lose
/// data.
pub(super) async fn set_transform(
    remote: &Remote,
    prefix: &str,
    name: &str,
    image: &Path,
) -> Result<()> {
    let mut policy = rule(remote, prefix).await?.policy;
    let new = Transform { name: name.to_owned(), ..Transform::of(image, &[])? };
    match policy.transform.iter_mut().find(|old| old.name == name) {
        Some(old) => (old.image, old.verification) = (new.image, new.verification),
        None => policy.transform.push(new),
    }
    let proposal = Proposal { prefix: prefix.to_owned(), file: "-".to_owned(), replace: false };
    store(remote, &proposal, &Written { policy, fields: vec!["transform"] }).await.map(drop)
}

async fn test(context: &Context, proposal: &Proposal) -> Outcome {
    let written = proposal.read()?;
    let remote = context.patient_remote().await?;
    let input = proposal.upload(&remote, &written).await?;
    let trial = remote.send(POLICY_TEST, &input).await?;
    trial.notes.iter().for_each(|note| context.out.note(note));
    let shown = context.out.show(&trial, || {
        let row = |sample: &Sample| {
            let read = |bytes: Option<u64>| bytes.map_or_else(|| "fails".to_owned(), size);
            let failure = sample.failure.as_ref().map(|failure| format!("fails: {failure}"));
            let after = failure.unwrap_or_else(|| read(sample.after_bytes));
            vec![sample.path.clone(), read(sample.before_bytes), after]
        };
        format!(
            "{}\n\nThe policy would apply to {} under {}. It is not set.\n\n{}",
            yaml::difference(&trial.before.policy, &trial.after.policy),
            counted(trial.capsules, "file"),
            printable(&trial.after.prefix),
            table(&["FILE", "A READ NOW", "THEN"], trial.samples.iter().map(row), ""),
        )
    });
    verdict(trial.samples.iter().all(|sample| sample.failure.is_none())).and(shown)
}

async fn list(context: &Context) -> Outcome {
    let all = context.remote().await?.send(POLICY_LIST, &Nothing {}).await?;
    context.out.show(&all, || {
        Columns::of(all.policies.iter())
            .column("PREFIX", |rule| &rule.prefix)
            .column("ON WRITE", |rule| chain(&rule.policy, Trigger::OnWrite))
            .column("ON READ", |rule| chain(&rule.policy, Trigger::OnRead))
            .column("COMPRESSION", |rule| word(rule.policy.compression))
            .column("ENCRYPTION", |rule| word(rule.policy.encryption))
            .column("PLACEMENT", |rule| or_blank(placer(&rule.policy)))
            .column("SETS", |rule| {
                let own = Policy::FIELDS.into_iter().filter(|it| !rule.inherits.contains(*it));
                own.collect::<Vec<_>>().join(", ")
            })
            .or("no policies; set one with `althing policy set PREFIX FILE`")
    })
}

/// Returns the name of the policy's placement program.
fn placer(policy: &Policy) -> Option<&str> {
    policy.placement.as_ref().map(|placement| placement.program.as_str())
}

/// Lists the names of the transforms that run on `trigger`.
fn chain(policy: &Policy, trigger: Trigger) -> String {
    let transforms = policy.transform.iter().filter(|transform| transform.trigger == trigger);
    let names: Vec<_> = transforms.map(|transform| transform.name.as_str()).collect();
    if names.is_empty() { "no transform".to_owned() } else { names.join(", ") }
}
