//! Workload in which a user writes to their own private folder and tries to read another user's.
//!
//! Every name and value in a folder contains its holder's marker, which must never appear in a response to the other
//! user.

use super::{
    Work,
    capsules::{Content, change, difference, get},
};
use crate::{load::items, lots::Lots};
use althing_client::{Client, Token};
use althing_operations::Freshness;
use althing_protocol::{Kind, Result};
use futures::future::BoxFuture;
use serde_json::{Value, json};

/// Parent of all users' folders.
const HOME: &str = "/home";
const FILE_BYTES: usize = 300;
const TRASH_LIST: &str = "query:trash.list.v1";

#[derive(Clone, Copy)]
pub(super) struct Person {
    pub(super) login: &'static str,
    /// The workload's name in the report.
    row: &'static str,
}

pub(super) const ANN: Person = Person { login: "ann", row: "private folder of Ann" };
pub(super) const BEN: Person = Person { login: "ben", row: "private folder of Ben" };

impl Person {
    pub(super) fn folder(self) -> String {
        format!("{HOME}/{}", self.login)
    }

    fn mark(self) -> String {
        format!("secret-of-{}", self.login)
    }

    /// Returns an item's name, which is also its content if it is a plain value.
    fn item(self, number: u64) -> String {
        format!("{}-{number}", self.mark())
    }

    fn path(self, number: u64) -> String {
        format!("{}/{}", self.folder(), self.item(number))
    }

    fn content(self, number: u64) -> Content {
        Content { seed: number << 8 | u64::from(self.login.as_bytes()[0]), length: FILE_BYTES }
    }
}

/// A request that could leak a folder's contents.
#[derive(Debug)]
enum Attempt {
    /// A request that does not mention an item. It leaks if the response or error contains the marker.
    Search(&'static str, Value),
    /// A request for a specific item. Any successful response is a leak.
    Read(&'static str, Value),
    Download(String),
}

impl Attempt {
    fn lists(folder: &str) -> [Self; 5] {
        let prefix = format!("{folder}/");
        [
            ("query:kv.list.v1", json!({"prefix": prefix})),
            ("query:capsule.list.v1", json!({"prefix": prefix, "recursive": true})),
            ("query:vdfs.list_entries.v1", json!({"path": folder, "recursive": true})),
            ("query:vdfs.search.v1", json!({"path": folder, "text": "secret"})),
            (TRASH_LIST, json!({"path": folder})),
        ]
        .map(|(operation, input)| Self::Search(operation, input))
    }

    fn reads(path: String) -> [Self; 4] {
        [
            Self::Read("query:kv.get.v1", json!({"key": path})),
            Self::Read("query:capsule.stat.v1", json!({"path": path})),
            Self::Read("query:capsule.read.v1", json!({"path": path})),
            Self::Download(path),
        ]
    }

    /// Returns all read-only attempts on `holder`'s folder and on its item `number`.
    fn all(holder: Person, number: u64) -> Vec<Self> {
        let lists = [Self::lists(HOME), Self::lists(&holder.folder())];
        lists.into_iter().flatten().chain(Self::reads(holder.path(number))).collect()
    }

    /// Whether this attempt reveals any of `holder`'s data to the caller of `node`.
    async fn learns(&self, node: &Client, holder: Person, read: Freshness) -> Result<bool> {
        let mark = holder.mark();
        let answer = match self {
            Self::Search(operation, input) => search(node, operation, input, &mark, read).await,
            Self::Read(operation, input) => {
                node.call(operation, input.clone(), read).await.map(|_| true)
            }
            Self::Download(path) => get(node, path, read).await.map(|bytes| bytes.is_some()),
        };
        match answer {
            Err(error) if [Kind::Denied, Kind::NotFound].contains(&error.kind) => Ok(false),
            answer => answer,
        }
    }
}

/// Whether any response page or error contains `mark`.
async fn search(
    node: &Client,
    operation: &str,
    input: &Value,
    mark: &str,
    read: Freshness,
) -> Result<bool> {
    let mut input = input.clone();
    loop {
        let page = match node.call(operation, input.clone(), read).await {
            Err(error) if error.to_string().contains(mark) => return Ok(true),
            page => page?,
        };
        if page.to_string().contains(mark) {
            return Ok(true);
        }
        // Key listings have no `next` cursor, so continue from the last item.
        let last = page["items"].as_array().and_then(|items| items.last());
        input["after"] = match last.filter(|_| page["more"] == true) {
            Some(item) => item["key"].clone(),
            None if page["next"].is_null() => return Ok(false),
            None => page["next"].clone(),
        };
    }
}

pub(super) struct Private {
    holder: Person,
    token: Token,
    other: Person,
    /// Items that were written successfully and not modified since.
    values: Vec<u64>,
    files: Vec<u64>,
    /// The files whose delete was acknowledged.
    deleted: Vec<u64>,
    /// Attempts that leaked data.
    leaks: Vec<String>,
    requests: u64,
    acknowledged: usize,
}

impl Private {
    pub(super) fn new(holder: Person, token: Token, other: Person) -> Self {
        let (values, files, deleted, leaks) = Default::default();
        Self { holder, token, other, values, files, deleted, leaks, requests: 0, acknowledged: 0 }
    }

    /// Returns the attempts on the other user's folder, which uses the same item numbering.
    fn attempts(&self, number: u64) -> Vec<Attempt> {
        let mut attempts = Attempt::all(self.other, number);
        let input = json!({"path": self.other.folder(), "widen": true});
        attempts.push(Attempt::Search("action:trash.undelete.v1", input));
        attempts
    }

    async fn pry(&mut self, node: &Client, lots: &mut Lots) -> Result<()> {
        let attempts = self.attempts(1 + lots.below(self.requests as usize) as u64);
        let attempt = &attempts[lots.below(attempts.len())];
        let read = if lots.once_in(2) { Freshness::Local } else { Freshness::Linearizable };
        if attempt.learns(node, self.other, read).await? {
            self.leaks.push(format!("a leak during the run: {attempt:?}"));
        }
        Ok(())
    }

    async fn write(&mut self, node: &Client, lots: &mut Lots) -> Result<()> {
        let holder = self.holder;
        let number = self.requests;
        if self.files.len() > 1 && lots.once_in(4) {
            let old = self.files.swap_remove(lots.below(self.files.len()));
            change(node, &holder.path(old), None).await?;
            self.deleted.push(old);
        } else if lots.once_in(2) {
            holder.content(number).put(node, &holder.path(number)).await?;
            self.files.push(number);
        } else {
            let input = json!({"key": holder.path(number), "value": holder.item(number)});
            node.call("action:kv.put.v1", input, Freshness::Linearizable).await?;
            self.values.push(number);
        }
        self.acknowledged += 1;
        Ok(())
    }

    /// Returns one message per item missing from the holder's folder.
    async fn losses(&self, node: &Client) -> Vec<String> {
        let holder = self.holder;
        let mut lines = Vec::new();
        let items = items(node, &format!("{}/", holder.folder())).await;
        for number in &self.values {
            let path = holder.path(*number);
            let value = holder.item(*number);
            let is_there = items.iter().any(|item| item["key"] == path && item["value"] == value);
            lines.extend((!is_there).then(|| format!("{path}: lacks its value")));
        }
        for number in &self.files {
            let whole = [Some(holder.content(*number))];
            lines.extend(difference(node, &holder.path(*number), &whole).await);
        }
        for number in &self.deleted {
            lines.extend(difference(node, &holder.path(*number), &[None]).await);
        }
        lines
    }
}

impl Work for Private {
    fn name(&self) -> &'static str {
        self.holder.row
    }

    fn token(&self) -> Option<&Token> {
        Some(&self.token)
    }

    fn step<'a>(&'a mut self, node: &'a Client, lots: &'a mut Lots) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.requests += 1;
            self.pry(node, lots).await?;
            self.write(node, lots).await
        })
    }

    fn acknowledged(&self) -> usize {
        self.acknowledged
    }

    fn differences<'a>(&'a self, node: &'a Client) -> BoxFuture<'a, Vec<String>> {
        Box::pin(async move {
            let mut lines = self.losses(node).await;
            let read = Freshness::Linearizable;
            for attempt in self.attempts(1) {
                let answer = attempt.learns(node, self.other, read).await;
                if !matches!(answer, Ok(false)) {
                    lines.push(format!("no refusal of {attempt:?}: {answer:?}"));
                }
            }
            // Check that each attempt returns data for the holder, or it could never detect a leak. Only the trash may
            // be empty, after a purge.
            let own = self.files.first().map(|number| Attempt::all(self.holder, *number));
            for attempt in own.unwrap_or_default() {
                let answer = attempt.learns(node, self.holder, read).await;
                if !matches!(
                    (&attempt, &answer),
                    (Attempt::Search(TRASH_LIST, _), _) | (_, Ok(true))
                ) {
                    lines.push(format!("the holder gets nothing by {attempt:?}: {answer:?}"));
                }
            }
            lines
        })
    }

    fn conclude<'a>(&'a self, _: &'a [Client]) -> BoxFuture<'a, Vec<String>> {
        Box::pin(async move { self.leaks.clone() })
    }
}
