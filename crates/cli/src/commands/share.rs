//! `althing share`: links for guests.

use super::{
    capsule::select::stat,
    grant, page,
    token::{guest, write_secret},
};
use crate::{prelude::*, values};
use althing_capsules::{
    api::{
        SHARE_CREATE, SHARE_LIST, SHARE_REVOKE, ShareCreateInput, ShareListInput, ShareRevokeInput,
        SharedLink,
    },
    path::rooted,
    share::{SHARE, common_folder},
};
use althing_client::{Endpoint, Token};
use althing_node::api::address::ADDRESS_SHOW;
use althing_operations::text::shell_word;
use althing_protocol::{PublicKey, SYS};
use std::{path::PathBuf, time::Duration};

/// Share files and folders by a link
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
A link follows what was shared through moves, and ends when that is deleted, replaced or hidden.

Examples:
  althing share new /photos/summer --ttl 30d --qr
  althing share new /photos/a.jpg /photos/b.jpg
  althing share list
  althing share allow ben /photos/ben")]
pub(crate) enum Command {
    /// Make a link and print it; it is never shown again
    New(New),
    /// List what is shared
    List {
        /// Only the links that show this folder or something in it
        #[arg(default_value = "/")]
        folder: String,
    },
    /// End a link
    Revoke {
        /// The link's id, as `althing share list` shows it
        id: String,
    },
    /// Let a member share the files in a folder; `althing revoke` takes that back
    Allow {
        /// The member's token, or role:NAME
        name: String,
        /// The folder, including its subfolders
        folder: String,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct New {
    /// The files and folders to share
    #[arg(required = true, value_name = "PATH")]
    paths: Vec<String>,
    /// Show where photos and videos were taken; by default, GPS positions are removed
    #[arg(long)]
    positions: bool,
    /// Let the link expire after this time: 90s, 12h, 30d
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    ttl: Option<Duration>,
    /// Show the link as a QR code too, for a phone
    #[arg(long, conflicts_with = "out")]
    qr: bool,
    /// Write the guest's token to this file instead of printing the link
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    match command {
        Command::New(args) => new(context, &args).await,
        Command::List { folder } => list(context, folder).await,
        Command::Revoke { id } => revoke(context, id).await,
        Command::Allow { name, folder } => {
            let folder = rooted(&folder);
            let effect =
                format!("{} may share the files in {}", printable(&name), printable(&folder));
            let args = grant::Grant::at(name, format!("{SYS}/{SHARE}"), folder, effect);
            grant::grant(context, args).await
        }
    }
}

async fn new(context: &Context, args: &New) -> Outcome {
    context.refuse_key("links")?;
    let remote = context.remote().await?;
    let input = input(&remote, args).await?;
    let url = remote.send(ADDRESS_SHOW, &Nothing {}).await.ok().and_then(|address| address.url);
    let url = url.unwrap_or_else(|| remote.client.endpoint().url.to_string());
    let link = remote.send(SHARE_CREATE, &input).await?;
    let mut notes =
        guest::notes(&remote, &input.folder, input.paths.as_deref(), args.positions).await;
    notes.extend(guest::empty_paths(&remote, &input.folder, None).await);
    let mut output = json!({ "id": link.id, "notes": notes });
    let mut lines = vec![format!("link {}", link.id)];
    if let Some(path) = &args.out {
        if let Err(error) = write_secret(path, &link.token) {
            remote.send(SHARE_REVOKE, &ShareRevokeInput { id: link.id }).await?;
            return Err(error.into());
        }
        output["file"] = path.display().to_string().into();
        lines.push(format!(
            "its token is in {}, and works on a member's machine; for other computers, leave out --out",
            path.display()
        ));
    } else {
        let page = page::address(&Endpoint::new(&url, Token::new(link.token.as_str())))?;
        output["token"] = link.token.into();
        output["page"] = page.clone().into();
        lines.extend(args.qr.then(|| page::qr(&page)).transpose()?);
        lines.push(page);
    }
    context.out.show(&output, || [lines, notes].concat().join("\n"))
}

async fn input(remote: &Remote, args: &New) -> Result<ShareCreateInput> {
    let ttl_seconds = args.ttl.map(|ttl| u32::try_from(ttl.as_secs())).transpose();
    let ttl_seconds = ttl_seconds.map_err(|_| {
        Error::invalid("--ttl: too long; leave it out for a link that never expires")
    })?;
    let positions = args.positions;
    let paths = Vec::from_iter(args.paths.iter().map(|path| rooted(path)));
    if let [path] = &paths[..]
        && (path.ends_with('/') || none_if(&[Kind::NotFound], stat(remote, path).await)?.is_none())
    {
        return Ok(ShareCreateInput { folder: path.clone(), paths: None, positions, ttl_seconds });
    }
    let folder = common_folder(&Vec::from_iter(paths.iter().map(String::as_str))).to_owned();
    Ok(ShareCreateInput { folder, paths: Some(paths), positions, ttl_seconds })
}

async fn list(context: &Context, path: String) -> Outcome {
    let output = context.remote().await?.answer(SHARE_LIST, &ShareListInput { path }).await?;
    context.out.show(&output, || {
        Columns::of(output.links.iter())
            .column("ID", |link| match &link.token {
                Some(name) => format!("token {name}"),
                None => link.id.clone(),
            })
            .column("SHOWS", contents)
            .column("BY", |link| or_blank(link.creator.as_ref()))
            .column("POSITIONS", |link| if link.positions { "shown" } else { "removed" })
            .column("EXPIRES", |link| link.ends_us.map_or_else(|| "never".to_owned(), time))
            .or("nothing is shared")
    })?;
    for link in output.links.iter().filter(|link| link.needs_permission) {
        context.out.note(&printable(&how_to_resume(link)));
    }
    Ok(())
}

fn how_to_resume(link: &SharedLink) -> String {
    let paths = Vec::from_iter(link.former_paths.iter().map(String::as_str));
    format!(
        "link {} works again once an owner runs: althing share allow {} {}",
        link.id,
        shell_word(link.creator.as_deref().unwrap_or("NAME")),
        shell_word(common_folder(&paths))
    )
}

fn contents(link: &SharedLink) -> String {
    match summary(&link.former_paths) {
        Some(former) if link.needs_permission => {
            format!("nothing (its creator may not share {former})")
        }
        Some(former) => format!("nothing any more (was {former})"),
        None if link.has_ended => "nothing any more".into(),
        None => summary(&link.paths).unwrap_or_else(|| "private files".into()),
    }
}

fn summary(paths: &[String]) -> Option<String> {
    match paths {
        [] => None,
        [path] => Some(printable(path).into_owned()),
        [first, others @ ..] => Some(format!("{} and {} more", printable(first), others.len())),
    }
}

/// Names the links that end when `key` loses its rights. Call this while it still has them.
pub(super) async fn ending_with(remote: &Remote, key: &PublicKey) -> Option<String> {
    let Ok(list) = remote.send(SHARE_LIST, &ShareListInput { path: "/".into() }).await else {
        return Some("If the key made shared links, they have ended.".into());
    };
    let mut links = list.links;
    let creator = Some(key.to_string());
    links.retain(|link| !link.has_ended && link.creator_key == creator);
    let line = |link: &SharedLink| match &link.paths[..] {
        [] => format!("  {}: private files", link.id),
        paths => format!("  {}: {}", link.id, printable(&paths.join(", "))),
    };
    let lines: Vec<_> = links.iter().map(line).collect();
    let fact = "The links that the key made have ended; `althing share new` makes new ones:";
    (!lines.is_empty()).then(|| format!("{fact}\n{}", lines.join("\n")))
}

async fn revoke(context: &Context, id: String) -> Outcome {
    context.refuse_key("links")?;
    let input = ShareRevokeInput { id };
    context.remote().await?.send(SHARE_REVOKE, &input).await?;
    context.out.show(&json!(input), || format!("revoked the link {}", input.id))
}
