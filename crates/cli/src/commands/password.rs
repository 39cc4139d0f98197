//! `althing password`: the passwords with which desktops and phones use WebDAV.

use crate::prelude::*;
use althing_node::api::address::{ADDRESS_SHOW, AddressShown};
use althing_webdav::api::{
    PASSWORD_CREATE, PASSWORD_LIST, PASSWORD_REVOKE, PasswordCreateInput, PasswordCreated,
    PasswordRevokeInput,
};

const ONLY_HERE: &str =
    "this address works only on the node's machine; `althing address` says how to let others in";
const ONLY_UPLOADS: &str = "this password is for uploads, and sees only this phone's photos; to get photos \
    back, use the page, or a password made without --camera under another device name";
const NOT_FOR_BACKUPS: &str = "this password can change and delete the same files as you, so give a phone's \
    backup app one that is made with --camera";

/// Give a desktop or a phone its own WebDAV password
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
A password opens the files of the person who made it, and ends with that person's access.

Examples:
  althing password new laptop
  althing --token-file ann.token password new phone --camera
  althing password list
  althing password revoke phone --person ann")]
pub(crate) enum Command {
    /// Make or replace the password of one of your devices; it is never shown again
    #[command(alias = "create")]
    New {
        /// A name for the device, such as laptop
        device: String,
        /// Set up a phone, which reaches only this folder [default: that of your earlier phone, or /camera/PERSON/DEVICE]
        #[arg(long, value_name = "FOLDER")]
        camera: Option<Option<String>>,
        /// Do not make the folder private; a first one is then /photos/PERSON-DEVICE
        #[arg(long, requires = "camera")]
        shared: bool,
        /// Confirm that this is the phone that had the name before; it keeps its folder
        #[arg(long)]
        same_phone: bool,
    },
    /// List your devices, or everybody's if you are an owner
    #[command(visible_alias = "ls")]
    List,
    /// Revoke a device's password; a phone's photos stay
    Revoke {
        /// The device, as `althing password list` shows it
        device: String,
        /// Whose device it is, if not yours; for owners
        #[arg(long)]
        person: Option<String>,
    },
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    match command {
        Command::New { device, camera, shared, same_phone } => {
            let input = PasswordCreateInput {
                device,
                camera: camera.is_some(),
                folder: camera.flatten(),
                shared,
                same_phone,
            };
            create(context, &input).await
        }
        Command::List => list(context).await,
        Command::Revoke { device, person } => {
            revoke(context, &PasswordRevokeInput { device, person }).await
        }
    }
}

async fn create(context: &Context, input: &PasswordCreateInput) -> Outcome {
    context.refuse_key("changes of passwords")?;
    let remote = context.remote().await?;
    let created = remote.answer(PASSWORD_CREATE, input).await?;
    // Not every token may ask for this, and the password must be shown regardless.
    let address = remote.send(ADDRESS_SHOW, &Nothing {}).await.ok();
    context.out.show(&created, || in_words(&created, address.as_ref()))?;
    if created.is_replacement {
        context.out.note(&format!("the earlier password of {} no longer works", input.device));
    }
    context.out.note(if created.folder.is_some() { ONLY_UPLOADS } else { NOT_FOR_BACKUPS });
    if let Some(advice) = &created.advice {
        context.out.note(&printable(advice));
    }
    if created.url.starts_with("http://") {
        context.out.note(ONLY_HERE);
    }
    context.out.note(&format!(
        "the password is shown only once; to revoke it, run: althing password revoke {} --person {}",
        input.device, created.user
    ));
    Ok(())
}

fn in_words(created: &PasswordCreated, address: Option<&AddressShown>) -> String {
    let mut pairs = vec![
        ("address", created.url.clone()),
        ("user", created.user.clone()),
        ("password", created.password.clone()),
    ];
    if let Some(folder) = &created.folder {
        let privacy = if created.is_private { "private" } else { "not private" };
        pairs.push(("folder", format!("{} ({privacy})", printable(folder))));
    }
    if let Some(AddressShown { url: Some(url), authority_sha256: Some(hash), .. }) = address {
        pairs
            .push(("certificate", format!("{url}/v1/authority, or `althing address certificate`")));
        pairs.push(("its SHA-256", hash.clone()));
    }
    fields(&pairs)
}

async fn list(context: &Context) -> Outcome {
    let list = context.remote().await?.answer(PASSWORD_LIST, &Nothing {}).await?;
    context.out.show(&list, || {
        Columns::of(list.passwords.iter())
            .column("PERSON", |it| &it.person)
            .column("DEVICE", |it| &it.device)
            .column("REACHES", |it| match &it.folder {
                Some(folder) => folder.as_str(),
                None if it.camera => "its camera folder",
                None => "the person's files",
            })
            .column("CREATED", |it| time(it.created_us))
            .or("no device passwords; `althing password new DEVICE` makes one")
    })
}

async fn revoke(context: &Context, input: &PasswordRevokeInput) -> Outcome {
    context.refuse_key("changes of passwords")?;
    let revoked = context.remote().await?.answer(PASSWORD_REVOKE, input).await?;
    context.out.show(&revoked, || {
        format!("the password of {}'s {} is revoked", revoked.person, revoked.device)
    })
}
