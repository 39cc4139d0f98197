//! `althing models`.

use crate::{
    is_refused, model_dir, ocr, sample_file,
    samples::{RECEIPT, Sample, TEXT},
};
use althing_harness::User;
use althing_ocr::model::OCR;
use serde_json::json;
use std::{
    fs,
    io::{self, BufRead, BufReader, Read, Write},
    net::{TcpListener, TcpStream},
    thread,
};

/// Starts a web server, and returns its address.
fn mirror() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    thread::spawn(move || listener.incoming().for_each(|stream| drop(answer(stream.unwrap()))));
    address
}

fn answer(mut stream: TcpStream) -> io::Result<u64> {
    let lines = BufReader::new(&stream).lines().map(Result::unwrap);
    let head: Vec<_> = lines.take_while(|line| !line.is_empty()).collect();
    let (folder, name) = head[0].split(' ').nth(1).unwrap().rsplit_once('/').unwrap();
    let (status, mut body): (String, Box<dyn Read>) = match folder {
        "/moved" => (format!("302 Found\r\nLocation: /files/{name}"), Box::new(io::empty())),
        "/files" => ("200 OK".into(), Box::new(fs::File::open(format!("{}/{name}", model_dir()))?)),
        "/endless" => ("200 OK".into(), Box::new(io::repeat(0))),
        _ => ("404 Not Found".into(), Box::new(io::empty())),
    };
    write!(stream, "HTTP/1.1 {status}\r\nConnection: close\r\n\r\n")?;
    io::copy(&mut body, &mut stream)
}

fn install(from: &str) -> [&str; 5] {
    ["models", "install", "ocr", "--from", from]
}

fn is_installed(user: &User) -> bool {
    user.json(&["models", "list"])["models"][0]["installed"] == true
}

#[test]
fn model_installs_from_a_mirror_or_a_file() {
    let user = User::new();
    let mirror = mirror();
    let _node = user.up();
    is_refused(&user, &install(&format!("{mirror}/gone")), "unavailable", "404");
    is_refused(&user, &install(&format!("{mirror}/endless")), "invalid", "SHA-256");
    is_refused(
        &user,
        &install(&sample_file(&user, b"other")),
        "invalid",
        "not one of the model's files",
    );
    is_refused(&user, &install(user.path("").to_str().unwrap()), "not-found", OCR.files[0].name);
    for from in [format!("{mirror}/moved/"), format!("{}/{}", model_dir(), OCR.files[1].name)] {
        assert!(!is_installed(&user));
        assert!(user.says(&install(&from)).contains("licence: Apache-2.0"));
        assert!(is_installed(&user));
        assert_eq!(user.says(&["models", "remove", "ocr"]), "model ocr: removed");
    }
}

#[test]
fn node_also_verifies_model_hashes() {
    let user = User::new();
    let _node = user.up();
    let uploads = OCR.files.each_ref().map(|file| {
        let piece = json!({"path": OCR.path(file), "upload": "a", "data_base64": "aGk="});
        user.says(&["ops", "call", "action:capsule.append.v1", &piece.to_string()]);
        json!({"name": "a", "size": 2})
    });
    let input = json!({"name": "ocr", "uploads": uploads}).to_string();
    is_refused(&user, &["ops", "call", "action:models.install.v1", &input], "invalid", "SHA-256");
    assert!(!is_installed(&user));
}

#[test]
fn new_member_runs_ocr_with_the_model_stored_in_the_realm() {
    let founder = User::new();
    let member = User::new();
    let ports = ["--listen", "127.0.0.1:0", "--peers", "127.0.0.1:0"];
    founder.says(&[&["init"], &ports[..]].concat());
    let _first = founder.up();
    founder.says(&install(model_dir()));
    let invitation = founder.says(&["invite", "--role", "learner"]);
    member.says(&[&["join", &invitation, "--exit"], &ports[..]].concat());
    let _second = member.up();
    let tokens = member.json(&["token", "list"]);
    founder.says(&[
        "grant",
        &format!("key:{}", tokens["tokens"][0]["key"].as_str().unwrap()),
        "*/*",
    ]);
    assert_eq!(ocr(&member, &Sample::of(RECEIPT).picture(image::ImageFormat::Png))["text"], TEXT);
}
