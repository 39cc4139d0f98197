"""A job in memory, for unit tests. It checks no limits and no places, and it grants no address."""

import io
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from althing._contract import encode
from althing._host import enter
from althing.task._job import Job
from althing.task._task import Arguments, Task, attempt
from althing.task._worker import Passing, Permanent, Sink, Source
from althing.testing._imports import as_in_component

__all__ = ["Done", "MockJob"]


@dataclass(frozen=True)
class Done:
    """An attempt that has succeeded."""

    value: str
    """The value of the job."""
    outputs: dict[str, bytes]
    """Files and keys, by the names that the task gave."""
    progress: tuple[int, int]
    """The last progress: done and total."""


class MockJob:
    """A job. Each :meth:`run` is its next attempt.

    ``inputs`` are the files by path, and ``granted`` those of granted folders, as ``FOLDER/PATH``.
    """

    def __init__(
        self,
        inputs: Mapping[str, bytes | str] | None = None,
        *,
        places: Sequence[str] = (),
        granted: Mapping[str, bytes | str] | None = None,
    ) -> None:
        self.inputs = dict(inputs or {})
        self.places = list(places)
        self.granted = dict(granted or {})
        self.is_cancelled = False
        """Whether the task finds its attempt cancelled."""
        self.checkpoint: dict[str, bytes] = {}
        """The scratch keys that the next attempt begins with."""
        self.logs: list[tuple[str, str]] = []
        """The lines of :mod:`althing.log` and the tracebacks of all attempts: level and text."""
        self._attempts = 0

    def run(self, task: type[Task], /, **arguments: Any) -> Done:
        """Runs an attempt, or raises ``Passing`` or ``Permanent``.

        After an exception that the task has not caught, that exception is the cause.
        """
        self._attempts += 1
        worker = _Worker(self)
        job = Job(worker, 1, self._attempts, list(self.inputs), self.places)
        known, given = Arguments(task), encode(arguments, "arguments").decode()
        before = enter(worker)
        try:
            with as_in_component(task):
                value = attempt(known, given, job)
        finally:
            enter(before)
        outputs = {name: bytes(output.data) for name, output in worker.outputs.items()}
        return Done(value, outputs, worker.last_progress)


class _Output:
    def __init__(self) -> None:
        self.data = bytearray()

    def write(self, data: bytes) -> None:
        self.data += data

    def close(self) -> None:
        """The bytes stay, for the result."""


class _Worker:
    """The worker of one attempt."""

    def __init__(self, job: MockJob) -> None:
        self.outputs: dict[str, _Output] = {}
        self.last_progress = (0, 0)
        self._job = job
        self._scratch = dict(job.checkpoint)

    def open(self, input: str) -> Source:
        if input not in self._job.inputs:
            raise Permanent(f"{input!r}: is not an input of the job")
        return _source(self._job.inputs[input])

    def create(self, name: str) -> Sink:
        if name in self.outputs:
            raise Permanent(f"output {name!r}: this name is already used in the result")
        self.outputs[name] = _Output()
        return self.outputs[name]

    def put(self, name: str, value: bytes) -> None:
        self.create(name).write(value)

    def progress(self, done: int, total: int, note: str) -> None:
        self.last_progress = (done, total)

    def log(self, level: str, text: str) -> None:
        self._job.logs.append((level, text))

    def is_cancelled(self) -> bool:
        return self._job.is_cancelled

    def scratch(self, key: str) -> bytes | None:
        return self._scratch.get(key)

    def set_scratch(self, key: str, value: bytes | None) -> None:
        if value is None:
            self._scratch.pop(key, None)
        else:
            self._scratch[key] = value

    def checkpoint(self) -> None:
        self._job.checkpoint = dict(self._scratch)

    def open_file(self, folder: str, path: str) -> Source:
        name = f"{folder}/{path}"
        if name not in self._job.granted:
            raise _not_granted(name)
        return _source(self._job.granted[name])

    def connect(self, address: str) -> tuple[Source, Sink]:
        raise _not_granted(address)


def _source(content: bytes | str) -> Source:
    return io.BytesIO(content.encode() if isinstance(content, str) else content)


def _not_granted(name: str) -> Passing:
    return Passing(f"{name!r}: is not granted to this task")
