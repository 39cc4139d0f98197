//! `althing file list` and `stat`.

use super::select;
use crate::prelude::*;
use althing_capsules::{
    Capsule,
    api::{CAPSULE_LIST, CapsulePage, ListInput, Stat},
    limits::PAGE_ITEMS_MAX,
};

/// List the files and folders in a folder
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The folder
    #[arg(default_value = "/")]
    pub folder: String,
    /// List the files in subfolders too
    #[arg(short, long)]
    pub recursive: bool,
    /// List the trash: the deleted and replaced versions in the folder and below it
    #[arg(long)]
    pub deleted: bool,
    /// List the files of this snapshot that were deleted, moved or replaced since
    #[arg(long, value_name = "NAME", requires = "deleted")]
    pub snapshot: Option<String>,
    /// Start after this path
    #[arg(long, value_name = "PATH", conflicts_with = "deleted")]
    after: Option<String>,
    /// Maximum number of files and folders to list
    #[arg(long, default_value_t = 1_000)]
    pub limit: usize,
}

pub(super) async fn run(context: &Context, args: Args) -> Outcome {
    let remote = context.remote().await?;
    let mut all = pages(&remote, &args).await.inspect_err(|error| {
        // The node's error suggests a realm-wide grant, which guests rarely need.
        if error.kind == Kind::Denied && args.folder == "/" {
            context.out.note(
                "if your token is for one folder, name it: `althing file list /FOLDER`. `althing access` shows \
                 your folders. A grant of sys/list at / shows all keys with their values",
            );
        }
    })?;
    // Like `ls`, list a single file if the path refers to one.
    if all.capsules.is_empty() && all.folders.is_empty() && args.after.is_none() {
        all.capsules.extend(select::stat(&remote, &args.folder).await.map(|stat| stat.capsule));
        let doubt = crate::commands::doubts::of_empty_list(&args.folder);
        doubt.filter(|_| all.capsules.is_empty()).inspect(|doubt| context.out.note(doubt));
    }
    context.out.show(&all, || {
        let row = |capsule: &Capsule| {
            let Capsule { path, content_type, .. } = capsule.clone();
            vec![path, size(capsule.size), time(capsule.modified_us), content_type]
        };
        let folders = all.folders.iter().map(|folder| vec![folder.clone()]);
        let rows = folders.chain(all.capsules.iter().map(row));
        let more = if all.next.is_some() { "\n(there are more: --limit, --after)" } else { "" };
        let none = format!("no files in {}", printable(&args.folder));
        table(&["PATH", "SIZE", "MODIFIED", "TYPE"], rows, &none) + more
    })
}

/// Fetches and merges pages up to the limit.
async fn pages(remote: &Remote, args: &Args) -> Result<CapsulePage> {
    let mut all =
        CapsulePage { capsules: Vec::new(), folders: Vec::new(), next: args.after.clone() };
    let mut left = args.limit;
    loop {
        let input = ListInput {
            prefix: select::folder(&args.folder),
            recursive: args.recursive,
            after: all.next,
            limit: Some(left.min(PAGE_ITEMS_MAX)),
        };
        let page = remote.send(CAPSULE_LIST, &input).await?;
        left = left.saturating_sub(page.capsules.len() + page.folders.len());
        all.capsules.extend(page.capsules);
        all.folders.extend(page.folders);
        all.next = page.next;
        if left == 0 || all.next.is_none() {
            return Ok(all);
        }
    }
}

pub(super) async fn stat(context: &Context, path: &str) -> Outcome {
    let stat = select::stat(&context.remote().await?, path).await?;
    context.out.show(&stat, || described(&stat))
}

fn described(Stat { capsule, paths }: &Stat) -> String {
    let mut pairs = vec![("path", capsule.path.clone())];
    let others = paths.iter().filter(|path| **path != capsule.path);
    pairs.extend(others.map(|path| ("also at", path.clone())));
    pairs.extend([
        ("id", capsule.id.clone()),
        ("size", format!("{} ({})", size(capsule.size), counted(capsule.size, "byte"))),
        ("type", capsule.content_type.clone()),
        ("modified", time(capsule.modified_us)),
        ("revision", capsule.revision.to_string()),
        ("encrypted", if capsule.encrypted { "yes" } else { "no" }.to_owned()),
    ]);
    pairs.extend(capsule.hash.clone().map(|hash| ("BLAKE3", hash)));
    pairs.extend(capsule.metadata.iter().map(|(name, value)| ("meta", format!("{name}={value}"))));
    pairs.extend(capsule.policy.clone().map(|prefix| ("policy", prefix)));
    if !capsule.transforms.is_empty() {
        pairs.push(("a read runs", capsule.transforms.join(", ")));
        pairs.extend(capsule.result.as_ref().map(|result| ("a read gives", size(result.size))));
        pairs.extend(capsule.failure.clone().map(|failure| ("a read fails", failure)));
    }
    fields(&pairs)
}
