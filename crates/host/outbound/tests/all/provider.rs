//! A mock OAuth token endpoint. Refresh tokens are single-use, and reuse revokes the grant.

use crate::{node::Node, until};
use serde_json::{Value, json};
use std::sync::{Arc, Mutex, MutexGuard};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    sync::RwLock,
};

pub(crate) const CONNECT: &str = "action:credentials.connect.v1";
/// Placeholder address that is never contacted.
pub(crate) const RECEIVER: &str = "imaps://127.0.0.1:9";

#[derive(Default)]
pub(crate) struct ProviderState {
    /// Sequence number of the latest tokens, `access-N` and `refresh-N`.
    pub(crate) newest: u32,
    /// Lifetime of the next access token.
    pub(crate) life_s: u64,
    pub(crate) is_revoked: bool,
    /// If set, this raw response is returned without processing the request.
    pub(crate) fault: Option<String>,
    pub(crate) requests: Vec<String>,
}

#[derive(Clone)]
pub(crate) struct Provider {
    address: String,
    books: Arc<Mutex<ProviderState>>,
    /// While a test holds the write lock, the provider processes requests but withholds the response.
    pub(crate) gate: Arc<RwLock<()>>,
}

impl Provider {
    pub(crate) async fn open() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("http://{}/", listener.local_addr().unwrap());
        let provider = Self { address, books: Arc::default(), gate: Arc::default() };
        let serving = provider.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serving.clone().serve(stream));
            }
        });
        provider
    }

    pub(crate) fn books(&self) -> MutexGuard<'_, ProviderState> {
        self.books.lock().unwrap()
    }

    /// The input that connects the account `name`.
    pub(crate) fn input(&self, name: &str) -> Value {
        let client =
            json!({"auth_url": self.address, "token_url": self.address, "client_id": "me"});
        json!({"name": name, "receivers": [RECEIVER], "user": "ada", "client": client,
            "code": "c", "verifier": "v", "redirect_uri": "http://127.0.0.1:9/"})
    }

    /// Connects the account `work` with a token that has expired. Later tokens live for an hour.
    pub(crate) async fn connect(node: &Node) -> Self {
        let provider = Self::open().await;
        node.call(CONNECT, provider.input("work")).await;
        provider.books().life_s = 3_600;
        provider
    }

    pub(crate) async fn has_got(&self, requests: usize) {
        until("a request", async || (self.books().requests.len() >= requests).then_some(())).await;
    }

    async fn serve(self, mut stream: TcpStream) -> std::io::Result<()> {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            head.push(stream.read_u8().await?.into());
        }
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
        let mut form = vec![0; length.unwrap().parse().unwrap()];
        stream.read_exact(&mut form).await?;
        let answer = self.books().answer(head + &String::from_utf8(form).unwrap());
        let _open = self.gate.read().await;
        stream.write_all(answer.as_bytes()).await
    }
}

impl ProviderState {
    fn answer(&mut self, request: String) -> String {
        let token =
            request.split('&').find_map(|field| field.strip_prefix("refresh_token=refresh-"));
        let token = token.map(|token| token.parse::<u32>().unwrap());
        self.requests.push(request);
        if let Some(fault) = &self.fault {
            return fault.clone();
        }
        self.is_revoked = token.is_some_and(|token| self.is_revoked || token != self.newest);
        if self.is_revoked {
            let words = format!("refresh-{token:?} is not valid");
            return answer(400, &json!({"error": "invalid_grant", "error_description": words}));
        }
        self.newest += 1;
        let [access, refresh] = ["access", "refresh"].map(|kind| format!("{kind}-{}", self.newest));
        answer(
            200,
            &json!({"access_token": access, "refresh_token": refresh, "expires_in": self.life_s}),
        )
    }
}

pub(crate) fn answer(status: u16, body: &impl ToString) -> String {
    let body = body.to_string();
    format!("HTTP/1.1 {status} x\r\ncontent-length: {}\r\n\r\n{body}", body.len())
}
