//! Limits on WebDAV requests.

use std::time::Duration;

/// Maximum size of an XML body.
pub(crate) const XML_BYTES_MAX: usize = 64 << 10;
/// Maximum nesting of XML elements. The library's parser is recursive.
pub(crate) const XML_DEPTH_MAX: usize = 16;
/// Maximum elements in an XML body. A listing repeats the requested properties for each file.
pub(crate) const XML_ELEMENTS_MAX: usize = 256;
/// Maximum size of the namespaces in scope. The parser copies them into each element.
pub(crate) const NAMESPACE_BYTES_MAX: usize = 2 << 10;
/// How long one page of a listing waits for transforms to determine its sizes.
pub(crate) const MEASURE_WAIT_MAX: Duration = Duration::from_secs(20);
/// Files of a folder that are copied or deleted concurrently, so that they can share a log flush.
pub(crate) const FILES_AT_ONCE: usize = 16;
/// How many files a member remembers a device's last read or lookup of.
pub(crate) const RECENT_FILES_MAX: usize = 50_000;
/// How many locks, lock files, emptied texts and phones a member remembers.
pub(crate) const RECENT_NOTES_MAX: usize = 4_096;
