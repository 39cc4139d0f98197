//! Prepares conditions for the library. It panics on some malformed ones, takes the others as true, and trusts dates.

use super::{UrlPath, split_url};
use crate::files::Entry;
use althing_protocol::{Error, Result};
use http::{HeaderMap, HeaderValue, header};

pub(super) fn normalise(headers: &mut HeaderMap) -> Result<()> {
    for name in [header::IF_MATCH, header::IF_NONE_MATCH, header::IF_RANGE] {
        let is_balanced = |tag: &str| matches!(tag.matches('"').count(), 0 | 2);
        let is_valid =
            |it: &HeaderValue| it.to_str().is_ok_and(|it| it.split(',').all(is_balanced));
        if !headers.get_all(&name).iter().all(is_valid) {
            return Err(Error::invalid(format!("header {name}: expected ETags in quotes")));
        }
    }
    let Some(value) = headers.get("if") else { return Ok(()) };
    let is_alone = headers.get_all("if").iter().count() == 1;
    let lists = str::from_utf8(value.as_bytes()).ok().filter(|_| is_alone).and_then(rewrite);
    let value = lists.and_then(|lists| HeaderValue::try_from(lists).ok()).ok_or_else(|| {
        Error::invalid("header if: expected one header with lists like (<TOKEN> [\"ETAG\"])")
    })?;
    headers.insert("if", value);
    Ok(())
}

/// Makes each condition on a date say that the file has changed, unless that date names the version in `entry`.
pub(super) fn judge_dates(headers: &mut HeaderMap, entry: &Entry) {
    let is_stale =
        |date: Option<&HeaderValue>| date.is_some_and(|it| !entry.is_named_by(it.as_bytes()));
    if is_stale(headers.get(header::IF_MODIFIED_SINCE)) {
        headers.remove(header::IF_MODIFIED_SINCE);
    }
    if is_stale(headers.get(header::IF_RANGE).filter(|it| !it.as_bytes().ends_with(b"\""))) {
        headers.remove(header::RANGE);
    }
    // An ETag takes precedence over the date.
    if is_stale(headers.get(header::IF_UNMODIFIED_SINCE)) {
        headers.entry(header::IF_MATCH).or_insert(HeaderValue::from_static("\"another version\""));
    }
}

/// Repeats each tag before all of its lists, as an absolute URL. The library understands no other form.
fn rewrite(mut rest: &str) -> Option<String> {
    let mut lists = Vec::new();
    let mut tag = String::new();
    loop {
        if let Some(tagged) = rest.trim_start().strip_prefix('<') {
            let (url, after) = tagged.split_once('>')?;
            tag = format!("<http://node{}> ", UrlPath::parse(split_url(url).1).ok()?.href());
            rest = after;
        }
        let (conditions, after) = list(rest.trim_start().strip_prefix('(')?)?;
        lists.push(format!("{tag}({conditions})"));
        rest = after;
        if rest.trim().is_empty() {
            return Some(lists.join(" "));
        }
    }
}

/// Returns the conditions up to the closing parenthesis, and the text after it.
fn list(mut rest: &str) -> Option<(String, &str)> {
    let is_plain = |text: &str| text.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'"');
    let mut words = Vec::new();
    loop {
        rest = rest.trim_start();
        if let Some(after) = rest.strip_prefix(')') {
            return (!words.is_empty()).then(|| (words.join(" "), after));
        }
        if rest.get(..3).is_some_and(|word| word.eq_ignore_ascii_case("not")) {
            words.push("Not".to_owned());
            rest = rest[3..].trim_start();
        }
        if let Some(bracketed) = rest.strip_prefix('[') {
            let (etag, after) = bracketed.split_once(']')?;
            let quoted = etag.strip_prefix("W/").unwrap_or(etag);
            quoted.strip_prefix('"')?.strip_suffix('"').filter(|text| is_plain(text))?;
            words.push(format!("[{etag}]"));
            rest = after;
        } else {
            // Some versions of Office omit the angle brackets.
            let (token, after) = match rest.strip_prefix('<') {
                Some(bracketed) => bracketed.split_once('>')?,
                None => rest.split_at(rest.find([')', ' ', '>'])?),
            };
            if !is_plain(token) || !token.contains(':') {
                return None;
            }
            words.push(format!("<{token}>"));
            rest = after;
        }
    }
}
