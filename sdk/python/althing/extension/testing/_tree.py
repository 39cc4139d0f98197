"""The tree in memory. Keys and entries share it, as in a realm."""

import hashlib
import itertools
import posixpath
import uuid
from base64 import b64decode, b64encode
from dataclasses import dataclass, field
from typing import Any

from althing._errors import Error, Kind
from althing.extension._client import PIECE_BYTES_MAX
from althing.extension._life import Change

Json = dict[str, Any]

#: The clock starts at 2026-01-01, and each action takes a millisecond.
_START_US = 1_767_225_600_000_000


@dataclass
class File:
    """An entry. With a ``content_type``, its content is a capsule."""

    id: str
    created: int
    path: str = ""
    data: bytes = b""
    content_type: str | None = None
    revision: int = 0
    name: str | None = None
    entry_type: str | None = None
    metadata: dict[str, Json] = field(default_factory=dict)
    #: Bytes and the index of the write, by writer and name.
    sidecars: dict[tuple[str, str], tuple[bytes, int]] = field(default_factory=dict)

    def shown(self) -> Json:
        is_capsule = self.content_type is not None
        of_capsule = {"content_type": self.content_type, "modified_us": time_us(self.revision)}
        return {
            "id": self.id,
            "path": self.path,
            "name": self.name or posixpath.basename(self.path),
            "entry_type": self.entry_type or ("file" if is_capsule else "value"),
            "size": len(self.data),
            "hash": _hash(self.data),
            "revision": self.revision,
            "metadata": self.metadata,
            **(of_capsule if is_capsule else {}),
        }


class Tree:
    """Files, uploads, and the changes of the running operation."""

    def __init__(self) -> None:
        self.files: dict[str, File] = {}
        self.uploads: dict[tuple[str, str], bytes] = {}
        #: The number of actions so far.
        self.index = 0
        self.writer = ""
        self.changes: list[Change] = []

    def find(self, entry: str) -> File:
        """The file with this path or UUID."""
        by_id = (file for file in self.files.values() if file.id == entry)
        file = self.files.get(rooted(entry)) or next(by_id, None)
        if file is None:
            raise Error(f"entry {entry}: does not exist", Kind.NOT_FOUND)
        return file

    def free(self, path: str, on_conflict: str | None) -> str:
        """``path``, or the first numbered path that is free."""
        path = rooted(path)
        if path not in self.files:
            return path
        if on_conflict != "rename":
            raise Error(f"entry {path}: exists", Kind.CONFLICT)
        stem, ending = posixpath.splitext(path)
        numbered = (f"{stem}-{number}{ending}" for number in itertools.count(2))
        return next(each for each in numbered if each not in self.files)

    def write(self, path: str, data: bytes, content_type: str | None) -> Json:
        """Gives ``path`` new content."""
        file = self.files.setdefault(path, File(str(uuid.UUID(int=self.index)), self.index))
        file.path, file.data, file.content_type = path, data, content_type
        file.revision = self.index
        return self.note(file, "written")

    def remove(self, file: File) -> Json:
        del self.files[file.path]
        return self.note(file, "deleted")

    def note(self, file: File, kind: str, sidecar: str | None = None) -> Json:
        """Records a change. A key without a slash in front is outside the tree, and has no events."""
        if file.path.startswith("/"):
            self.changes.append(Change(file.path, kind, self.writer, self.index, file.id, sidecar))
        return {"id": file.id, "path": file.path, "index": self.index}

    def receive(self, path: str, input: Json) -> bytes:
        """The bytes of an input, in one of their three forms."""
        if sum(name in input for name in ("data", "data_base64", "upload")) > 1:
            raise Error("input: has its bytes in two fields; leave one out", Kind.INVALID)
        if "upload" in input:
            return self.take(path, input["upload"]["name"], input["upload"]["size"])
        return bytes_in(input, "data")

    def take(self, path: str, name: str, size: int) -> bytes:
        """Ends an upload."""
        data = self.uploads.pop((rooted(path), name), None)
        if data is None or len(data) != size:
            raise Error(f"upload {name} for {path}: does not have {size} bytes", Kind.CONFLICT)
        return data


def bytes_in(input: Json, name: str) -> bytes:
    """The field ``name``, or ``name_base64``."""
    return input[name].encode() if name in input else b64decode(input.get(f"{name}_base64", ""))


def piece(data: bytes, input: Json) -> Json:
    """The part of ``data`` that a read asks for."""
    start = input.get("offset", 0)
    end = start + bounded(input, "length", PIECE_BYTES_MAX, PIECE_BYTES_MAX)
    more = {"next": end} if end < len(data) else {}
    return {"data_base64": b64encode(data[start:end]).decode(), "hash": _hash(data), **more}


def bounded(input: Json, name: str, default: int, most: int) -> int:
    number: int = input.get(name, default)
    if not 1 <= number <= most:
        raise Error(f"{name} {number}: use 1 to {most}", Kind.INVALID)
    return number


def check_revision(revision: int, input: Json) -> None:
    if input.get("if_revision", revision) != revision:
        raise Error(f"entry: has revision {revision}, not {input['if_revision']}", Kind.CONFLICT)


def time_us(index: int) -> int:
    return _START_US + index * 1_000


def rooted(path: str) -> str:
    return "/" + path.removeprefix("/")


def folder(path: str) -> str:
    """``path`` with a slash at each end."""
    return rooted(path).rstrip("/") + "/"


def _hash(data: bytes) -> str:
    # A node uses BLAKE3, which takes seconds for a megabyte in pure Python.
    return hashlib.sha256(data).hexdigest()
