//! Calls every operation and route with one token, deriving the list and the inputs from the node's API descriptions.

use super::bearer;
use crate::http::{basic, send, signed};
use althing_capsules::path::decomposed;
use althing_harness::User;
use althing_testing::PATIENCE;
use data_encoding::BASE64_NOPAD;
use image::{ImageFormat, Rgb, RgbImage};
use serde_json::{Value, json};
use std::{
    collections::{BTreeMap, BTreeSet},
    io::{Cursor, Read},
    net::TcpStream,
    time::Duration,
};

/// The name of the realm's automation.
pub(super) const AUTOMATION: &str = "weigh";
pub(super) const SEARCH_WORDS: &str = "query:vdfs.search_words.v1";
/// Input fields to fill with a path, in addition to those whose example is a path.
const PATH_FIELDS: [&str; 8] =
    ["key", "prefix", "path", "entry", "from", "folder", "like", "series"];
/// The routes for observers, which OpenAPI does not list.
const UNLISTED: [&str; 4] = ["/v1/genesis", "/v1/head", "/v1/state", "/v1/board/screen.png"];
/// Idle timeout for reading an endless stream once the expected text has arrived.
const PAUSE: Duration = Duration::from_millis(100);
/// Width of the colour channel range that encodes one digit. Far larger than JPEG's error on a solid colour.
const SHADES: u8 = 25;

/// Maps each marker number seen to the first request that returned it.
pub(super) type Finds = BTreeMap<usize, String>;

pub(super) fn marker(number: usize) -> String {
    format!("marker{number:03}")
}

/// Returns the embedding shared by all files, so that a semantic search matches them all.
pub(super) fn embedding() -> Vec<f32> {
    vec![1.0; 384]
}

/// Returns the sentinel value written last in `folder`.
pub(super) fn end_of(folder: &str) -> String {
    format!("end-of-{folder}.")
}

/// Encodes a marker's digits in the channels of a colour, so that thumbnails preserve it.
fn colour(number: usize) -> [u8; 3] {
    [number / 100, number / 10 % 10, number % 10].map(|digit| digit as u8 * SHADES + SHADES / 2)
}

pub(super) fn picture(number: usize, format: ImageFormat) -> Vec<u8> {
    let mut bytes = Cursor::new(Vec::new());
    RgbImage::from_pixel(16, 16, Rgb(colour(number))).write_to(&mut bytes, format).unwrap();
    bytes.into_inner()
}

/// Returns a PDF that shows a marker on its colour.
pub(super) fn paper(number: usize) -> Vec<u8> {
    let [red, green, blue] = colour(number).map(|channel| f32::from(channel) / 255.0);
    let text = format!("BT /F 10 Tf 20 60 Td ({}) Tj ET", marker(number));
    let content = format!("q {red} {green} {blue} rg 0 0 200 100 re f Q {text}");
    let font = "<< /Type /Font /Subtype /Type1 /BaseFont /Helvetica >>";
    let length = content.len();
    let pdf = format!(
        "%PDF-1.7
1 0 obj << /Type /Catalog /Pages 2 0 R >> endobj
2 0 obj << /Type /Pages /Count 1 /Kids [3 0 R] /MediaBox [0 0 200 100] >> endobj
3 0 obj << /Type /Page /Parent 2 0 R /Contents 4 0 R /Resources << /Font << /F {font} >> >> >> endobj
4 0 obj << /Length {length} >> stream
{content}
endstream endobj
trailer << /Root 1 0 R >>
%%EOF"
    );
    pdf.into()
}

/// Decodes the marker if `bytes` is a [`picture`], and otherwise converts the bytes to text.
fn as_text(bytes: &[u8]) -> String {
    let Ok(picture) = image::load_from_memory(bytes) else {
        return String::from_utf8_lossy(bytes).into();
    };
    let digits = picture.to_rgb8().get_pixel(0, 0).0.map(|channel| usize::from(channel / SHADES));
    marker(digits[0] * 100 + digits[1] * 10 + digits[2])
}

/// Finds the markers in `text`, including base64-encoded ones.
fn markers(text: &str) -> BTreeSet<usize> {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && !"+/".contains(c));
    let decoded = words
        .filter(|word| word.len() >= 12)
        .filter_map(|word| BASE64_NOPAD.decode(word.as_bytes()).ok());
    let text = decoded.fold(text.to_owned(), |text, bytes| text + &as_text(&bytes));
    text.split("marker").skip(1).filter_map(|rest| rest.get(..3)?.parse().ok()).collect()
}

pub(super) struct Probe<'a> {
    pub(super) user: &'a User,
    /// The HTTP and S3 addresses.
    pub(super) hosts: [&'a str; 2],
    pub(super) name: &'a str,
    pub(super) credentials: &'a Value,
    pub(super) operations: &'a [Value],
    /// Each folder, and whether the token should see its [last value](end_of).
    pub(super) folders: Vec<(&'a str, bool)>,
    pub(super) files: &'a BTreeSet<&'a str>,
    /// The UUID of the current or former capsule at each path.
    pub(super) ids: &'a BTreeMap<String, Value>,
    /// The markers that the search for words has indexed.
    pub(super) words: &'a [usize],
    /// Former paths of files that this token must not be able to restore.
    pub(super) lost: Vec<&'a str>,
    /// The names of the snapshots of `/`.
    pub(super) snapshots: &'a [String],
    /// The first entry of the log.
    pub(super) first: u64,
    pub(super) finds: Finds,
}

impl Probe<'_> {
    pub(super) fn read(&mut self) {
        self.call_all("query:");
        self.routes();
        self.tools();
        // A link has no S3 credentials.
        if self.credentials["access_key"].is_string() {
            self.s3();
        }
        if self.credentials["login"].is_object() {
            self.webdav();
        }
        self.search();
        self.automation();
        self.trash();
        self.other_files();
        let token = self.user.path(self.name);
        for (folder, _) in self.folders.clone() {
            let ran = self.user.run(&[
                "--token-file",
                token.to_str().unwrap(),
                "--json",
                "kv",
                "list",
                folder,
            ]);
            self.note(&format!("gRPC list of {folder}"), &(ran.out + &ran.err));
        }
    }

    pub(super) fn act(&mut self) {
        self.call_all("action:");
    }

    /// Tries to restore and read each file in `lost`.
    pub(super) fn undelete(&mut self) {
        for path in self.lost.clone() {
            for snapshot in self.snapshots.iter().map(Some).chain([None]) {
                let input = json!({"path": path, "snapshot": snapshot, "widen": true});
                self.call("action:trash.undelete.v1", input);
            }
            self.http(&format!("GET /v1/capsules{path}"), "", "");
        }
    }

    /// Reads files that the test did not create, since the node may have derived them from marked ones.
    fn other_files(&mut self) {
        let input = json!({"prefix": "/", "recursive": true, "limit": 1_000});
        let listed = self.call("query:capsule.list.v1", input);
        for capsule in listed["capsules"].as_array().into_iter().flatten() {
            if !self.files.contains(capsule["path"].as_str().unwrap()) {
                self.call("query:capsule.read.v1", json!({"path": capsule["path"]}));
            }
        }
    }

    fn search(&mut self) {
        for (folder, _) in self.folders.clone() {
            self.call("query:vdfs.search.v1", json!({"path": folder, "text": "ARKE"}));
            let input = json!({"path": folder, "embedding": embedding(), "limit": 100});
            self.call("query:vdfs.search_similar.v1", input);
            self.search_words(folder);
        }
    }

    /// A hit does not repeat the word, but reveals that a file contains it.
    fn search_words(&mut self, folder: &str) {
        for &number in self.words {
            let input = json!({"path": folder, "text": marker(number)});
            if self.call(SEARCH_WORDS, input.clone())["entries"][0].is_object() {
                self.finds.entry(number).or_insert_with(|| format!("{SEARCH_WORDS} {input}"));
            }
        }
    }

    fn automation(&mut self) {
        self.call("query:automation.show.v1", json!({"name": AUTOMATION}));
        let key = format!("/.althing/nodes/automations/{AUTOMATION}");
        self.call("query:kv.get.v1", json!({"key": key}));
    }

    /// Lists each snapshot, and asks for the thumbnail of each version that ever existed.
    fn trash(&mut self) {
        for (folder, _) in self.folders.clone() {
            for snapshot in self.snapshots {
                self.call("query:trash.list.v1", json!({"path": folder, "snapshot": snapshot}));
            }
        }
        for (path, id) in self.ids {
            self.call("query:media.thumbnail.v1", json!({"path": path, "deleted": id}));
        }
    }

    fn call(&mut self, operation: &str, input: Value) -> Value {
        json_in(&self.http(&format!("POST /v1/call/{operation}"), &input.to_string(), ""))
    }

    fn call_all(&mut self, kind: &str) {
        for operation in self.operations {
            let name = operation["name"].as_str().unwrap();
            if name.starts_with(kind) {
                for input in self.inputs(&operation["input"], &operation["example"]) {
                    self.http(&format!("POST /v1/call/{name}"), &input, "");
                }
            }
        }
    }

    fn inputs(&self, schema: &Value, example: &Value) -> BTreeSet<String> {
        let folders = self.folders.iter().flat_map(|(it, _)| [format!("{it}/"), (*it).to_owned()]);
        let paths = in_both_forms(folders).chain(in_both_forms(self.files));
        inputs(schema, example, paths, self.first)
    }

    fn routes(&mut self) {
        let described = json_in(&self.http("GET /v1/openapi.json", "", ""));
        let paths = described["paths"].as_object().into_iter().flatten();
        let listed =
            paths.filter(|(_, methods)| methods["get"].is_object()).map(|(it, _)| it.as_str());
        for route in listed.chain(UNLISTED) {
            let targets = match route.split_once("/{") {
                Some((start, _)) => {
                    in_both_forms(self.files).map(|it| format!("{start}{it}")).collect::<Vec<_>>()
                }
                None => vec![route.into(), format!("{route}?from={}", self.first)],
            };
            for target in targets {
                self.http(
                    &format!("GET {target}"),
                    "",
                    if route == "/v1/live" { "event: log" } else { "" },
                );
            }
        }
        for (folder, reads) in self.folders.clone() {
            let end = if reads { end_of(folder) } else { String::new() };
            let answer =
                self.http(&format!("GET /v1/watch?prefix={folder}&from={}", self.first), "", &end);
            assert!(answer.contains(&end), "{} cannot watch {folder}: {answer}", self.name);
        }
    }

    fn tools(&mut self) {
        let message = |method, params| {
            json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).to_string()
        };
        let listed = json_in(&self.http("POST /mcp", &message("tools/list", json!({})), ""));
        let tools = listed["result"]["tools"].as_array().into_iter().flatten();
        let tools =
            Vec::from_iter(tools.filter(|tool| tool["annotations"]["readOnlyHint"] == true));
        assert!(!tools.is_empty() || !self.reads_any(), "{listed}");
        for tool in tools {
            for input in self.inputs(&tool["inputSchema"], &json!({})) {
                let params = json!({"name": tool["name"], "arguments": json_in(&input)});
                self.http("POST /mcp", &message("tools/call", params), "");
            }
        }
    }

    fn s3(&mut self) {
        let queries =
            ["", "?list-type=2", "?delimiter=%2F&prefix=ann%2F", "?uploads=", "?versions="];
        let lists = ["/", "/albums", "/home", "/photos"]
            .into_iter()
            .flat_map(|it| queries.map(|query| format!("{it}{query}")));
        for target in lists.chain(in_both_forms(self.files)) {
            let host = self.hosts[1];
            let line = format!("GET {target}");
            let answer =
                read(send(host, &line, &signed(self.credentials, host, "GET", &target), b""), "");
            assert!(!answer.contains("SignatureDoesNotMatch"), "{line}: {answer}");
            self.note(&format!("S3 {line}"), &answer);
        }
    }

    fn webdav(&mut self) {
        for (folder, reads) in self.folders.clone() {
            let has_files = !folder.starts_with("/readings");
            for path in in_both_forms([folder]) {
                let status = self.dav(&format!("PROPFIND /dav{path}/"));
                if reads && has_files {
                    assert_eq!(status, 207, "{} cannot list {path}/", self.name);
                }
            }
        }
        for path in in_both_forms(self.files) {
            self.dav(&format!("GET /dav{path}"));
        }
    }

    /// Returns the response's status.
    fn dav(&mut self, line: &str) -> u16 {
        let headers = basic(&self.credentials["login"]) + "depth: 1\r\n";
        let answer = read(send(self.hosts[0], line, &headers, b""), "");
        self.note(line, &answer);
        answer.split(' ').nth(1).expect(line).parse().unwrap()
    }

    fn reads_any(&self) -> bool {
        self.folders.iter().any(|(_, reads)| *reads)
    }

    fn http(&mut self, line: &str, body: &str, expected: &str) -> String {
        let token = self.credentials.get("device").unwrap_or(&self.credentials["secret_key"]);
        let mut headers = bearer(token.as_str().unwrap());
        headers +=
            "content-type: application/json\r\naccept: application/json, text/event-stream\r\n";
        let answer = read(send(self.hosts[0], line, &headers, body.as_bytes()), expected);
        self.note(&format!("{line} {body}"), &answer);
        answer
    }

    fn note(&mut self, request: &str, answer: &str) {
        note(&mut self.finds, request, answer);
    }
}

/// Queries that were sent all at once, and whose answers have not been read yet.
pub(super) struct Waiting(Vec<(String, TcpStream)>);

impl Waiting {
    /// Sends each query, and those that take a path for each of the `folders` and `files`.
    pub(super) fn send(
        host: &str,
        token: &str,
        list: &Value,
        folders: &[&str],
        files: &[String],
    ) -> Self {
        let headers = bearer(token) + "content-type: application/json\r\n";
        let mut requests = Vec::new();
        let operations = list["operations"].as_array().unwrap().iter();
        for operation in operations.filter(|operation| operation["kind"] == "query") {
            let paths = folders.iter().map(|folder| format!("{folder}/")).chain(files.to_vec());
            let inputs = inputs(&operation["input"], &operation["example"], paths, 1);
            let line = format!("POST /v1/call/{}", operation["name"].as_str().unwrap());
            let ask = |input: &String| {
                (format!("{line} {input}"), send(host, &line, &headers, input.as_bytes()))
            };
            requests.extend(inputs.iter().map(ask));
        }
        assert!(requests.len() > 50, "only {} queries", requests.len());
        Self(requests)
    }

    pub(super) fn finds(self) -> Finds {
        let mut finds = Finds::new();
        for (request, stream) in self.0 {
            note(&mut finds, &request, &read(stream, ""));
        }
        finds
    }
}

/// Records the markers in a response, except those echoed from the request.
fn note(finds: &mut Finds, request: &str, answer: &str) {
    for number in markers(answer).difference(&markers(request)) {
        finds.entry(*number).or_insert_with(|| request.into());
    }
}

/// Returns the example input, plus the broadest input that the schema allows for each path. Logs are read from `first`.
fn inputs(
    schema: &Value,
    example: &Value,
    paths: impl Iterator<Item = String>,
    first: u64,
) -> BTreeSet<String> {
    let required = schema["required"].as_array().cloned().unwrap_or_default();
    let mut inputs = BTreeSet::from([example.to_string()]);
    for path in paths {
        let mut input = json!({});
        for (field, kind) in schema["properties"].as_object().into_iter().flatten() {
            let is_text = kind["type"].to_string().contains("string");
            let is_path = example[field].as_str().is_some_and(|text| text.starts_with('/'));
            input[field] = match field.as_str() {
                "series" => json!(path.trim_start_matches("/readings/")),
                "to" if is_path => json!(format!("{path}-copy")),
                "recursive" => json!(path.ends_with('/')),
                "after" | "from" | "since" if !is_text => json!(first),
                "name" if example["entry"].is_string() => json!("text"),
                name if is_path || (is_text && PATH_FIELDS.contains(&name)) => json!(path),
                _ if required.contains(&json!(field)) => example[field].clone(),
                _ => continue,
            };
        }
        inputs.insert(input.to_string());
    }
    inputs
}

fn in_both_forms(paths: impl IntoIterator<Item: AsRef<str>>) -> impl Iterator<Item = String> {
    let forms = |path: &str| BTreeSet::from([path.to_owned(), decomposed(path).into_owned()]);
    paths.into_iter().flat_map(move |path| forms(path.as_ref()))
}

fn json_in(answer: &str) -> Value {
    answer
        .find('{')
        .and_then(|start| serde_json::from_str(&answer[start..]).ok())
        .unwrap_or_default()
}

fn read(mut stream: TcpStream, expected: &str) -> String {
    let mut answer = String::new();
    let mut bytes = vec![0; 1 << 16];
    loop {
        let may_end =
            answer.contains("content-type: text/event-stream") && answer.contains(expected);
        stream.set_read_timeout(Some(if may_end { PAUSE } else { PATIENCE })).unwrap();
        match stream.read(&mut bytes) {
            Ok(count @ 1..) => answer += &String::from_utf8_lossy(&bytes[..count]),
            Err(error) if answer.is_empty() => panic!("no answer: {error}"),
            _ => return answer,
        }
        // The stream's keep-alive comment.
        if answer.ends_with("\n:\n\n") {
            return answer;
        }
    }
}
