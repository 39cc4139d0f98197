//! Counts the words of each file under `/notes` into its sidecar `words.txt`.

use althing_sdk::{
    extension,
    extension::{ChangeKind, Client, Entry, Event, Extension, Optional, Progress, Result},
    info, warn,
};

/// `althing.toml` names the same folder, for events and grants.
const FOLDER: &str = "/notes";
const SIDECAR: &str = "words.txt";
/// A video in the folder must not use up the time of an event.
const NOTE_BYTES_MAX: u64 = 1 << 20;

struct Counter {
    letters_min: usize,
    /// During a resync, the place at which the next page begins.
    after: Option<String>,
}

impl Extension for Counter {
    fn init(client: &Client) -> Result<Self> {
        let text = client.config().settings.get("letters_min").map_or("1", String::as_str);
        let letters_min =
            text.parse().map_err(|_| format!("letters_min: is {text:?}; use a number"))?;
        Ok(Self { letters_min, after: None })
    }

    // After an error, the same event comes again. So a note that is gone must be no error: `optional`.
    fn on_event(&mut self, client: &Client, event: Event) -> Result<Progress> {
        match event {
            Event::Entry(change) if change.kind == ChangeKind::Written => {
                let note = client.get_entry(&change.path);
                note.and_then(|note| self.count(client, &note)).optional()?;
                Ok(Progress::Done)
            }
            // Each page is a step with limits of its own, so the folder may have any size.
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
    fn notes_from_before_the_install_are_counted() -> Result<()> {
        let host = MockHost::new().setting("letters_min", "3");
        for number in 100..350 {
            host.owner().put_capsule(&format!("/notes/{number}"), b"a loaf of bread")?;
        }
        host.settle(&mut host.start::<Counter>()?)?;
        assert_eq!(host.client().read_sidecar("/notes/349", SIDECAR)?, b"2\n");
        Ok(())
    }

    #[test]
    fn a_picture_or_a_deleted_note_holds_up_no_other_note() -> Result<()> {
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
    fn the_work_waits_for_the_grant() -> Result<()> {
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
