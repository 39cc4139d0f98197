//! Tests parsing of user-entered prefixes.

use althing_protocol::{Kind, prefix};

#[test]
fn trailing_star_matches_the_folder() {
    for (typed, meant) in [
        ("/a/*", "/a"),
        ("/*", "/"),
        ("bank/*", "bank"),
        ("", ""),
        ("/a/", "/a/"),
        (r"/a/\*", "/a/*"),
        (r"/a\*b/*", "/a*b"),
        (r"/a\b", r"/a\b"),
        ("https://*.example.com/v1/*", "https://*.example.com/v1"),
    ] {
        assert_eq!(prefix::read(typed).unwrap(), meant);
    }
}

#[test]
fn any_other_star_is_rejected_with_a_hint_to_escape_it() {
    for typed in ["*", "/a*", "/a/**", "/a/*.jpg", "/*/a", "/a/*/", "/a/*/*", r"/a\**", "https://*"]
    {
        let error = prefix::read(typed).unwrap_err();
        assert!(error.kind == Kind::Invalid && error.message.contains(r"write \*"), "{error}");
    }
}

#[test]
fn escaped_prefix_round_trips() {
    for stored in ["/a", "*", "/*", "/a/*", r"/a\*", r"/a\\**", "https://*.example.com/*"] {
        assert_eq!(prefix::read(&prefix::escape(stored)).unwrap(), stored);
    }
    assert_eq!(prefix::escape("https://*.example.com"), "https://*.example.com");
}
