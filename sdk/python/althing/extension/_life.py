"""The life of an instance, and the events that it gets."""

import enum
import json
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, TypeVar

from althing._hooks import finished
from althing.extension._calls import known
from althing.extension._client import Client
from althing.extension._household import Firing, Reading
from althing.extension._job import Job

# An extension without `[http]` need not carry this module.
if TYPE_CHECKING:
    from althing.extension.web import Request, Response

_Argument = TypeVar("_Argument")
_Kind = TypeVar("_Kind", bound="Extension")


@dataclass(frozen=True)
class Change:
    """Another writer has changed an entry. The entry may be gone by now."""

    path: str
    kind: str
    """``written``, ``deleted``, ``metadata`` or ``sidecar``. A later node may have more kinds."""
    writer: str
    """``extension:NAME`` or ``key:HEX``."""
    index: int
    """Index of the log entry that made the change."""
    id: str | None = None
    """The UUID. An entry that is gone may have none."""
    sidecar: str | None = None
    """The name of the sidecar that changed."""


@dataclass(frozen=True)
class Resync:
    """The extension may have missed changes, and should list its entries."""

    reason: str
    """``start``, ``gap`` or ``model``."""


@dataclass(frozen=True)
class Published:
    """Another caller has published at one of the manifest's ``topics``."""

    topic: str
    payload: Any
    publisher: str
    """``extension:NAME``, ``key:HEX``, or ``program:NAME`` for a contract."""
    index: int
    """Index of the log entry."""
    time_us: int


@dataclass(frozen=True)
class Other:
    """An event that this version of the SDK does not know."""

    topic: str
    payload: Any


Event = Change | Resync | Published | Other


class Progress(enum.Enum):
    """The state of the work on an event."""

    DONE = "done"
    """The next event may come."""
    MORE = "more"
    """The host brings the same event again, with fresh limits of time."""


class Extension:
    """The base of an extension. Each of its methods is optional."""

    def __init__(self, client: Client) -> None:
        self.client = client

    def init(self) -> None:
        """Runs first, within 10 seconds. An exception fails the start, and an old version stays."""

    def on_event(self, event: Event) -> Progress | None:
        """Handles an event. Events come in order, at least once. ``None`` is ``Progress.DONE``.

        After an ``Error``, the host brings the event again, and later events wait. Any other
        exception ends the instance. After three such ends, the host skips the event.
        """
        return None

    def on_schedule(self, firing: Firing) -> Progress | None:
        """Handles a firing of a schedule. Results and errors are treated as in ``on_event``."""
        return None

    def on_reading(self, reading: Reading) -> Progress | None:
        """Handles a reading. Results and errors are treated as in ``on_event``."""
        return None

    def on_job(self, job: Job) -> Any:
        """Runs a job, and returns its result. Jobs get instances of their own.

        An exception ends this attempt: the job is tried again after a pause, and other jobs go on.
        """
        raise NotImplementedError(f"job type {job.type}: the extension has no on_job")

    def on_request(self, request: "Request") -> "Response | None":
        """Answers an HTTP request, if the manifest has ``[http]``. ``None`` answers 404.

        Each request gets a fresh instance on any member, and ``init`` does not run. ``BadRequest``
        answers 400. Any other exception is logged, and the sender gets a 5xx status.
        """
        return None

    def cleanup(self) -> None:
        """Runs last, if the instance ends in good order."""


def event_of(topic: str, payload: str) -> Event:
    """Reads an event as the host sends it."""
    fields = json.loads(payload)
    if topic == "entry":
        return Change(**known(Change, {**fields, "kind": fields["type"]}))
    if topic == "resync":
        return Resync(fields["reason"])
    if topic == "published":
        return Published(**known(Published, fields))
    return Other(topic, fields)


def start(kind: type[_Kind], client: Client) -> _Kind:
    """Makes an instance, and runs ``init``."""
    extension = kind(client)
    finished(extension.init, extension.init())
    return extension


def stop(extension: Extension) -> None:
    """Runs ``cleanup``."""
    finished(extension.cleanup, extension.cleanup())  # type: ignore[func-returns-value]


def deliver(extension: Extension, event: Event) -> Progress:
    """Runs the event's handler. Authors may match ``Event`` exhaustively, so it cannot grow."""
    match event:
        case Other("schedule", fields):
            return _run(extension.on_schedule, Firing(**known(Firing, fields)))
        case Other("reading", fields):
            return _run(extension.on_reading, Reading(**known(Reading, fields)))
        case Other("job", fields):
            result = finished(extension.on_job, extension.on_job(Job(**known(Job, fields))))
            extension.client.call("job.answer", {"value": result})
            return Progress.DONE
    return _run(extension.on_event, event)


def _run(handler: Callable[[_Argument], object], argument: _Argument) -> Progress:
    progress = finished(handler, handler(argument))
    if progress is None:
        return Progress.DONE
    if isinstance(progress, Progress):
        return progress
    raise TypeError(
        f"{handler.__name__}: returned a {type(progress).__name__}; return a Progress or None"
    )
