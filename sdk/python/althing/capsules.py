"""Capsules, the files of the realm: hold them, read them and write new ones.

A ``capsule`` argument is a path like ``/photos/a.jpg``, or the id of a capsule that this program
holds. For paths, the program needs a grant:
``althing grant program:THIS sys/get --prefix /photos/``.

Import this module by its name: ``from althing import capsules``. If a contract does so, only a
realm at semantics 2 or later stages the contract.
"""

import io
from typing import TYPE_CHECKING

from althing._capsules import HANDLES_MAX, PIECE_BYTES_MAX, Info
from althing._errors import Error, Kind
from althing._host import host

if TYPE_CHECKING:
    from _typeshed import ReadableBuffer, WriteableBuffer

__all__ = [
    "HANDLES_MAX",
    "PIECE_BYTES_MAX",
    "Info",
    "Writer",
    "create",
    "hold",
    "open",
    "release",
    "stat",
]


def stat(capsule: str) -> Info:
    """Describes a capsule. The error is ``NOT_FOUND``, or ``DENIED`` without the grant."""
    return host().capsules.stat(capsule)


def hold(capsule: str) -> Info:
    """Keeps a capsule, even if its path is deleted or written anew. Refused in a query.

    Each hold needs its own :func:`release`.
    """
    return host().capsules.hold(capsule)


def release(id: str) -> None:
    """Ends one hold. Refused in a query, and if this program does not hold the capsule."""
    host().capsules.release(id)


def open(capsule: str) -> io.BufferedReader:
    """Opens a capsule as a binary file. An instruction must name the capsule.

    If the policy has ``on-read`` transforms, the program needs the grant ``sys/get_raw``.
    """
    return io.BufferedReader(_Reader(capsule, host().capsules.open(capsule)), PIECE_BYTES_MAX)


def create() -> "Writer":
    """Begins a new capsule. Refused in a query, and in an instruction without capsules."""
    return Writer(host().capsules.create())


class _Open(io.RawIOBase):
    """A handle of the host."""

    def __init__(self, handle: int) -> None:
        # The collector may close this object during a later call, which has handles of its own.
        self._host = host().capsules
        self._handle = handle

    def close(self) -> None:
        if not self.closed:
            super().close()
            self._host.close(self._handle)


class _Reader(_Open):
    def __init__(self, capsule: str, handle: int) -> None:
        super().__init__(handle)
        self.name = capsule
        self._position = 0

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def readinto(self, buffer: "WriteableBuffer", /) -> int:
        view = memoryview(buffer).cast("B")
        piece = self._host.read(self._handle, min(len(view), PIECE_BYTES_MAX))
        view[: len(piece)] = piece
        self._position += len(piece)
        return len(piece)

    def tell(self) -> int:
        return self._position

    def seek(self, offset: int, whence: int = io.SEEK_SET, /) -> int:
        if whence == io.SEEK_CUR:
            offset += self._position
        elif whence == io.SEEK_END:
            offset += self._host.stat(self.name).size
        if offset < 0:
            raise Error(f"capsule {self.name}: offset {offset} lies before the start", Kind.INVALID)
        self._host.seek(self._handle, offset)
        self._position = offset
        return offset


class Writer(_Open):
    """A capsule that is being written. Without :meth:`finish`, the bytes are dropped."""

    def writable(self) -> bool:
        return True

    def write(self, data: "ReadableBuffer", /) -> int:
        """Appends all of ``data``, in pieces of 4 KiB."""
        view = memoryview(data).cast("B")
        for start in range(0, len(view), PIECE_BYTES_MAX):
            self._host.write(self._handle, bytes(view[start : start + PIECE_BYTES_MAX]))
        return len(view)

    def finish(self) -> Info:
        """Ends the writer. The new capsule has no path, and this program holds it once."""
        io.RawIOBase.close(self)
        return self._host.finish(self._handle)
