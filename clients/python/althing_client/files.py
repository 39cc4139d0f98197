"""Files on their way to and from a node. Only one piece of a file is in memory at a time."""

import os
import secrets
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple, Protocol
from urllib.parse import quote

from .connection import Connections
from .errors import invalid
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


def put(
    connections: Connections, route: str, source: LocalPath | Readable, content_type: str | None
) -> Concluded:
    headers = {}
    if content_type is not None:
        if not (content_type.isascii() and content_type.isprintable()):
            raise invalid(f"content type {content_type!r}: is not valid; write it like image/jpeg")
        headers["content-type"] = content_type
    if not isinstance(source, str | os.PathLike):
        return connections.upload(route, headers, pieces(source), None)
    with open(source, "rb") as file:
        # With the size, the node can refuse a file that will not fit before it is sent. Pipes and
        # the files in /proc report 0.
        size = os.fstat(file.fileno()).st_size
        if size == 0:
            return connections.upload(route, headers, pieces(file), None)
        return connections.upload(route, headers, exactly(size, file, source), size)


def get(connections: Connections, route: str, target: LocalPath | Writable) -> Downloaded:
    if isinstance(target, str | os.PathLike):
        with replacing(Path(target)) as file:
            return get(connections, route, file)
    with connections.borrow() as connection:
        response = connections.send(connection, "GET", route, {})
        size = 0
        with response:
            for piece in connections.receive(response, PIECE_BYTES):
                target.write(piece)
                size += len(piece)
        return Downloaded(response.headers.get("content-type", "application/octet-stream"), size)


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


def exactly(size: int, file: Readable, name: LocalPath) -> Iterator[bytes]:
    """The first `size` bytes, because the node expects as many as were announced."""
    left = size
    while left > 0:
        piece = file.read(min(left, PIECE_BYTES))
        if not piece:
            raise invalid(f"file {os.fspath(name)}: shrank while it was being sent; send it again")
        left -= len(piece)
        yield piece


@contextmanager
def replacing(target: Path) -> Iterator[Writable]:
    """A file that takes the place of `target` only if the block ends without an error."""
    if target.exists() and not target.is_file():
        # A rename would replace a pipe or a device, such as /dev/null.
        with target.open("wb") as file:
            yield file
        return
    target = target.resolve()
    partial = target.with_name(f".althing-{secrets.token_hex(8)}.part")
    try:
        with partial.open("xb") as file:
            if target.exists():
                shutil.copymode(target, partial)
            yield file
            file.flush()
            os.fsync(file.fileno())
        partial.replace(target)
    finally:
        partial.unlink(missing_ok=True)
