"""Server-sent events that go on after a broken connection."""

import json
import time
from collections.abc import Iterator
from contextlib import closing
from http.client import HTTPException, HTTPResponse
from typing import Any, Generic, NamedTuple, TypeVar
from urllib.parse import urlencode

from .connection import Connection, Headers
from .errors import AlthingError, refused, unavailable
from .failover import Request, perform
from .member import Member
from .members import Members

#: The node sends something every 15 seconds.
SILENCE_MAX_S = 45.0
PAUSE_MIN_S, PAUSE_MAX_S = 0.1, 10.0
#: A stream that lasted so long has worked, even if nothing happened.
STEADY_S = 5.0

T = TypeVar("T")


class Followed(NamedTuple, Generic[T]):
    """Something that happened, and the id after which to go on."""

    id: str
    data: T


class Opened(NamedTuple):
    member: Member
    connection: Connection
    response: HTTPResponse


class Opening(Request[Opened]):
    """The start of a stream. Ids hold at every member: one that lags catches up before it answers."""

    silence_s = SILENCE_MAX_S

    def __init__(self, path: str, query: dict[str, str], last_id: str | None) -> None:
        self._path = f"{path}?{urlencode(query)}"
        self._headers: Headers = {} if last_id is None else {"last-event-id": last_id}

    def send(self, member: Member, connection: Connection) -> Opened:
        return Opened(member, connection, connection.send("GET", self._path, self._headers))

    def is_fault_of_member(self, error: AlthingError) -> bool:
        # Another member may keep older entries, know a newer token, or have room for a stream.
        return error.kind != "invalid"


def follow(
    members: Members, path: str, query: dict[str, str], last_id: str | None
) -> Iterator[Followed[Any]]:
    """Follows the stream at `path`, at whichever member serves it, and misses nothing.

    An error is raised if no member serves it at the start, or if time does not mend it.
    """
    is_known, pause_s = False, PAUSE_MIN_S
    while True:
        opened = None
        try:
            opened = perform(members, Opening(path, query, last_id))
            is_known, opened_at = True, time.monotonic()
            with closing(opened.connection), opened.response as response:
                if last_id is None and "from" not in query:
                    # Where the stream begins, in case it breaks before the first event.
                    query = query | {"from": str(int(response.headers["althing-index"]) + 1)}
                for event in events(response):
                    last_id, pause_s = event.id, PAUSE_MIN_S
                    yield event
            asked_s = 0.0
        except AlthingError as error:
            if not is_known or error.kind not in ("unavailable", "exhausted"):
                raise
            if opened and error.kind == "unavailable":
                members.failed(opened.member)
            asked_s = (error.retry_after_ms or 0) / 1000
        if opened and time.monotonic() - opened_at >= STEADY_S:
            pause_s = PAUSE_MIN_S
        time.sleep(max(pause_s, asked_s))
        pause_s = min(2 * pause_s, PAUSE_MAX_S)


def events(response: HTTPResponse) -> Iterator[Followed[Any]]:
    """The events of one connection. The event `refused` is raised."""
    name, id, data = "", "", ""
    try:
        for line in response:
            field, _, value = line.decode().rstrip("\n").partition(": ")
            if field == "event":
                name = value
            elif field == "id":
                id = value
            elif field == "data":
                data += value
            elif field == "" and data:
                if name == "refused":
                    raise refused(json.loads(data))
                yield Followed(id, json.loads(data))
                name, data = "", ""
    except (OSError, HTTPException) as error:
        raise unavailable(f"the stream broke: {error}") from error
