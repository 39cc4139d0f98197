"""A node, seen from a program."""

import json
import os
from base64 import b64encode
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from queue import SimpleQueue
from typing import Any, Self

from . import files
from .calls import CALLS_MAX, Call, Calls
from .errors import AlthingError, CallsFailed, unavailable
from .files import Downloaded, LocalPath, Readable, Writable
from .members import Members
from .operations import Actions, Queries, Read
from .stream import Followed, follow
from .types import Concluded, Event, KeyChange, LiveAnswer


class Node:
    """The node at `url`, for the caller who has `token`. Threads may share it.

    If that node fails, the client goes on at the other members that the token names.
    `ca_file` names the certificates (PEM) to trust for `https://`, such as the realm's authority.
    """

    def __init__(
        self, url: str | None, token: str, *, ca_file: str | None = None, timeout_s: float = 60.0
    ) -> None:
        self._members = Members(url, token, ca_file, timeout_s)
        self._answered_keys = SimpleQueue[str]()
        self.query = Queries(self.call)
        self.action = Actions(self.call)

    @classmethod
    def from_token(cls, token: str, *, ca_file: str | None = None, timeout_s: float = 60.0) -> Self:
        """A client of the members that `token` names. It starts with the first one that answers."""
        return cls(None, token, ca_file=ca_file, timeout_s=timeout_s)

    @classmethod
    def local(cls, data_dir: str | os.PathLike[str] | None = None) -> Self:
        """The node of this machine. It lets in who may read the token in its data directory."""
        data = Path(data_dir or os.environ.get("ALTHING_DATA") or default_data_dir())
        try:
            address = (data / "address").read_text()
            token = (data / "callers" / "local.token").read_text()
        except OSError as error:
            raise unavailable(f"node on {data}: {error}; start it with `althing up`") from error
        return cls(address.strip(), token.strip())

    def call(self, operation: str, input: Any = None, read: Read = "linearizable") -> Any:
        """Runs an operation by its name. `query` and `action` have the same with types."""
        call = Call(operation, {} if input is None else input, read, self._answered_keys)
        return call.run(self._members)

    def call_all(
        self, operation: str, inputs: Iterable[Any], read: Read = "linearizable"
    ) -> list[Any]:
        """Runs an operation for each input, 256 at a time, and gives their outputs in the same order.

        The calls are independent, and may take effect in any order. If some fail, this raises `CallsFailed`.
        """
        if isinstance(inputs, Mapping):
            raise TypeError("inputs: expected a list of inputs; for a single one, use call()")
        inputs = list(inputs)
        results: list[Any] = []
        for start in range(0, len(inputs), CALLS_MAX):
            part = inputs[start : start + CALLS_MAX]
            try:
                results += Calls(operation, part, read, self._answered_keys).run(self._members)
            except AlthingError as error:
                if not results:
                    raise
                # The earlier parts stand, so the caller needs their outputs.
                results += [error] * (len(inputs) - len(results))
                break
        if failed := [at for at, result in enumerate(results) if isinstance(result, AlthingError)]:
            raise CallsFailed(results, failed)
        return results

    def put_file(
        self,
        path: str,
        source: LocalPath | Readable,
        *,
        content_type: str | None = None,
        raw: bool = False,
    ) -> Concluded:
        """Stores a local file, or the rest of an open binary file, at `path`. It replaces what is there.

        Without `content_type`, the node goes by the name in `path`. `raw` leaves out the transforms.
        """
        return files.put(self._members, files.route_of(path, raw), source, content_type)

    def get_file(self, path: str, target: LocalPath | Writable, *, raw: bool = False) -> Downloaded:
        """Writes the file at `path` to a local file, or to an open binary file.

        A local file is replaced only when all bytes have arrived. `raw` leaves out the transforms.
        """
        return files.get(self._members, files.route_of(path, raw), target)

    def watch(
        self,
        *,
        key: str | bytes | None = None,
        prefix: str | bytes | None = None,
        start: int | None = None,
        last_id: str | None = None,
    ) -> Iterator[Followed[KeyChange]]:
        """Follows the changes of one key, or of all keys that begin with `prefix`.

        It begins now, with the entry `start`, or after the change that had the id `last_id`.
        """
        query = text_or_base64("key", key) | text_or_base64("prefix", prefix) | begin(start)
        return follow(self._members, "/v1/watch", query, last_id)

    def events(
        self,
        *,
        program: str | None = None,
        topic: str | None = None,
        start: int | None = None,
        last_id: str | None = None,
    ) -> Iterator[Followed[Event]]:
        """Follows the events of one program, or of all. It begins as `watch` does."""
        asked = {"program": program, "topic": topic}
        query = {name: value for name, value in asked.items() if value is not None} | begin(start)
        return follow(self._members, "/v1/events", query, last_id)

    def follow(
        self, program: str, method: str, args: dict[str, Any] | None = None
    ) -> Iterator[Followed[LiveAnswer]]:
        """Follows a query of a contract: its current answer, and then each changed one."""
        query = {"program": program, "method": method, "args": json.dumps(args or {})}
        # Such a stream has no place to begin, which an id stands in for.
        return follow(self._members, "/v1/follow", query, last_id="0")


def default_data_dir() -> Path:
    base = os.environ.get("XDG_DATA_HOME")
    return (Path(base) if base else Path.home() / ".local" / "share") / "althing"


def text_or_base64(name: str, value: str | bytes | None) -> dict[str, str]:
    if value is None:
        return {}
    if isinstance(value, bytes):
        return {f"{name}_base64": b64encode(value).decode()}
    return {name: value}


def begin(start: int | None) -> dict[str, str]:
    return {} if start is None else {"from": str(start)}
