//! User-chosen display names, separate from ids.

use crate::prelude::*;
use althing_context::{records::check_name, titles};
use althing_node::api::{TITLE_LIST, TITLE_SET, TitleInput, TitleKind, Titles};
use althing_operations::text::on_one_line;

/// Fetches all titles. Returns none if they are not available to the caller.
pub(super) async fn all(remote: &Remote) -> Titles {
    remote.send(TITLE_LIST, &Nothing {}).await.unwrap_or_default()
}

pub(super) async fn set(remote: &Remote, kind: TitleKind, id: &str, title: &str) -> Result<()> {
    let input = TitleInput { kind, id: id.into(), title: title.into(), keep: false };
    remote.send(TITLE_SET, &input).await.map(drop)
}

/// Sets a title supplied by a device or file. An existing title is kept, since a user may have chosen it.
pub(super) async fn suggest(remote: &Remote, kind: TitleKind, id: &str, title: &str) -> Result<()> {
    let title = on_one_line(title, titles::TITLE_CHARS_MAX);
    remote.send(TITLE_SET, &TitleInput { kind, id: id.into(), title, keep: true }).await.map(drop)
}

/// Implements a `rename` command. `shown` is the item's name in messages.
pub(super) async fn rename(
    remote: &Remote,
    kind: TitleKind,
    id: &str,
    shown: &str,
    title: &str,
) -> Outcome {
    set(remote, kind, id, title).await?;
    remote.out.show(&json!({ "id": id, "title": title }), || match title.trim() {
        "" => format!("{shown}: has no other name now"),
        title => format!("{shown}: is now called {}", printable(title)),
    })
}

/// The id and title of an existing item.
pub(super) struct Known {
    pub(super) id: String,
    pub(super) title: Option<String>,
}

/// Whether `typed` is not a valid id and so must be a title.
pub(super) fn is_title(typed: &str) -> bool {
    check_name("id", typed).is_err()
}

/// Looks up an item's id by title, ignoring case.
///
/// # Errors
/// Returns `conflict` if several items match.
pub(super) fn find(title: &str, known: &[Known]) -> Result<Option<String>> {
    let wanted = title.trim().to_lowercase();
    let is_called = |one: &&Known| one.title.as_ref().unwrap_or(&one.id).to_lowercase() == wanted;
    match known.iter().filter(is_called).map(|one| one.id.as_str()).collect::<Vec<_>>()[..] {
        [] => Ok(None),
        [id] => Ok(Some(id.to_owned())),
        ref ids => Err(Error::conflict(format!(
            "name {}: belongs to {}; use one of these ids",
            printable(title),
            ids.join(" and ")
        ))),
    }
}

/// Derives an unused id from `title`. Falls back to `noun` if the title has no usable characters.
pub(super) fn new_id(title: &str, noun: &str, known: &[Known]) -> Result<String> {
    titles::check(title)?;
    if title.trim().is_empty() {
        return Err(Error::invalid(format!("name of the {noun}: is empty; give one")));
    }
    let first = Some(titles::id_of(title)).filter(|id| !id.is_empty()).unwrap_or(noun.into());
    let mut ids = [first.clone()].into_iter().chain((2..).map(|n| format!("{first}-{n}")));
    Ok(ids.find(|id| known.iter().all(|one| one.id != *id)).unwrap_or(first))
}

/// Formats a series title, e.g. `Küche: Temperatur`. Returns `None` if neither the series nor its device has one.
pub(super) fn of_series(titles: &Titles, series: &str) -> Option<String> {
    let (device_id, name) = series.rsplit_once('/')?;
    let device = titles.series.get(device_id);
    let own = titles.series.get(series);
    device.or(own)?;
    let device = device.map_or(device_id.rsplit('/').next()?, String::as_str);
    // Omit the series name to avoid text like "Switch the heater: switch on".
    if own.is_none() && name == "switch" {
        return Some(device.to_owned());
    }
    Some(format!("{device}: {}", own.map_or(name, String::as_str)))
}

/// Replaces series ids in `text` with their titles.
pub(super) fn in_text(titles: &Titles, text: &str) -> String {
    let word = |word: &str| of_series(titles, word).unwrap_or_else(|| word.to_owned());
    text.split(' ').map(word).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_title_resolves_to_its_item_and_never_reuses_an_id() {
        let known =
            [("kuche", Some("Küche")), ("lamp", None), ("a", Some("Fan")), ("b", Some("fan"))];
        let known = known.map(|(id, title)| Known { id: id.into(), title: title.map(Into::into) });
        assert_eq!(find("KÜCHE", &known).unwrap().unwrap(), "kuche");
        assert_eq!(find("Lamp", &known).unwrap().unwrap(), "lamp");
        assert_eq!(find("Kuche", &known), Ok(None));
        assert!(find("Fan", &known).unwrap_err().message.contains("a and b"));
        assert_eq!(new_id("Kuche", "automation", &known).unwrap(), "kuche-2");
        assert_eq!(new_id("?!", "automation", &known).unwrap(), "automation");
    }
}
