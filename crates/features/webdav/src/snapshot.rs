//! The file system that the library sees: the few entries that one request names, and no way to change them.

use crate::files::Entry;
use bytes::{Buf, Bytes};
use dav_server::{
    davpath::DavPath,
    fs::{
        DavDirEntry, DavFile, DavFileSystem, DavMetaData, DavProp, FsError, FsFuture, FsResult,
        FsStream, OpenOptions, ReadDirMeta,
    },
};
use futures::{FutureExt, future};
use http::StatusCode;
use std::{
    collections::HashMap,
    io::SeekFrom,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, SystemTime, UNIX_EPOCH},
};

#[derive(Clone, Default)]
pub(crate) struct Snapshot {
    /// By path, as the client spelled it and without a trailing slash.
    entries: HashMap<String, Entry>,
    has_tried_to_write: Arc<AtomicBool>,
}

impl Snapshot {
    pub(crate) fn with(mut self, path: &str, entry: Option<Entry>) -> Self {
        self.entries.extend(entry.map(|entry| (path.to_owned(), entry)));
        self
    }

    /// Whether the request has passed all of the library's checks.
    pub(crate) fn has_tried_to_write(&self) -> bool {
        self.has_tried_to_write.load(Ordering::Relaxed)
    }

    fn entry(&self, path: &DavPath) -> Option<Entry> {
        self.entries.get(str::from_utf8(path.as_bytes()).ok()?.trim_end_matches('/')).cloned()
    }

    fn stop<T: Send + 'static>(&self) -> FsFuture<'_, T> {
        self.has_tried_to_write.store(true, Ordering::Relaxed);
        future::err(FsError::Forbidden).boxed()
    }
}

impl DavFileSystem for Snapshot {
    fn metadata<'a>(&'a self, path: &'a DavPath) -> FsFuture<'a, Box<dyn DavMetaData>> {
        describe(self.entry(path))
    }

    fn open<'a>(
        &'a self,
        path: &'a DavPath,
        options: OpenOptions,
    ) -> FsFuture<'a, Box<dyn DavFile>> {
        // Only a put truncates. A lock on a new name must go on to its response.
        if options.truncate {
            return self.stop();
        }
        future::ok(Box::new(Opened(self.entry(path))) as Box<dyn DavFile>).boxed()
    }

    fn read_dir<'a>(
        &'a self,
        _: &'a DavPath,
        _: ReadDirMeta,
    ) -> FsFuture<'a, FsStream<Box<dyn DavDirEntry>>> {
        // This is the first step of deleting a folder.
        self.stop()
    }

    fn create_dir<'a>(&'a self, _: &'a DavPath) -> FsFuture<'a, ()> {
        self.stop()
    }

    fn remove_file<'a>(&'a self, _: &'a DavPath) -> FsFuture<'a, ()> {
        self.stop()
    }

    fn remove_dir<'a>(&'a self, _: &'a DavPath) -> FsFuture<'a, ()> {
        self.stop()
    }

    fn rename<'a>(&'a self, _: &'a DavPath, _: &'a DavPath) -> FsFuture<'a, ()> {
        self.stop()
    }

    fn copy<'a>(&'a self, _: &'a DavPath, _: &'a DavPath) -> FsFuture<'a, ()> {
        self.stop()
    }

    fn patch_props<'a>(
        &'a self,
        _: &'a DavPath,
        _: Vec<(bool, DavProp)>,
    ) -> FsFuture<'a, Vec<(StatusCode, DavProp)>> {
        self.stop()
    }
}

fn describe(entry: Option<Entry>) -> FsFuture<'static, Box<dyn DavMetaData>> {
    let described = entry.map(|entry| Box::new(entry) as Box<dyn DavMetaData>);
    future::ready(described.ok_or(FsError::NotFound)).boxed()
}

impl DavMetaData for Entry {
    fn len(&self) -> u64 {
        self.size
    }

    fn modified(&self) -> FsResult<SystemTime> {
        // The library panics on a date before 1970.
        Ok(UNIX_EPOCH + Duration::from_secs(self.modified.as_second().try_into().unwrap_or(0)))
    }

    fn is_dir(&self) -> bool {
        self.is_folder()
    }

    fn etag(&self) -> Option<String> {
        self.etag.clone()
    }
}

/// A file without content. Bodies do not pass through the library.
#[derive(Debug)]
struct Opened(Option<Entry>);

impl DavFile for Opened {
    fn metadata(&mut self) -> FsFuture<'_, Box<dyn DavMetaData>> {
        describe(self.0.clone())
    }

    fn seek(&mut self, _: SeekFrom) -> FsFuture<'_, u64> {
        future::ok(0).boxed()
    }

    fn read_bytes(&mut self, _: usize) -> FsFuture<'_, Bytes> {
        future::err(FsError::NotImplemented).boxed()
    }

    fn write_buf(&mut self, _: Box<dyn Buf + Send>) -> FsFuture<'_, ()> {
        future::err(FsError::NotImplemented).boxed()
    }

    fn write_bytes(&mut self, _: Bytes) -> FsFuture<'_, ()> {
        future::err(FsError::NotImplemented).boxed()
    }

    fn flush(&mut self) -> FsFuture<'_, ()> {
        future::err(FsError::NotImplemented).boxed()
    }
}
