"""One attempt at a job, as the task sees it."""

import gc
import io
import weakref
from collections.abc import Callable, Sequence
from functools import partial

from althing._errors import printable
from althing.task._files import BUFFER_BYTES, File, Incoming, Outgoing
from althing.task._worker import Sink, Source, Worker

_COUNT_MAX = 2**64 - 1


class Job:
    """One attempt at a job. If the worker refuses a call, it raises ``Passing`` or ``Permanent``.

    At most 64 files may be open at once. The files and keys of the result reach the realm together,
    and only if ``run`` returns.
    """

    def __init__(
        self, worker: Worker, id: int, attempt: int, inputs: Sequence[str], places: Sequence[str]
    ) -> None:
        self.id = id
        """The number of the job."""
        self.attempt = attempt
        """Counts from 1."""
        self.inputs = list(inputs)
        """Paths of capsules."""
        self.places = list(places)
        """The result may lie at and below these paths."""
        self._worker = worker
        # Weak, so that a file which the task drops is closed, and no longer counts as open.
        self._writers: weakref.WeakSet[io.BufferedWriter] = weakref.WeakSet()

    def open(self, input: str) -> io.BufferedReader:
        """Opens one of the inputs as a binary file. A seek backwards reads from its start again."""
        return _file(input, partial(self._worker.open, printable(input)))

    def open_text(
        self,
        input: str,
        encoding: str = "utf-8",
        errors: str = "strict",
        newline: str | None = None,
    ) -> io.TextIOWrapper:
        """Opens one of the inputs as a text file. The options are those of Python's ``open``."""
        return io.TextIOWrapper(self.open(input), encoding, errors, newline)

    def create(self, name: str) -> io.BufferedWriter:
        """Adds a binary file to the result. The file cannot seek, and each name can be used once.

        ``name`` lies in the job's folder. With a slash in front, it is a path within one of the places.
        """
        return self._writer(name, self._worker.create(printable(name)))

    def create_text(
        self, name: str, encoding: str = "utf-8", errors: str = "strict", newline: str | None = None
    ) -> io.TextIOWrapper:
        """As :meth:`create`, for a text file. The options are those of Python's ``open``."""
        return io.TextIOWrapper(self.create(name), encoding, errors, newline)

    def put(self, name: str, value: bytes | str) -> None:
        """Adds a key with a small value to the result. ``name`` is as for :meth:`create`."""
        self._worker.put(printable(name), _bytes_of(name, value))

    def progress(self, done: int, total: int = 0, note: str = "") -> None:
        """Says how far the attempt is. A ``total`` of 0 is unknown."""
        self._worker.progress(_count(done), _count(total), printable(note))

    def is_cancelled(self) -> bool:
        """Whether the attempt is over. The task then has one second to return."""
        return self._worker.is_cancelled()

    def scratch(self, key: str) -> bytes | None:
        """Reads a scratch key. An attempt begins with the scratch keys of the last checkpoint."""
        return self._worker.scratch(printable(key))

    def set_scratch(self, key: str, value: bytes | str | None) -> None:
        """Sets a scratch key. ``None`` removes the key."""
        self._worker.set_scratch(printable(key), None if value is None else _bytes_of(key, value))

    def checkpoint(self) -> None:
        """Saves the scratch keys for the next attempt. Files and keys of the result are not saved."""
        self._worker.checkpoint()

    def open_file(self, folder: str, path: str) -> io.BufferedReader:
        """Opens a file of a folder that the worker's owner has granted under the name ``folder``."""
        return _file(path, partial(self._worker.open_file, printable(folder), printable(path)))

    def connect(self, address: str) -> tuple[io.BufferedReader, io.BufferedWriter]:
        """Opens a TCP connection to an address that the worker's owner has granted under this name.

        Flush the writer before you wait for an answer.
        """
        source, sink = self._worker.connect(printable(address))
        reader: io.BufferedReader = io.BufferedReader(Incoming(address, source), BUFFER_BYTES)
        return reader, self._writer(address, sink)

    def _writer(self, name: str, sink: Sink) -> io.BufferedWriter:
        writer: io.BufferedWriter = io.BufferedWriter(Outgoing(name, sink), BUFFER_BYTES)
        self._writers.add(writer)
        return writer

    def _close_writers(self) -> None:
        """The interpreter never exits, so nothing else would write the rest of an open file."""
        writers = [writer for writer in self._writers if not writer.closed]
        if not writers:
            return
        # A text file has a buffer of its own, and the task may have made that file itself.
        for holder in gc.get_referrers(*writers):
            if isinstance(holder, io.TextIOWrapper):
                holder.close()
        for writer in writers:
            writer.close()


def _file(name: str, open: Callable[[], Source]) -> io.BufferedReader:
    return io.BufferedReader(File(name, open(), open), BUFFER_BYTES)


def _bytes_of(name: str, value: object) -> bytes:
    if isinstance(value, str):
        return value.encode()
    if isinstance(value, (bytes, bytearray, memoryview)):
        return bytes(value)
    raise TypeError(f"{name}: the value is of type {type(value).__name__}; give bytes or a str")


def _count(number: int) -> int:
    """Any other value would trap at the border of the component."""
    return min(max(int(number), 0), _COUNT_MAX)
