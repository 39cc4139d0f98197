"""What :mod:`althing.capsules` shares with its hosts.

A build takes the import of ``althing.capsules`` as the wish for that interface. So the SDK itself
imports only this module.
"""

from dataclasses import dataclass
from typing import Protocol

#: The most bytes that one read of the host gives, and that one write takes.
PIECE_BYTES_MAX = 4 << 10
#: The most readers and writers that a call has open.
HANDLES_MAX = 16


@dataclass(frozen=True)
class Info:
    """One version of a capsule."""

    id: str
    """Names this version. While the program holds the capsule, the id reaches it."""
    size: int
    """Bytes of the content."""
    holds: int
    """How often this program holds the capsule."""


class CapsuleHost(Protocol):
    """The interface ``capsules``. Refusals are :class:`althing.Error`."""

    def stat(self, capsule: str) -> Info: ...
    def hold(self, capsule: str) -> Info: ...
    def release(self, id: str) -> None: ...
    def open(self, capsule: str) -> int: ...
    def read(self, reader: int, length: int) -> bytes: ...
    def seek(self, reader: int, offset: int) -> None: ...
    def close(self, handle: int) -> None: ...
    def create(self) -> int: ...
    def write(self, writer: int, data: bytes) -> None: ...
    def finish(self, writer: int) -> Info: ...
