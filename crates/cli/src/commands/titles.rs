//! User-chosen display names, separate from ids.

use crate::prelude::*;
use althing_context::{records::check_name, titles};
use althing_node::api::{TITLE_LIST, TITLE_SET, TitleInput, TitleKind, Titles};
use althing_operations::text::on_one_line;

/// All titles. There are none for a caller who may not see them, or from an older node.
pub(super) async fn all(remote: &Remote) -> Result<Titles> {
    Ok(remote.send_if_offered(TITLE_LIST).await?.unwrap_or_default())
}

pub(super) async fn set(remote: &Remote, kind: TitleKind, id: &str, title: &str) -> Result<()> {
    let input = TitleInput { kind, id: id.into(), title: title.into(), keep: false };
    remote.send(TITLE_SET, &input).await.map(drop)
}

/// Stores a title that came from a device or a file, unless there is one: a person may have chosen that.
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

/// An existing item.
pub(super) struct Known {
    pub(super) id: String,
    pub(super) title: Option<String>,
}

/// Whether `typed` can only be a title.
pub(super) fn is_title(typed: &str) -> bool {
    check_name("id", typed).is_err()
}

/// The id of the thing that a person has called `title`, in any letter case.
///
/// # Errors
/// `conflict` if there are several.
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

/// An unused id for a new item called `title`. Falls back to `noun` if none of the title can be written as an id.
pub(super) fn new_id(title: &str, noun: &str, known: &[Known]) -> Result<String> {
    titles::check(title)?;
    if title.trim().is_empty() {
        return Err(Error::invalid(format!("name of the {noun}: is empty; give one")));
    }
    let first = Some(titles::id_of(title)).filter(|id| !id.is_empty()).unwrap_or(noun.into());
    let mut ids = [first.clone()].into_iter().chain((2..).map(|n| format!("{first}-{n}")));
    Ok(ids.find(|id| known.iter().all(|one| one.id != *id)).unwrap_or(first))
}

/// Like `Küche: Temperatur`. None if neither the series nor its device has a title.
pub(super) fn of_series(titles: &Titles, series: &str) -> Option<String> {
    let (device_id, name) = series.rsplit_once('/')?;
    let device = titles.series.get(device_id);
    let own = titles.series.get(series);
    device.or(own)?;
    let device = device.map_or(device_id.rsplit('/').next()?, String::as_str);
    // "Switch the heater: switch on" would say it twice.
    if own.is_none() && name == "switch" {
        return Some(device.to_owned());
    }
    Some(format!("{device}: {}", own.map_or(name, String::as_str)))
}

/// `text`, with a title in place of each series that has one.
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
