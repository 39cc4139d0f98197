//! TLS, STARTTLS and XOAUTH2, against dovecot.

use super::*;
use crate::capsules::alone;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use std::{
    io::{Read, Write},
    net::{TcpListener, TcpStream},
};

#[tokio::test]
async fn credentials_are_sent_only_after_certificate_verification() {
    let machine = alone(&[]).await;
    let dir = TempDir::new().unwrap();
    fs::set_permissions(dir.path(), fs::Permissions::from_mode(0o755)).unwrap();
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let issuer = CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap();
    let key = KeyPair::generate().unwrap();
    let host = machine.address.to_string();
    let certificate =
        CertificateParams::new([host.clone()]).unwrap().signed_by(&key, &issuer).unwrap();
    let both = dir.path().join("both.pem");
    fs::write(&both, certificate.pem() + &key.serialize_pem()).unwrap();
    let files = format!("ssl = yes\nssl_cert = <{0}\nssl_key = <{0}", both.display());
    let port = "service imap-login {\n inet_listener imaps {\n port = 3993\n }\n}";
    let server = Dovecot::start(machine.address, &[&files, port]);
    let http = machine.http();
    server.deliver("INBOX", "1", letter(1));

    let secure = format!("imaps://{host}:3993");
    log_in(&machine, &secure, "sesame");
    http.try_call(FETCH, input(&secure, json!({}))).refused(503, "does not trust");
    assert!(!server.log().contains("Login"));
    let trusting = |address| input(address, json!({"ca": issuer.pem()}));
    let guest = machine.guest(&["--grant", "node/*", "--grant", "sys/get|put"]);
    guest.try_call(FETCH, trusting(&secure)).refused(403, "/.althing/credentials/home");
    assert_eq!(counts(&http.call(FETCH, trusting(&secure))), (1, 0));

    log_in(&machine, &server.address, "sesame");
    assert_eq!(counts(&http.call(FETCH, trusting(&server.address))), (0, 1));
    until("both logins had TLS", async || {
        server.log().lines().filter(|line| line.contains("Login") && line.contains(", TLS")).count()
            == 2
    })
    .await;
}

#[tokio::test]
async fn an_access_token_logs_in_with_xoauth2() {
    let machine = alone(&[]).await;
    let server = Dovecot::start(machine.address, &[]);
    let http = machine.http();
    server.deliver("INBOX", "1", letter(1));
    let connect = |token| {
        let provider = provider(token);
        let command = format!(
            "credentials connect home --for {} --user anna --auth-url {provider} --token-url {provider} \
             --client-id althing --scope mail.read --scope offline_access",
            server.address
        );
        let mut waiting = machine.user.start(&command.split(' ').collect::<Vec<_>>());
        let login = waiting.line()["address"].as_str().unwrap().to_owned();
        assert!(login.contains("&scope=mail.read+offline_access"), "{login}");
        let page = come_back(&login);
        assert!(page.contains("has connected the account home"), "{page}");
        waiting.end();
    };
    connect("barley");
    let fetch = input(&server.address, json!({}));
    http.try_call(FETCH, fetch.clone()).refused(403, "althing credentials connect home");
    assert_eq!(account(&machine)["state"], "reconnect");
    connect("sesame");
    assert_eq!(counts(&http.call(FETCH, fetch)), (1, 0));
    until("the login", async || server.log().contains("Login: user=<anna>, method=XOAUTH2")).await;
}

/// Simulates the browser's OAuth redirect for the `login` URL, and returns the response page.
fn come_back(login: &str) -> String {
    let between = |start: &str, end: char| {
        login.split_once(start).unwrap().1.split(end).next().unwrap().to_owned()
    };
    let port = between("127.0.0.1%3A", '%');
    let state = between("&state=", '&');
    let mut stream = TcpStream::connect(format!("127.0.0.1:{port}")).unwrap();
    write!(stream, "GET /?code=code&state={state} HTTP/1.1\r\n\r\n").unwrap();
    std::io::read_to_string(stream).unwrap()
}

/// Starts a mock token endpoint that returns `token` once. Returns its URL.
fn provider(token: &str) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://{}/", listener.local_addr().unwrap());
    let body = json!({"access_token": token, "token_type": "bearer", "expires_in": 3600, "refresh_token": "r"});
    std::thread::spawn(move || {
        let mut stream = listener.accept().unwrap().0;
        let body = body.to_string();
        let head = "HTTP/1.1 200 OK\r\ncontent-type: application/json\r\nconnection: close";
        assert!(stream.read(&mut [0; 4096]).unwrap() > 0);
        write!(stream, "{head}\r\ncontent-length: {}\r\n\r\n{body}", body.len()).unwrap();
        let _ = stream.read_to_end(&mut Vec::new());
    });
    address
}
