//! An app's static files.
//!
//! They travel in a top-level custom section of the component, so signatures, versions and backups cover them. The
//! section is a sequence of names and contents, each preceded by its length in LEB128.

use crate::HttpBody;
use althing_protocol::{Error, Hash, Result, limits::IMAGE_BYTES_MAX};
use bytes::Bytes;
use headers::{ETag, HeaderMapExt, IfNoneMatch};
use http::{HeaderMap, HeaderValue, Method, Request, Response, StatusCode, header};
use http_body_util::{BodyExt, Full};
use percent_encoding::percent_decode_str;
use std::{collections::BTreeMap, ops::Range};
use wasm_encoder::{ComponentSection, CustomSection, Encode};
use wasmparser::{BinaryReader, BinaryReaderError, Parser};

const SECTION: &str = "althing:files@1";
const CUSTOM_SECTION_ID: u8 = 0;
/// The magic number and the version.
const PREAMBLE_BYTES: usize = 8;
const INDEX: &str = "index.html";

/// The static files of one version of an app.
#[derive(Default)]
pub struct StaticFiles(BTreeMap<String, StaticFile>);

struct StaticFile {
    content: Bytes,
    content_type: HeaderValue,
    etag: ETag,
}

/// A section of files within a component.
struct FilesSection<'a> {
    /// Includes the section's header.
    range: Range<usize>,
    content: BinaryReader<'a>,
}

impl StaticFiles {
    /// Maximum number of files in an app.
    pub const FILES_MAX: usize = 4_096;
    /// Maximum total size of an app's files. A member keeps them in memory while it serves the app.
    pub const BYTES_MAX: usize = 32 << 20;
    /// Maximum length of a file's name, including its folders.
    pub const NAME_BYTES_MAX: usize = 512;

    /// Packs `files`, with names like `css/a.css`, into `component`. Replaces the files that it had.
    ///
    /// # Errors
    /// `invalid` if `component` is not one, a name is unusable, or a limit is exceeded.
    pub fn attach(mut component: Vec<u8>, files: &BTreeMap<String, Vec<u8>>) -> Result<Vec<u8>> {
        if !Parser::is_component(&component) {
            return Err(Error::invalid(
                "static files need a WebAssembly component; build one, or remove http.files",
            ));
        }
        check_totals(files.len(), files.values().map(Vec::len).sum())?;
        if let Some(range) = find(&component).map_err(damaged)?.map(|section| section.range) {
            component.drain(range);
        }
        let mut data = Vec::new();
        for (name, content) in files {
            check_name(name)?;
            name.as_str().encode(&mut data);
            content.as_slice().encode(&mut data);
        }
        if !files.is_empty() {
            let section = CustomSection { name: SECTION.into(), data: data.into() };
            section.append_to_component(&mut component);
        }
        if component.len() > IMAGE_BYTES_MAX {
            return Err(Error::invalid(format!(
                "the component and its static files are larger than {} MiB together; leave out some files",
                IMAGE_BYTES_MAX >> 20
            )));
        }
        Ok(component)
    }

    /// Splits a component into its code and its files. Anything else is returned unchanged, for the compiler to judge.
    ///
    /// # Errors
    /// `invalid` if the section of files is damaged or exceeds a limit.
    pub fn detach(mut component: Vec<u8>) -> Result<(Vec<u8>, Self)> {
        let Ok(Some(FilesSection { range, content })) = find(&component) else {
            return Ok((component, Self::default()));
        };
        let files = Self::read(content)?;
        component.drain(range);
        Ok((component, files))
    }

    /// The number of files.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there are no files.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn read(mut section: BinaryReader<'_>) -> Result<Self> {
        let mut files = BTreeMap::new();
        let mut bytes = 0;
        while !section.eof() {
            let name = section.read_string().map_err(damaged)?;
            let content = read_sized(&mut section).map_err(damaged)?;
            bytes += content.len();
            check_name(name)?;
            check_totals(files.len() + 1, bytes)?;
            if files.insert(name.to_owned(), StaticFile::new(name, content)?).is_some() {
                return Err(Error::invalid(format!(
                    "static file {name:?} is in the component twice; build it again"
                )));
            }
        }
        Ok(Self(files))
    }

    /// Answers a GET or HEAD of an existing file. Other requests are for the app's handler.
    pub(crate) fn answer<B>(&self, request: &Request<B>) -> Option<Response<HttpBody>> {
        if !matches!(*request.method(), Method::GET | Method::HEAD) {
            return None;
        }
        let mut path = percent_decode_str(request.uri().path()).decode_utf8().ok()?;
        if path.ends_with('/') {
            path.to_mut().push_str(INDEX);
        }
        let file = self.0.get(path.strip_prefix('/')?)?;
        Some(file.response(request.method(), request.headers()))
    }
}

impl StaticFile {
    fn new(name: &str, content: &[u8]) -> Result<Self> {
        let internal = |error: &dyn std::error::Error| Error::internal(error.to_string());
        let mut content_type = mime_guess::from_path(name).first_or_octet_stream().to_string();
        if content_type.starts_with("text/") && str::from_utf8(content).is_ok() {
            content_type += "; charset=utf-8";
        }
        Ok(Self {
            content: Bytes::copy_from_slice(content),
            content_type: content_type.parse().map_err(|error| internal(&error))?,
            etag: format!("\"{}\"", Hash::of(content)).parse().map_err(|error| internal(&error))?,
        })
    }

    fn response(&self, method: &Method, asked: &HeaderMap) -> Response<HttpBody> {
        let is_cached = self.is_cached(asked);
        let has_body = !is_cached && method == Method::GET;
        let body = Full::new(if has_body { self.content.clone() } else { Bytes::new() });
        let mut response = Response::new(HttpBody::new(body.map_err(|never| match never {})));
        let headers = response.headers_mut();
        headers.typed_insert(self.etag.clone());
        // Browsers must ask each time, so that upgrades and revocations take effect at once.
        headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("private, no-cache"));
        if is_cached {
            *response.status_mut() = StatusCode::NOT_MODIFIED;
            return response;
        }
        headers.insert(header::CONTENT_TYPE, self.content_type.clone());
        headers.insert(header::CONTENT_LENGTH, self.content.len().into());
        headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
        response
    }

    /// Compares tags weakly, since a proxy that compresses a response adds `W/`.
    fn is_cached(&self, asked: &HeaderMap) -> bool {
        asked.typed_get::<IfNoneMatch>().is_some_and(|known| !known.precondition_passes(&self.etag))
    }
}

/// Finds the section of files, without looking into nested components.
fn find(component: &[u8]) -> Result<Option<FilesSection<'_>>, BinaryReaderError> {
    if !Parser::is_component(component) {
        return Ok(None);
    }
    let mut reader = BinaryReader::new(component, 0);
    reader.read_bytes(PREAMBLE_BYTES)?;
    while !reader.eof() {
        let start = reader.current_position();
        let id = reader.read_u8()?;
        let mut content = BinaryReader::new(read_sized(&mut reader)?, 0);
        if id == CUSTOM_SECTION_ID && read_sized(&mut content)? == SECTION.as_bytes() {
            return Ok(Some(FilesSection { range: start..reader.current_position(), content }));
        }
    }
    Ok(None)
}

fn read_sized<'a>(reader: &mut BinaryReader<'a>) -> Result<&'a [u8], BinaryReaderError> {
    let length = reader.read_var_u32()?;
    reader.read_bytes(length as usize)
}

fn damaged(error: BinaryReaderError) -> Error {
    Error::invalid(format!("the component is damaged ({}); build it again", error.message()))
}

fn check_name(name: &str) -> Result<()> {
    let bytes_max = StaticFiles::NAME_BYTES_MAX;
    let is_usable = name.len() <= bytes_max
        && !name.contains(|c: char| c.is_control() || c == '\\')
        && name.split('/').all(|part| !matches!(part, "" | "." | ".."));
    if is_usable {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "static file {:?} has an unusable name; use one like \"css/a.css\", of at most {bytes_max} bytes",
        &name[..name.floor_char_boundary(bytes_max)]
    )))
}

fn check_totals(count: usize, bytes: usize) -> Result<()> {
    if count <= StaticFiles::FILES_MAX && bytes <= StaticFiles::BYTES_MAX {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "an app may have {} static files with {} MiB in total, and this one has more; leave some out",
        StaticFiles::FILES_MAX,
        StaticFiles::BYTES_MAX >> 20
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn code() -> Vec<u8> {
        wat::parse_str("(component (core module (memory 1)))").unwrap()
    }

    /// Each file contains its own name.
    fn packed(component: Vec<u8>, names: &[&str]) -> Result<Vec<u8>> {
        let files = names.iter().map(|name| ((*name).to_owned(), name.as_bytes().to_vec()));
        StaticFiles::attach(component, &files.collect())
    }

    fn ask(method: &str, target: &str, known: &str) -> Option<Response<HttpBody>> {
        let component = packed(code(), &["index.html", "help/index.html", "ä b.css"]).unwrap();
        let (_, files) = StaticFiles::detach(component).unwrap();
        let request = Request::builder().method(method).uri(target);
        files.answer(&request.header(header::IF_NONE_MATCH, known).body(()).unwrap())
    }

    async fn body(response: Response<HttpBody>) -> Bytes {
        response.into_body().collect().await.unwrap().to_bytes()
    }

    #[test]
    fn attaching_replaces_the_files_and_leaves_the_code_alone() {
        let component = packed(packed(code(), &["a", "b"]).unwrap(), &["c"]).unwrap();
        wasmparser::validate(&component).unwrap();
        assert_eq!(packed(component.clone(), &[]).unwrap(), code());
        let (stripped, files) = StaticFiles::detach(component).unwrap();
        assert_eq!(stripped, code());
        assert_eq!(files.0.keys().collect::<Vec<_>>(), ["c"]);
    }

    #[test]
    fn bad_names_excess_and_damage_are_refused() {
        for name in ["", "/a", "a/", "../a", "a\\b", "a\n", &"é".repeat(257)] {
            assert!(packed(code(), &[name]).is_err(), "{name}");
        }
        let many = (0..=StaticFiles::FILES_MAX).map(|number| (number.to_string(), Vec::new()));
        assert!(StaticFiles::attach(code(), &many.collect()).is_err());
        let large = [("a".to_owned(), vec![0; StaticFiles::BYTES_MAX + 1])];
        assert!(StaticFiles::attach(code(), &large.into()).is_err());
        assert!(packed(wat::parse_str("(module)").unwrap(), &["a"]).is_err());
        for data in ["\x01a\x05cut", "\x01a\0\x01a\0", "\x02..\0"] {
            let mut component = code();
            let section = CustomSection { name: SECTION.into(), data: data.as_bytes().into() };
            section.append_to_component(&mut component);
            assert!(StaticFiles::detach(component).is_err(), "{data:?}");
        }
    }

    #[tokio::test]
    async fn only_reads_of_existing_files_are_answered() {
        for (target, name) in [
            ("http://shop.localhost/?a=1", "index.html"),
            ("/help/", "help/index.html"),
            ("/%C3%A4%20b.css", "ä b.css"),
        ] {
            assert_eq!(body(ask("GET", target, "").unwrap()).await, name);
        }
        for target in ["/items", "/help/../index.html", "//index.html", "/%ff"] {
            assert!(ask("GET", target, "").is_none(), "{target}");
        }
        assert!(ask("POST", "/", "").is_none());
    }

    #[tokio::test]
    async fn head_and_a_known_tag_get_no_body() {
        let head = ask("HEAD", "/", "\"other\"").unwrap();
        assert_eq!(head.status(), StatusCode::OK);
        assert_eq!(head.headers()[header::CONTENT_TYPE], "text/html; charset=utf-8");
        assert_eq!(head.headers()[header::CONTENT_LENGTH], "10");
        let known = format!("\"other\", W/{}", head.headers()[header::ETAG].to_str().unwrap());
        assert_eq!(body(head).await, "");
        let again = ask("GET", "/", &known).unwrap();
        assert_eq!(again.status(), StatusCode::NOT_MODIFIED);
        assert_eq!(body(again).await, "");
        assert_eq!(ask("GET", "/help/", &known).unwrap().status(), StatusCode::OK);
    }
}
