"""The worker as a task sees it: a real one, or a job in memory."""

from typing import Protocol


class Failure(Exception):
    """The reason why a call or an attempt fails: :class:`Passing` or :class:`Permanent`."""


class Passing(Failure):
    """Another attempt may succeed."""


class Permanent(Failure):
    """No attempt can succeed, so the job becomes a dead letter at once."""


class Source(Protocol):
    """Bytes that come to the task."""

    def read(self, size: int, /) -> bytes:
        """At most ``size`` bytes. No bytes are the end."""

    def close(self) -> None: ...


class Sink(Protocol):
    """Bytes that leave the task."""

    def write(self, data: bytes, /) -> object:
        """Writes all of ``data``, at most 1 MiB."""

    def close(self) -> None: ...


class Worker(Protocol):
    """What the world ``task`` imports. Refusals are :class:`Failure`."""

    def open(self, input: str) -> Source: ...
    def create(self, name: str) -> Sink: ...
    def put(self, name: str, value: bytes) -> None: ...

    def progress(self, done: int, total: int, note: str) -> None: ...
    def log(self, level: str, text: str) -> None: ...
    def is_cancelled(self) -> bool: ...

    def scratch(self, key: str) -> bytes | None: ...
    def set_scratch(self, key: str, value: bytes | None) -> None: ...
    def checkpoint(self) -> None: ...

    def open_file(self, folder: str, path: str) -> Source: ...
    def connect(self, address: str) -> tuple[Source, Sink]: ...
