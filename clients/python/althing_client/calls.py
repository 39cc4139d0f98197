"""Calls of operations. A replicated action has an idempotency key, so it may be sent twice."""

import json
from queue import Empty, SimpleQueue
from time import monotonic, sleep
from typing import Any
from urllib.parse import quote
from uuid import uuid4

from .connection import Connection, Headers
from .errors import AlthingError, refused, unavailable
from .failover import Request, perform
from .member import Member
from .members import Members
from .operations import Read
from .replicated import REPLICATED

#: The pause before the members are asked again about an action in doubt.
PAUSE_S = 0.25
#: The answered keys that one request releases.
RELEASED_MAX = 16


class Call(Request[Any]):
    """`answered` has the client's keys that the realm may forget."""

    _route = "/v1/call"

    def __init__(self, operation: str, input: Any, read: Read, answered: SimpleQueue[str]) -> None:
        freshness = f"at-least={read}" if isinstance(read, int) else read
        self._path = f"{self._route}/{quote(operation, safe=':')}?read={quote(freshness)}"
        self._body = json.dumps(input)
        self._is_query = operation.startswith("query:")
        self.needs_identity = operation in REPLICATED
        self._answered = answered
        self._key: str | None = None
        #: Whether an attempt with the key has had no answer, and no later one has settled it.
        self._is_in_doubt = False

    def run(self, members: Members) -> Any:
        """Performs the call. While it is in doubt, that is repeated until the client's timeout."""
        ends = monotonic() + members.timeout_s
        doubt = None
        while True:
            try:
                return perform(members, self)
            except AlthingError as error:
                if not self._is_in_doubt:
                    raise
                # A later round may reach nobody, and its error would hide the doubt.
                doubt = doubt or error
            if monotonic() >= ends:
                raise doubt
            sleep(PAUSE_S)

    def send(self, member: Member, connection: Connection) -> Any:
        headers = self._headers(member)
        try:
            answer = connection.json(connection.send("POST", self._path, headers, self._body))
            output = self._output(answer, connection)
        except AlthingError as error:
            if self.is_fault_of_member(error):
                self._is_in_doubt = self._key is not None
            else:
                self._settle()
            raise
        self._settle()
        member.keep(connection)
        return output

    def is_fault_of_member(self, error: AlthingError) -> bool:
        # A busy member says nothing about the attempt before.
        is_busy = self._is_in_doubt and error.retry_after_ms is not None
        return is_busy or error.kind == "unavailable"

    def may_have_happened(self, connection: Connection) -> bool:
        return not self._is_query

    def may_repeat(self, connection: Connection) -> bool:
        return self._is_query or self._key is not None

    def _output(self, answer: Any, connection: Connection) -> Any:
        return answer

    def _headers(self, member: Member) -> Headers:
        if not (self.needs_identity and member.takes_keys):
            if self._key is not None:
                raise unavailable(f"node at {member.url}: takes no idempotency keys")
            return {}
        self._key = self._key or uuid4().hex
        released: list[str] = []
        try:
            while len(released) < RELEASED_MAX:
                released.append(self._answered.get_nowait())
        except Empty:
            pass
        return {"idempotency-key": self._key, "idempotency-release": ",".join(released)}

    def _settle(self) -> None:
        # An attempt without an answer may still be on its way, and must find the key.
        if self._key is not None and not self._is_in_doubt:
            self._answered.put(self._key)
        self._is_in_doubt = False


# The most calls that a node takes in one request.
CALLS_MAX = 256


class Calls(Call):
    """One call for each of many inputs, in one request. It gives an output or an error for each."""

    _route = "/v1/calls"

    def _output(self, answer: Any, connection: Connection) -> Any:
        results = [refused(each) if "error" in each else each["output"] for each in answer]
        if self.may_repeat(connection):
            # In a repeat, the calls that have taken effect get their first outcome.
            for result in results:
                if isinstance(result, AlthingError) and self.is_fault_of_member(result):
                    raise result
        return results
