//! Tests sign-in codes.

use crate::common::{HttpRequest, Reply, TestNode};
use serde_json::{Value, json};

struct Person {
    token: String,
    key: String,
}

impl Person {
    fn from_output(shown: &Value) -> Self {
        let text = |field: &str| shown[field].as_str().unwrap().to_owned();
        Self { token: text("token"), key: text("key") }
    }
}

async fn add(test: &TestNode, name: &str, role: &str) -> Person {
    let input = json!({"name": name, "role": role});
    Person::from_output(&test.output("action:token.issue.v1", input).await)
}

async fn revoke(test: &TestNode, name: &str) {
    test.output("action:token.revoke.v1", json!({"name": name})).await;
}

fn post(test: &TestNode, path: &str, body: &Value) -> HttpRequest {
    HttpRequest::new(test.node.address(), "POST", path).body(body.to_string())
}

async fn open_page(test: &TestNode, person: &Person) {
    let request = post(test, "/v1/sign-in/spare", &json!({}));
    let reply = request.header("authorization", &format!("Bearer {}", person.token)).send().await;
    assert_eq!(reply.status, 200, "{reply:?}");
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
    post(test, "/v1/sign-in", &json!({"code": code})).send().await
}

#[tokio::test]
async fn the_newest_code_returns_the_same_token_once() {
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
    assert_eq!(replies[0].json()["token"], ann.token);
    assert_eq!(replies[1].status, 403);
    assert_eq!(redeem(&test, &code).await.status, 403);
}

#[tokio::test]
async fn only_an_owner_gets_a_code_for_somebody_else() {
    let test = TestNode::start().await;
    let ann = add(&test, "ann", "household").await;
    assert_eq!(ask(&test, &test.token, Some(&ann)).await.status, 404);
    open_page(&test, &ann).await;
    let test = test.restart().await;
    for role in ["household", "reader", "writer"] {
        let other = add(&test, role, role).await;
        assert_eq!(ask(&test, &other.token, Some(&ann)).await.status, 403, "{role}");
    }
    let newer_owner = add(&test, "olga", "operator").await;
    for owner in [&test.token, &newer_owner.token] {
        let code = new_code(&test, owner, Some(&ann)).await;
        assert_eq!(redeem(&test, &code).await.json()["token"], ann.token);
    }
}

#[tokio::test]
async fn a_code_ends_with_its_maker_and_with_its_person() {
    let test = TestNode::start().await;
    let olga = add(&test, "olga", "operator").await;
    let ann = add(&test, "ann", "household").await;
    open_page(&test, &ann).await;
    let code = new_code(&test, &olga.token, Some(&ann)).await;
    revoke(&test, "olga").await;
    assert_eq!(redeem(&test, &code).await.status, 403);

    let code = new_code(&test, &ann.token, None).await;
    revoke(&test, "ann").await;
    add(&test, "ann", "household").await;
    assert_eq!(redeem(&test, &code).await.status, 403);
    assert_eq!(ask(&test, &test.token, Some(&ann)).await.status, 404);
}

#[tokio::test]
async fn guests_and_tokens_of_one_machine_get_no_code() {
    let test = TestNode::start().await;
    let guest = json!({"name": "gran", "role": "guest", "prefix": "/p"});
    let guest = test.output("action:token.issue.v1", guest).await;
    let of_machine = test.output("action:token.create.v1", json!({"name": "token-ann"})).await;
    for person in [&guest, &of_machine].map(Person::from_output) {
        open_page(&test, &person).await;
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

#[tokio::test]
async fn the_number_of_waiting_codes_is_limited() {
    let test = TestNode::start().await;
    for number in 1..=33 {
        let person = add(&test, &format!("p{number}"), "household").await;
        let expected = if number <= 32 { 200 } else { 429 };
        assert_eq!(ask(&test, &person.token, None).await.status, expected, "{number}");
    }
}

#[tokio::test]
async fn records_are_sealed_and_a_current_spare_is_not_rewritten() {
    let test = TestNode::start().await;
    let ann = add(&test, "ann", "household").await;
    open_page(&test, &ann).await;
    new_code(&test, &test.token, Some(&ann)).await;
    for name in ["codes/ann/by/local".to_owned(), format!("spares/{}", ann.key)] {
        let input = json!({"key": format!("/.althing/nodes/sign-in/{name}")});
        let stored = test.output("query:kv.get.v1", input.clone()).await;
        // An unsealed record would be returned as text.
        assert!(stored["value_base64"].is_string(), "{stored}");
        open_page(&test, &ann).await;
        let later = test.output("query:kv.get.v1", input).await;
        assert_eq!(later["value_base64"], stored["value_base64"]);
    }
}
