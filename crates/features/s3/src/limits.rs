//! Limits of S3. Units come last.

use std::time::Duration;

/// The XML of a request. The completion of 10,000 parts with checksums fits.
pub(crate) const XML_BYTES_MAX: usize = 4 << 20;
/// One chunk of a body in the encoding `aws-chunked`. s3s holds a whole chunk in memory.
pub(crate) const BODY_CHUNK_BYTES_MAX: usize = 32 << 20;
/// The part of a form before its file, as in S3. The node holds it before it knows the sender.
pub(crate) const FORM_FIELDS_BYTES_MAX: usize = 20 << 10;
/// The CORS rules of a bucket.
pub(crate) const CORS_RULES_MAX: usize = 100;
/// The XML of these rules.
pub(crate) const CORS_BYTES_MAX: usize = 64 << 10;
/// Keys in one `DeleteObjects`.
pub(crate) const DELETE_KEYS_MAX: usize = 1_000;
/// Unfinished multipart uploads on a node.
pub(crate) const UPLOADS_MAX: usize = 1_024;
/// Unfinished multipart uploads of one token on a node.
pub(crate) const TOKEN_UPLOADS_MAX: usize = 256;
/// The number of a part.
pub(crate) const PART_NUMBER_MAX: i32 = 10_000;
/// Parts of all unfinished uploads on a node.
pub(crate) const PARTS_MAX: usize = 50_000;
/// A multipart upload is dropped after being idle this long.
pub(crate) const UPLOAD_IDLE_MAX: Duration = Duration::from_hours(24);
/// A node can repeat its response to a completion for this long.
pub(crate) const COMPLETION_AGE_MAX: Duration = Duration::from_hours(1);
/// Completions whose responses a node keeps.
pub(crate) const COMPLETIONS_MAX: usize = 4_096;
/// Tags of an object.
pub(crate) const TAGS_MAX: usize = 10;
/// The key of a tag. S3 counts in UTF-16.
pub(crate) const TAG_KEY_CHARS_MAX: usize = 128;
/// The value of a tag.
pub(crate) const TAG_VALUE_CHARS_MAX: usize = 256;
/// Rules in a lifecycle.
pub(crate) const LIFECYCLE_RULES_MAX: usize = 1_000;
/// The id of a lifecycle rule.
pub(crate) const RULE_ID_CHARS_MAX: usize = 255;
/// Old versions that a lifecycle rule can keep.
pub(crate) const NEWER_VERSIONS_MAX: i32 = 100;
/// A list waits this long for the sizes of results. Then it answers `SlowDown`.
pub(crate) const MEASURE_WAIT_MAX: Duration = Duration::from_secs(5);
