//! Runs the manual's booking rules on real nodes, in every language.

mod killed;

use althing_harness::{
    House, User, model_server::ModelServer, page::read, share_rust_builds, until,
};
use serde_json::{Value, json};
use std::fs;

/// What every language has stored at the end.
const STORED: &str = "\u{feff}id,member,machine,start,end,euros,paid\r
1,ada,laser,28000000,28000060,15,true\r
2,bob,laser,28000060,28000090,7.5,true\r
3,ada,lathe,28000000,28000020,5,true\r
5,ada,drill,100,110,2.5,true\r
";

fn example(file: &str) -> String {
    read(&format!("docs/examples/{file}"))
}

/// Makes the project `name` from a template, with `files` in the place of its sources and tests. Returns its folder.
fn project(user: &User, [kind, name, language]: [&str; 3], files: &[(&str, String)]) -> String {
    let dir = user.path(name);
    let folder = dir.display().to_string();
    user.says(&["new", kind, name, "--lang", language, "--dir", &folder]);
    fs::remove_dir_all(dir.join("tests")).unwrap();
    if language == "rust" {
        share_rust_builds(&dir);
    }
    files.iter().for_each(|(file, text)| user.write(&format!("{name}/{file}"), text));
    folder
}

/// A bank that declines Bob's card, and is out of order for Eve.
fn bank() -> ModelServer {
    ModelServer::at("127.0.0.1", |charge| match charge["member"].as_str() {
        Some("bob") => (402, String::new()),
        Some("eve") => (500, String::new()),
        _ => (200, String::new()),
    })
}

fn install_desk(user: &User, bank: &ModelServer) {
    let origin = bank.origin();
    // The mock serves only this path.
    let manifest = format!(
        "name = 'desk'\nversion = '1'\njobs = ['charge']\nsettings.bank = '{origin}/v1/chat/completions'\n\
         [[grants]]\noperations = ['action:http.request.v1']\nallowed_domains = ['POST {origin}']\n\
         private_addresses = true\nreason = 'To charge.'"
    );
    let files = [
        ("althing.toml", manifest),
        ("app.js", example("booking/extension/app.js")),
        ("tests/app.test.js", example("booking/extension/tests/app.test.js")),
    ];
    let folder = project(user, ["extension", "desk", "js"], &files);
    user.says(&["test", &folder]);
    user.says(&["extension", "install", &folder, "--grant", "all"]);
}

/// Returns the error of a command that must fail.
fn error_of(house: &House, line: &str) -> Value {
    let ran = house.run(&format!("{line} --json"));
    serde_json::from_str::<Value>(&ran.err).unwrap_or_else(|_| panic!("{ran:?}"))["error"].take()
}

fn import(house: &House) {
    let line = "program import rules bookings old.csv --number-from 1";
    let csv = example("booking-rules/bookings.csv");
    house.user.write("old.csv", &csv.replace("7.5", "seven"));
    house.ends(line, 2, "line 3: column euros");
    house.user.write("old.csv", &csv);
    assert_eq!(house.json(line)["added"], 3);
    assert_eq!(house.json(line)["kept"], 3);
}

fn play(language: &str, files: &[(&str, String)]) {
    let (house, bank) = (House::new(), bank());
    let folder = project(&house.user, ["contract", "rules", language], files);
    house.user.says(&["test", &folder, "--unit"]);
    house.says("build rules");
    house.says("deploy rules/build/rules.wasm");
    install_desk(&house.user, &bank);
    for person in ["ada", "bob", "eve"] {
        house.says(&format!("token new {person} --grant rules/* --out {person}"));
    }
    import(&house);
    assert!(house.says("describe rules").contains("unique index by_machine: machine, start"));

    let book = |person: &str, machine: &str| {
        let slot = json!({"machine": machine, "start": 100, "end": 110});
        format!("call rules book '{slot}' --token-file {person}")
    };
    house.ends(&book("eve", "saw"), 8, "sys/jobs.request");
    house.says("grant program:rules sys/jobs.request --prefix charge");
    assert_eq!(house.json(&book("eve", "saw"))["output"], 4);
    assert_eq!(house.json(&book("ada", "drill"))["output"], 5);
    assert_eq!(house.json(&book("bob", "mill"))["output"], 6);
    let taken = json!({"code": "taken", "data": {"until": 110}});
    assert_eq!(error_of(&house, &book("bob", "drill"))["refusal"], taken);
    let call = |method: &str| {
        let input = json!({"program": "rules", "method": method, "args": {"id": "5"}});
        error_of(&house, &format!("ops call action:program.call.v1 '{input}'"))["refusal"].take()
    };
    assert_eq!(call("cancel")["code"], "bad-arguments");
    assert_eq!(call("later/settle")["code"], "denied");

    // Eve's charge keeps failing, and holds up no other.
    let export = || house.run("program export rules bookings").out;
    until("the others are settled", || {
        (export().replace("4,eve,saw,100,110,2.5,false\r\n", "") == STORED).then_some(())
    });
    house.soon("job show 1", "bank: has answered 500");
    house.soon("status", "A job of the program rules is failing");
    house.says("job cancel 1");
    until("Eve's booking is undone", || (export() == STORED).then_some(()));

    let cancel = "call rules cancel '{\"id\": 5}' --token-file bob";
    assert_eq!(error_of(&house, cancel)["refusal"]["code"], "forbidden");
    assert_eq!(house.json("query rules mine --token-file ada")["output"]["rows"][0]["id"], 5);
    house.says("role add admin bob");
    house.says(cancel);

    assert!(house.says("program remove rules --dry-run").contains("3 rows"));
    house.says("extension disable desk");
    house.says(&book("ada", "drill"));
    house.soon("job show 4", "no worker");
}

#[test]
fn javascript() {
    let files = ["app.js", "tests/app.test.js"];
    play("js", &files.map(|file| (file, example(&format!("booking/contract/{file}")))));
}

#[test]
fn python() {
    let tests = [
        ("tests/__init__.py", String::new()),
        ("tests/test_app.py", example("booking-rules/test_app.py")),
    ];
    play("python", &[&[("app.py", example("booking-rules/app.py"))], &tests[..]].concat());
}

#[test]
fn rust() {
    play("rust", &[("src/lib.rs", example("booking-rules/lib.rs"))]);
}
