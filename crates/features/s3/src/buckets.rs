//! Bucket operations. A bucket exists while its folder contains any capsule, including the empty folder marker.

use crate::{
    attributes::timestamp,
    conditions::Conditions,
    delete,
    functions::Call,
    list::{owner, page_size},
    payload::Payload,
    place::{Place, RAW_SUFFIX},
    put,
    refusal::{Answer, Refusal, except},
    settings, versions,
};
use althing_capsules::{Attributes, Capsule, Selection, Versioning, mount};
use althing_protocol::{Kind, RequiredGrant, Result, SYS};
use futures::{StreamExt, stream};
use s3s::{
    S3ErrorCode as Code,
    dto::{
        Bucket, BucketVersioningStatus as Status, CreateBucketInput, CreateBucketOutput,
        DeleteBucketInput, GetBucketLocationInput, GetBucketVersioningInput,
        GetBucketVersioningOutput, HeadBucketInput, ListBucketsInput, ListBucketsOutput, MFADelete,
        PutBucketVersioningInput,
    },
    path::check_bucket_name,
};

/// Returns the bucket's first capsule after the path `after`. The folder marker sorts first.
pub(crate) async fn first(
    call: &Call,
    bucket: &str,
    after: Option<String>,
) -> Result<Option<Capsule>> {
    let prefix = Place::of_bucket(bucket).path;
    let selection = Selection { prefix, after, limit: 1, ..Selection::default() };
    let listing = call.capsules.list(&call.context, selection).await?;
    Ok(listing.capsules.first().map(|found| found.show(&call.context)))
}

/// Returns whether a contract manages the bucket. Such buckets always exist and have no folder marker.
async fn is_mount(call: &Call, bucket: &str) -> Result<bool> {
    let path = Place::of_bucket(bucket).path;
    call.capsules.inspect(call.context.read, move |_, view| mount::is_mounted(view, &path)).await
}

/// Fails if the bucket does not exist. Always succeeds for tokens that cannot list the bucket, since clients check this
/// before uploading.
pub(crate) async fn require(call: &Call, bucket: &str) -> Answer<()> {
    match except(Kind::Denied, first(call, bucket, None).await)? {
        Some(None) if !is_mount(call, bucket).await? => Err(Refusal::new(
            Code::NoSuchBucket,
            format!("bucket {bucket}: does not exist; create it, or put an object into it"),
        )),
        _ => Ok(()),
    }
}

/// Creates the bucket's folder marker if it is missing.
pub(crate) async fn mark(call: &Call, bucket: &str) -> Answer<()> {
    let mark = Place::of_bucket(bucket);
    let found = except(Kind::Denied, first(call, bucket, None).await)?.flatten();
    if found.is_none_or(|capsule| capsule.path != mark.path) && !is_mount(call, bucket).await? {
        let attributes = Attributes::default();
        let empty = stream::empty().boxed();
        let (change, _) = put::store(call, &mark, attributes, Payload::default(), empty).await?;
        call.capsules.commit(&call.context, change).await?;
    }
    Ok(())
}

/// Creates a bucket. Succeeds if it already exists, as in us-east-1.
pub(crate) async fn create(call: Call, input: CreateBucketInput) -> Answer<CreateBucketOutput> {
    mark(&call, &input.bucket).await?;
    Ok(CreateBucketOutput { location: Some(format!("/{}", input.bucket)), ..Default::default() })
}

/// Deletes a bucket. Succeeds if it is missing, since one without a folder marker disappears with its last object.
pub(crate) async fn delete(call: Call, input: DeleteBucketInput) -> Answer<()> {
    let bucket = input.bucket;
    let mark = Place::of_bucket(&bucket);
    call.context.allow(&RequiredGrant::new(SYS, "delete").at(mark.path.as_str())).await?;
    let is_empty = first(&call, &bucket, Some(mark.path.clone())).await?.is_none();
    if !is_empty || !try_disable_versioning(&call, &bucket).await? {
        return Err(Refusal::new(
            Code::BucketNotEmpty,
            format!(
                "bucket {bucket}: has objects, old versions or delete markers; delete them first"
            ),
        ));
    }
    settings::forget(&call.capsules, &bucket).await?;
    delete::remove(&call, mark, Conditions::default()).await?;
    Ok(())
}

/// Returns false if the bucket still has objects, old versions or delete markers.
async fn try_disable_versioning(call: &Call, bucket: &str) -> Answer<bool> {
    let disabled = call.capsules.set_versioning(Place::name_of(bucket), None).await;
    Ok(except(Kind::Conflict, disabled)?.is_some())
}

pub(crate) async fn head(call: Call, input: HeadBucketInput) -> Answer<()> {
    require(&call, &input.bucket).await
}

/// An empty location means us-east-1. The node accepts signatures for any region.
pub(crate) async fn location(call: Call, input: GetBucketLocationInput) -> Answer<()> {
    require(&call, &input.bucket).await
}

/// Returns the versioning status, which is empty if versioning was never enabled.
pub(crate) async fn versioning(
    call: Call,
    input: GetBucketVersioningInput,
) -> Answer<GetBucketVersioningOutput> {
    require(&call, &input.bucket).await?;
    let state = versions::state(&call, &Place::of_bucket(&input.bucket).path).await?;
    let status = state.map(|state| match state {
        Versioning::Enabled => Status::from_static(Status::ENABLED),
        Versioning::Suspended => Status::from_static(Status::SUSPENDED),
    });
    Ok(GetBucketVersioningOutput { status, mfa_delete: None })
}

pub(crate) async fn put_versioning(call: Call, input: PutBucketVersioningInput) -> Answer<()> {
    let PutBucketVersioningInput { bucket, versioning_configuration: requested, .. } = input;
    let state = match requested.status.as_ref().map(Status::as_str) {
        Some(Status::ENABLED) => Versioning::Enabled,
        Some(Status::SUSPENDED) => Versioning::Suspended,
        _ => return Err(Refusal::new(Code::MalformedXML, "status: must be Enabled or Suspended")),
    };
    if requested.mfa_delete.is_some_and(|it| it.as_str() != MFADelete::DISABLED) {
        return Err(Refusal::unsupported("MFA delete"));
    }
    if is_mount(&call, &bucket).await? {
        return Err(Refusal::unsupported("versioning of a bucket that a contract manages"));
    }
    settings::prepare(&call, &bucket).await?;
    Ok(call.capsules.set_versioning(Place::name_of(&bucket), Some(state)).await?)
}

pub(crate) async fn list(call: Call, input: ListBucketsInput) -> Answer<ListBucketsOutput> {
    let ListBucketsInput { prefix, continuation_token, max_buckets, .. } = input;
    let folders = call.capsules.top_folders(&call.context).await?;
    let mut names: Vec<_> = folders.iter().map(|folder| folder.trim_matches('/')).collect();
    names.retain(|name| {
        check_bucket_name(name)
            && !name.ends_with(RAW_SUFFIX)
            && name.starts_with(prefix.as_deref().unwrap_or_default())
            && Some(*name) > continuation_token.as_deref()
    });
    names.sort_unstable();
    let (page, rest) = names.split_at(page_size(max_buckets)?.min(names.len()));
    let mut buckets = Vec::new();
    for name in page {
        // A broken contract must not break the list of all buckets.
        let found =
            if is_mount(&call, name).await? { None } else { first(&call, name, None).await? };
        let creation_date = Some(timestamp(found.map_or(0, |capsule| capsule.modified_us)));
        buckets.push(Bucket { name: Some((*name).into()), creation_date, ..Default::default() });
    }
    let continuation_token = page.last().filter(|_| !rest.is_empty()).map(|name| (*name).into());
    Ok(ListBucketsOutput {
        buckets: Some(buckets),
        continuation_token,
        prefix,
        owner: Some(owner()),
    })
}
