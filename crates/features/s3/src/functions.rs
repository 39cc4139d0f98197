//! The S3 operations that Althing supports. s3s answers all others with `NotImplemented`.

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
use althing_operations::{Context, GrantCheck};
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
    /// The headers as the client sent them. Some are hidden from s3s.
    pub(crate) headers: HeaderMap,
    pub(crate) trailers: Option<TrailingHeaders>,
    pub(crate) extensions: Extensions,
}

type Handler<I, O> = fn(Call, I) -> BoxFuture<'static, Answer<O>>;

impl Api {
    /// Creates an internal call that is not tied to an HTTP request.
    pub(crate) fn call(&self, context: Context, permit: OwnedSemaphorePermit) -> Call {
        Call {
            capsules: Arc::clone(&self.capsules),
            uploads: Arc::clone(&self.uploads),
            context,
            permit,
            uri: Uri::default(),
            headers: HeaderMap::new(),
            trailers: None,
            extensions: Extensions::new(),
        }
    }

    /// Runs `handler` on behalf of the token that signed the request.
    async fn run<I: Send, O: Send>(
        &self,
        operation: S3Operation,
        request: S3Request<I>,
        handler: Handler<I, O>,
    ) -> S3Result<S3Response<O>> {
        let S3Request { input, uri, mut extensions, .. } = request;
        let signed = extensions.remove::<Signed>().ok_or_else(credentials::unknown)?;
        let caller = self.gate.caller(signed.secret.expose()).ok_or_else(credentials::unknown)?;
        let headers = signed.head.headers.clone();
        let trailers = signed.trailers.clone();
        // Return the response through a side channel, since the gate does not handle S3 types.
        let mut answer = None;
        let slot = &mut answer;
        let work: Work<'_> = Box::new(move |context, permit| {
            Box::pin(async move {
                let call =
                    Call { uri, headers, trailers, extensions, ..self.call(context, permit) };
                let answer = match signed.check(operation, &call).await {
                    Ok(()) => handler(call, input).await,
                    Err(refusal) => Err(refusal),
                };
                match slot.insert(answer) {
                    Ok(_) => Ok(()),
                    Err(refusal) => Err(refusal.error.clone()),
                }
            })
        });
        let name = operation.qualified_name();
        let admitted =
            Arc::clone(&self.gate).admit(name, caller, operation.grant_check(), work).await;
        let refusal = match (answer, admitted) {
            (Some(Ok(output)), Ok(())) => return Ok(S3Response::new(output)),
            // Use the gate's wording, which includes the token's name.
            (Some(Err(refusal)), Err(error)) if error.kind == refusal.error.kind => {
                Refusal { error, ..refusal }
            }
            // The gate has withheld the answer, and even its code could reveal something.
            (_, Err(error)) => error.into(),
            (_, Ok(())) => Error::internal(format!("{name}: finished without a response")).into(),
        };
        Err(refusal.into())
    }
}

impl S3Operation {
    /// Transfers of objects are spared the round trip to the leader.
    fn grant_check(self) -> GrantCheck {
        match self {
            Self::GetObject | Self::HeadObject => GrantCheck::BeforeAnswer,
            Self::PutObject | Self::UploadPart => GrantCheck::Once,
            _ => GrantCheck::AfterCatchingUp,
        }
    }
}

/// The output of an operation that reports only success.
fn empty<O: Default>((): ()) -> O {
    O::default()
}

/// Defines [`S3Operation`], and connects each operation of s3s to its handler.
macro_rules! operations {
    ($($variant:ident: $name:ident($input:ident) -> $output:ident = $function:path $(=> $output_of:path)?;)*) => {
        /// An S3 operation that Althing supports.
        #[derive(Clone, Copy, PartialEq, Eq)]
        pub(crate) enum S3Operation {
            $($variant,)*
        }

        impl S3Operation {
            /// Returns the operation name, such as `put_object`.
            pub(crate) fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => stringify!($name),)*
                }
            }

            /// Returns the name used in request metrics, such as `s3.put_object`.
            fn qualified_name(self) -> &'static str {
                match self {
                    $(Self::$variant => concat!("s3.", stringify!($name)),)*
                }
            }
        }

        #[async_trait::async_trait]
        impl S3 for Api {
            $(async fn $name(&self, request: S3Request<dto::$input>) -> S3Result<S3Response<dto::$output>> {
                // The compiler does not cache `Send` proofs inside `async_trait` methods. Without this helper, each
                // method takes seconds to check.
                fn boxed(call: Call, input: dto::$input) -> BoxFuture<'static, Answer<dto::$output>> {
                    Box::pin($function(call, input)$(.map_ok($output_of))?)
                }
                self.run(S3Operation::$variant, request, boxed).await
            })*
        }
    };
}

operations! {
    ListBuckets: list_buckets(ListBucketsInput) -> ListBucketsOutput = buckets::list;
    CreateBucket: create_bucket(CreateBucketInput) -> CreateBucketOutput = buckets::create;
    DeleteBucket: delete_bucket(DeleteBucketInput) -> DeleteBucketOutput = buckets::delete => empty;
    HeadBucket: head_bucket(HeadBucketInput) -> HeadBucketOutput = buckets::head => empty;
    GetBucketLocation: get_bucket_location(GetBucketLocationInput) -> GetBucketLocationOutput = buckets::location => empty;
    GetBucketVersioning: get_bucket_versioning(GetBucketVersioningInput) -> GetBucketVersioningOutput = buckets::versioning;
    PutBucketVersioning: put_bucket_versioning(PutBucketVersioningInput) -> PutBucketVersioningOutput = buckets::put_versioning => empty;
    PutBucketLifecycleConfiguration: put_bucket_lifecycle_configuration(PutBucketLifecycleConfigurationInput) -> PutBucketLifecycleConfigurationOutput = lifecycle::put => empty;
    GetBucketLifecycleConfiguration: get_bucket_lifecycle_configuration(GetBucketLifecycleConfigurationInput) -> GetBucketLifecycleConfigurationOutput = lifecycle::get;
    DeleteBucketLifecycle: delete_bucket_lifecycle(DeleteBucketLifecycleInput) -> DeleteBucketLifecycleOutput = lifecycle::delete => empty;
    ListObjectVersions: list_object_versions(ListObjectVersionsInput) -> ListObjectVersionsOutput = list::versions;
    GetBucketCors: get_bucket_cors(GetBucketCorsInput) -> GetBucketCorsOutput = cors::get;
    PutBucketCors: put_bucket_cors(PutBucketCorsInput) -> PutBucketCorsOutput = cors::put => empty;
    DeleteBucketCors: delete_bucket_cors(DeleteBucketCorsInput) -> DeleteBucketCorsOutput = cors::delete => empty;
    ListObjects: list_objects(ListObjectsInput) -> ListObjectsOutput = list::v1;
    ListObjectsV2: list_objects_v2(ListObjectsV2Input) -> ListObjectsV2Output = list::v2;
    GetObject: get_object(GetObjectInput) -> GetObjectOutput = get::get;
    HeadObject: head_object(HeadObjectInput) -> HeadObjectOutput = get::head;
    GetObjectTagging: get_object_tagging(GetObjectTaggingInput) -> GetObjectTaggingOutput = tags::get;
    PutObjectTagging: put_object_tagging(PutObjectTaggingInput) -> PutObjectTaggingOutput = tags::put;
    DeleteObjectTagging: delete_object_tagging(DeleteObjectTaggingInput) -> DeleteObjectTaggingOutput = tags::delete;
    GetObjectAttributes: get_object_attributes(GetObjectAttributesInput) -> GetObjectAttributesOutput = get::summary;
    PutObject: put_object(PutObjectInput) -> PutObjectOutput = put::put;
    CopyObject: copy_object(CopyObjectInput) -> CopyObjectOutput = copy::copy;
    DeleteObject: delete_object(DeleteObjectInput) -> DeleteObjectOutput = delete::one;
    DeleteObjects: delete_objects(DeleteObjectsInput) -> DeleteObjectsOutput = delete::many;
    CreateMultipartUpload: create_multipart_upload(CreateMultipartUploadInput) -> CreateMultipartUploadOutput = multipart::create;
    UploadPart: upload_part(UploadPartInput) -> UploadPartOutput = multipart::put_part;
    UploadPartCopy: upload_part_copy(UploadPartCopyInput) -> UploadPartCopyOutput = multipart::copy_part;
    CompleteMultipartUpload: complete_multipart_upload(CompleteMultipartUploadInput) -> CompleteMultipartUploadOutput = multipart::complete;
    AbortMultipartUpload: abort_multipart_upload(AbortMultipartUploadInput) -> AbortMultipartUploadOutput = multipart::abort => empty;
    ListParts: list_parts(ListPartsInput) -> ListPartsOutput = multipart::list::parts;
    ListMultipartUploads: list_multipart_uploads(ListMultipartUploadsInput) -> ListMultipartUploadsOutput = multipart::list::uploads;
}
