//! `althing extension data` and `erase`.

use super::connect;
use crate::{commands::confirm, prelude::*};
use althing_extensions::api::{
    AppDataInput, AppDataItem, AppDataUsage, EXTENSION_DATA, EXTENSION_ERASE, NameInput,
};

/// Longer values are whole only with `--json`.
const VALUE_CHARS_MAX: usize = 200;

/// Delete what a disabled or removed app has stored through wasi:keyvalue
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The data does not go to the trash. Earlier log entries and backups keep their copies.")]
pub(crate) struct Erase {
    /// The app
    name: String,
    /// Do not ask
    #[arg(long)]
    yes: bool,
    /// Only count the keys
    #[arg(long)]
    dry_run: bool,
}

pub(super) async fn list(context: &Context, name: &str) -> Outcome {
    let remote = context.remote().await?;
    let mut input = AppDataInput { name: name.into(), from: None };
    loop {
        let page = remote.send(EXTENSION_DATA, &input).await?;
        page.items.iter().try_for_each(|item| context.out.item(item, || line(item)))?;
        if page.next.is_none() {
            context.out.note(&format!("{name} has stored {}", amount(page.stored)));
            return Ok(());
        }
        input.from = page.next;
    }
}

fn line(AppDataItem { bucket, key, value, .. }: &AppDataItem) -> String {
    let value = match value {
        Some(text) => preview(text.as_bytes(), VALUE_CHARS_MAX),
        None => "(not text; --json shows it)".to_owned(),
    };
    format!("{bucket:?}  {key:?}  {value}")
}

pub(super) async fn erase(context: &Context, Erase { name, yes, dry_run }: &Erase) -> Outcome {
    let remote = connect(context).await?;
    let input = AppDataInput { name: name.clone(), from: None };
    // Data that cannot be read, and so not be counted, must still be erasable.
    let page = none_if(&[Kind::Conflict], remote.send(EXTENSION_DATA, &input).await)?;
    if page.as_ref().is_some_and(|page| page.items.is_empty() && page.stored.keys == 0) {
        let message = format!("no data is stored for an app named {name}; check the name");
        return Err(Error::not_found(message).into());
    }
    let stored = page.map(|page| page.stored);
    let data = stored.map_or_else(|| "all data".to_owned(), amount);
    let document = json!({ "name": name, "dry_run": dry_run, "stored": stored });
    if *dry_run {
        return context.out.show(&document, || format!("{name}: would erase {data}"));
    }
    confirm(*yes, &format!("Erase {data} of the app {name}?"))?;
    remote.send(EXTENSION_ERASE, &NameInput { name: name.clone() }).await?;
    context.out.show(&document, || format!("{name}: erased {data}"))
}

fn amount(stored: AppDataUsage) -> String {
    format!("{} ({})", counted(stored.keys, "key"), size(stored.bytes))
}
