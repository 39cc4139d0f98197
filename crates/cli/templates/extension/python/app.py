"""Counts the words of each file under /notes into its sidecar words.txt."""

from contextlib import suppress

from althing import log
from althing.extension import Change, Error, Event, Extension, Progress, Resync, optional

#: althing.toml names the same folder, for events and grants.
FOLDER = "/notes"
SIDECAR = "words.txt"
#: A video in the folder must not use up the time of an event.
NOTE_BYTES_MAX = 1 << 17


class Counter(Extension):
    def init(self) -> None:
        text = self.client.config.settings.get("letters_min", "1")
        if not text.isdecimal():
            raise Error(f"letters_min: is {text!r}; use a number")
        self.letters_min = int(text)
        #: During a resync, the place at which the next page begins.
        self.after: str | None = None

    def on_event(self, event: Event) -> Progress:
        match event:
            case Change(path=path, kind="written"):
                self.count(path)
            # Each page is a step with limits of its own, so the folder may have any size.
            case Resync():
                page = self.client.query.vdfs_list_entries(
                    {"path": FOLDER, "recursive": True, "after": self.after, "limit": 10}
                )
                for note in page["entries"]:
                    self.count(note["path"])
                self.after = page.get("next")
                if self.after is not None:
                    return Progress.MORE
        return Progress.DONE

    def count(self, path: str) -> None:
        # After an error, the same event comes again. So a note that is gone must be no error.
        with optional():
            text = self.text_at(path)
            if text is None:
                log.warn(f"{path}: is no UTF-8 text of at most {NOTE_BYTES_MAX} bytes")
                self.client.write_sidecar(path, SIDECAR, b"not counted\n")
                return
            words = sum(sum(map(str.isalnum, word)) >= self.letters_min for word in text.split())
            self.client.write_sidecar(path, SIDECAR, f"{words}\n".encode())
            log.info(f"{path}: {words} words")

    def text_at(self, path: str) -> str | None:
        note = self.client.query.vdfs_get_entry({"entry": path})
        if note["size"] <= NOTE_BYTES_MAX:
            with suppress(UnicodeDecodeError):
                return self.client.content(note).decode()
        return None
