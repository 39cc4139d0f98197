//! Tests sign-in codes.

use crate::common::{HttpRequest, Reply, TestNode};
use crate::people::{Person, add, ok};
use serde_json::{Value, json};

fn post(test: &TestNode, path: &str, body: &Value) -> HttpRequest {
    HttpRequest::new(test.node.address(), "POST", path).body(body.to_string())
}

async fn ask(test: &TestNode, token: &str, person: Option<&Person>) -> Reply {
    let request = post(test, "/v1/sign-in/code", &json!({"person": person.map(|it| &it.key)}));
    request.header("authorization", &format!("Bearer {token}")).send().await
}

async fn new_code(test: &TestNode, token: &str, person: Option<&Person>) -> String {
    let reply = ask(test, token, person).await;
    assert_eq!(reply.status, 200, "{reply:?}");
    reply.json()["code"].as_str().unwrap().to_owned()
}

async fn redeem(test: &TestNode, code: &str) -> Reply {
    post(test, "/v1/sign-in", &json!({"code": code, "name": "tablet"})).send().await
}

/// Returns the only person that the token in `reply` sees.
async fn signed_in_as(test: &TestNode, reply: &Reply) -> Value {
    let token = reply.json()["token"].as_str().unwrap().to_owned();
    let list = ok(test, &token, "query:person.list.v1", json!({})).await;
    let people = list["people"].as_array().unwrap();
    people.iter().find(|person| person["is_you"] == true).unwrap().clone()
}

#[tokio::test]
async fn the_newest_code_adds_one_device() {
    let test = TestNode::start().await;
    let ann = add(&test, "ann", "household").await;
    let replaced = new_code(&test, &ann.token, None).await;
    let code = new_code(&test, &ann.token, None).await;
    // Like another member, a restarted node has only what is in the realm.
    let test = test.restart().await;
    assert_eq!(redeem(&test, &replaced).await.status, 403);

    let typed = code.to_uppercase().replace('-', " ");
    let (first, second) = tokio::join!(redeem(&test, &typed), redeem(&test, &typed));
    let mut replies = [first, second];
    replies.sort_by_key(|reply| reply.status);
    assert_ne!(replies[0].json()["token"], ann.token);
    let person = signed_in_as(&test, &replies[0]).await;
    assert_eq!(person["key"], ann.key);
    let [_, tablet] = &person["devices"].as_array().unwrap()[..] else { panic!("{person}") };
    assert_eq!((&tablet["name"], &tablet["is_this"]), (&json!("tablet"), &json!(true)));
    assert_eq!(replies[1].status, 403);
    assert_eq!(redeem(&test, &code).await.status, 403);
}

#[tokio::test]
async fn only_an_owner_gets_a_code_for_somebody_else() {
    let test = TestNode::start().await;
    let ann = add(&test, "ann", "household").await;
    for role in ["household", "reader", "writer"] {
        let other = add(&test, role, role).await;
        assert_eq!(ask(&test, &other.token, Some(&ann)).await.status, 403, "{role}");
    }
    let newer_owner = add(&test, "olga", "owner").await;
    for owner in [&test.token, &newer_owner.token] {
        let code = new_code(&test, owner, Some(&ann)).await;
        assert_eq!(signed_in_as(&test, &redeem(&test, &code).await).await["key"], ann.key);
    }
}

#[tokio::test]
async fn a_code_ends_with_its_maker_and_with_its_person() {
    let test = TestNode::start().await;
    let olga = add(&test, "olga", "owner").await;
    let ann = add(&test, "ann", "household").await;
    let code = new_code(&test, &olga.token, Some(&ann)).await;
    test.output("action:token.revoke.v1", json!({"name": "olga"})).await;
    assert_eq!(redeem(&test, &code).await.status, 403);

    let code = new_code(&test, &ann.token, None).await;
    test.output("action:token.revoke.v1", json!({"name": "ann"})).await;
    add(&test, "ann", "household").await;
    assert_eq!(redeem(&test, &code).await.status, 403);
    assert_eq!(ask(&test, &test.token, Some(&ann)).await.status, 404);
}

#[tokio::test]
async fn a_code_ends_with_the_device_that_made_it() {
    let test = TestNode::start().await;
    let ann = add(&test, "ann", "household").await;
    let phone =
        ok(&test, &ann.token, "action:person.add_device.v1", json!({"name": "phone"})).await;
    let code = new_code(&test, phone["token"].as_str().unwrap(), None).await;
    let sign_out =
        test.call_as(&ann.token, "action:person.sign_out.v1", json!({"device": "phone"}));
    assert_eq!(sign_out.await.status, 200);
    assert_eq!(redeem(&test, &code).await.status, 403);
}

#[tokio::test]
async fn guests_and_tokens_of_one_machine_get_no_code() {
    let test = TestNode::start().await;
    let guest = json!({"name": "gran", "role": "guest", "prefix": "/p"});
    let guest = test.output("action:token.issue.v1", guest).await;
    let of_machine = test.output("action:token.create.v1", json!({"name": "token-ann"})).await;
    for person in [&guest, &of_machine].map(Person::from_output) {
        assert_eq!(ask(&test, &person.token, None).await.status, 403);
        assert_eq!(ask(&test, &test.token, Some(&person)).await.status, 404);
    }
    assert_eq!(ask(&test, &test.token, None).await.status, 403);
    assert_eq!(ask(&test, "", None).await.status, 401);
}

#[tokio::test]
async fn after_ten_wrong_codes_even_the_right_one_must_wait() {
    let test = TestNode::start().await;
    let ann = add(&test, "ann", "household").await;
    let code = new_code(&test, &ann.token, None).await;
    assert_eq!(redeem(&test, &"a".repeat(2_000)).await.status, 413);
    for guess in 0..10 {
        assert_eq!(redeem(&test, &format!("wrong{guess}")).await.status, 403);
    }
    assert_eq!(redeem(&test, &code).await.status, 429);
}
