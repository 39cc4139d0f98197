//! Applies a token's [`Spellings`] to its requests.

use crate::{
    functions::Call,
    place::Place,
    refusal::{Answer, Refusal},
};
use althing_capsules::spelling::{Deletion, Spellings};
use althing_protocol::Result;
use s3s::S3ErrorCode as Code;

fn of(call: &Call) -> Spellings<'_> {
    Spellings::of(&call.capsules, &call.context, None)
}

/// The prefix of the caller's records.
pub(crate) fn base(call: &Call) -> String {
    of(call).base()
}

/// Records the caller's spelling of `place`, which it must be allowed to write.
pub(crate) async fn remember(call: &Call, place: &Place) -> Result<()> {
    let Some(sent) = &place.sent else { return Ok(()) };
    of(call).remember(&place.path, sent).await
}

/// Records the source's spelling if a copy only respells it, so that [`guard_delete`] recognises the rest of a rename.
pub(crate) async fn note_copy(call: &Call, from: &Place, to: &Place) -> Result<()> {
    if from.path == to.path { remember(call, from).await } else { Ok(()) }
}

/// Rejects a delete in one spelling if the caller has put the object in another. The client takes them for two
/// objects, and means to keep one.
///
/// Returns the revision that the delete must expect, since a sync client sends both requests at once.
pub(crate) async fn guard_delete(call: &Call, place: &Place) -> Answer<Option<u64>> {
    let Some(sent) = &place.sent else { return Ok(None) };
    if let Deletion::Allowed(revision) = of(call).judge_delete(&place.path, sent).await? {
        return Ok(revision);
    }
    let message = format!(
        "capsule {}: this token has written the name in another Unicode form, and both mean one file; to delete it, \
         use the key that a listing of the bucket shows",
        place.path
    );
    Err(Refusal::new(Code::InvalidRequest, message))
}
