//! Reading an object.

use crate::{
    attributes, body,
    conditions::Conditions,
    functions::Call,
    place::Place,
    refusal::{Answer, Refusal},
    screen::text,
};
use althing_capsules::{Capsule, Found, Measure, WHOLE};
use futures::StreamExt;
use hyper::HeaderMap;
use s3s::{
    S3ErrorCode as Code, S3Request,
    dto::{
        self, ETag, GetObjectInput, GetObjectOutput, GetObjectTaggingInput, GetObjectTaggingOutput,
        HeadObjectInput, HeadObjectOutput, Timestamp, TimestampFormat,
    },
};
use std::ops::Range;

/// A capsule, with size and ETag of the bytes that a read gives.
pub(crate) struct Object {
    pub(crate) found: Found,
    pub(crate) capsule: Capsule,
    pub(crate) measure: Measure,
}

impl Object {
    pub(crate) async fn open(call: &Call, place: &Place) -> Answer<Self> {
        Self::of(call, call.capsules.open(&call.context, &place.path, place.is_raw).await?).await
    }

    pub(crate) async fn of(call: &Call, found: Found) -> Answer<Self> {
        let measure = call.capsules.measure(&found).await?;
        let mut capsule = found.show(&call.context);
        // An ETag with a dash comes from a put, so the read gives back the bytes of that put.
        if !found.is_lossless() && !measure.etag.contains('-') {
            attributes::drop_md5(&mut capsule.metadata);
        }
        Ok(Self { found, capsule, measure })
    }

    pub(crate) fn etag(&self) -> ETag {
        ETag::Strong(self.measure.etag.clone())
    }

    pub(crate) fn cut(&self, range: dto::Range) -> Answer<Range<u64>> {
        let (path, size) = (&self.capsule.path, self.measure.size);
        range.check(size).ok().filter(|range| !range.is_empty()).ok_or_else(|| {
            Refusal::new(
                Code::InvalidRange,
                format!("capsule {path}: has {size} bytes; ask for a range within them"),
            )
        })
    }

    /// The headers of the response to GET and HEAD alike, and the range that they describe.
    fn describe(
        &self,
        headers: &HeaderMap,
        range: Option<dto::Range>,
    ) -> Answer<(GetObjectOutput, Range<u64>)> {
        Conditions::of(headers).check_read(self)?;
        let is_unchanged = text(headers, "if-range").is_none_or(|known| {
            let time = Timestamp::parse(TimestampFormat::HttpDate, known).ok();
            known.trim_matches('"') == self.measure.etag
                || time == Some(attributes::modified(&self.capsule))
        });
        let range = range.filter(|_| is_unchanged).map(|range| self.cut(range)).transpose()?;
        let (size, part) = (self.measure.size, range.as_ref());
        let output = GetObjectOutput {
            accept_ranges: Some("bytes".into()),
            content_length: Some(part.map_or(size, |part| part.end - part.start) as i64),
            content_range: part.map(|part| format!("bytes {}-{}/{size}", part.start, part.end - 1)),
            e_tag: Some(self.etag()),
            ..attributes::headers(&self.capsule)
        };
        Ok((output, range.unwrap_or(WHOLE)))
    }
}

pub(crate) async fn get(call: Call, request: S3Request<GetObjectInput>) -> Answer<GetObjectOutput> {
    let input = request.input;
    let object = Object::open(&call, &Place::new(&input.bucket, &input.key)).await?;
    let (output, range) = object.describe(&request.headers, input.range)?;
    let bytes = call.capsules.read(&call.context, &object.found, range).await?;
    let permit = call.permit;
    let bytes = bytes.inspect(move |piece| {
        let _held = &permit;
        if let Err(error) = piece {
            // The client sees only that the connection breaks.
            tracing::warn!(%error, "a download over S3 broke off");
        }
    });
    Ok(GetObjectOutput { body: Some(body::blob(bytes.boxed())), ..output })
}

pub(crate) async fn head(
    call: Call,
    request: S3Request<HeadObjectInput>,
) -> Answer<HeadObjectOutput> {
    let input = request.input;
    let object = Object::open(&call, &Place::new(&input.bucket, &input.key)).await?;
    let (get, _) = object.describe(&request.headers, input.range)?;
    Ok(HeadObjectOutput {
        accept_ranges: get.accept_ranges,
        cache_control: input.response_cache_control.or(get.cache_control),
        content_disposition: input.response_content_disposition.or(get.content_disposition),
        content_encoding: input.response_content_encoding.or(get.content_encoding),
        content_language: input.response_content_language.or(get.content_language),
        content_length: get.content_length,
        content_range: get.content_range,
        content_type: input.response_content_type.or(get.content_type),
        e_tag: get.e_tag,
        expires: input.response_expires.or(get.expires),
        last_modified: get.last_modified,
        metadata: get.metadata,
        missing_meta: get.missing_meta,
        ..HeadObjectOutput::default()
    })
}

/// No object has tags. Some clients ask for them before a copy.
pub(crate) async fn tags(
    call: Call,
    request: S3Request<GetObjectTaggingInput>,
) -> Answer<GetObjectTaggingOutput> {
    let place = Place::new(&request.input.bucket, &request.input.key);
    call.capsules.open(&call.context, &place.path, place.is_raw).await?;
    Ok(GetObjectTaggingOutput::default())
}
