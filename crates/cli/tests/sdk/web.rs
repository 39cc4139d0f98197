//! Tests the Rust SDK's requests and responses against the mock.

use althing_sdk::extension::{
    Client, Kind, Limits, Result,
    testing::{MockHost, error},
    web::{App, Request, Response, escape_html},
};

struct Echo;

impl App for Echo {
    fn on_request(_: &Client, request: Request) -> Result<Response> {
        match request.path() {
            "/sender" => Response::json(&[request.visitor(), request.hook()]),
            "/text" => Ok(Response::text(request.text()?)),
            "/json" => Response::json(&request.json::<Vec<u8>>()?),
            "/form" => Ok(Response::text(request.form()?.require("name")?)),
            _ => Err(error(Kind::Invalid, "a private detail")),
        }
    }
}

fn send(request: Request) -> Response {
    MockHost::new().request::<Echo>(request).unwrap()
}

fn post(path: &str, body: &[u8]) -> Request {
    Request::new("POST", path).with_body(body)
}

#[test]
fn target_and_headers_are_parsed() {
    let request =
        Request::new("GET", "/a+b%20c?a=x+y%2B=?&a=2&&b&%C3%a4=%ff%zä%").with_header("X-Tag", "t");
    assert_eq!(request.path(), "/a+b c");
    let query: Vec<_> = request.query().iter().collect();
    assert_eq!(query, [("a", "x y+=?"), ("a", "2"), ("b", ""), ("ä", "\u{fffd}%zä%")]);
    assert_eq!(request.header("x-TAG"), Some("t"));
}

#[test]
fn the_sender_is_either_a_visitor_or_a_webhook() {
    let request = || Request::new("GET", "/sender");
    assert_eq!(send(request()).body(), br#"["owner",null]"#);
    assert_eq!(send(request().with_hook("bell")).body(), br#"[null,"bell"]"#);
    assert_eq!(request().with_visitor("Zoë+%41").visitor(), Some("Zoë+%41"));
    assert_eq!(request().with_hook("Tür").hook(), Some("Tür"));
}

#[test]
fn only_the_senders_mistakes_answer_400() {
    assert_eq!(send(post("/json", b"[ 1 ]")).body(), b"[1]");
    assert_eq!(send(post("/json", b"\xef\xbb\xbf[1]")).body(), b"[1]");
    assert_eq!(send(post("/form", b"name=a+%26b")).body(), b"a &b");
    for request in [
        post("/text", b"\xff"),
        post("/json", b"{}"),
        post("/form", b"other=1"),
        post("/form", b"name=K%FCche"),
        post("/form", b"name=a").with_header("content-type", "multipart/form-data"),
    ] {
        assert_eq!(send(request.clone()).status(), 400, "{request:?}");
    }
    assert!(MockHost::new().request::<Echo>(post("/fail", b"")).is_err());
}

#[test]
fn text_stays_text_in_responses() {
    assert_eq!(escape_html("<&\"'>"), "&lt;&amp;&quot;&#39;&gt;");
    let redirect = Response::redirect("/ä%20?\r\n");
    assert_eq!(redirect.headers().get("location"), Some("/%C3%A4%20?%0D%0A"));
    assert_eq!(Response::file("/ä 1%").headers().get("althing-file"), Some("/%C3%A4%201%25"));
}

#[test]
fn only_cookies_are_repeated() {
    let response = Response::text("")
        .with_header("Content-Type", "text/csv")
        .with_header("set-cookie", "a=1")
        .with_header("set-cookie", "b=2");
    let values: Vec<_> = response.headers().iter().map(|(_, value)| value).collect();
    assert_eq!(values, ["text/csv", "a=1", "b=2"]);
}

#[test]
fn the_mock_enforces_the_limits_on_bodies() {
    let limits = Limits { payload_bytes_max: 4, reply_bytes_max: 3, ..Limits::default() };
    let host = MockHost::new().limits(limits);
    for (body, limit) in [("1234", "reply_bytes_max"), ("12345", "payload_bytes_max")] {
        let error = host.request::<Echo>(post("/text", body.as_bytes())).unwrap_err();
        assert!(error.message().contains(limit), "{error}");
    }
}
