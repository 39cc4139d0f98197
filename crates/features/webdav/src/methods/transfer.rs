//! `COPY` and `MOVE`. Nothing is deleted to make room, so a refused or interrupted request loses nothing.

use super::Method;
use crate::{
    call::{Call, internal},
    files::{Entry, Place},
    reply::{self, Answer, Refusal},
    request::parent_of,
};
use althing_capsules::{FolderPath, need, path::check_is_free};
use althing_protocol::{Error, Result};
use axum::response::Response;
use futures::FutureExt;
use http::{HeaderValue, StatusCode};

pub(crate) async fn transfer(mut call: Call, method: Method) -> Answer<Response> {
    if method == Method::Move && call.place.entry.is_none() && has_followed(&call).boxed().await? {
        call.vacate().await;
        return Ok(reply::written(false));
    }
    let source = call.entry()?.clone();
    let replace = call.head.may_overwrite()?;
    let mut destination = call.head.destination()?;
    // If a file and a folder share the name, the one of the source's kind is meant.
    destination.has_slash = source.is_folder();
    let target = call.files.locate(&destination).await?;
    check_route(&call.place, &target)?;
    call.files.check_parent(&target).await?;
    if target.entry.is_some() && !replace {
        let message = format!("{} exists already; choose another name", destination.bare);
        return Err(Refusal::new(StatusCode::PRECONDITION_FAILED, message));
    }
    let href = HeaderValue::try_from(destination.href()).map_err(internal)?;
    call.head.headers.insert("destination", href);
    if !source.is_folder() {
        call.head.headers.remove("depth");
    }
    let parent = parent_of(&destination.bare);
    let snapshot = call.snapshot().with(parent, Some(Entry::folder(parent)));
    call.rehearse(snapshot.with(&destination.bare, target.entry.clone()), String::new()).await?;

    let Call { files, place, .. } = &call;
    // The realm lets a file and a folder share a name, so the old one can go last.
    let displaced = target.entry.as_ref().filter(|old| old.is_folder() != source.is_folder());
    if let Some(old) = displaced {
        check_may_displace(&call, old).await?;
    }
    let to = &target.path;
    let slash = if source.is_folder() { "/" } else { "" };
    files
        .remember_spelling(&format!("{to}{slash}"), &format!("{}{slash}", destination.bare))
        .await?;
    let work = match (method, source.is_folder()) {
        (Method::Move, false) => files.move_file(&place.path, to, replace).boxed(),
        (Method::Move, true) => files.move_folder(&place.path, to, replace).boxed(),
        (_, false) => files.copy_file(place.content()?, to, replace).boxed(),
        (_, true) if call.head.text("depth") == Some("0") => files.make_folder(to).boxed(),
        (_, true) => files.copy_folder(&place.path, to, replace).boxed(),
    };
    work.await?;
    if let Some(old) = displaced {
        files.delete_if_present(&old.path).await?;
    }
    if method == Method::Move {
        call.vacate().await;
    }
    Ok(reply::written(target.entry.is_some()))
}

/// Whether the client listed the source before it followed its photo to this very destination.
async fn has_followed(call: &Call) -> Result<bool> {
    let Ok(destination) = call.head.destination() else { return Ok(false) };
    let Ok(target) = call.files.locate(&destination).await else { return Ok(false) };
    let drive = &call.files.local;
    let file = drive.capsules.begin_move(&drive.context, &call.place.path, &target.path).await?;
    Ok(file.done_at().await?.is_some())
}

fn check_route(source: &Place, target: &Place) -> Result<()> {
    let from = FolderPath::new(&source.path);
    let to = FolderPath::new(&target.path);
    if from.contains(&to) || to.contains(&from) {
        return Err(Error::denied(
            "the source and the destination are the same, or one contains the other; choose another destination",
        ));
    }
    check_is_free(&target.path)
}

async fn check_may_displace(call: &Call, old: &Entry) -> Result<()> {
    if old.is_folder() && !call.files.is_empty_folder(&old.path).await? {
        return Err(Error::conflict(format!(
            "{} is a folder with files; delete it first, or choose another name",
            old.path
        )));
    }
    call.files.local.context.allow(&need("delete", &old.path)).await
}
