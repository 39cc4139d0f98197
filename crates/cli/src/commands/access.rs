//! `althing access`: shows who can read or write a path, or one person's permissions.

use super::{grant, names::Names, private::slips};
use crate::prelude::*;
use althing_node::{
    api::realm::{ACCESS_KEY, ACCESS_PATH, KeyInput, PathInput},
    outputs::access::{PathAccess, PathRight},
};
use althing_protocol::is_prefix;

/// Show who can read or change a path and through which grant, or everything one person can do
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Without arguments, the command shows the rights of your own token.

Examples:
  althing access /home/ann
  althing access --of gran")]
pub(crate) struct Args {
    /// A key, a file or a folder
    path: Option<String>,
    /// Name of a token, key or machine, or a public key in hexadecimal
    #[arg(long, value_name = "NAME", conflicts_with = "path")]
    of: Option<String>,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let remote = context.remote().await?;
    let names = Names::of(&remote).await;
    if let Some(path) = &args.path {
        if names.key(path).is_ok() {
            context.out.note(&format!(
                "showing the path /{path}; for the person, run: althing access --of {path}"
            ));
        }
        let path = althing_capsules::path::rooted(path);
        let access = remote.answer(ACCESS_PATH, &PathInput { path: path.clone() }).await?;
        return context.out.show(&access, || of_path(&access, &names, &path));
    }
    let key = args.of.map(|name| names.key(&name)).transpose()?;
    let access =
        remote.answer(ACCESS_KEY, &KeyInput { key: key.map(|key| key.to_string()) }).await?;
    let mut lines = vec![grant::listed(&access.grants, &names)?];
    lines.extend(access.except.iter().map(|it| format!("reserved for others: {}", printable(it))));
    if let Some(key) = key {
        lines.extend(slips::of_log_reader(&remote, &key).await);
    }
    let verb = if access.grants.is_empty() { "expires" } else { "all of this expires" };
    lines.extend(access.ends_us.map(|us| format!("{verb}: {}", time(us))));
    lines.extend(access.manages_node.then(|| "it also manages this node".into()));
    context.out.show(&access, || lines.join("\n"))
}

/// Lists who can read `path`, for display after a permission change.
pub(super) async fn readers(remote: &Remote, names: &Names, path: &str) -> String {
    match remote.send(ACCESS_PATH, &PathInput { path: path.into() }).await {
        Ok(access) => format!("\n{}", of_path(&access, names, path)),
        Err(error) => format!(
            "holders of sys/log_read still see all names and values; could not list the holders: {}",
            error.message
        ),
    }
}

fn of_path(access: &PathAccess, names: &Names, path: &str) -> String {
    let (detours, direct): (Vec<_>, Vec<_>) =
        access.rights.iter().partition(|it| it.detour.is_some());
    let name = |right: &PathRight| grant::named(names, &right.subject);
    let mut rows: Vec<_> = direct
        .into_iter()
        .map(|right| {
            let methods: Vec<_> =
                right.methods.iter().map(|it| it.trim_start_matches("sys/")).collect();
            let below = right
                .grant
                .prefix
                .as_deref()
                .filter(|it| !is_prefix(it.as_bytes(), path.as_bytes()));
            vec![name(right), methods.join(", "), below.unwrap_or(path).into(), source(right)]
        })
        .collect();
    rows.sort();
    let mut text = table(&["WHO", "MAY", "AT", "BY GRANT"], rows, "nobody has a grant here");
    for private in &access.private {
        text += &format!(
            "\n{} is reserved: only grants at or below it apply there",
            printable(private)
        );
    }
    // Show only the first form of indirect access per grant, which is the broadest.
    let by_grant = detours.chunk_by(|a, b| (&a.subject, a.grant.id) == (&b.subject, b.grant.id));
    let mut rows = Vec::from_iter(by_grant.map(|rights| {
        let right = rights[0];
        let effect = rights[0].detour.as_deref().unwrap_or_default();
        vec![name(right), format!("{effect} ({})", right.methods.join(", ")), source(right)]
    }));
    rows.sort();
    let detours = table(&["WHO", "HOW", "BY GRANT"], rows, "nobody");
    format!(
        "{text}\n\nHolders of sys/log_read and of some other grants can read it too:\n{detours}"
    )
}

fn source(PathRight { subject, grant, .. }: &PathRight) -> String {
    let of = (grant.subject != *subject).then(|| format!(" of {}", grant.subject));
    let until = grant.expires_us.map(|us| format!(", until {}", time(us)));
    format!("{}{}{}", grant.id, of.unwrap_or_default(), until.unwrap_or_default())
}
