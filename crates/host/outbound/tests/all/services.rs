//! Tests notices against mocks of ntfy, Gotify, Discord and Slack that enforce each service's limits.

use crate::{credentials::STORE, node::Node};
use althing_protocol::Result;
use serde_json::{Value, json};
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    net::TcpListener,
};

const SERVICES: [&str; 4] = ["ntfy", "gotify", "discord", "slack"];

/// The text that `service` shows for a request. None if it refuses the request.
fn shown(service: &str, head: &str, body: &str) -> Option<String> {
    if service == "ntfy" {
        assert!(!head.contains("markdown"), "{head}");
        return (body.len() < 4_096).then(|| body.to_owned());
    }
    let body: Value = serde_json::from_str(body).ok()?;
    let text = |value: &Value, chars_max: usize| {
        let fits = |text: &&str| (1..=chars_max).contains(&text.chars().count());
        let is_json = head.contains("content-type: application/json");
        value.as_str().filter(fits).filter(|_| is_json).map(str::to_owned)
    };
    match service {
        "gotify" => {
            let are_numbers =
                ["id", "priority"].iter().all(|it| body.get(it).is_none_or(Value::is_u64));
            text(&body["message"], usize::MAX).filter(|_| are_numbers)
        }
        "discord" => {
            let content = text(&body["content"], 2_000)?;
            assert_eq!(body["allowed_mentions"], json!({"parse": []}));
            assert!(!content.contains("://"), "a link: {content}");
            let mut shown = String::new();
            let mut rest = content.chars();
            while let Some(next) = rest.next() {
                assert!(!"*_~|`[<#@".contains(next), "markup: {content}");
                shown.push(if next == '\\' { rest.next()? } else { next });
            }
            Some(shown)
        }
        _ => {
            assert!(!body.to_string().contains('<'), "a mention or a link: {body}");
            let block = &body["blocks"][0]["text"];
            assert_eq!((&block["type"], &block["text"]), (&json!("plain_text"), &body["text"]));
            let text = text(&block["text"], 3_000)?;
            Some(text.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&"))
        }
    }
}

/// Posts a notice with `text` to a mock of `service`, and returns the text that the mock shows.
async fn post(node: &Node, service: &str, format: Option<&str>, text: &str) -> Result<String> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = format!("http://{}/hook", listener.local_addr().unwrap());
    node.call(
        STORE,
        json!({"name": "phone", "secret": address, "format": format, "replace": true}),
    )
    .await;
    let serve = async {
        let mut stream = BufReader::new(listener.accept().await.unwrap().0);
        let mut head = String::new();
        let mut body = String::new();
        while !head.ends_with("\r\n\r\n") {
            assert_ne!(stream.read_line(&mut head).await.unwrap(), 0);
        }
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
        let length = length.unwrap().parse().unwrap();
        (&mut stream).take(length).read_to_string(&mut body).await.unwrap();
        let shown = shown(service, &head, &body);
        let answer = format!("HTTP/1.1 {} x\r\n\r\n", if shown.is_some() { 200 } else { 400 });
        stream.write_all(answer.as_bytes()).await.unwrap();
        shown
    };
    let notice = json!({"id": "freezer-7-on", "event": "on", "text": text});
    let (posted, shown) = tokio::join!(node.outbound.post("phone", "freezer-7-on", &notice), serve);
    posted.map(|()| shown.unwrap())
}

#[tokio::test]
async fn each_service_renders_the_notice_as_plain_text() {
    let node = Node::new().await;
    for service in SERVICES {
        for text in [
            "Alarm freezer: cellar/freezer/temperature is above -15 °C (-9 °C).",
            r"# @everyone <@1> <!channel> [a](https://example.org) \*b* _c_ `d` ||e|| &lt;",
        ] {
            assert_eq!(post(&node, service, Some(service), text).await.unwrap(), text, "{service}");
        }
    }
}

#[tokio::test]
async fn long_notice_is_truncated_to_one_line_within_each_service_limit() {
    let node = Node::new().await;
    for service in SERVICES {
        for filler in ["*", "&", "🧊"] {
            let text = format!("Alarm\n{}", filler.repeat(5_000));
            let shown = post(&node, service, Some(service), &text).await.unwrap();
            assert!(shown.starts_with("Alarm\u{fffd}"), "{service}: {shown}");
        }
    }
}

#[tokio::test]
async fn rejected_message_error_suggests_checking_the_format() {
    let node = Node::new().await;
    for (service, format) in [("gotify", None), ("discord", None), ("discord", Some("ntfy"))] {
        let error = post(&node, service, format, "Alarm").await.unwrap_err().message;
        assert!(error.contains("--format") && !error.contains("address"), "{error}");
    }
}
