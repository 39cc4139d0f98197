//! `ListObjects`, `ListObjectsV2` and `ListObjectVersions`.

use crate::{
    attributes::timestamp,
    buckets, camera,
    functions::Call,
    limits::MEASURE_WAIT_MAX,
    page::{self, Item, Page},
    place::Place,
    refusal::{Answer, Refusal, except},
    versions,
};
use althing_capsules::{
    Capsule, Found, Measure, Selection, camera::Listed, limits::PAGE_ITEMS_MAX,
};
use althing_operations::Among;
use althing_protocol::Kind;
use data_encoding::BASE64URL_NOPAD;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use s3s::{
    S3ErrorCode as Code,
    dto::{
        CommonPrefix, DeleteMarkerEntry, ETag, EncodingType, ListObjectVersionsInput,
        ListObjectVersionsOutput, ListObjectsInput, ListObjectsOutput, ListObjectsV2Input,
        ListObjectsV2Output, Object, ObjectStorageClass, ObjectVersion, Owner,
    },
};
use tokio::time::{Instant, timeout_at};

const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'-').remove(b'_').remove(b'.');

/// How keys are encoded in a response.
#[derive(Clone, Copy)]
pub(crate) enum Encoding {
    Plain,
    Url,
}

impl Encoding {
    pub(crate) fn of(requested: Option<&EncodingType>) -> Answer<Self> {
        match requested.map(EncodingType::as_str) {
            None => Ok(Self::Plain),
            Some(EncodingType::URL) => Ok(Self::Url),
            Some(_) => Err(Refusal::argument("encoding-type: is unknown; use url")),
        }
    }

    pub(crate) fn apply(self, key: &str) -> String {
        match self {
            Self::Plain => key.to_owned(),
            Self::Url => utf8_percent_encode(key, ESCAPED).to_string(),
        }
    }
}

pub(crate) fn page_size(requested: Option<i32>) -> Answer<usize> {
    let Some(requested) = requested else { return Ok(PAGE_ITEMS_MAX) };
    let size = usize::try_from(requested)
        .map_err(|_| Refusal::argument("page size: is negative; leave it out"))?;
    Ok(size.min(PAGE_ITEMS_MAX))
}

/// Grants control access, so all buckets and objects report the same owner.
pub(crate) fn owner() -> Owner {
    Owner { id: Some("althing".into()), display_name: Some("althing".into()) }
}

/// Implements `ListObjects` on top of V2. It differs only in its markers, and always includes the owner.
pub(crate) async fn v1(call: Call, input: ListObjectsInput) -> Answer<ListObjectsOutput> {
    let page = v2(call, ListObjectsV2Input { fetch_owner: Some(true), ..input.into() }).await?;
    let encoding = Encoding::of(page.encoding_type.as_ref())?;
    let last = page.next_continuation_token.as_deref().map(key_in).transpose()?;
    Ok(ListObjectsOutput {
        name: page.name,
        prefix: page.prefix,
        marker: Some(page.start_after.unwrap_or_default()),
        max_keys: page.max_keys,
        is_truncated: page.is_truncated,
        contents: page.contents,
        common_prefixes: page.common_prefixes,
        delimiter: page.delimiter,
        next_marker: last.map(|key| encoding.apply(&key)),
        encoding_type: page.encoding_type,
        request_charged: None,
    })
}

pub(crate) async fn v2(call: Call, input: ListObjectsV2Input) -> Answer<ListObjectsV2Output> {
    let encoding = Encoding::of(input.encoding_type.as_ref())?;
    let token = input.continuation_token.as_deref().filter(|token| !token.is_empty());
    let marker = token.map(key_in).transpose()?.or(input.start_after.clone()).unwrap_or_default();
    let prefix = input.prefix.unwrap_or_default();
    let limit = page_size(input.max_keys)?;
    let delimiter = input.delimiter.filter(|it| !it.is_empty());
    let mut selection = selection(&input.bucket, &prefix, &marker, limit);
    selection.delimiter.clone_from(&delimiter);
    let ClientPage { items, next } = client_page(&call, selection).await?;
    let count = items.len();
    if count == 0 && marker.is_empty() {
        buckets::require(&call, &input.bucket).await?;
    }
    let root = Place::of_bucket(&input.bucket).path;
    let key = |path: &str| Some(encoding.apply(&path[root.len()..]));
    let until = Instant::now() + MEASURE_WAIT_MAX;
    let mut contents = Vec::new();
    let mut folders = Vec::new();
    for (path, item) in items {
        let path = &path;
        let capsule = match item {
            Listed::Actual(None) | Listed::Folder => {
                folders.push(CommonPrefix { prefix: key(path) });
                continue;
            }
            Listed::Actual(Some(found)) => {
                let capsule = found.show(&call.context);
                let measure = measure(&call, &found, &capsule, until).await?;
                Capsule { size: measure.size, result: Some(measure), ..capsule }
            }
            Listed::Sent(capsule) => *capsule,
        };
        contents.push(Object {
            key: key(path),
            size: Some(capsule.size as i64),
            e_tag: capsule.result.map(|measure| ETag::Strong(measure.etag)),
            last_modified: Some(timestamp(capsule.modified_us)),
            storage_class: Some(ObjectStorageClass::from_static(ObjectStorageClass::STANDARD)),
            owner: (input.fetch_owner == Some(true)).then(owner),
            ..Object::default()
        });
    }
    Ok(ListObjectsV2Output {
        name: Some(input.bucket),
        prefix: Some(encoding.apply(&prefix)),
        max_keys: Some(limit as i32),
        key_count: Some(count as i32),
        continuation_token: input.continuation_token,
        is_truncated: Some(next.is_some()),
        next_continuation_token: next
            .map(|path| BASE64URL_NOPAD.encode(&path.as_bytes()[root.len()..])),
        contents: Some(contents),
        common_prefixes: Some(folders),
        delimiter: delimiter.map(|delimiter| encoding.apply(&delimiter)),
        encoding_type: input.encoding_type,
        start_after: input.start_after.map(|key| encoding.apply(&key)),
        request_charged: None,
    })
}

/// A page with the caller's receipts from camera folders.
struct ClientPage {
    items: Vec<(String, Listed<Option<Found>>)>,
    next: Option<String>,
}

async fn client_page(call: &Call, selection: Selection) -> Answer<ClientPage> {
    let Page { items, next } = page::list(call, selection.clone()).await?;
    let receipts = call.capsules.receipts_of_client(&camera::client(call), selection).await?;
    let actual = items.into_iter().map(|Item { path, found }| (path, found));
    let Some(receipts) = receipts else {
        let items = actual.map(|(path, found)| (path, Listed::Actual(found))).collect();
        return Ok(ClientPage { items, next });
    };
    let page = receipts.merge(actual, next);
    Ok(ClientPage { items: page.items.into_iter().collect(), next: page.next })
}

fn key_in(token: &str) -> Answer<String> {
    let key =
        BASE64URL_NOPAD.decode(token.as_bytes()).ok().and_then(|key| String::from_utf8(key).ok());
    key.ok_or_else(|| {
        Refusal::argument("continuation-token: is not valid; start the listing again")
    })
}

/// Builds a selection for one page of keys, without grouping by folder.
pub(crate) fn selection(bucket: &str, prefix: &str, marker: &str, limit: usize) -> Selection {
    let Place { path: prefix, is_raw: raw, .. } = Place::new(bucket, prefix);
    // Always set `after`, so that the bucket's own folder marker is skipped.
    Selection { prefix, delimiter: None, after: Some(Place::new(bucket, marker).path), limit, raw }
}

pub(crate) async fn versions(
    call: Call,
    input: ListObjectVersionsInput,
) -> Answer<ListObjectVersionsOutput> {
    let encoding = Encoding::of(input.encoding_type.as_ref())?;
    let limit = page_size(input.max_keys)?;
    let prefix = input.prefix.unwrap_or_default();
    let marker = input.key_marker.unwrap_or_default();
    let after_id = input.version_id_marker.as_deref().filter(|id| !id.is_empty());
    let after_id = after_id.map(versions::parse).transpose()?;
    if after_id.is_some() && marker.is_empty() {
        return Err(Refusal::argument("version-id-marker: requires a key-marker"));
    }
    let delimiter = input.delimiter.filter(|it| !it.is_empty());
    let mut selection = selection(&input.bucket, &prefix, &marker, limit);
    selection.delimiter.clone_from(&delimiter);
    let sent = page::folder_of(&selection.prefix).to_owned();
    let stored = call.capsules.resolve_among(&call.context, &sent, Among::History).await?;
    for path in selection.after.iter_mut().chain([&mut selection.prefix]) {
        if path.starts_with(&sent) {
            path.replace_range(..sent.len(), &stored);
        }
    }
    let page = call.capsules.list_versions(&call.context, selection, after_id).await?;
    if page.versions.is_empty() && page.folders.is_empty() && marker.is_empty() {
        buckets::require(&call, &input.bucket).await?;
    }
    let root = Place::of_bucket(&input.bucket).path;
    let until = Instant::now() + MEASURE_WAIT_MAX;
    let key = |path: &str| Some(encoding.apply(&path.replacen(&stored, &sent, 1)[root.len()..]));
    let mut versions = Vec::new();
    let mut markers = Vec::new();
    for version in &page.versions {
        let key = key(&version.path);
        let version_id = Some(version.id.to_string());
        let owner = Some(owner());
        let is_latest = Some(version.newer == 0);
        let last_modified = Some(timestamp(version.modified_us));
        let Some(found) = &version.found else {
            markers.push(DeleteMarkerEntry { is_latest, key, last_modified, owner, version_id });
            continue;
        };
        let measure = measure(&call, found, &found.show(&call.context), until).await?;
        versions.push(ObjectVersion {
            key,
            version_id,
            is_latest,
            last_modified,
            owner,
            size: Some(measure.size as i64),
            e_tag: Some(ETag::Strong(measure.etag)),
            storage_class: Some(ObjectStorageClass::STANDARD.to_owned().into()),
            ..ObjectVersion::default()
        });
    }
    let folders = page.folders.iter().map(|folder| CommonPrefix { prefix: key(folder) });
    Ok(ListObjectVersionsOutput {
        name: Some(input.bucket),
        prefix: Some(encoding.apply(&prefix)),
        delimiter: delimiter.map(|delimiter| encoding.apply(&delimiter)),
        key_marker: Some(encoding.apply(&marker)),
        version_id_marker: Some(input.version_id_marker.unwrap_or_default()),
        max_keys: Some(limit as i32),
        encoding_type: input.encoding_type,
        versions: Some(versions),
        delete_markers: Some(markers),
        common_prefixes: Some(folders.collect()),
        is_truncated: Some(page.next.is_some()),
        next_key_marker: page.next.as_deref().and_then(key),
        next_version_id_marker: page.next_id.map(|id| id.to_string()),
        request_charged: None,
    })
}

async fn measure(call: &Call, found: &Found, capsule: &Capsule, until: Instant) -> Answer<Measure> {
    // List objects even if their transforms fail, or a sync would delete the client's copy.
    let of_failure = || Measure { size: capsule.size, etag: format!("{:.32}-1", found.version()) };
    if capsule.failure.is_some() {
        return Ok(of_failure());
    }
    let measured = timeout_at(until, call.capsules.measure(found)).await.map_err(|_| {
        let path = &capsule.path;
        let message =
            format!("capsule {path}: its size after the transforms is not known yet; try again");
        Refusal::new(Code::SlowDown, message)
    })?;
    Ok(except(Kind::GuestFailed, measured)?.unwrap_or_else(of_failure))
}
