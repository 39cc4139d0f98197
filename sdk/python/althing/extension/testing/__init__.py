"""A host for unit tests in plain Python: a tree in memory, denials, and answers that the test gives.

The mock runs the operations on entries, sidecars, bytes of capsules and keys. It enforces
``payload_bytes_max`` and ``reply_bytes_max``, and no other limit. It does not read the manifest, so
it allows each call until the test denies it.
"""

import json
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import asdict, dataclass, replace
from fnmatch import fnmatchcase
from typing import Any, AnyStr, TypeVar
from urllib.parse import quote, urlencode

from althing._errors import Error, Kind
from althing._host import enter
from althing.extension._calls import Config, Limits, Refusal, payload_of
from althing.extension._client import Client
from althing.extension._household import Firing, Reading
from althing.extension._job import Job
from althing.extension._life import (
    Event,
    Extension,
    Other,
    Progress,
    Published,
    Resync,
    deliver,
    start,
    stop,
)
from althing.extension._serve import serve
from althing.extension.testing._operations import Operations
from althing.extension.testing._tree import Json, folder, time_us
from althing.extension.web import Request, Response
from althing.testing._imports import as_in_component

__all__ = ["OWNER", "MockHost"]

#: The writer of the changes that ``MockHost.owner`` makes.
OWNER = "key:" + "0" * 64
#: Steps of one ``settle``. An extension that always wants more must not hang a test.
STEPS_MAX = 100_000

_E = TypeVar("_E", bound=Extension)


@dataclass(frozen=True)
class _Caller:
    run: Callable[[str, str], str]

    def call(self, operation: str, payload: str) -> str:
        try:
            return self.run(operation, payload)
        except Error as error:
            said = {"kind": error.kind.value, "message": error.message}
            raise Refusal(json.dumps({"error": said})) from None

    def sleep(self, seconds: float) -> None:
        """The mock has no rate, so no client waits."""


class MockHost:
    """A realm with one extension and one owner. The arguments stand in for the manifest."""

    def __init__(
        self,
        *,
        name: str = "mock",
        settings: Mapping[str, str] | None = None,
        limits: Limits | None = None,
        events: Sequence[str] = ("/",),
    ) -> None:
        config = Config(name, settings=dict(settings or {}), limits=limits or Limits())
        self.client = Client(_Caller(self._as_extension), config)
        """The extension's client."""
        self.owner = Client(_Caller(self._as_owner), Config("owner"))
        """A person's client. No denial holds for it, and its changes become events."""
        self.calls: list[tuple[str, Any]] = []
        """The extension's calls so far, each with its input."""
        self.logs: list[tuple[str, str]] = []
        """The extension's log so far: level and text."""
        self._tree = Operations()
        self._heard = tuple(map(folder, events))
        self._events: deque[Event] = deque()
        self._denied: set[str] = set()
        self._answers: dict[str, Callable[[Any], Any]] = {}
        self.notices = self._record("action:alarm.notify.v1")
        """The notices sent so far."""
        self.mqtt_messages = self._record("action:mqtt.publish.v1")
        """The MQTT messages published so far."""
        self.demands = self._record("action:switch.demand.v1")
        """The demands on devices so far."""

    def start(self, kind: type[_E]) -> _E:
        """Runs ``init``, as an install does. One resync takes the place of all earlier events."""
        with self._logging(), as_in_component(kind):
            extension = start(kind, self.client)
        self._events = deque([Resync("start")])
        return extension

    def stop(self, extension: Extension) -> None:
        """Runs ``cleanup``."""
        with self._logging(), as_in_component(type(extension)):
            stop(extension)

    def request(
        self,
        kind: type[Extension],
        method: str,
        target: str,
        *,
        visitor: str = "owner",
        hook: str | None = None,
        headers: Mapping[str, str] | None = None,
        body: bytes = b"",
        json: Any = None,
        form: Mapping[str, str] | None = None,
    ) -> Response:
        """Sends a request to a fresh instance. Raises if the handler fails or a body is too large.

        ``hook`` replaces the visitor. Give at most one of ``body``, ``json`` and ``form``.
        """
        given = (headers or {}).items()
        sent = [(name, value) for name, value in given if not name.lower().startswith("althing-")]
        if hook is None:
            sent.append(("althing-visitor", quote(visitor)))
        else:
            sent.append(("althing-hook", quote(hook)))
        if json is not None:
            body = payload_of(json).encode()
            sent.append(("content-type", "application/json"))
        elif form is not None:
            body = urlencode(form).encode()
            sent.append(("content-type", "application/x-www-form-urlencoded"))
        limits = self.client.config.limits
        request = Request(method, target, sent, _within("payload", body, limits.payload_bytes_max))
        with self._logging(), as_in_component(kind):
            response = serve(kind, self.client, request)
        _within("reply", response.body, limits.reply_bytes_max)
        return response

    def emit(self, event: Event) -> None:
        """Adds an event behind the waiting ones."""
        self._events.append(event)

    def fire(self, name: str, due_us: int | None = None) -> None:
        """Queues a firing of the schedule ``name``."""
        due_us = self._tick() if due_us is None else due_us
        self.emit(Other("schedule", asdict(Firing(name, due_us, f"{name}-{due_us}"))))

    def measure(self, series: str, value: float | None, **fields: Any) -> None:
        """Queues a reading, with further ``fields``. ``None`` stands for a faulty sensor."""
        reading = Reading(series, value, self._tick(), quality="bad" if value is None else "good")
        self.emit(Other("reading", asdict(replace(reading, **fields))))

    def emit_from_contract(self, contract: str, topic: str, payload: Any = None) -> None:
        """Queues an event that ``contract`` emitted."""
        publisher = f"program:{contract}"
        now_us = self._tick()
        self.emit(Published(f"{publisher}/{topic}", payload, publisher, self._tree.index, now_us))

    def run_job(self, extension: Extension, job: Job) -> Any:
        """Runs one attempt at ``job``, and gives its result."""
        answers = self._record("job.answer")
        with self._logging(), as_in_component(type(extension)):
            deliver(extension, Other("job", asdict(job)))
        return answers[0]["value"]

    def settle(self, extension: Extension) -> None:
        """Delivers all waiting events. After an exception, its event waits for the next call."""
        with self._logging(), as_in_component(type(extension)):
            for _ in range(STEPS_MAX):
                if not self._events:
                    return
                if deliver(extension, self._events[0]) is Progress.DONE:
                    self._events.popleft()
        raise AssertionError(f"events: are not done after {STEPS_MAX} steps; return Progress.DONE")

    def deny(self, pattern: str) -> None:
        """Denies operations to the extension. ``*`` stands for any text."""
        self._denied.add(pattern)

    def allow(self, pattern: str) -> None:
        """Takes back the ``deny`` of the same pattern."""
        self._denied.discard(pattern)

    def answer(self, operation: str, answer: Callable[[Any], Any]) -> None:
        """Lets ``answer`` serve ``operation``. It gets the input, and may raise ``Error``.

        The upload of a query arrives as ``data_base64``.
        """
        self._answers[operation] = answer

    def log(self, level: str, text: str) -> None:
        """Takes a line of :mod:`althing.log`."""
        self.logs.append((level, text))

    def _record(self, operation: str) -> list[Json]:
        inputs: list[Json] = []

        def record(input: Json) -> Json:
            inputs.append(input)
            return {}

        self.answer(operation, record)
        return inputs

    def _tick(self) -> int:
        """Advances the log by one entry, and returns its time."""
        self._tree.index += 1
        return time_us(self._tree.index)

    @contextmanager
    def _logging(self) -> Iterator[None]:
        before = enter(self)
        try:
            yield
        finally:
            enter(before)

    def _as_owner(self, operation: str, payload: str) -> str:
        output, changes = self._tree.run(OWNER, operation, json.loads(payload))
        self._events.extend(each for each in changes if folder(each.path).startswith(self._heard))
        return payload_of(output)

    def _as_extension(self, operation: str, payload: str) -> str:
        config = self.client.config
        input = json.loads(_within("payload", payload, config.limits.payload_bytes_max))
        self.calls.append((operation, input))
        for pattern in self._denied:
            if fnmatchcase(operation, pattern):
                raise Error(f"{operation}: the test denies {pattern}", Kind.DENIED)
        if operation in self._answers:
            output = self._answers[operation](self._tree.inlined(operation, input))
        else:
            output, _ = self._tree.run(f"extension:{config.name}", operation, input)
        return _within("reply", payload_of(output), config.limits.reply_bytes_max)


def _within(name: str, text: AnyStr, most: int) -> AnyStr:
    size = len(text.encode() if isinstance(text, str) else text)
    if size > most:
        raise Error(
            f"{name}: has {size} bytes, and limits.{name}_bytes_max is {most}", Kind.INVALID
        )
    return text
