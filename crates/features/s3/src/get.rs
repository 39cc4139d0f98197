//! Reading an object.

use crate::{
    attributes, body, camera,
    conditions::Conditions,
    functions::Call,
    notes::Notes,
    payload::with_checksum,
    place::Place,
    refusal::{Answer, Refusal},
    screen::text,
    versions,
};
use althing_capsules::{Capsule, Found, Measure, WHOLE, download};
use s3s::{
    S3ErrorCode as Code,
    dto::{self, ObjectAttributes},
};
use std::ops::Range;

/// A capsule, with the size and ETag of the bytes that a read returns.
pub(crate) struct Object {
    pub(crate) found: Found,
    pub(crate) capsule: Capsule,
    pub(crate) measure: Measure,
    pub(crate) version_id: Option<String>,
}

impl Object {
    pub(crate) async fn open(call: &Call, place: &Place, version: Option<&str>) -> Answer<Self> {
        let sent = if version.is_none() { camera::open(call, place).await? } else { None };
        let found = match sent {
            Some(found) => found,
            None => versions::open(call, place, version).await?,
        };
        let version_id = versions::id_of(call, place, &found).await?;
        Ok(Self { version_id, ..Self::of(call, found).await? })
    }

    pub(crate) async fn of(call: &Call, found: Found) -> Answer<Self> {
        let measure = call.capsules.measure(&found).await?;
        let mut capsule = found.show(&call.context);
        // An ETag with a dash was recorded at upload, so the read returns the uploaded bytes and their MD5 is valid.
        if !found.is_lossless(&measure) && !measure.etag.contains('-') {
            attributes::drop_md5(&mut capsule.metadata);
        }
        Ok(Self { found, capsule, measure, version_id: None })
    }

    pub(crate) fn etag(&self) -> dto::ETag {
        dto::ETag::Strong(self.measure.etag.clone())
    }

    pub(crate) fn checksum(&self) -> Option<dto::Checksum> {
        Notes::of(&self.capsule).checksum(&self.measure.etag)
    }

    pub(crate) fn cut(&self, range: dto::Range) -> Answer<Range<u64>> {
        let path = &self.capsule.path;
        let size = self.measure.size;
        range.check(size).ok().filter(|range| !range.is_empty()).ok_or_else(|| {
            let message =
                format!("capsule {path}: is {size} bytes long; request a range within that size");
            Refusal::new(Code::InvalidRange, message)
        })
    }

    /// Builds the response headers for GET and HEAD, and returns the byte range that they describe.
    fn describe(
        &self,
        call: &Call,
        range: Option<dto::Range>,
    ) -> Answer<(dto::GetObjectOutput, Range<u64>)> {
        attributes::add_response_headers(&self.capsule, &call.extensions);
        let headers = &call.headers;
        Conditions::of(headers).check_read(self)?;
        let is_unchanged = text(headers, "if-range").is_none_or(|known| {
            let time = dto::Timestamp::parse(dto::TimestampFormat::HttpDate, known).ok();
            known.trim_matches('"') == self.measure.etag
                || time == Some(attributes::timestamp(self.capsule.modified_us))
        });
        let range = range.filter(|_| is_unchanged).map(|range| self.cut(range)).transpose()?;
        let size = self.measure.size;
        let part = range.as_ref();
        let sends_checksum = part.is_none()
            && text(headers, "x-amz-checksum-mode")
                .is_some_and(|mode| mode.eq_ignore_ascii_case("ENABLED"));
        let checksum = self.checksum().filter(|_| sends_checksum).unwrap_or_default();
        let output = dto::GetObjectOutput {
            checksum_type: checksum.checksum_type,
            accept_ranges: Some("bytes".into()),
            content_length: Some(part.map_or(size, |part| part.end - part.start) as i64),
            content_range: part.map(|part| format!("bytes {}-{}/{size}", part.start, part.end - 1)),
            e_tag: Some(self.etag()),
            version_id: self.version_id.clone(),
            ..attributes::headers(&self.capsule)
        };
        Ok((with_checksum!(checksum => output), range.unwrap_or(WHOLE)))
    }
}

pub(crate) async fn get(call: Call, input: dto::GetObjectInput) -> Answer<dto::GetObjectOutput> {
    let place =
        Place::of_version(&call, &input.bucket, &input.key, input.version_id.as_deref()).await?;
    let object = Object::open(&call, &place, input.version_id.as_deref()).await?;
    let (output, range) = object.describe(&call, input.range)?;
    let bytes = call.capsules.read(&call.context, &object.found, range).await?;
    Ok(dto::GetObjectOutput { body: Some(body::blob(download(bytes, call.permit))), ..output })
}

pub(crate) async fn head(call: Call, input: dto::HeadObjectInput) -> Answer<dto::HeadObjectOutput> {
    let place =
        Place::of_version(&call, &input.bucket, &input.key, input.version_id.as_deref()).await?;
    if input.version_id.is_none()
        && let Some(output) = camera::head(&call, &place).await?
    {
        return Ok(output);
    }
    let object = Object::open(&call, &place, input.version_id.as_deref()).await?;
    let (get, _) = object.describe(&call, input.range)?;
    let output = dto::HeadObjectOutput {
        accept_ranges: get.accept_ranges,
        content_length: get.content_length,
        content_range: get.content_range,
        content_type: get.content_type,
        e_tag: get.e_tag,
        last_modified: get.last_modified,
        metadata: get.metadata,
        missing_meta: get.missing_meta,
        checksum_type: get.checksum_type,
        server_side_encryption: get.server_side_encryption,
        version_id: get.version_id,
        ..Default::default()
    };
    Ok(with_checksum!(get => output))
}

/// Handles `GetObjectAttributes`. The only multipart detail retained is the part count in the ETag.
pub(crate) async fn summary(
    call: Call,
    input: dto::GetObjectAttributesInput,
) -> Answer<dto::GetObjectAttributesOutput> {
    let place =
        Place::of_version(&call, &input.bucket, &input.key, input.version_id.as_deref()).await?;
    let object = Object::open(&call, &place, input.version_id.as_deref()).await?;
    Conditions::of(&call.headers).check_read(&object)?;
    let last_modified = Some(attributes::timestamp(object.capsule.modified_us));
    let mut output = dto::GetObjectAttributesOutput { last_modified, ..Default::default() };
    output.version_id.clone_from(&object.version_id);
    let count = object.measure.etag.split_once('-').and_then(|(_, count)| count.parse().ok());
    let parts = dto::GetObjectAttributesParts { total_parts_count: count, ..Default::default() };
    for name in input.object_attributes.iter().flat_map(|names| names.as_str().split(',')) {
        match name.trim() {
            ObjectAttributes::ETAG => output.e_tag = Some(object.etag()),
            ObjectAttributes::CHECKSUM => output.checksum = object.checksum(),
            ObjectAttributes::OBJECT_PARTS => output.object_parts = count.map(|_| parts.clone()),
            ObjectAttributes::OBJECT_SIZE => output.object_size = Some(object.measure.size as i64),
            ObjectAttributes::STORAGE_CLASS => {
                output.storage_class = Some("STANDARD".to_owned().into())
            }
            other => {
                let message = format!("attribute {other}: is unknown; leave it out");
                return Err(Refusal::argument(message));
            }
        }
    }
    Ok(output)
}
