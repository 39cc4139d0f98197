"""Work that follows the call, and is undone with it.

Each item has a name, and ends in one of the contract's :func:`scheduled` methods::

    @call
    def order(self, id: int) -> None:
        later.job(f"charge/{id}", later.Job("charge", {"id": id}), self.settle, id=id)

    @later.scheduled
    def settle(self, id: int, result: later.Result) -> None: ...

If that method fails, it is repeated after a growing pause, and other items go on.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

from althing._contract import encode_text, scheduled, scheduled_call
from althing._host import host

__all__ = ["Job", "Result", "call", "cancel", "job", "scheduled"]


@dataclass(frozen=True)
class Job:
    """Work for an extension or a worker."""

    type: str
    arguments: dict[str, Any] | None = None
    at_us: int | None = None
    """When it may begin. Default: at once."""
    attempts: int | None = None
    """Default: 15."""
    backoff_ms: int | None = None
    """The longest pause after the first failed attempt. Each further one doubles it. Default: 1,000."""
    inputs: Sequence[str] = ()
    """The files that a task may read."""
    places: Sequence[str] = ()
    """The folders in which a task may write."""


@dataclass(frozen=True)
class Result:
    """The argument ``result``, which a job's end adds."""

    value: Any
    error: str | None
    """Why the job is dead or was cancelled. ``None`` if it is done."""


def call(name: str, at_us: int, method: Callable[..., Any], /, **args: Any) -> None:
    """Calls ``method`` at the realm's time ``at_us``. Replaces a waiting call of that ``name``."""
    host().later.call(name, max(0, int(at_us)), *scheduled_call(method, args, {}))


def job(name: str, work: Job, method: Callable[..., Any], /, **args: Any) -> None:
    """Dispatches a job with the grants of ``program:ID``. At its end, ``method`` also gets ``result``."""
    then = scheduled_call(method, args, {"result": {"value": None, "error": None}})
    host().later.job(name, encode_text(work, "job"), *then)


def cancel(name: str) -> bool:
    """Drops an item and cancels its job; true when it was there.

    An attempt that has begun may still have its effects.
    """
    return host().later.cancel(name)
