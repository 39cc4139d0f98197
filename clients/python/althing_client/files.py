"""Files on their way to and from a node. Only one piece of a file is in memory at a time."""

import io
import os
import secrets
import shutil
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from functools import partial
from pathlib import Path
from typing import NamedTuple, Protocol
from urllib.parse import quote

from .connection import Connection, Headers
from .errors import invalid
from .failover import Request, perform
from .member import Member
from .members import Members
from .types import Concluded

PIECE_BYTES = 256 << 10

LocalPath = str | os.PathLike[str]


class Readable(Protocol):
    """A file that is open for reading bytes."""

    def read(self, size: int, /) -> bytes: ...


class Writable(Protocol):
    """A file that is open for writing bytes."""

    def write(self, data: bytes, /) -> object: ...


class Downloaded(NamedTuple):
    """A file that has arrived in full."""

    content_type: str
    size: int
    """In bytes."""


class Upload(Request[Concluded]):
    """The rest of `file`. It starts again only if the member cannot have got all of it."""

    def __init__(
        self, route: str, headers: Headers, file: Readable, size: int | None = None, name: str = ""
    ) -> None:
        self._route, self._headers = route, headers
        self._file, self._size, self._name = file, size, name
        self._rewind: Callable[[], object] | None = None
        if isinstance(file, io.IOBase) and file.seekable():
            self._rewind = partial(file.seek, file.tell())
        self._has_begun = False

    def send(self, member: Member, connection: Connection) -> Concluded:
        if self._has_begun and self._rewind:
            self._rewind()
        self._has_begun = True
        file, size = self._file, self._size
        content = pieces(file) if size is None else exactly(size, file, self._name)
        concluded = connection.upload(self._route, self._headers, content, size)
        member.keep(connection)
        return concluded

    def may_have_happened(self, connection: Connection) -> bool:
        return connection.has_uploaded

    def may_repeat(self, connection: Connection) -> bool:
        return self._rewind is not None and not connection.has_uploaded


class Download(Request[Downloaded]):
    """A file for `target`. It starts again only if no byte of the failed attempt stays there."""

    def __init__(self, route: str, target: Path | Writable) -> None:
        self._route, self._target = route, target
        self._size = 0

    def send(self, member: Member, connection: Connection) -> Downloaded:
        self._size = 0
        with self._open() as file, connection.send("GET", self._route, {}) as response:
            for piece in connection.receive(response, PIECE_BYTES):
                file.write(piece)
                self._size += len(piece)
        member.keep(connection)
        content_type = response.headers.get("content-type", "application/octet-stream")
        return Downloaded(content_type, self._size)

    def may_repeat(self, connection: Connection) -> bool:
        return isinstance(self._target, Path) or self._size == 0

    def _open(self) -> AbstractContextManager[Writable]:
        target = self._target
        return replacing(target) if isinstance(target, Path) else nullcontext(target)


def put(
    members: Members, route: str, source: LocalPath | Readable, content_type: str | None
) -> Concluded:
    headers = {}
    if content_type is not None:
        if not (content_type.isascii() and content_type.isprintable()):
            raise invalid(f"content type {content_type!r}: is not valid; write it like image/jpeg")
        headers["content-type"] = content_type
    if not isinstance(source, str | os.PathLike):
        return perform(members, Upload(route, headers, source))
    with open(source, "rb") as file:
        # With the size, the node can refuse a file that will not fit before it is sent. Pipes and
        # the files in /proc report 0.
        size = os.fstat(file.fileno()).st_size or None
        return perform(members, Upload(route, headers, file, size, os.fspath(source)))


def get(members: Members, route: str, target: LocalPath | Writable) -> Downloaded:
    if not isinstance(target, str | os.PathLike):
        return perform(members, Download(route, target))
    path = Path(target)
    if path.exists() and not path.is_file():
        # A rename would replace a pipe or a device, such as /dev/null.
        with path.open("wb") as file:
            return perform(members, Download(route, file))
    return perform(members, Download(route, path))


def route_of(path: str, raw: bool) -> str:
    """Where the node serves the file at `path`."""
    # A proxy on the way would resolve `.` and `..`, and the request would reach another file.
    if not path.startswith("/") or path.endswith("/") or {".", ".."} & set(path.split("/")):
        raise invalid(
            f"path {path!r}: must start with /, end with a name, and have no part . or ..; "
            "write it like /photos/a.jpg"
        )
    try:
        return f"/v1/capsules{quote(path)}{'?raw=true' if raw else ''}"
    except UnicodeEncodeError:
        raise invalid(f"path {path!r}: is not valid Unicode; choose another name") from None


def pieces(file: Readable) -> Iterator[bytes]:
    while (piece := file.read(PIECE_BYTES)) != b"":
        if not isinstance(piece, bytes | bytearray):
            kind = type(piece).__name__
            raise TypeError(f'the file gave {kind} instead of bytes; open it with the mode "rb"')
        yield piece


def exactly(size: int, file: Readable, name: str) -> Iterator[bytes]:
    """The first `size` bytes, because the node expects as many as were announced."""
    left = size
    while left > 0:
        piece = file.read(min(left, PIECE_BYTES))
        if not piece:
            raise invalid(f"file {name}: shrank while it was being sent; send it again")
        left -= len(piece)
        yield piece


@contextmanager
def replacing(target: Path) -> Iterator[Writable]:
    """A file that takes the place of `target` only if the block ends without an error."""
    target = target.resolve()
    unfinished = target.with_name(f".althing-{secrets.token_hex(8)}.part")
    try:
        with unfinished.open("xb") as file:
            if target.exists():
                shutil.copymode(target, unfinished)
            yield file
            file.flush()
            os.fsync(file.fileno())
        unfinished.replace(target)
    finally:
        unfinished.unlink(missing_ok=True)
