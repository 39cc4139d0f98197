//! S3 limits. Each name puts the unit after the quantity.

use std::time::Duration;

/// Maximum XML request size. Enough to complete an upload of 10,000 parts with checksums.
pub(crate) const XML_BYTES_MAX: usize = 4 << 20;
/// Maximum size of an `aws-chunked` chunk, which s3s buffers entirely in memory.
pub(crate) const BODY_CHUNK_BYTES_MAX: usize = 32 << 20;
/// Maximum size of the form fields before the file, as in S3. They are buffered before authentication.
pub(crate) const FORM_FIELDS_BYTES_MAX: usize = 20 << 10;
/// Maximum CORS rules per bucket.
pub(crate) const CORS_RULES_MAX: usize = 100;
/// Maximum size of a bucket's CORS configuration XML.
pub(crate) const CORS_BYTES_MAX: usize = 64 << 10;
/// Maximum keys per `DeleteObjects` request.
pub(crate) const DELETE_KEYS_MAX: usize = 1_000;
/// Maximum in-progress multipart uploads per node.
pub(crate) const UPLOADS_MAX: usize = 1_024;
/// Maximum in-progress multipart uploads per token on one node.
pub(crate) const TOKEN_UPLOADS_MAX: usize = 256;
/// Highest valid part number.
pub(crate) const PART_NUMBER_MAX: i32 = 10_000;
/// Maximum total parts across a node's in-progress uploads.
pub(crate) const PARTS_MAX: usize = 50_000;
/// A multipart upload is dropped after being idle this long.
pub(crate) const UPLOAD_IDLE_MAX: Duration = Duration::from_hours(24);
/// How long a `CompleteMultipartUpload` response is cached for retries.
pub(crate) const COMPLETION_AGE_MAX: Duration = Duration::from_hours(1);
/// Maximum cached `CompleteMultipartUpload` responses per node.
pub(crate) const COMPLETIONS_MAX: usize = 4_096;
/// Maximum tags per object.
pub(crate) const TAGS_MAX: usize = 10;
/// Maximum tag key length, in UTF-16 code units as in S3.
pub(crate) const TAG_KEY_CHARS_MAX: usize = 128;
/// Maximum tag value length.
pub(crate) const TAG_VALUE_CHARS_MAX: usize = 256;
/// Maximum rules per lifecycle configuration.
pub(crate) const LIFECYCLE_RULES_MAX: usize = 1_000;
/// Maximum length of a lifecycle rule id.
pub(crate) const RULE_ID_CHARS_MAX: usize = 255;
/// Maximum number of noncurrent versions that a lifecycle rule can keep.
pub(crate) const NEWER_VERSIONS_MAX: i32 = 100;
/// How long a listing waits for transformed object sizes before returning `SlowDown`.
pub(crate) const MEASURE_WAIT_MAX: Duration = Duration::from_secs(5);
