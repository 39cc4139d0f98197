"""The worker of a task, and the export of its component. Imported inside a component only."""

# The functions of the world come with the component, so their results have no type here.
# mypy: disable-error-code="no-any-return"

import gc
import json
import random
import sys
from collections.abc import Callable
from typing import Any

from componentize_py_types import Err
from wit_world.exports import work
from wit_world.imports import host

from althing._errors import printable
from althing._host import enter
from althing.task._job import Job
from althing.task._task import Arguments, Task, attempt
from althing.task._worker import Failure, Passing, Permanent, Sink, Source


def _asked(function: Callable[..., Any], *args: object) -> Any:
    try:
        return function(*args)
    except Err as refused:
        failure = Permanent if isinstance(refused.value, host.Failure_Permanent) else Passing
        raise failure(refused.value.value) from None


class _Stream:
    """A reader or a writer of the world."""

    def __init__(self, resource: Any) -> None:
        self._resource = resource

    def read(self, size: int) -> bytes:
        return _asked(self._resource.read, size)

    def write(self, data: bytes) -> None:
        _asked(self._resource.write, data)

    def close(self) -> None:
        self._resource.__exit__(None, None, None)


class _Worker:
    """The imports of the world."""

    def open(self, input: str) -> Source:
        return _Stream(_asked(host.open, input))

    def create(self, name: str) -> Sink:
        return _Stream(_asked(host.create, name))

    def put(self, name: str, value: bytes) -> None:
        _asked(host.put, name, value)

    def progress(self, done: int, total: int, note: str) -> None:
        host.progress(done, total, note)

    def log(self, level: str, text: str) -> None:
        """The world has no levels, so each but the usual one stands before the text."""
        host.log(text if level == "info" else f"{level}: {text}")

    def is_cancelled(self) -> bool:
        return host.is_cancelled()

    def scratch(self, key: str) -> bytes | None:
        return host.scratch(key)

    def set_scratch(self, key: str, value: bytes | None) -> None:
        _asked(host.set_scratch, key, value)

    def checkpoint(self) -> None:
        _asked(host.checkpoint)

    def open_file(self, folder: str, path: str) -> Source:
        return _Stream(_asked(host.open_file, folder, path))

    def connect(self, address: str) -> tuple[Source, Sink]:
        reader, writer = _asked(host.connect, address)
        return _Stream(reader), _Stream(writer)


def exports(kind: type[Task]) -> type:
    """The class ``Work``. Called once, when the component is built."""
    arguments, worker = Arguments(kind), _Worker()

    class Work:
        def describe(self) -> Any:
            place = None if kind.PLACE is None else printable(kind.PLACE)
            return work.Description(json.dumps(arguments.schema), place)

        def run(self, job: Any) -> str:
            # The image has one seed for all instances.
            random.seed()
            ours = Job(worker, job.id, job.attempt, job.inputs, job.places)
            try:
                return attempt(arguments, job.arguments, ours)
            except Permanent as failure:
                raise Err(host.Failure_Permanent(printable(failure))) from None
            except Failure as failure:
                raise Err(host.Failure_Passing(printable(failure))) from None
            finally:
                sys.stdout.flush()

    enter(worker)
    gc.collect()
    gc.freeze()
    return Work
