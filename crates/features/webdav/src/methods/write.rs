//! `PUT`, `MKCOL`, `DELETE`, `LOCK` and `UNLOCK`.

use crate::{
    call::Call,
    checksums::Verifier,
    edits::Beginning,
    files::Entry,
    reply::{self, Answer, Refusal},
    request::Head,
    saves::{self, Put},
};
use althing_capsules::FileTime;
use althing_capsules::{Announced, Attributes, Body, path::check_is_free};
use althing_protocol::Error;
use axum::response::{IntoResponse, Response};
use dav_server::ls::DavLockSystem;
use futures::{StreamExt, TryStreamExt, stream};
use http::{HeaderValue, StatusCode, header};

/// The file time, as ownCloud's clients and rclone send it.
const MTIME: &str = "x-oc-mtime";

pub(crate) async fn put(mut call: Call, body: Body) -> Answer<Response> {
    check_is_whole_file(&call)?;
    call.files.check_parent(&call.place).await?;
    check_conditions_and_locks(&mut call).await?;
    let Call { head, files, place, .. } = &call;
    // The declared type is left out, since file managers send the same one for all files.
    let mut attributes = Attributes::default();
    let time = head.text(MTIME).and_then(FileTime::parse);
    attributes.metadata.extend(time.map(FileTime::field));
    let size = announced_size(head);
    let announced = Announced { size, attributes: attributes.clone(), upload: None };
    let body = match size {
        Some(size) => exactly(size, body),
        None => body,
    };
    let verifier = Verifier::of(head);
    let body = verifier.iter().fold(body, |body, verifier| verifier.watch(body));
    let beginning = Beginning::default();
    let body = beginning.watch(body);
    let drive = &files.drive;
    let received =
        drive.capsules.receive(&drive.context, &place.path, false, announced, body).await?;
    let checksums = verifier.map(|verifier| verifier.verify(&place.path)).transpose()?;
    // Somebody may have locked the file during the upload.
    check_conditions_and_locks(&mut call).await?;
    call.files.remember_spelling(&call.place.path, &call.head.path.bare).await?;
    let revision = call.expected_revision();
    let evidence = saves::evidence(&call.head.headers);
    let beginning = &beginning.take();
    let put = Put {
        path: &call.place.path,
        received: &received,
        beginning,
        attributes,
        checksums,
        revision,
        evidence,
    };
    let etag = call.files.put(put).await.map_err(|it| Refusal::of_write(it, revision.is_some()))?;
    call.files.editor().note_lock_file(&call.place.path, call.place.entry.is_none());
    let mut response = reply::written(call.place.entry.is_some());
    if let Some(etag) = etag.and_then(|etag| HeaderValue::try_from(format!("\"{etag}\"")).ok()) {
        response.headers_mut().insert(header::ETAG, etag);
    }
    if time.is_some() {
        response.headers_mut().insert(MTIME, HeaderValue::from_static("accepted"));
    }
    Ok(response)
}

/// Most puts meet neither, and need no rehearsal.
async fn check_conditions_and_locks(call: &mut Call) -> Answer<()> {
    let has_conditions = call.head.is_conditional() || call.head.headers.contains_key("if");
    if !has_conditions && call.locks.are_absent()? {
        return Ok(());
    }
    call.locks = call.files.locks();
    call.rehearse(call.snapshot(), String::new()).await
}

fn check_is_whole_file(call: &Call) -> Answer<()> {
    let Call { head, place, .. } = call;
    let path = &head.path.bare;
    if head.path.has_slash || place.entry.as_ref().is_some_and(Entry::is_folder) {
        let message = format!("{path}/ names a folder; add the name of the file");
        return Err(Refusal::new(StatusCode::METHOD_NOT_ALLOWED, message));
    }
    if ["content-range", "x-update-range", "oc-chunked"]
        .iter()
        .any(|it| head.headers.contains_key(*it))
    {
        return Err(
            Error::invalid(format!("{path} cannot be written in parts; send all of it")).into()
        );
    }
    Ok(check_is_free(path)?)
}

/// Finder sends a chunked body, and its length in a header of its own.
fn announced_size(head: &Head) -> Option<u64> {
    head.text("content-length").or(head.text("x-expected-entity-length"))?.parse().ok()
}

/// Fails the upload unless it has `size` bytes.
fn exactly(size: u64, body: Body) -> Body {
    let next = move |(mut body, left): (Body, u64)| async move {
        match body.try_next().await? {
            None if left == 0 => Ok(None),
            Some(piece) if piece.len() as u64 <= left => {
                let left = left - piece.len() as u64;
                Ok(Some((piece, (body, left))))
            }
            _ => Err(Error::invalid(format!(
                "the body does not have the announced {size} bytes; send it again"
            ))),
        }
    };
    stream::try_unfold((body, size), next).boxed()
}

pub(crate) async fn mkcol(call: Call) -> Answer<Response> {
    if let Some(entry) = &call.place.entry {
        let message = format!("{} exists already; choose another name", entry.path);
        return Err(Refusal::new(StatusCode::METHOD_NOT_ALLOWED, message));
    }
    call.files.check_parent(&call.place).await?;
    call.rehearse(call.snapshot(), String::new()).await?;
    call.files.make_folder(&call.place.path).await?;
    Ok(StatusCode::CREATED.into_response())
}

pub(crate) async fn delete(call: Call) -> Answer<Response> {
    let entry = call.entry()?;
    if call.place.path.is_empty() {
        return Err(
            Error::denied("the drive itself cannot be deleted; name a file or a folder").into()
        );
    }
    call.rehearse(call.snapshot(), String::new()).await?;
    let guarded = call.files.guard_delete(&call.head, entry).await?;
    if !entry.is_folder() {
        let revision = call.expected_revision();
        let deleted = call.files.delete_file(&entry.path, revision.or(guarded)).await;
        deleted.map_err(|error| Refusal::of_write(error, revision.is_some()))?;
    } else if call.head.text("depth").is_none_or(|it| it.eq_ignore_ascii_case("infinity")) {
        call.files.delete_folder(&call.place.path).await?;
    } else {
        return Err(Error::invalid("header depth: a folder is deleted whole; leave it out").into());
    }
    call.vacate().await;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// Takes, refreshes or releases a lock.
pub(crate) async fn lock(call: Call, xml: String) -> Answer<Response> {
    // A refresh has no body.
    let is_new = !xml.is_empty();
    let (head, body) = call.ask(&call.snapshot(), xml).await?.into_parts();
    call.check(head.status)?;
    let token = head.headers.get("lock-token").and_then(|token| token.to_str().ok());
    let token = token.unwrap_or_default().trim_matches(['<', '>']);
    if head.status == StatusCode::CREATED
        && let Err(error) = reserve(&call).await
    {
        _ = call.locks.unlock(&call.dav_path()?, token).await;
        return Err(error);
    }
    if is_new {
        let is_from_office = saves::is_from_office(&call.head.headers);
        call.files.editor().note_lock(&call.place.path, token, is_from_office);
    }
    Ok(Response::from_parts(head, axum::body::Body::new(body)))
}

/// A lock on a new name creates an empty file.
async fn reserve(call: &Call) -> Answer<()> {
    let path = &call.place.path;
    call.files.check_parent(&call.place).await?;
    let received = call.files.receive_empty(path).await?;
    let attributes = Attributes::default();
    let put = Put {
        path,
        received: &received,
        beginning: &[],
        attributes,
        checksums: None,
        revision: Some(0),
        evidence: None,
    };
    call.files.put(put).await?;
    call.files.editor().note_lock_file(path, true);
    Ok(())
}
