//! The operations of this feature, and their grants.

use crate::{
    Media,
    api::{
        self, CompanionsInput, CopiesInput, FolderCoverInput, MediaListInput, MediaShowInput,
        SetDateInput, ThumbnailInput, TimelineInput,
    },
    companions, cover, files, thumbnails, timeline,
};
use althing_capsules::{need, path::rooted};
use althing_operations::{
    Among, GrantTemplate, Operation, Paths, Quantifier, RequiredGrant, Requirement, with,
};
use althing_protocol::SYS;
use serde_json::json;
use std::sync::Arc;

pub(crate) fn all(media: &Arc<Media>) -> Vec<Operation> {
    let at_path = |method: &str| GrantTemplate::new(SYS, method).at("path");
    vec![
        Operation::query(
            api::MEDIA_THUMBNAIL,
            "Returns a small, upright JPEG of a picture, or of one page of a PDF.",
            at_path("get"),
            |input: &ThumbnailInput| Ok(need("get", &rooted(&input.path))),
            with(media, thumbnails::thumbnail),
        ).paths(Paths::of(&["path"]).among(|input| Some(if input["deleted"].is_null() { Among::Present } else { Among::History })))
        .example(json!({"path": "/photos/a.jpg"})),
        Operation::query(
            api::MEDIA_LIST,
            "Lists the pictures and videos in a folder with their dates, a page at a time.",
            at_path("list"),
            // Access is checked by the capsule listing, since a link to selected files has no grant for their folder.
            |_: &MediaListInput| Ok(None::<RequiredGrant>),
            with(media, files::list),
        ).paths(&["path"])
        .example(json!({"path": "/photos", "recursive": true, "taken": "2022-08"})),
        Operation::query(
            api::MEDIA_TIMELINE,
            "Lists the pictures and videos in a folder, newest first, a page at a time.",
            at_path("list"),
            // Access is checked by the capsule listing, as above.
            |_: &TimelineInput| Ok(None::<RequiredGrant>),
            with(media, timeline::page),
        ).paths(&["path"])
        .example(json!({"path": "/photos", "recursive": true})),
        Operation::query(
            api::MEDIA_COVER,
            "Counts the files of a folder and chooses a cover, leaving out its private subfolders.",
            at_path("list"),
            // Access is checked by the capsule listing, as above.
            |_: &FolderCoverInput| Ok(None::<RequiredGrant>),
            with(media, cover::of_folder),
        ).paths(&["path"])
        .example(json!({"path": "/photos"})),
        Operation::query(
            api::MEDIA_COPIES,
            "Names the other files that have the same content as these pictures and videos.",
            GrantTemplate::new(SYS, "get").at("paths"),
            // `copies::find` checks access to each path.
            |_: &CopiesInput| Ok(None::<RequiredGrant>),
            with(media, timeline::copies::find),
        ).paths(&["paths"])
        .example(json!({"paths": ["/photos/a.jpg"]})),
        Operation::query(
            api::MEDIA_SHOW,
            "Says when a picture or a video was taken, and how the node knows.",
            at_path("get"),
            |input: &MediaShowInput| Ok(need("get", &rooted(&input.path))),
            with(media, files::show),
        ).paths(&["path"])
        .example(json!({"path": "/photos/a.jpg"})),
        Operation::query(
            api::MEDIA_COMPANIONS,
            "Names the JSON files, XMP files and Live Photo videos that an export has put beside these pictures and videos.",
            GrantTemplate::new(SYS, "get").at("paths"),
            // `companions::find` checks access to each path.
            |_: &CompanionsInput| Ok(None::<RequiredGrant>),
            with(media, companions::find),
        ).paths(&["paths"])
        .example(json!({"paths": ["/photos/a.jpg"]})),
        Operation::local_action(
            api::MEDIA_SET_DATE,
            "Corrects the date of a picture or a video. The bytes of the file do not change.",
            Requirement::of(Quantifier::All, SYS, &["get", "put"]).at_input("path"),
            |input: &SetDateInput| Ok(need("put", &rooted(&input.path))),
            with(media, files::set_date),
        ).paths(&["path"])
        .example(json!({"path": "/photos/a.jpg", "taken": "1965-06-01"})),
    ]
}
