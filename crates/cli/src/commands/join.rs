//! `althing join`.

use super::{
    invite::{PEERS_LISTEN, PEERS_LISTEN_IPV6},
    own,
    settings::Settings,
    up,
};
use crate::{output::bar_style, prelude::*, values::Source};
use althing_context::container::is_in_container;
use althing_node::api::ConfigSetInput;
use althing_node::{Config, JoinOptions, Joined, Node};
use althing_operations::Freshness;
use althing_protocol::{JoinToken, PublicKey, RequiredGrant, SYS, limits, sys, v1};
use std::{
    future,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener},
    path::Path,
    time::{Duration, Instant},
};

/// The warning for a voter without an address.
const UNREACHED: &str = "\
Other nodes cannot connect to this one: it connects to them. So if it loses the others, none of them can \
find it. A machine that votes should be reachable: run `althing config set peers.listen 0.0.0.0:3001`. Or \
let it only follow: `althing demote`.\n\n";
const CLIENTS_KEY: &str = "http.listen";
/// How often to poll the node's progress.
const POLL: Duration = Duration::from_millis(100);
/// How long to tolerate rejections, since some members may not have seen the join yet.
const REFUSED_FOR: Duration = Duration::from_secs(5);

/// Make this machine a member of a realm, bring it up to date, and run its node
#[derive(Debug, clap::Args)]
#[command(after_help = "\
`althing invite` on a member prints the token. The token is a secret. Other users of this machine
can see the arguments of a command, so give the token as @FILE or - (stdin).

The data directory gets a new key and the settings given here. Later, `althing up` starts the node.
If this command is interrupted, run it again. Without --peers, the node listens for other nodes on
all addresses of this machine: on port 3001, or on a free port if that one is taken. Without
--listen, it lets phones in if other members do, on the same port as they.

Examples:
  althing join @token
  althing join - --peers 0.0.0.0:3001 --advertise pi.lan:3001 <token
  althing join @token --set node.often_off=true
  althing join @token --exit && systemctl start althing")]
pub(crate) struct Args {
    /// The token, @FILE, or - for stdin
    pub(super) token: Source,
    #[command(flatten)]
    pub(super) settings: Settings,
    /// Stop the node as soon as it is up to date
    #[arg(long)]
    pub(super) exit: bool,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let mut signals = up::Signals::new()?;
    let token = token(&args.token)?;
    let data = context.data()?;
    let overrides = up::overrides(context);
    let options = JoinOptions {
        dir: data.clone(),
        token: token.clone(),
        settings: args.settings.pairs(),
        default_peers_listen: usual_listen(&token).into(),
        overrides: overrides.clone(),
    };
    let joined = tokio::select! {
        joined = althing_node::join(options) => joined?,
        () = signals.any() => return context.out.say("stopped; run the same command again to continue"),
    };
    let mut node = up::start(context, &mut signals, joined.config.clone()).await?;
    if joined.follows_members
        && let Some(listen) = listen_of_members(context, &node, &mut signals).await?
    {
        node.shutdown().await?;
        drop(node);
        let input = ConfigSetInput { key: CLIENTS_KEY.into(), value: Some(listen.to_string()) };
        joined.config.set(input)?;
        node = up::start(context, &mut signals, Config::load(&data, &overrides)?).await?;
    }
    let mut has_caught_up = false;
    let life = async {
        catch_up(context, &node).await?;
        has_caught_up = true;
        let owned = become_owner(&node, &token, &joined.local).await;
        if let Err(error) = &owned {
            context.out.note(&format!("could not make this machine an owner: {}", error.message));
        }
        // A container repeats an unfinished join at its next start.
        if !owned.is_err_and(|error| error.kind == Kind::Unavailable) {
            joined.finish()?;
        }
        node.realm().announced().await;
        welcome(context, &data, &node, &joined, args.exit)?;
        if args.exit { Ok(()) } else { future::pending().await }
    };
    up::serve(context, &node, signals, life).await?;
    // For a running node, a removal is a normal end. For a join, it is a refusal.
    if !has_caught_up && node.realm().has_departed() {
        let message =
            "join: this machine was removed from the realm; join with an empty data directory";
        return Err(Error::denied(message).into());
    }
    Ok(())
}

/// Returns a client listen address matching the other members', for failover. Catches up first, because only the
/// realm's state shows whether they serve the LAN. Returns `None` if they do not, or if the port is in use here.
async fn listen_of_members(
    context: &Context,
    node: &Node,
    signals: &mut up::Signals,
) -> Result<Option<SocketAddr>> {
    let caught_up = tokio::select! {
        caught_up = catch_up(context, node) => caught_up,
        () = signals.any() => Err(Error::unavailable("join: stopped; run the same command again to continue")),
    };
    if let Err(error) = caught_up {
        node.shutdown().await?;
        return Err(error);
    }
    // An IPv6 address may be public, so clients get one only if the members need it too.
    let any_address = match node.realm().peer_address().parse::<SocketAddr>() {
        Ok(SocketAddr::V6(_)) => IpAddr::from(Ipv6Addr::UNSPECIFIED),
        _ => IpAddr::from(Ipv4Addr::UNSPECIFIED),
    };
    let listen = node.realm_port().await?.map(|port| SocketAddr::new(any_address, port));
    Ok(listen.filter(|it| it.port() == node.address().port() || TcpListener::bind(it).is_ok()))
}

/// Returns the default peer listen address, which is loopback if all contacts are.
fn usual_listen(token: &JoinToken) -> &'static str {
    let is_loopback =
        |address: &str| address.parse::<SocketAddr>().is_ok_and(|it| it.ip().is_loopback());
    if token.contacts.iter().all(|contact| is_loopback(&contact.address)) {
        "127.0.0.1:0"
    } else if token.contacts.iter().any(|contact| contact.address.starts_with('['))
        && TcpListener::bind(PEERS_LISTEN_IPV6).is_ok()
    {
        PEERS_LISTEN_IPV6
    } else if TcpListener::bind(PEERS_LISTEN).is_ok() {
        PEERS_LISTEN
    } else {
        "0.0.0.0:0"
    }
}

/// If the invitation key has grants, uses them to make `local` an owner and then revokes them.
async fn become_owner(node: &Node, token: &JoinToken, local: &PublicKey) -> Result<()> {
    let realm = node.realm();
    // A member that is started with another machine's invitation must leave its grants alone.
    let is_own = |member: &v1::Member| member.id == realm.me() && member.invite == token.invite().0;
    let view = realm.view(Freshness::Linearizable).await?;
    if !realm.all_members(&view)?.iter().any(is_own) {
        return Ok(());
    }
    let subject = format!("key:{}", token.invite());
    let present = realm.grant_list(&view)?;
    drop(view);
    let lent = present.iter().filter(|(_, grant)| grant.subject == subject);
    let revokes = Vec::from_iter(lent.map(|(id, _)| sys::revoke(*id)));
    if revokes.is_empty() {
        return Ok(());
    }
    let grants = own::lacking(local, &present);
    let instructions = grants.iter().map(sys::grant).chain(revokes).collect();
    for outcome in realm.submit_as(&token.secret, instructions).await? {
        // The leader responds before this node has applied the entry, so wait for it.
        realm.view(Freshness::AtLeast(outcome.index)).await?;
        outcome.into_output()?;
    }
    Ok(())
}

pub(super) fn token(source: &Source) -> Result<JoinToken> {
    // Allow for UTF-16 files, as written by PowerShell.
    let text = source.read_text(2 * limits::JOIN_TOKEN_BYTES_MAX)?;
    // Accept the whole output of `althing invite`, which is a command containing the token.
    let text = text.trim_start().strip_prefix("althing join").unwrap_or(&text);
    text.split_whitespace().next().unwrap_or_default().parse()
}

/// Waits until the node has caught up with the realm, showing a progress bar.
///
/// # Errors
/// `denied` if the members reject the node: it was removed, but still has its old directory.
async fn catch_up(context: &Context, node: &Node) -> Result<()> {
    let mut let_in = Instant::now();
    let bar = context.out.bar("{spinner}");
    let entries = bar_style("{msg} {bar:30} {human_pos}/{human_len} entries, {elapsed}");
    let snapshot = bar_style("{msg} {bar:30} {bytes}/{total_bytes} of a snapshot, {elapsed}");
    let waiting = bar_style("{spinner} {msg}, {elapsed}");
    loop {
        let at = node.realm().catch_up().await;
        if at.is_done() {
            break;
        }
        match node.realm().refusal() {
            None => let_in = Instant::now(),
            Some(why) if let_in.elapsed() > REFUSED_FOR => {
                return Err(Error::denied(format!("another machine says: {why}")));
            }
            Some(_) => {}
        }
        let (look, position, length) = match (at.snapshot, at.decided) {
            (Some((have, all)), _) => (&snapshot, have, all),
            (None, Some(decided)) if at.is_in_log => (&entries, at.applied, decided),
            _ => (&waiting, 0, 0),
        };
        let waits_for = node.realm().status().ok().and_then(|status| status.waits_for);
        bar.set_message(match length {
            0 => format!("waiting for {}", waits_for.unwrap_or_else(|| "the leader".into())),
            _ => "catching up".to_owned(),
        });
        bar.set_style(look.clone());
        bar.set_length(length);
        bar.set_position(position);
        bar.tick();
        tokio::time::sleep(POLL).await;
    }
    Ok(())
}

/// Prints the machine's new identity, its node's location and its callers' permissions.
fn welcome(context: &Context, data: &Path, node: &Node, joined: &Joined, exits: bool) -> Outcome {
    let status = node.realm().status()?;
    let address = format!("http://{}", node.address());
    let peers = node.realm().peer_address();
    let grant = format!("althing grant key:{} '*/*'", joined.local);
    let is_owner = node.realm().allow(&joined.local, &RequiredGrant::new(SYS, "grant")).is_ok();
    let document = json!({
        "realm": status.realm, "name": status.name, "member": status.member,
        "node": joined.node.to_string(), "address": address, "peers": peers, "data": data,
        "local": joined.local.to_string(), "grant": grant, "s3": node.s3_url(), "owner": is_owner,
    });
    context.out.item(&document, || {
        let mut pairs = vec![
            ("realm", status.name.clone()),
            ("id", status.realm.clone()),
            ("member", status.member.to_string()),
            ("address", address.clone()),
            ("data", data.display().to_string()),
        ];
        pairs.extend(node.url().map(|url| ("elsewhere", url)));
        pairs.extend(node.s3_url().map(|url| ("s3", url)));
        if !peers.is_empty() {
            pairs.insert(4, ("peers", peers.clone()));
        }
        let stops = if exits { "" } else { "Ctrl-C stops the node. " };
        let votes = if peers.is_empty() && status.role == "voter" { UNREACHED } else { "" };
        let althing = up::command(context, data);
        let rights = match is_owner {
            true => "This machine is an owner: its commands may do everything in the realm.".to_owned(),
            false => format!(
                "Callers on this machine have no grants in the realm yet. To make it an owner, run \
                 `{althing} own` here, with the 24 words. Or, for all but the realm's own settings, run this on a \
                 member where you can manage grants:\n  {grant}"
            ),
        };
        let restart = format!("\n\n{stops}To start it again: {althing} up --existing");
        let restart = if is_in_container() { "" } else { &restart };
        format!("{}\n\n{votes}The node is up to date. {rights}{restart}",
            fields(&pairs)
        )
    })
}
