//! Lists of unfinished uploads, and of their parts.

use super::uploads::{self, Name};
use crate::{
    functions::Call,
    list::{Encoding, page_size},
    notes::checksum_type,
    payload::with_checksum,
    refusal::Answer,
};
use s3s::dto::{
    CommonPrefix, ETag, ListMultipartUploadsInput, ListMultipartUploadsOutput, ListPartsInput,
    ListPartsOutput, MultipartUpload, Part,
};
use std::ops::Bound;

pub(crate) async fn parts(call: Call, input: ListPartsInput) -> Answer<ListPartsOutput> {
    let name = Name::new(&call, input.bucket, input.key, input.upload_id);
    let limit = page_size(input.max_parts)?;
    let after = input.part_number_marker.unwrap_or(0);
    let page = call.uploads.read(&name, |upload| {
        let mut rest = upload.parts.range((Bound::Excluded(after), Bound::Unbounded));
        let parts: Vec<_> =
            rest.by_ref().take(limit).map(|(number, part)| show(*number, part)).collect();
        let plan = &upload.plan;
        ListPartsOutput {
            is_truncated: Some(rest.next().is_some()),
            next_part_number_marker: parts.last().and_then(|part| part.part_number),
            parts: Some(parts),
            checksum_algorithm: plan.algorithm.map(|algorithm| algorithm.name().into()),
            checksum_type: plan.algorithm.map(|_| checksum_type(plan.is_composite)),
            ..ListPartsOutput::default()
        }
    })?;
    Ok(ListPartsOutput {
        bucket: Some(name.bucket),
        key: Some(name.key),
        upload_id: Some(name.id),
        max_parts: Some(limit as i32),
        part_number_marker: Some(after),
        ..page
    })
}

fn show(number: i32, part: &uploads::Part) -> Part {
    let shown = Part {
        e_tag: Some(ETag::Strong(part.digests.etag())),
        last_modified: Some(part.time.into()),
        part_number: Some(number),
        size: Some(part.content.size() as i64),
        ..Default::default()
    };
    with_checksum!(part.digests.checksum => shown)
}

pub(crate) async fn uploads(
    call: Call,
    input: ListMultipartUploadsInput,
) -> Answer<ListMultipartUploadsOutput> {
    let encoding = Encoding::of(input.encoding_type.as_ref())?;
    let limit = page_size(input.max_uploads)?;
    let items = items(&call, &input);
    let encode = |key: Option<String>| key.map(|key| encoding.apply(&key));
    let mut output = ListMultipartUploadsOutput {
        bucket: Some(input.bucket),
        delimiter: encode(input.delimiter),
        encoding_type: input.encoding_type,
        is_truncated: Some(items.len() > limit),
        key_marker: encode(input.key_marker),
        max_uploads: Some(limit as i32),
        prefix: encode(input.prefix),
        upload_id_marker: input.upload_id_marker,
        ..ListMultipartUploadsOutput::default()
    };
    for mut item in items.into_iter().take(limit) {
        item.key = encode(item.key);
        output.next_key_marker.clone_from(&item.key);
        output.next_upload_id_marker.clone_from(&item.upload_id);
        if item.upload_id.is_some() {
            output.uploads.get_or_insert_default().push(item);
        } else {
            output.common_prefixes.get_or_insert_default().push(CommonPrefix { prefix: item.key });
        }
    }
    Ok(output)
}

/// Returns the uploads and folders after the pagination markers. Folders only have `key` set.
fn items(call: &Call, input: &ListMultipartUploadsInput) -> Vec<MultipartUpload> {
    let prefix = input.prefix.as_deref().unwrap_or_default();
    let delimiter = input.delimiter.as_deref().filter(|text| !text.is_empty());
    let all = call.uploads.list(&call.context.caller.key, &input.bucket);
    let items = all.into_iter().filter_map(|(Name { key, id, .. }, begun)| {
        let rest = key.strip_prefix(prefix)?;
        let folder =
            delimiter.and_then(|text| Some(format!("{prefix}{}{text}", rest.split_once(text)?.0)));
        let (upload_id, initiated) = folder.is_none().then(|| (id, begun.into())).unzip();
        let key = folder.or(Some(key));
        Some(MultipartUpload { key, upload_id, initiated, ..MultipartUpload::default() })
    });
    let is_after_marker = |item: &MultipartUpload| match input.upload_id_marker {
        Some(_) => (&item.key, &item.upload_id) > (&input.key_marker, &input.upload_id_marker),
        None => item.key > input.key_marker,
    };
    let mut items: Vec<_> = items.filter(is_after_marker).collect();
    items.dedup();
    items
}
