//! An app's static files. They travel in a section of its component.

use super::bodies::whole;
use crate::{HttpBody, section};
use althing_protocol::{Error, Hash, Result, limits::IMAGE_BYTES_MAX};
use bytes::Bytes;
use headers::{AcceptRanges, ContentRange, ETag, HeaderMapExt, IfNoneMatch, IfRange};
use http::{HeaderMap, HeaderValue, Method, Request, Response, StatusCode, header};
use percent_encoding::percent_decode_str;
use std::{
    collections::BTreeMap,
    ops::{Bound, Range},
};
use wasmparser::Parser;

const SECTION: &str = "althing:files@1";
const INDEX: &str = "index.html";

/// The static files of one version of an app.
#[derive(Default)]
pub struct StaticFiles(BTreeMap<String, StaticFile>);

struct StaticFile {
    content: Bytes,
    content_type: HeaderValue,
    etag: ETag,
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
        files.keys().try_for_each(|name| check_name(name))?;
        let contents = files.iter().map(|(name, content)| (name.as_str(), content.as_slice()));
        section::replace(&mut component, SECTION, contents)?;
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
        let mut files = BTreeMap::new();
        let mut bytes = 0;
        section::take(&mut component, SECTION, |name, content| {
            bytes += content.len();
            check_name(name)?;
            check_totals(files.len() + 1, bytes)?;
            if files.insert(name.to_owned(), StaticFile::new(name, content)?).is_some() {
                return Err(Error::invalid(format!(
                    "static file {name:?} is in the component twice; build it again"
                )));
            }
            Ok(())
        })?;
        Ok((component, Self(files)))
    }

    /// The number of files.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there are no files.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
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
        let mut response = Response::new(whole(Bytes::new()));
        let headers = response.headers_mut();
        headers.typed_insert(self.etag.clone());
        // Browsers must ask each time, so that upgrades and revocations take effect at once.
        headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("private, no-cache"));
        if self.is_cached(asked) {
            *response.status_mut() = StatusCode::NOT_MODIFIED;
            return response;
        }
        let size = self.content.len() as u64;
        let (status, content) = match self.range(asked) {
            None => (StatusCode::OK, self.content.clone()),
            Some(range) if range.is_empty() => {
                headers.typed_insert(ContentRange::unsatisfied_bytes(size));
                (StatusCode::RANGE_NOT_SATISFIABLE, Bytes::new())
            }
            Some(range) => {
                ContentRange::bytes(range.clone(), size)
                    .into_iter()
                    .for_each(|it| headers.typed_insert(it));
                (
                    StatusCode::PARTIAL_CONTENT,
                    self.content.slice(range.start as usize..range.end as usize),
                )
            }
        };
        headers.typed_insert(AcceptRanges::bytes());
        headers.insert(header::CONTENT_TYPE, self.content_type.clone());
        headers.insert(header::CONTENT_LENGTH, content.len().into());
        headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
        *response.status_mut() = status;
        if method == Method::GET {
            *response.body_mut() = whole(content);
        }
        response
    }

    /// The only range that is asked for, cut to the file. RFC 9110 lets a server answer several with the whole file.
    fn range(&self, asked: &HeaderMap) -> Option<Range<u64>> {
        if asked.typed_get::<IfRange>().is_some_and(|it| it.is_modified(Some(&self.etag), None)) {
            return None;
        }
        let size = self.content.len() as u64;
        match Vec::from_iter(asked.typed_get::<headers::Range>()?.satisfiable_ranges(size))[..] {
            [(Bound::Included(first), Bound::Included(last))] => {
                Some(first..last.saturating_add(1).min(size))
            }
            [(Bound::Included(first), _)] => Some(first..size),
            _ => None,
        }
    }

    /// Compares tags weakly, since a proxy that compresses a response adds `W/`.
    fn is_cached(&self, asked: &HeaderMap) -> bool {
        asked.typed_get::<IfNoneMatch>().is_some_and(|known| !known.precondition_passes(&self.etag))
    }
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
    use http_body_util::BodyExt;
    use wasm_encoder::{ComponentSection, CustomSection};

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
    async fn a_range_gets_its_bytes() {
        let file = StaticFile::new("clip.mp4", b"0123456789").unwrap();
        for (range, status, content, told) in [
            ("0-1", 206, "01", "bytes 0-1/10"),
            ("8-99", 206, "89", "bytes 8-9/10"),
            ("-3", 206, "789", "bytes 7-9/10"),
            ("10-", 416, "", "bytes */10"),
            ("0-1,4-5", 200, "0123456789", ""),
        ] {
            let asked = [(header::RANGE, format!("bytes={range}").parse().unwrap())];
            let response = file.response(&Method::GET, &HeaderMap::from_iter(asked));
            let range =
                response.headers().get(header::CONTENT_RANGE).map_or("", |it| it.to_str().unwrap());
            assert_eq!((response.status().as_u16(), range), (status, told));
            assert_eq!(body(response).await, content);
        }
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
