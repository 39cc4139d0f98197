"""The streams of a worker as Python's file objects."""

import io
from collections.abc import Callable
from typing import TYPE_CHECKING

from althing.task._worker import Sink, Source

if TYPE_CHECKING:
    from _typeshed import ReadableBuffer, WriteableBuffer

#: Bytes of one read or write at the worker.
PIECE_BYTES_MAX = 1 << 20
#: Each read or write leaves the sandbox, so a buffer is larger than Python's default.
BUFFER_BYTES = 64 << 10

_BEYOND_ANY_END = 1 << 64


class Incoming(io.RawIOBase):
    """Bytes that can be read once, as from a socket."""

    def __init__(self, name: str, source: Source) -> None:
        self.name = name
        self._source = source
        self._position = 0

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: "WriteableBuffer", /) -> int:
        view = memoryview(buffer).cast("B")
        piece = self._next(len(view))
        view[: len(piece)] = piece
        return len(piece)

    def close(self) -> None:
        if not self.closed:
            super().close()
            self._source.close()

    def _next(self, size: int) -> bytes:
        piece = self._source.read(min(size, PIECE_BYTES_MAX))
        self._position += len(piece)
        return piece


class File(Incoming):
    """A file to read. A worker reads only forwards, so a seek backwards opens the file again."""

    def __init__(self, name: str, source: Source, reopen: Callable[[], Source]) -> None:
        super().__init__(name, source)
        self._reopen = reopen
        self._size: int | None = None

    def seekable(self) -> bool:
        return True

    def tell(self) -> int:
        return self._position

    def seek(self, offset: int, whence: int = io.SEEK_SET, /) -> int:
        if whence == io.SEEK_CUR:
            offset += self._position
        elif whence == io.SEEK_END:
            offset += self._find_size()
        if offset < 0:
            # `zipfile` expects this type for a file that is too short.
            raise OSError(f"{self.name}: offset {offset} lies before the start")
        if offset < self._position:
            fresh = self._reopen()
            self._source.close()
            self._source, self._position = fresh, 0
        self._skip_to(offset)
        self._position = offset
        return offset

    def _find_size(self) -> int:
        if self._size is None:
            self._skip_to(_BEYOND_ANY_END)
        return self._size or 0

    def _skip_to(self, offset: int) -> None:
        while self._position < offset:
            if not self._next(offset - self._position):
                # After a seek beyond the end, the position is no size.
                if self._size is None:
                    self._size = self._position
                return


class Outgoing(io.RawIOBase):
    """Bytes that are written in order, to a file of the result or to a socket."""

    def __init__(self, name: str, sink: Sink) -> None:
        self.name = name
        self._sink = sink
        self._position = 0

    def writable(self) -> bool:
        return True

    def tell(self) -> int:
        return self._position

    def write(self, data: "ReadableBuffer", /) -> int:
        piece = bytes(memoryview(data).cast("B")[:PIECE_BYTES_MAX])
        self._sink.write(piece)
        self._position += len(piece)
        return len(piece)

    def close(self) -> None:
        if not self.closed:
            super().close()
            self._sink.close()
