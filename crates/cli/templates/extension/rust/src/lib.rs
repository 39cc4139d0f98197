//! Counts the words in each file under `/notes`, and writes the count to a `words.txt` sidecar.

use althing_sdk::{
    extension,
    extension::{ChangeKind, Client, Entry, Event, Extension, Optional, Progress, Result},
    info, warn,
};

/// Must match the folder used for events and grants in `althing.toml`.
const FOLDER: &str = "/notes";
const SIDECAR: &str = "words.txt";
/// Size limit, so that a large file such as a video cannot exhaust an event's time limit.
const NOTE_BYTES_MAX: u64 = 1 << 20;

struct Counter {
    letters_min: usize,
    /// Pagination cursor during a resync.
    after: Option<String>,
}

impl Extension for Counter {
    fn init(client: &Client) -> Result<Self> {
        let text = client.config().settings.get("letters_min").map_or("1", String::as_str);
        let letters_min =
            text.parse().map_err(|_| format!("letters_min: is {text:?}; use a number"))?;
        Ok(Self { letters_min, after: None })
    }

    // Failed events are retried, so use `optional` to avoid failing on a deleted note.
    fn on_event(&mut self, client: &Client, event: Event) -> Result<Progress> {
        match event {
            Event::Entry(change) if change.kind == ChangeKind::Written => {
                let note = client.get_entry(&change.path);
                note.and_then(|note| self.count(client, &note)).optional()?;
                Ok(Progress::Done)
            }
            // Handle one page per step. Limits apply per step, so this works for folders of any size.
            Event::Resync { .. } => {
                let page = client.list_entries(FOLDER, self.after.as_deref())?;
                for note in &page.entries {
                    self.count(client, note).optional()?;
                }
                self.after = page.next;
                Ok(if self.after.is_some() { Progress::More } else { Progress::Done })
            }
            _ => Ok(Progress::Done),
        }
    }
}

impl Counter {
    fn count(&self, client: &Client, note: &Entry) -> Result<()> {
        let Some(text) = text_of(client, note)? else {
            warn!("{}: is no UTF-8 text of at most {NOTE_BYTES_MAX} bytes", note.path);
            return client.write_sidecar(&note.path, SIDECAR, b"not counted\n");
        };
        let letters = |word: &str| word.chars().filter(|c| c.is_alphanumeric()).count();
        let words =
            text.split_whitespace().filter(|word| letters(word) >= self.letters_min).count();
        client.write_sidecar(&note.path, SIDECAR, format!("{words}\n").as_bytes())?;
        info!("{}: {words} words", note.path);
        Ok(())
    }
}

fn text_of(client: &Client, note: &Entry) -> Result<Option<String>> {
    if note.size > NOTE_BYTES_MAX {
        return Ok(None);
    }
    Ok(String::from_utf8(client.content(note)?).ok())
}

extension!(Counter);

#[cfg(test)]
mod tests {
    use super::*;
    use althing_sdk::{Kind, extension::testing::MockHost};

    #[test]
    fn existing_notes_are_counted_on_install() -> Result<()> {
        let host = MockHost::new().setting("letters_min", "3");
        for number in 100..350 {
            host.owner().put_capsule(&format!("/notes/{number}"), b"a loaf of bread")?;
        }
        host.settle(&mut host.start::<Counter>()?)?;
        assert_eq!(host.client().read_sidecar("/notes/349", SIDECAR)?, b"2\n");
        Ok(())
    }

    #[test]
    fn pictures_and_deleted_notes_do_not_block_other_notes() -> Result<()> {
        let host = MockHost::new();
        let mut counter = host.start::<Counter>()?;
        host.settle(&mut counter)?;
        host.owner().put_capsule("/notes/gone", b"short-lived")?;
        host.owner().delete_entry("/notes/gone")?;
        host.owner().put_capsule("/notes/cat.jpg", b"\xff\xd8")?;
        host.owner().put_capsule("/notes/list", b"- milk\n- eggs\n")?;
        host.settle(&mut counter)?;
        assert_eq!(host.client().read_sidecar("/notes/cat.jpg", SIDECAR)?, b"not counted\n");
        assert_eq!(host.client().read_sidecar("/notes/list", SIDECAR)?, b"2\n");
        Ok(())
    }

    #[test]
    fn counting_waits_until_access_is_granted() -> Result<()> {
        let host = MockHost::new();
        let mut counter = host.start::<Counter>()?;
        host.owner().put_capsule("/notes/a", b"one two three")?;
        host.deny("action:*");
        assert_eq!(host.settle(&mut counter).map_err(|error| error.kind()), Err(Kind::Denied));
        host.allow("action:*");
        host.settle(&mut counter)?;
        assert_eq!(host.client().read_sidecar("/notes/a", SIDECAR)?, b"3\n");
        Ok(())
    }
}
