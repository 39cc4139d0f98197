//! Tests that the nodes read a member's private papers for her alone.

use super::{
    Home,
    probe::{marker, paper},
};
use crate::http::{basic, request};
use althing_harness::until;
use serde_json::json;
use std::fs;

#[test]
fn a_pdf_that_a_member_puts_on_the_drive_is_found_by_her_alone() {
    let home = Home::new();
    home.does("person add ann --out ann; person add ben --out ben");
    let token = fs::read_to_string(home.user.path("ann")).unwrap();
    let mut credentials = json!({"secret_key": token.trim()});
    home.add_password(&mut credentials).unwrap();
    let login = basic(&credentials["login"]);
    request(home.host("address"), "PUT /dav/home/ann/letter.pdf", &login, &paper(1)).unwrap();
    let search = |caller: &str| home.run(&format!("{caller} search {}", marker(1)));
    until("the paper", || search("as ann").out.contains("/home/ann/letter.pdf").then_some(()));
    for caller in ["as ben", ""] {
        let ran = search(caller);
        assert!(ran.out.is_empty() && ran.err.contains("no paper that has been read"), "{ran:?}");
    }
}
