"""Capsules in memory, with the rules of a node."""

import hashlib
import itertools
import re
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass
from typing import NamedTuple, TypeVar

from althing._capsules import HANDLES_MAX, CapsuleHost, Info
from althing._errors import Error, Kind


class _Capsule(NamedTuple):
    #: The first path. A capsule that a program wrote has none.
    path: str | None
    content: bytes


class Capsules:
    """The capsules of a :class:`Realm`. A program reaches no path before it has a grant."""

    def __init__(self) -> None:
        self._versions: dict[str, _Capsule] = {}
        self._paths: dict[str, str] = {}
        #: By program and id.
        self._holds: Counter[tuple[str, str]] = Counter()
        #: Program, method and prefix.
        self._grants: set[tuple[str, str, str]] = set()
        self._on_read: set[str] = set()

    def put(self, path: str, content: bytes | str) -> str:
        """Stores a new capsule at ``path``, and gives its id."""
        data = content.encode() if isinstance(content, str) else bytes(content)
        self._paths[path] = self._add(_Capsule(path, data))
        return self._paths[path]

    def delete(self, path: str) -> bool:
        """Deletes ``path``; true if the path was there. A held capsule stays."""
        return self._paths.pop(path, None) is not None

    def grant(self, program: str, prefix: str) -> None:
        """Gives ``program`` the grant ``sys/get``. By default, the tested program is ``test``."""
        self._grants.add((program, "sys/get", prefix))

    def grant_raw(self, program: str, prefix: str) -> None:
        """Gives ``program`` the grant ``sys/get_raw``."""
        self._grants.add((program, "sys/get_raw", prefix))

    def transform_on_read(self, prefix: str) -> None:
        """Gives ``prefix`` a policy with ``on-read`` transforms, so ``open`` needs a raw grant."""
        self._on_read.add(prefix)

    def content(self, capsule: str) -> bytes | None:
        """The content at a path, or of a held capsule with this id."""
        id = self._find(capsule)
        return None if id is None else self._versions[id].content

    def held(self, program: str) -> dict[str, int]:
        """The ids that ``program`` holds, each with its number of holds."""
        return {id: count for (holder, id), count in (+self._holds).items() if holder == program}

    def _add(self, capsule: _Capsule) -> str:
        id = hashlib.sha256(str(len(self._versions)).encode()).hexdigest()
        self._versions[id] = capsule
        return id

    def _find(self, capsule: str) -> str | None:
        is_held = any(id == capsule for _, id in +self._holds)
        return capsule if is_held else self._paths.get(capsule)

    def _ids(self, capsules: Iterable[str]) -> frozenset[str]:
        """The ids of the capsules that an instruction names."""
        ids = set()
        for name in capsules:
            if (id := self._find(name)) is None:
                raise Error(f"capsule {name}: not in this test realm; put it first", Kind.NOT_FOUND)
            ids.add(id)
        return frozenset(ids)


class Access(NamedTuple):
    """What an instruction or a query allows, in all programs that it reaches."""

    #: True for an instruction and a migration.
    is_entry: bool
    #: The ids that the instruction names. A plain instruction has no list.
    named: frozenset[str] | None = None


@dataclass
class _Reader:
    content: bytes
    position: int = 0


_Handle = TypeVar("_Handle", _Reader, bytearray)


class CallCapsules(CapsuleHost):
    """The interface ``capsules`` for one call of ``program``."""

    def __init__(self, store: Capsules, program: str, read_only: bool, access: Access) -> None:
        self._store = store
        self._program = program
        self._read_only = read_only
        self._access = access
        self._handles: dict[int, _Reader | bytearray] = {}
        self._numbers = itertools.count(1)

    def stat(self, capsule: str) -> Info:
        return self._info(self._reach(capsule))

    def hold(self, capsule: str) -> Info:
        self._check_writes("capsules.hold")
        return self._hold(self._reach(capsule))

    def release(self, id: str) -> None:
        self._check_writes("capsules.release")
        self._store._holds[self._program, self._held(id)] -= 1

    def open(self, capsule: str) -> int:
        id = self._reach(capsule)
        if self._access.is_entry and id not in (self._access.named or ()):
            text = f"capsule {capsule}: the instruction does not name it; use `call_with`"
            raise Error(text, Kind.DENIED)
        path, content = self._store._versions[id]
        if path is not None and any(_is_below(prefix, path) for prefix in self._store._on_read):
            self._check_grant("sys/get_raw", path)
        return self._add(_Reader(content))

    def read(self, reader: int, length: int) -> bytes:
        place = self._handle(reader, _Reader)
        piece = place.content[place.position : place.position + length]
        place.position += len(piece)
        return piece

    def seek(self, reader: int, offset: int) -> None:
        self._handle(reader, _Reader).position = offset

    def close(self, handle: int) -> None:
        self._handles.pop(handle, None)

    def create(self) -> int:
        self._check_writes("capsules.create")
        if self._access.named is None:
            text = "a new capsule: only an instruction with capsules writes one; use `call_with`"
            raise Error(text, Kind.DENIED)
        return self._add(bytearray())

    def write(self, writer: int, data: bytes) -> None:
        self._handle(writer, bytearray).extend(data)

    def finish(self, writer: int) -> Info:
        content = bytes(self._handle(writer, bytearray))
        self.close(writer)
        return self._hold(self._store._add(_Capsule(None, content)))

    def _info(self, id: str) -> Info:
        size = len(self._store._versions[id].content)
        return Info(id, size, self._store._holds[self._program, id])

    def _hold(self, id: str) -> Info:
        self._store._holds[self._program, id] += 1
        return self._info(id)

    def _held(self, id: str) -> str:
        if not re.fullmatch("[0-9a-fA-F]{64}", id):
            raise Error(f"capsule {id}: is no id of 64 hexadecimal digits", Kind.INVALID)
        if not self._store._holds[self._program, id]:
            raise Error(f"capsule {id}: this program does not hold it", Kind.NOT_FOUND)
        return id

    def _reach(self, capsule: str) -> str:
        """The id of the capsule that the program means by a path or an id."""
        if not capsule.startswith("/"):
            return self._held(capsule)
        self._check_grant("sys/get", capsule)
        if capsule not in self._store._paths:
            raise Error(f"capsule {capsule}: not found", Kind.NOT_FOUND)
        return self._store._paths[capsule]

    def _check_grant(self, method: str, path: str) -> None:
        own = (prefix for *grant, prefix in self._store._grants if grant == [self._program, method])
        if not any(_is_below(prefix, path) for prefix in own):
            text = f"capsule {path}: program:{self._program} lacks the grant {method} there"
            raise Error(text, Kind.DENIED)

    def _check_writes(self, what: str) -> None:
        if self._read_only:
            raise Error(f"{what}: a query cannot change anything", Kind.DENIED)

    def _add(self, handle: _Reader | bytearray) -> int:
        if len(self._handles) >= HANDLES_MAX:
            text = f"{HANDLES_MAX} readers and writers are open already; close one"
            raise Error(text, Kind.EXHAUSTED)
        number = next(self._numbers)
        self._handles[number] = handle
        return number

    def _handle(self, number: int, kind: type[_Handle]) -> _Handle:
        handle = self._handles.get(number)
        if not isinstance(handle, kind):
            raise Error(f"handle {number}: not open in this call", Kind.INVALID)
        return handle


def _is_below(prefix: str, path: str) -> bool:
    """A prefix matches whole names: ``/a`` covers ``/a/b``, but not ``/ab``."""
    return path == prefix or path.startswith(prefix.rstrip("/") + "/")
