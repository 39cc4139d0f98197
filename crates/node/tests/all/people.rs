//! Tests people and their devices.

use crate::common::TestNode;
use serde_json::{Value, json};

pub(crate) struct Person {
    pub(crate) token: String,
    pub(crate) key: String,
}

impl Person {
    pub(crate) fn from_output(shown: &Value) -> Self {
        let text = |field: &str| shown[field].as_str().unwrap().to_owned();
        Self { token: text("token"), key: text("key") }
    }
}

pub(crate) async fn add(test: &TestNode, name: &str, role: &str) -> Person {
    let input = json!({"name": name, "role": role});
    Person::from_output(&test.output("action:person.add.v1", input).await)
}

pub(crate) async fn ok(test: &TestNode, token: &str, operation: &str, input: Value) -> Value {
    let reply = test.call_as(token, operation, input).await;
    assert_eq!(reply.status, 200, "{operation}: {reply:?}");
    reply.json()["output"].clone()
}

async fn add_device(test: &TestNode, token: &str, name: &str) -> String {
    let added = ok(test, token, "action:person.add_device.v1", json!({"name": name})).await;
    Person::from_output(&added).token
}

async fn write(test: &TestNode, token: &str, key: &str) {
    ok(test, token, "action:kv.put.v1", json!({"key": key, "value": "mine"})).await;
}

async fn read(test: &TestNode, token: &str, key: &str) -> u16 {
    test.call_as(token, "query:kv.get.v1", json!({"key": key})).await.status
}

#[tokio::test]
async fn a_member_signs_out_her_lost_phone_and_keeps_everything() {
    let test = TestNode::start().await;
    let phone = add(&test, "Änne", "household").await.token;
    let bob = add(&test, "Bob", "household").await.token;
    write(&test, &phone, "/home/anne/diary").await;
    let laptop = add_device(&test, &phone, "laptop").await;

    let lost = json!({"device": "first link or token"});
    ok(&test, &laptop, "action:person.sign_out.v1", lost.clone()).await;
    assert_eq!(test.call_as(&laptop, "action:person.sign_out.v1", lost).await.status, 404);
    let new_phone = add_device(&test, &laptop, "new phone").await;

    let test = test.restart().await;
    for (token, status) in [(&phone, 401), (&laptop, 200), (&new_phone, 200), (&bob, 403)] {
        assert_eq!(read(&test, token, "/home/anne/diary").await, status);
    }
    let list = ok(&test, &new_phone, "query:person.list.v1", json!({})).await;
    let [anne] = &list["people"].as_array().unwrap()[..] else { panic!("{list}") };
    assert_eq!((&anne["name"], &anne["private_folders"]), (&json!("Änne"), &json!(["/home/anne"])));
    let names = Vec::from_iter(anne["devices"].as_array().unwrap().iter().map(|it| &it["name"]));
    assert_eq!(names, ["laptop", "new phone"]);
}

#[tokio::test]
async fn a_write_that_narrowly_misses_the_private_folder_is_refused() {
    let test = TestNode::start().await;
    let anna = add(&test, "Anna Müller", "household").await.token;
    let put = async |key: &str| {
        test.call_as(&anna, "action:kv.put.v1", json!({"key": key, "value": "mine"})).await
    };
    for key in ["/home/anna/diary", "/home/diary", "/Home/anna-muller/a", "home/anna-muller/a"] {
        let reply = put(key).await;
        assert_eq!(reply.status, 403, "{key}");
        assert!(reply.json().to_string().contains("store it in /home/anna-muller"), "{reply:?}");
        assert_eq!(read(&test, &test.token, key).await, 404);
    }

    write(&test, &test.token, "/home/garden/plan").await;
    let for_child = json!({"subject": "role:child", "program": "sys", "method": "get", "prefix": "/home/child"});
    test.output("action:grant.add.v1", for_child).await;
    for key in ["/home/anna-muller/diary", "/home/garden/seeds", "/home/child/a", "/shared/a"] {
        write(&test, &anna, key).await;
    }
}

#[tokio::test]
async fn closing_an_opened_folder_lets_no_earlier_holder_in_unnamed() {
    let test = TestNode::start().await;
    let (ann, bob) = (add(&test, "Ann", "household").await, add(&test, "Bob", "household").await);
    let (of_ann, of_bob) = (format!("key:{}", ann.key), format!("key:{}", bob.key));
    test.output("action:private.add.v1", json!({"path": "/papers", "holders": [of_bob]})).await;
    test.output("action:private.open.v1", json!({"path": "/papers"})).await;

    let for_ann = json!({"path": "/papers", "holders": [of_ann]});
    let refused = test.call("action:private.add.v1", for_ann.clone()).await;
    assert!(refused.json().to_string().contains("private remove /papers bob"), "{refused:?}");
    test.output("action:private.remove.v1", json!({"path": "/papers", "holder": of_bob})).await;
    test.output("action:private.add.v1", for_ann).await;
    write(&test, &ann.token, "/papers/will").await;
    assert_eq!(read(&test, &bob.token, "/papers/will").await, 403);
}

#[tokio::test]
async fn only_an_owner_acts_for_somebody_else() {
    let test = TestNode::start().await;
    add(&test, "Ann", "household").await;
    let bob = add(&test, "Bob", "household").await.token;
    let owner = add(&test, "Olga", "owner").await.token;
    let owners_phone = add_device(&test, &owner, "phone").await;
    for (operation, input) in [
        ("action:person.add_device.v1", json!({"name": "tablet", "person": "ann"})),
        ("action:person.sign_out.v1", json!({"device": "tablet", "person": "ann"})),
        ("action:person.home.v1", json!({"person": "ann"})),
        ("action:person.add.v1", json!({"name": "Eve"})),
        ("query:person.estate.v1", json!({"person": "ann"})),
        ("action:person.remove.v1", json!({"person": "ann", "take_over": false})),
    ] {
        assert_eq!(test.call_as(&bob, operation, input.clone()).await.status, 403, "{operation}");
        ok(&test, &owners_phone, operation, input).await;
    }
}

#[tokio::test]
async fn removing_a_person_offers_her_things_and_retires_her_id() {
    let test = TestNode::start().await;
    let ann = add(&test, "Ann", "household").await.token;
    let owner = add(&test, "Olga", "owner").await.token;
    let laptop = add_device(&test, &ann, "laptop").await;
    write(&test, &laptop, "/home/ann/diary").await;
    assert_eq!(read(&test, &owner, "/home/ann/diary").await, 403);

    let undecided = test.call_as(&owner, "action:person.remove.v1", json!({"person": "Ann"})).await;
    assert_eq!(undecided.status, 409);
    assert!(undecided.json().to_string().contains("the private folder /home/ann"));
    assert_eq!(read(&test, &laptop, "/home/ann/diary").await, 200);

    ok(&test, &owner, "action:person.remove.v1", json!({"person": "ann", "take_over": true})).await;
    let namesake = test.output("action:person.add.v1", json!({"name": "Ann"})).await;
    assert_eq!(namesake["id"], "ann-2");
    let namesake = Person::from_output(&namesake).token;
    let again = json!({"person": "ann", "take_over": true});
    let repeated = test.call_as(&owner, "action:person.remove.v1", again).await;
    assert!(repeated.json().to_string().contains("has the id ann-2"), "{repeated:?}");
    for (token, status) in [(&ann, 401), (&laptop, 401), (&namesake, 403), (&owner, 200)] {
        assert_eq!(read(&test, token, "/home/ann/diary").await, status);
    }
}

#[tokio::test]
async fn an_id_whose_empty_folder_is_still_private_is_skipped() {
    let test = TestNode::start().await;
    let closed = json!({
        "subject": "role:former", "program": "sys", "method": "*", "prefix": "/home/ben", "exclusive": true,
    });
    test.output("action:grant.add.v1", closed).await;
    let ben = test.output("action:person.add.v1", json!({"name": "Ben"})).await;
    assert_eq!((&ben["id"], &ben["private_folder"]), (&json!("ben-2"), &json!("/home/ben-2")));
}

#[tokio::test]
async fn a_second_person_of_one_name_or_an_unknown_role_is_refused() {
    let test = TestNode::start().await;
    add(&test, "Ann Lee", "household").await;
    for (input, status) in [
        (json!({"name": " ann  LEE"}), 409),
        (json!({"name": "Bob", "role": "houshold"}), 400),
        (json!({"name": " "}), 400),
    ] {
        let reply = test.call_as(&test.token, "action:person.add.v1", input.clone()).await;
        assert_eq!(reply.status, status, "{input}");
    }
    let list = test.output("query:person.list.v1", json!({})).await;
    assert_eq!(list["people"].as_array().unwrap().len(), 1);
}

#[tokio::test]
async fn a_member_with_an_older_token_makes_her_own_private_folder_if_it_is_unused() {
    let test = TestNode::start().await;
    let mut tokens = Vec::new();
    for name in ["ann", "bob"] {
        let input = json!({"name": name, "role": "household"});
        tokens.push(Person::from_output(&test.output("action:token.issue.v1", input).await).token);
    }
    let [ann, bob] = &tokens[..] else { panic!() };
    for _twice in 0..2 {
        assert_eq!(ok(&test, ann, "action:person.home.v1", json!({})).await["path"], "/home/ann");
    }
    write(&test, ann, "/home/ann/diary").await;
    assert_eq!(read(&test, bob, "/home/ann/diary").await, 403);

    write(&test, &test.token, "/home/bob/for-everybody").await;
    assert_eq!(test.call_as(bob, "action:person.home.v1", json!({})).await.status, 409);
    assert_eq!(read(&test, ann, "/home/bob/for-everybody").await, 200);
}
