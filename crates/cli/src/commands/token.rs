//! `althing token`: tokens for people, phones and programs.

pub(super) mod guest;
mod issue;
pub(super) mod lifetime;
mod s3;
pub(super) mod whereabouts;

use super::{
    automation::authors,
    grant,
    titles::{self, Known},
};
use crate::{prelude::*, values};
use althing_context::container::is_in_container;
use althing_node::{
    api::{TOKEN_CREATE, TOKEN_LIST, TitleKind, TokenInput},
    outputs::tokens::Listed,
};
use althing_operations::presets;
use althing_protocol::SYS;
use std::{
    fs::{File, OpenOptions},
    io::{self, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
    time::Duration,
};

/// Manage access tokens for people, phones and programs
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Every node of the realm accepts the token. Each token has a key, and the grants of this key say what
the token may do. For somebody who lives here, `althing person add` also makes a private folder.

Examples:
  althing token new phone --role household --qr
  althing token new gran --role guest --prefix /photos/summer --ttl 30d --qr
  althing token new camera --grant sys/put --prefix /photos --ttl 30d --out camera.token
  althing --token-file camera.token kv put /photos/one @one.jpg
  althing token new backup --s3 --role writer --prefix /backup
  althing token revoke camera")]
pub(crate) enum Command {
    /// Make a token and print it; it is never shown again
    New(New),
    /// List the tokens
    List,
    /// Revoke a token and its grants on every node
    Revoke {
        /// Name of the token
        name: String,
        /// Also revoke a node-local token's grants; realm-wide tokens always lose theirs
        #[arg(long)]
        grants: bool,
        /// Take over its automations, so they keep running with your permissions
        #[arg(long)]
        adopt: bool,
    },
    /// Set the display name of a token's holder; keeps the token's id
    Rename {
        /// The token's id or name
        name: String,
        /// The new name; pass "" to remove it
        title: String,
    },
}

#[derive(Debug, Default, clap::Args)]
pub(crate) struct New {
    /// The token's id (a-z 0-9 - _), or its holder's display name
    name: String,
    /// A method that the token may use; may be repeated
    #[arg(long, value_name = "PROGRAM/METHOD")]
    grant: Vec<String>,
    /// Only at this path and below it. With a role, the token gets the role's grants that apply there
    #[arg(long, value_name = "PATH")]
    prefix: Option<String>,
    /// A role, with its grants. Ready to use: household, owner, guest (with --prefix), reader, writer,
    /// auditor, operator, submitter, worker, locker
    #[arg(long, value_name = "ROLE")]
    role: Option<String>,
    /// Let a guest see where photos and videos were taken; by default, GPS positions are removed
    #[arg(long, requires = "prefix")]
    positions: bool,
    /// Show a guest only this file or folder below the prefix; may be repeated
    #[arg(long, value_name = "PATH", requires = "prefix", conflicts_with = "grant")]
    only: Vec<String>,
    /// Let the token expire after this time: 90s, 12h, 30d
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    ttl: Option<Duration>,
    /// Show a QR code that opens the page on a phone, signed in
    #[arg(long, conflicts_with = "out")]
    qr: bool,
    /// Make credentials for S3; with --out, as an AWS credentials file
    #[arg(long, conflicts_with = "qr")]
    s3: bool,
    /// Write the token to this file, which only you can read, instead of printing it
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    match command {
        Command::New(args) => new(context, args).await,
        Command::List => list(context).await,
        Command::Revoke { name, grants, adopt } => revoke(context, name, grants, adopt).await,
        Command::Rename { name, title } => rename(context, name, &title).await,
    }
}

async fn known(remote: &Remote) -> Result<Vec<Known>> {
    let mut titles = titles::all(remote).await.people;
    let tokens = remote.send(TOKEN_LIST, &Nothing {}).await?.tokens.into_iter();
    Ok(tokens.map(|token| Known { title: titles.remove(&token.key), id: token.name }).collect())
}

/// Resolves a user-supplied id or title to a token id. Unknown names are returned unchanged and reported later.
async fn id_of(remote: &Remote, typed: String) -> Result<String> {
    if !titles::is_title(&typed) {
        return Ok(typed);
    }
    Ok(titles::find(&typed, &known(remote).await?)?.unwrap_or(typed))
}

async fn rename(context: &Context, typed: String, title: &str) -> Outcome {
    context.refuse_key("new names")?;
    let remote = context.remote().await?;
    let name = id_of(&remote, typed).await?;
    let token = named(&remote, &name).await?.pop().ok_or_else(|| {
        Error::not_found(format!(
            "token {}: does not exist; `althing token list` shows all",
            printable(&name)
        ))
    })?;
    titles::rename(&remote, TitleKind::Person, &token.key, &name, title).await
}

/// If `args.name` is a title, replaces it with a generated id and returns the title.
async fn take_title(remote: &Remote, args: &mut New) -> Result<Option<String>> {
    if !titles::is_title(&args.name) {
        return Ok(None);
    }
    let known = known(remote).await?;
    if let Some(id) = titles::find(&args.name, &known)? {
        return Err(presets::name_is_taken(&id));
    }
    let id = titles::new_id(&args.name, "person", &known)?;
    Ok(Some(std::mem::replace(&mut args.name, id)))
}

/// Lists the tokens called `name`, both node-local and realm-wide.
async fn named(remote: &Remote, name: &str) -> Result<Vec<Listed>> {
    let list = remote.send(TOKEN_LIST, &Nothing {}).await?;
    Ok(list.tokens.into_iter().filter(|token| token.name == name).collect())
}

async fn revoke(context: &Context, typed: String, with_grants: bool, adopt: bool) -> Outcome {
    let remote = context.remote().await?;
    let name = &id_of(&remote, typed).await?;
    let found = named(&remote, name).await?;
    // The automations of a node-local token keep running as long as its key has grants.
    let ending = found.iter().filter(|token| token.is_everywhere || with_grants || adopt);
    let keys = Vec::from_iter(ending.map(|token| token.key.as_str()));
    let mut notes = authors::offer_to_adopt(&remote, &keys, adopt).await;
    // Each call ends one token of this name. If there is none, the node says so.
    for _ in 0..found.len().max(1) {
        notes.extend(issue::end(&remote, name).await?);
    }
    let here = found.iter().filter(|token| !token.is_everywhere).map(|token| token.key.clone());
    notes.extend(grant::left(&remote, &Vec::from_iter(here), with_grants).await?);
    let left = (!notes.is_empty()).then(|| notes.join("\n"));
    context.out.show(&json!({ "name": name, "note": left }), || {
        [vec![format!("revoked the token of {name}")], notes].concat().join("\n")
    })
}

async fn new(context: &Context, mut args: New) -> Outcome {
    guest::check_flags(&args)?;
    let remote = context.remote().await?;
    guest::check_may_share(&remote, &args).await?;
    let title = take_title(&remote, &mut args).await?;
    make(context, &remote, &args).await?;
    let Some(title) = title else { return Ok(()) };
    for token in named(&remote, &args.name).await? {
        match titles::set(&remote, TitleKind::Person, &token.key, &title).await {
            Ok(()) => remote.out.note(&format!("in commands, its id is {}", token.name)),
            Err(error) => {
                remote.out.note(&format!("it is called {}: {}", token.name, error.message))
            }
        }
    }
    Ok(())
}

async fn make(context: &Context, remote: &Remote, args: &New) -> Outcome {
    if args.s3 {
        return s3::new(remote, args).await;
    }
    let is_plain = args.grant.is_empty() && args.role.is_none() && !args.qr;
    let issued = match issue::issue(remote, args, whereabouts::Names::Nodes).await {
        Err(error) if error.kind == Kind::Denied && is_plain => {
            return new_here(remote, args, &error).await;
        }
        issued => issued?,
    };
    let token = issued.token.text();
    let mut output = json!({
        "name": args.name, "key": issued.key, "token": *token, "page": issued.page, "notes": issued.notes,
    });
    if let Err(error) = write_out_file(args, &token, &mut output) {
        issue::end(remote, &args.name).await?;
        return Err(error.into());
    }
    let page = issued.page.as_ref().filter(|_| args.qr);
    let for_phone = page.map(|page| whereabouts::for_phone(page)).transpose()?;
    context.out.show(&output, || {
        let mut lines = vec![key_and_token(args, &issued.key, &token)];
        lines.extend(issued.notes.iter().cloned());
        lines.extend(for_phone);
        lines.join("\n")
    })
}

/// Creates a token for an observer, and prints the command that uses it.
pub(super) async fn invite_observer(remote: &Remote, ttl: Option<Duration>) -> Outcome {
    let list = remote.send(TOKEN_LIST, &Nothing {}).await?;
    let mut names =
        ["observer".to_owned()].into_iter().chain((2..).map(|n| format!("observer-{n}")));
    let name = names.find(|name| list.tokens.iter().all(|it| it.name != *name)).unwrap_or_default();
    let args = New { name, grant: vec![format!("{SYS}/log_read|status")], ttl, ..New::default() };
    let issued = issue::issue(remote, &args, whereabouts::Names::Voters).await?;
    if issued.token.nodes().is_empty() {
        issue::end(remote, &args.name).await?;
        return Err(Error::conflict(
            "observer: no member listens for other machines, so an observer could not connect; on \
             a voter, run `althing config set http.listen 0.0.0.0:3000`, and start it again",
        )
        .into());
    }
    let token = issued.token.text();
    let document =
        json!({ "token": *token, "role": "observer", "name": args.name, "key": issued.key });
    remote.out.show(&document, || {
        format!(
            "althing observe {}\n\nAnyone who has it can read the whole log, so keep it secret. \
             To revoke it: althing token revoke {}",
            *token, args.name
        )
    })
}

/// Creates a node-local token, for a caller that may manage the node but not the realm.
async fn new_here(remote: &Remote, args: &New, why: &Error) -> Outcome {
    // If the caller may not list tokens, a namesake in the realm goes unnoticed. Their keys then tell the two apart.
    if named(remote, &args.name).await.is_ok_and(|found| !found.is_empty()) {
        return Err(presets::name_is_taken(&args.name).into());
    }
    let Answer { output: made, json: mut output } =
        remote.answer(TOKEN_CREATE, &TokenInput { name: args.name.clone() }).await?;
    if let Err(error) = write_out_file(args, &made.token, &mut output) {
        issue::end(remote, &args.name).await?;
        return Err(error.into());
    }
    output["notes"] = json!([format!("only this node accepts it: {}", why.message)]);
    remote.out.show(&output, || {
        format!(
            "{}\nonly this node accepts it: {}",
            key_and_token(args, &made.key, &made.token),
            why.message
        )
    })
}

/// Writes the token to the `--out` file, if given.
fn write_out_file(args: &New, token: &str, output: &mut Value) -> Result<()> {
    let Some(path) = &args.out else { return Ok(()) };
    write_secret(path, token).map_err(|error| {
        Error::new(
            error.kind,
            format!(
                "{}; no token was made; name a new file with --out, or leave that out to print \
                 the token",
                error.message
            ),
        )
    })?;
    output["token"] = Value::Null;
    output["file"] = path.display().to_string().into();
    Ok(())
}

fn key_and_token(args: &New, key: &str, token: &str) -> String {
    let token = match &args.out {
        Some(path) => format!("its token is in {}", path.display()),
        None => format!("token {token}"),
    };
    format!("key {key}\n{token}")
}

/// Creates a file that only its owner can access. Never overwrites.
pub(super) fn create_secret(path: &Path) -> Result<File> {
    let opened = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path);
    opened.map_err(|e| creation_error(path, &e, is_in_container()))
}

pub(super) fn write_secret(path: &Path, secret: &str) -> Result<()> {
    writeln!(create_secret(path)?, "{secret}").map_err(|e| values::file_error(path, &e))
}

fn creation_error(path: &Path, cause: &io::Error, is_in_container: bool) -> Error {
    let mut error = values::file_error(path, cause);
    let is_closed =
        matches!(cause.kind(), io::ErrorKind::ReadOnlyFilesystem | io::ErrorKind::PermissionDenied);
    if is_in_container && is_closed {
        error.message += "; in a container, the file must be on a volume, such as /data";
    }
    error
}

async fn list(context: &Context) -> Outcome {
    let remote = context.remote().await?;
    let output = remote.answer(TOKEN_LIST, &Nothing {}).await?;
    let titles = titles::all(&remote).await.people;
    context.out.show(&output, || {
        Columns::of(output.tokens.iter())
            .column("NAME", |token| match titles.get(&token.key) {
                Some(title) => format!("{title} ({})", token.name),
                None => token.name.clone(),
            })
            .column("KEY", |token| &token.key)
            .column(
                "ACCEPTED BY",
                |token| if token.is_everywhere { "every node" } else { "this node" },
            )
            .column("MADE", |token| {
                or_blank((token.created_us > 0).then(|| time(token.created_us)))
            })
            .column("EXPIRES", |token| match token.ends_us {
                None => "has no grants".to_owned(),
                Some(0) => "never".to_owned(),
                Some(ends) if token.has_ended => format!("ended {}", time(ends)),
                Some(ends) => time(ends),
            })
            .or("no tokens")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_only_container_points_to_its_volume() {
        let cause = io::Error::from(io::ErrorKind::ReadOnlyFilesystem);
        for is_in_container in [true, false] {
            let error = creation_error(Path::new("ann.token"), &cause, is_in_container);
            assert_eq!(error.message.contains("/data"), is_in_container);
        }
    }
}
