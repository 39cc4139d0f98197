//! Applications, from `althing new app` to what their screens get from a real node.

mod screens;
mod versions;

use althing_harness::{
    House, User,
    page::read,
    share_rust_builds,
    web::{Exchange, Response, WebClient},
};
use serde_json::{Value, json};
use std::fs;

const MANIFEST: &str = "name = 'board'
version = '1'
contract.fuel_max = 300_000_000
http = { visitors = ['role:household'], files = 'screen', uploads = true }
";
const UPLOADS: &str = "/apps/board/uploads";
const SPARE_GRANT: &str = "[[grants]]
operations = ['query:kv.get.v1']
path = '/spare'
reason = 'To be dropped.'
";
const SCREEN: &str =
    "import { call } from '/.althing/contract.js';\ncall('add', { text: 'hello' });\n";

/// A node with the application `board`.
struct Board {
    house: House,
}

/// A person's browser, signed in to the application.
struct Screen(WebClient);

/// An open stream of answers.
struct Tab {
    stream: Exchange,
    unread: String,
}

impl Board {
    fn deploy() -> Self {
        let house = House::new();
        house.says("new app board --lang js");
        for (file, text) in [
            ("althing.toml", &*format!("{MANIFEST}{SPARE_GRANT}")),
            ("contract/app.js", include_str!("contract.js")),
            ("extension/app.js", include_str!("extension.js")),
            ("screen/screen.js", SCREEN),
        ] {
            house.user.write(&format!("board/{file}"), text);
        }
        // The folder for uploads becomes private, which must not hide anybody's files.
        house.put(&format!("{UPLOADS}/shared"), "shared");
        house.ends("deploy board --grant all --yes", 5, "which has shared files");
        house.says(&format!("file mv {UPLOADS}/shared /shared"));
        house.says("deploy board --grant all --yes");
        Self { house }
    }

    fn node(&self) -> WebClient {
        WebClient::of(self.house.url.strip_prefix("http://").unwrap().parse().unwrap())
    }

    /// Signs a new member of the household in.
    fn screen_of(&self, person: &str) -> Screen {
        self.house.says(&format!("token new {person} --role household --out {person}"));
        let line =
            format!("ops call action:app.open.v1 '{{\"name\": \"board\"}}' --token-file {person}");
        Screen(self.node().sign_in(self.house.json(&line)["url"].as_str().unwrap()))
    }
}

impl Screen {
    fn add(&self, text: &str) -> Response {
        self.0.send_json("POST /.althing/call", &json!({"method": "add", "args": {"text": text}}))
    }

    /// Changes the answer of the query `page`.
    fn turn(&self) {
        self.0.send_json("POST /.althing/call", &json!({"method": "turn", "args": {}})).ok();
    }

    fn query(&self, method: &str) -> Response {
        self.0.send_json("POST /.althing/query", &json!({"method": method, "args": {}}))
    }

    fn follow(&self, method: &str) -> Tab {
        self.follow_all(&[method])
    }

    fn follow_all(&self, methods: &[&str]) -> Tab {
        let queries = Value::from_iter(methods.iter().map(|it| json!({"method": it, "args": {}})));
        let mut stream = self.0.stream("POST /.althing/live");
        stream.write_chunk(queries.to_string().as_bytes());
        stream.write_chunk(b"");
        Tab::of(stream)
    }
}

impl Tab {
    fn of(mut stream: Exchange) -> Self {
        stream.head().has_status(200);
        Self { stream, unread: String::new() }
    }

    /// The data of the next event.
    #[track_caller]
    fn next(&mut self) -> Value {
        self.try_next().expect("the stream has ended")
    }

    fn try_next(&mut self) -> Option<Value> {
        loop {
            while let Some((line, rest)) = self.unread.clone().split_once('\n') {
                self.unread = rest.to_owned();
                if let Some(data) = line.strip_prefix("data: ") {
                    return Some(serde_json::from_str(data).unwrap());
                }
            }
            let chunk = self.stream.read_chunk().ok().filter(|chunk| !chunk.is_empty())?;
            self.unread += str::from_utf8(&chunk).unwrap();
        }
    }
}

/// One application serves all checks, because building and compiling it takes most of the time.
#[test]
fn a_screen_uses_its_contract_and_files_through_all_versions() {
    let board = Board::deploy();
    let [ada, bob] = ["ada", "bob"].map(|person| board.screen_of(person));
    screens::a_call_is_the_visitors_and_takes_effect_once(&board, &ada);
    screens::each_tab_gets_its_own_changed_answers(&board, &ada, &bob);
    screens::an_unknown_query_stops_no_other(&ada);
    screens::a_hundred_tabs_hold_no_instance(&ada);
    screens::a_costly_query_holds_up_no_other(&ada);
    screens::a_tab_that_does_not_read_is_dropped(&ada);
    screens::a_revoked_visitor_gets_no_further_answer(&board, &ada);
    screens::files_stream_in_and_out(&board, &ada);
    versions::a_renamed_argument_fails_the_build(&board);
    versions::a_failed_deployment_leaves_every_part(&board, &ada);
    versions::an_upgrade_changes_every_part_and_drops_grants(&board, &ada);
    versions::removal_stops_the_contract_and_keeps_its_data(&board, &ada);
}

#[test]
fn reminders_beyond_their_limit_stop_no_payment() {
    let house = House::new();
    house.says("new app booking --lang js");
    for file in ["althing.toml", "contract/app.js", "extension/app.js", "screen/screen.js"] {
        house
            .user
            .write(&format!("booking/{file}"), &read(&format!("docs/examples/booking/{file}")));
    }
    fs::remove_dir_all(house.user.path("booking/contract/tests")).unwrap();
    // These lie in the past, so each reminder is due as soon as its booking is paid.
    let book = |start| {
        format!(
            "{{ call = 'book', as = 'ada', args = {{ machine = 'm{start}', start = {start}, end = 99 }} }},\n"
        )
    };
    let scenario = format!(
        "people = {{ ada = ['household'] }}
        credentials = {{ reminders = 'https://push.example/' }}
        step = [
            {{ stub = 'POST https://push.example/' }},
            {{ stub = 'POST https://bank.example/charges' }},
            {}
            {{ query = 'day', args = {{ start = 44 }}, contains = [{{ id = 35, paid = true }}] }},
        ]",
        String::from_iter((10..45).map(book))
    );
    house.user.write("booking/tests/scenario.toml", &scenario);
    assert!(house.says("test booking").contains("38 steps"));
}

fn template_passes_its_tests(language: &str) {
    let user = User::new();
    let folder = user.path("chores").display().to_string();
    user.says(&["new", "app", "chores", "--lang", language, "--dir", &folder]);
    if language == "rust" {
        share_rust_builds(&user.path("chores"));
    }
    assert!(user.says(&["test", &folder]).contains("5 steps"));
}

#[test]
fn typescript() {
    template_passes_its_tests("ts");
}

#[test]
fn python() {
    template_passes_its_tests("python");
}

#[test]
fn rust() {
    template_passes_its_tests("rust");
}
