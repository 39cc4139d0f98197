//! `althing person`: the people of the house, and their devices.

mod handout;

use crate::{prelude::*, values};
use althing_node::api::{
    DeviceInput, HomeInput, PERSON_ADD, PERSON_ADD_DEVICE, PERSON_HOME, PERSON_LIST, PERSON_REMOVE,
    PERSON_SIGN_OUT, PersonInput, RemoveInput, SignOutInput,
};
use handout::{Delivery, Handout};
use std::time::Duration;

/// Enough for `sign-out` to tell devices apart.
const KEY_DIGITS: usize = 8;

/// Add and remove people, and sign their devices in and out
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Grants, private folders, links and automations belong to a person. Each device has a token of its
own, so a lost one can be signed out alone. Only an owner may name somebody else with --person.
`althing token rename` corrects a name; the id and the private folder keep theirs.

Examples:
  althing person add Änne --qr
  althing person add-device laptop --person anne
  althing person list
  althing person sign-out laptop --person anne
  althing person remove anne --take-over")]
pub(crate) enum Command {
    /// Add a person with a private folder, and print the token of their first device
    Add {
        /// The name, in any script
        name: String,
        /// What they may do: household, reader, owner, or a role of your own [default: household]
        #[arg(long)]
        role: Option<String>,
        /// End their access after this time: 12h, 30d
        #[arg(long, value_name = "DURATION", value_parser = values::duration)]
        ttl: Option<Duration>,
        #[command(flatten)]
        delivery: Delivery,
    },
    /// List the people with their devices
    List,
    /// End a person's access on all their devices
    Remove {
        /// The person's id or name
        person: String,
        /// Make their private folders, programs, schedules and automations yours
        #[arg(long)]
        take_over: bool,
        /// Keep their private folders closed, and let the rest stop
        #[arg(long, conflicts_with = "take_over")]
        leave: bool,
    },
    /// Print a token for one more device of a person
    AddDevice {
        /// A name for the device, such as laptop
        name: String,
        /// Whose device it is, if not yours
        #[arg(long)]
        person: Option<String>,
        #[command(flatten)]
        delivery: Delivery,
    },
    /// End one device's access; its person keeps everything
    SignOut {
        /// The device's name or key, as `althing person list` shows it
        device: String,
        /// Whose device it is, if not yours
        #[arg(long)]
        person: Option<String>,
    },
    /// Give a person who has none a private folder
    Home {
        /// Who is to get it, if not you
        #[arg(long)]
        person: Option<String>,
    },
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    context.refuse_key("people and their devices")?;
    let remote = context.remote().await?;
    match command {
        Command::Add { name, role, ttl, delivery } => {
            let ttl_seconds = ttl.map(|ttl| u32::try_from(ttl.as_secs())).transpose();
            let ttl_seconds = ttl_seconds.map_err(|_| {
                Error::invalid("--ttl: too long; leave it out for access that never ends")
            })?;
            add(&remote, &PersonInput { name, role, ttl_seconds }, delivery).await
        }
        Command::List => list(&remote).await,
        Command::Remove { person, take_over, leave } => {
            let take_over = (take_over || leave).then_some(take_over);
            let removed = remote.answer(PERSON_REMOVE, &RemoveInput { person, take_over }).await?;
            let mut lines = vec![format!("{} is removed", printable(&removed.name))];
            lines.extend(removed.notes.iter().map(|note| printable(note).to_string()));
            remote.out.show(&removed, || lines.join("\n"))
        }
        Command::AddDevice { name, person, delivery } => {
            let handout = Handout::prepare(&remote, delivery).await?;
            let added = remote.answer(PERSON_ADD_DEVICE, &DeviceInput { name, person }).await?;
            handout.show(&remote, &added.output.token, added.json, vec![("key", added.output.key)])
        }
        Command::SignOut { device, person } => {
            let ended = remote.answer(PERSON_SIGN_OUT, &SignOutInput { device, person }).await?;
            if ended.is_this {
                remote.out.note(
                    "that was this token; another device of yours, or an owner, can add a new one",
                );
            }
            remote.out.show(&ended, || format!("{} is signed out", printable(&ended.name)))
        }
        Command::Home { person } => {
            let folder = remote.answer(PERSON_HOME, &HomeInput { person }).await?;
            remote.out.show(&folder, || format!("{} is private", folder.path))
        }
    }
}

async fn add(remote: &Remote, input: &PersonInput, delivery: Delivery) -> Outcome {
    let handout = Handout::prepare(remote, delivery).await?;
    let Answer { output: added, json } = remote.answer(PERSON_ADD, input).await?;
    let mut facts = vec![("id", added.id)];
    facts.extend(added.private_folder.map(|path| ("private folder", path)));
    handout.show(remote, &added.token, json, facts)
}

async fn list(remote: &Remote) -> Outcome {
    let list = remote.answer(PERSON_LIST, &Nothing {}).await?;
    remote.out.show(&list, || {
        Columns::of(list.people.iter())
            .column("NAME", |it| &it.name)
            .column("ID", |it| &it.id)
            .column("OWNER", |it| if it.is_owner { "yes" } else { "" })
            .column("PRIVATE FOLDERS", |it| Vec::from_iter(it.private_folders.clone()).join(", "))
            .column("DEVICES", |person| {
                let devices = person.devices.iter();
                let devices = devices.map(|it| format!("{} ({:.KEY_DIGITS$})", it.name, it.key));
                Vec::from_iter(devices).join(", ")
            })
            .or("no people; `althing person add NAME` adds one")
    })
}
