//! The functions of S3 that Althing has. s3s answers all others with `NotImplemented`.

use crate::{
    Gate, Work, buckets, copy, cors, credentials, delete,
    dispatch::Signed,
    get, lifecycle, list,
    multipart::{self, Uploads},
    put,
    refusal::{Answer, Refusal},
    tags,
};
use althing_capsules::Capsules;
use althing_operations::Context;
use althing_protocol::Error;
use futures::{TryFutureExt, future::BoxFuture};
use hyper::{HeaderMap, Uri, http::Extensions};
use s3s::{S3, S3Request, S3Response, S3Result, TrailingHeaders, dto};
use std::sync::Arc;
use tokio::sync::OwnedSemaphorePermit;

#[derive(Clone)]
pub(crate) struct Api {
    pub(crate) capsules: Arc<Capsules>,
    pub(crate) gate: Arc<dyn Gate>,
    pub(crate) uploads: Arc<Uploads>,
    pub(crate) secrets: Arc<credentials::Secrets>,
}

/// A request that the node has admitted.
pub(crate) struct Call {
    pub(crate) capsules: Arc<Capsules>,
    pub(crate) uploads: Arc<Uploads>,
    pub(crate) context: Context,
    pub(crate) permit: OwnedSemaphorePermit,
    pub(crate) uri: Uri,
    /// As the client sent them. s3s has not seen all of them.
    pub(crate) headers: HeaderMap,
    pub(crate) trailers: Option<TrailingHeaders>,
    pub(crate) extensions: Extensions,
}

type Function<I, O> = fn(Call, I) -> BoxFuture<'static, Answer<O>>;

impl Api {
    /// A call without anything of HTTP.
    pub(crate) fn call(&self, context: Context, permit: OwnedSemaphorePermit) -> Call {
        let (capsules, uploads) = (Arc::clone(&self.capsules), Arc::clone(&self.uploads));
        let (uri, headers, extensions) = Default::default();
        Call { capsules, uploads, context, permit, uri, headers, trailers: None, extensions }
    }

    /// Runs `function` in the name of the token that signed the request.
    async fn run<I: Send, O: Send>(
        &self,
        name: &str,
        request: S3Request<I>,
        function: Function<I, O>,
    ) -> S3Result<S3Response<O>> {
        let S3Request { input, uri, mut extensions, .. } = request;
        let signed = extensions.remove::<Signed>().ok_or_else(credentials::unknown)?;
        let caller = self.gate.caller(signed.secret.expose()).ok_or_else(credentials::unknown)?;
        let (headers, trailers) = (signed.head.headers.clone(), signed.trailers.clone());
        // The gate knows no type of S3, so the answer goes past it.
        let mut answer = None;
        let slot = &mut answer;
        let work: Work<'_> = Box::new(move |context, permit| {
            Box::pin(async move {
                let call =
                    Call { uri, headers, trailers, extensions, ..self.call(context, permit) };
                let answer = match signed.check(name.trim_start_matches("s3."), &call).await {
                    Ok(()) => function(call, input).await,
                    Err(refusal) => Err(refusal),
                };
                slot.insert(answer).as_ref().map(|_| ()).map_err(|refusal| refusal.error.clone())
            })
        });
        let admitted = Arc::clone(&self.gate).admit(name, caller, work).await;
        let refusal = match (answer, admitted) {
            (Some(Ok(output)), _) => return Ok(S3Response::new(output)),
            // The gate has put the token's name into the message.
            (Some(Err(refusal)), Err(error)) => Refusal { error, ..refusal },
            (None, Err(error)) => error.into(),
            (_, Ok(())) => Error::internal(format!("{name}: has no answer")).into(),
        };
        Err(refusal.into())
    }
}

/// The output of a function that has nothing to tell but its success.
fn empty<O: Default>((): ()) -> O {
    O::default()
}

macro_rules! functions {
    ($($name:ident($input:ident) -> $output:ident = $function:path $(=> $output_of:path)?;)*) => {
        #[async_trait::async_trait]
        impl S3 for Api {
            $(async fn $name(&self, request: S3Request<dto::$input>) -> S3Result<S3Response<dto::$output>> {
                // Inside a method of `async_trait`, the compiler caches no proof that a type is `Send`.
                // Without this function, each method takes seconds to check.
                fn boxed(call: Call, input: dto::$input) -> BoxFuture<'static, Answer<dto::$output>> {
                    Box::pin($function(call, input)$(.map_ok($output_of))?)
                }
                self.run(concat!("s3.", stringify!($name)), request, boxed).await
            })*
        }
    };
}

functions! {
    list_buckets(ListBucketsInput) -> ListBucketsOutput = buckets::list;
    create_bucket(CreateBucketInput) -> CreateBucketOutput = buckets::create;
    delete_bucket(DeleteBucketInput) -> DeleteBucketOutput = buckets::delete => empty;
    head_bucket(HeadBucketInput) -> HeadBucketOutput = buckets::head => empty;
    get_bucket_location(GetBucketLocationInput) -> GetBucketLocationOutput = buckets::location => empty;
    get_bucket_versioning(GetBucketVersioningInput) -> GetBucketVersioningOutput = buckets::versioning;
    put_bucket_versioning(PutBucketVersioningInput) -> PutBucketVersioningOutput = buckets::put_versioning => empty;
    put_bucket_lifecycle_configuration(PutBucketLifecycleConfigurationInput) -> PutBucketLifecycleConfigurationOutput = lifecycle::put => empty;
    get_bucket_lifecycle_configuration(GetBucketLifecycleConfigurationInput) -> GetBucketLifecycleConfigurationOutput = lifecycle::get;
    delete_bucket_lifecycle(DeleteBucketLifecycleInput) -> DeleteBucketLifecycleOutput = lifecycle::delete => empty;
    list_object_versions(ListObjectVersionsInput) -> ListObjectVersionsOutput = list::versions;
    get_bucket_cors(GetBucketCorsInput) -> GetBucketCorsOutput = cors::get;
    put_bucket_cors(PutBucketCorsInput) -> PutBucketCorsOutput = cors::put => empty;
    delete_bucket_cors(DeleteBucketCorsInput) -> DeleteBucketCorsOutput = cors::delete => empty;
    list_objects(ListObjectsInput) -> ListObjectsOutput = list::v1;
    list_objects_v2(ListObjectsV2Input) -> ListObjectsV2Output = list::v2;
    get_object(GetObjectInput) -> GetObjectOutput = get::get;
    head_object(HeadObjectInput) -> HeadObjectOutput = get::head;
    get_object_tagging(GetObjectTaggingInput) -> GetObjectTaggingOutput = tags::get;
    put_object_tagging(PutObjectTaggingInput) -> PutObjectTaggingOutput = tags::put;
    delete_object_tagging(DeleteObjectTaggingInput) -> DeleteObjectTaggingOutput = tags::delete;
    get_object_attributes(GetObjectAttributesInput) -> GetObjectAttributesOutput = get::summary;
    put_object(PutObjectInput) -> PutObjectOutput = put::put;
    copy_object(CopyObjectInput) -> CopyObjectOutput = copy::copy;
    delete_object(DeleteObjectInput) -> DeleteObjectOutput = delete::one;
    delete_objects(DeleteObjectsInput) -> DeleteObjectsOutput = delete::many;
    create_multipart_upload(CreateMultipartUploadInput) -> CreateMultipartUploadOutput = multipart::create;
    upload_part(UploadPartInput) -> UploadPartOutput = multipart::put_part;
    upload_part_copy(UploadPartCopyInput) -> UploadPartCopyOutput = multipart::copy_part;
    complete_multipart_upload(CompleteMultipartUploadInput) -> CompleteMultipartUploadOutput = multipart::complete;
    abort_multipart_upload(AbortMultipartUploadInput) -> AbortMultipartUploadOutput = multipart::abort => empty;
    list_parts(ListPartsInput) -> ListPartsOutput = multipart::list::parts;
    list_multipart_uploads(ListMultipartUploadsInput) -> ListMultipartUploadsOutput = multipart::list::uploads;
}
