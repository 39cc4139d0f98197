"""Calls of operations, and which of them may be sent twice."""

import json
from typing import Any
from urllib.parse import quote

from .connection import Connection
from .failover import Request
from .member import Member
from .operations import Read


class Call(Request[Any]):
    def __init__(self, operation: str, input: Any, read: Read) -> None:
        freshness = f"at-least={read}" if isinstance(read, int) else read
        self._path = f"/v1/call/{quote(operation, safe=':')}?read={quote(freshness)}"
        self._body = json.dumps(input)
        self._is_query = operation.startswith("query:")
        self._counts_once = counts_once(operation, input)

    def send(self, member: Member, connection: Connection) -> Any:
        output = connection.json(connection.send("POST", self._path, {}, self._body))
        member.keep(connection)
        return output

    def may_have_happened(self, connection: Connection) -> bool:
        return not self._is_query

    def may_repeat(self, connection: Connection) -> bool:
        return self._is_query or self._counts_once


def counts_once(operation: str, input: Any) -> bool:
    """Whether the realm recognises this action when it comes again."""
    # A notice has such a key too, but only its receiver looks at it.
    if operation == "action:jobs.dispatch.v1":
        return has_key(input)
    if operation == "action:jobs.dispatch_many.v1" and isinstance(input, dict):
        jobs = input.get("jobs")
        return isinstance(jobs, list) and all(map(has_key, jobs))
    return False


def has_key(job: Any) -> bool:
    return isinstance(job, dict) and bool(job.get("idempotency_key"))
