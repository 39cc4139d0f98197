"""The realm, and the host of the calls in it."""

import copy
import hashlib
import json
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from functools import partial
from typing import Any, NamedTuple, TypeVar

from althing import _contract
from althing._contract import APPLY, QUERY, Contract, Refused, encode
from althing._errors import Error, Kind
from althing._host import Host, Pairs, enter
from althing.testing._blake3 import blake3
from althing.testing._capsules import Access, CallCapsules, Capsules
from althing.testing._ed25519 import verify
from althing.testing._imports import as_in_component
from althing.testing._optional import CallLater, CallPeople, CallSteps, Item
from althing.testing._tables import CallTables, Table

_Output = TypeVar("_Output")

KEY_BYTES_MAX = 4 << 10
VALUE_BYTES_MAX = 1 << 20
SCAN_PAIRS_MAX = 1_000
DELETE_KEYS_MAX = 10_000
TOPIC_BYTES_MAX = 256
EVENTS_MAX = 256
CALL_DEPTH_MAX = 8
HOPS_MAX = 1_024


@dataclass
class Context:
    """Who calls, and when."""

    author: bytes = b"\x01" * 32
    """Who signs or asks."""
    index: int = 0
    """Index of the entry; each instruction moves it on by one."""
    timestamp_us: int = 1_700_000_000_000_000
    """The realm's time; it stands still unless a test moves it."""
    seed: bytes = b"\x02" * 32
    """The seed of the instruction."""


class Event(NamedTuple):
    """What was emitted."""

    topic: str
    data: bytes
    program: str = "test"

    def json(self) -> Any:
        """The data, which are JSON."""
        return json.loads(self.data)


class Line(NamedTuple):
    """What was logged."""

    level: str
    text: str


@dataclass
class _Program:
    contract: type[Contract]
    db: dict[bytes, bytes] = field(default_factory=dict)
    tables: dict[str, Table] = field(default_factory=dict)
    later: dict[str, Item] = field(default_factory=dict)

    def saved(self) -> Callable[[], None]:
        """A function that makes everything as it is now, in place: a test may hold on to ``db``."""
        tables = {name: copy.copy(table) for name, table in self.tables.items()}
        parts: list[tuple[dict[Any, Any], dict[Any, Any]]] = [
            (self.db, dict(self.db)),
            (self.tables, tables),
            (self.later, dict(self.later)),
        ]

        def undo() -> None:
            for part, before in parts:
                part.clear()
                part.update(before)

        return undo


class Realm:
    """A realm in which ``contract`` is the program ``program``.

    ``context`` is what the next call sees; ``events`` and ``logs`` are all there were so far.
    ``capsules`` has the files of the realm.
    """

    def __init__(self, contract: type[Contract], program: str = "test") -> None:
        self.context = Context()
        self.events: list[Event] = []
        self.logs: list[Line] = []
        self.capsules = Capsules()
        self._program = program
        self._programs: dict[str, _Program] = {}
        self._people: dict[bytes, CallPeople] = {}
        self.install(program, contract)

    @property
    def db(self) -> dict[bytes, bytes]:
        """The keyspace of the program."""
        return self.db_of(self._program)

    def db_of(self, program: str) -> dict[bytes, bytes]:
        """The keyspace of any program."""
        return self._programs[program].db

    def install(self, program: str, contract: type[Contract]) -> None:
        """Puts another program into the realm, for the contract to call; again: another version."""
        installed = self._programs.setdefault(program, _Program(contract))
        installed.contract = contract
        for declared in _contract.declarations_of(contract):
            installed.tables.setdefault(declared["name"], Table(declared)).declared = declared

    def rows(self, table: str) -> list[dict[str, Any]]:
        """The rows of one of the program's tables, by key."""
        return self._programs[self._program].tables[table].rows()

    def sign_in(self, id: str, name: str | None = None, roles: Iterable[str] = ()) -> None:
        """Lets the person ``id`` make the next calls. Each id has its own key."""
        self.context.author = blake3(id.encode())
        self._people[self.context.author] = CallPeople((id, name or id), frozenset(roles))

    @property
    def jobs(self) -> dict[str, dict[str, Any]]:
        """The program's open jobs, by name."""
        return {name: item.job for name, item in self._later.items() if item.job is not None}

    def end_job(self, name: str, value: Any = None, *, error: str | None = None) -> None:
        """Ends a job with ``value``, or as a dead letter, and runs the call that waits for it."""
        if name not in self.jobs:
            raise KeyError(f"job {name}: is not open")
        method, args, *_ = self._later[name]
        args = {**args, "result": {"value": value, "error": error}}
        self._later[name] = Item(method, args, at_us=self.context.timestamp_us)
        self.advance(0)

    def advance(self, seconds: float) -> None:
        """Lets time pass, and runs each scheduled call at its moment.

        If one fails, that is raised, and it stays due.
        """
        end_us = self.context.timestamp_us + round(seconds * 1e6)
        hops = 0
        while due := self._due(end_us):
            at_us, name = min(due)
            hops = 0 if at_us > self.context.timestamp_us else hops + 1
            if hops > HOPS_MAX + len(self._later):
                raise RuntimeError(f"later work {name}: is scheduled without end")
            self.context.timestamp_us = max(at_us, self.context.timestamp_us)
            self._run_item(name)
        self.context.timestamp_us = end_us

    @property
    def _later(self) -> dict[str, Item]:
        return self._programs[self._program].later

    def _due(self, end_us: int) -> list[tuple[int, str]]:
        times = ((item.at_us, name) for name, item in self._later.items())
        return [(at_us, name) for at_us, name in times if at_us is not None and at_us <= end_us]

    def _run_item(self, name: str) -> None:
        item = self._later.pop(name)
        self.context.index += 1
        frame = _Frame(self, self._program, self._program, False, True, (), Access(True, None))
        try:
            frame.run(APPLY, item.method, encode(item.args, "args"))
        except Error:
            self._later[name] = item
            raise

    def _person(self, caller: bytes | str) -> CallPeople:
        if isinstance(caller, str):
            return CallPeople(None)
        id = f"key:{caller.hex()}"
        return self._people.get(caller, CallPeople((id, id)))

    def call(self, method: str, /, **args: Any) -> Any:
        """Runs an instruction, with JSON in and out; :class:`Error` when it fails.

        Then nothing but the logs has changed. The cause of the error is what the contract raised.
        """
        return json.loads(self.call_raw(method, encode(args, "args")))

    def call_with(self, capsules: Iterable[str], method: str, /, **args: Any) -> Any:
        """As :meth:`call`, for an instruction that names ``capsules`` by path or id.

        Only such an instruction opens these capsules, and creates new ones.
        """
        frame = self._frame(read_only=False, named=self.capsules._ids(capsules))
        self.context.index += 1
        return json.loads(frame.run(APPLY, method, encode(args, "args")))

    def query(self, method: str, /, **args: Any) -> Any:
        """Asks a query, with JSON in and out; :class:`Error` when it fails."""
        return json.loads(self.query_raw(method, encode(args, "args")))

    def call_raw(self, method: str, args: bytes = b"") -> bytes:
        """As :meth:`call`, with bytes in and out."""
        self.context.index += 1
        return self._frame(read_only=False).run(APPLY, method, args)

    def query_raw(self, method: str, args: bytes = b"") -> bytes:
        """As :meth:`query`, with bytes in and out."""
        return self._frame(read_only=True).run(QUERY, method, args)

    def migrate(self, from_version: str) -> None:
        """Tells the contract that it takes over, as when it is activated. Runs all steps."""
        self.context.index += 1
        self._frame(read_only=False, may_call=False).migrate(from_version)

    def _frame(
        self, *, read_only: bool, may_call: bool = True, named: frozenset[str] | None = None
    ) -> "_Frame":
        access = Access(not read_only, named)
        return _Frame(self, self._program, self.context.author, read_only, may_call, (), access)


class _Frame(Host):
    """A call: the host of the program that runs in it."""

    def __init__(
        self,
        realm: Realm,
        program: str,
        caller: bytes | str,
        read_only: bool,
        may_call: bool,
        above: tuple[str, ...],
        access: Access,
    ) -> None:
        self._realm = realm
        self._program = program
        self._caller = caller
        self._read_only = read_only
        self._may_call = may_call
        self._above = above
        self._access = access
        self._emitted = 0
        self.capsules = CallCapsules(realm.capsules, program, read_only, access)
        self.tables = CallTables(realm._programs[program].tables, self._check_writes)
        self.later = CallLater(realm._programs[program].later, self._check_writes)
        self.people = realm._person(caller)
        self.steps = self._steps = CallSteps()

    def run(self, side: str, method: str, args: bytes) -> bytes:
        contract = self._realm._programs[self._program].contract
        return self._undone_if_refused(lambda: _contract.run(contract, side, method, args))

    def migrate(self, from_version: str) -> None:
        contract = self._realm._programs[self._program].contract
        step = partial(_contract.migrate, contract, from_version)
        self._undone_if_refused(lambda: self._steps.run_all(step))

    def _undone_if_refused(self, run: Callable[[], _Output]) -> _Output:
        programs = self._realm._programs
        undos = [program.saved() for program in programs.values()]
        emitted = len(self._realm.events)
        holds = self._realm.capsules._holds.copy()
        outer = enter(self)
        try:
            with as_in_component(programs[self._program].contract):
                return run()
        except Refused as refused:
            for undo in undos:
                undo()
            del self._realm.events[emitted:]
            self._realm.capsules._holds = holds
            raise self._error_of(refused) from refused.__cause__
        finally:
            enter(outer)

    def _error_of(self, refused: Refused) -> Error:
        """Only a client gets the code and data of a refusal. A crash has none."""
        error, cause = Error(str(refused), code=Kind.GUEST_FAILED.value), refused.__cause__
        if self._above:
            return error
        if isinstance(cause, Error):
            error.code, error.data = cause.code, cause.data
        else:
            error.code = None
        return error

    @property
    def _db(self) -> dict[bytes, bytes]:
        return self._realm._programs[self._program].db

    def _check_writes(self, what: str) -> None:
        if self._read_only:
            raise Error(
                f"{what}: a query cannot change anything; do it in `apply`, by an instruction",
                Kind.DENIED,
            )

    def db_get(self, key: bytes) -> bytes | None:
        _check_key(key)
        return self._db.get(key)

    def db_put(self, key: bytes, value: bytes) -> None:
        self._check_writes("db.put")
        _check_key(key)
        _check("value", value, VALUE_BYTES_MAX)
        self._db[key] = value

    def db_delete(self, key: bytes) -> bool:
        self._check_writes("db.delete")
        _check_key(key)
        return self._db.pop(key, None) is not None

    def db_scan(
        self,
        prefix: bytes,
        after: bytes | None,
        before: bytes | None,
        descending: bool,
        limit: int,
    ) -> tuple[Pairs, bool]:
        _check("prefix", prefix, KEY_BYTES_MAX)
        keys = [
            key
            for key in sorted(self._db, reverse=descending)
            if key.startswith(prefix)
            and (after is None or key > after)
            and (before is None or key < before)
        ]
        limit = min(limit, SCAN_PAIRS_MAX)
        return [(key, self._db[key]) for key in keys[:limit]], len(keys) > limit

    def db_delete_prefix(self, prefix: bytes, limit: int) -> tuple[int, bool]:
        self._check_writes("db.delete-prefix")
        _check("prefix", prefix, KEY_BYTES_MAX)
        keys = sorted(key for key in self._db if key.startswith(prefix))
        deleted = keys[: min(limit, DELETE_KEYS_MAX)]
        for key in deleted:
            del self._db[key]
        return len(deleted), len(keys) > len(deleted)

    def caller(self) -> bytes | str:
        return self._caller

    def author(self) -> bytes:
        return self._realm.context.author

    def index(self) -> int:
        return self._realm.context.index

    def timestamp_us(self) -> int:
        return self._realm.context.timestamp_us

    def seed(self) -> bytes:
        return self._realm.context.seed

    def program(self) -> str:
        return self._program

    def emit(self, topic: str, data: bytes) -> None:
        self._check_writes("events.emit")
        _check("topic", topic.encode(), TOPIC_BYTES_MAX)
        if self._emitted == EVENTS_MAX:
            raise Error(f"events: a call emits at most {EVENTS_MAX}", Kind.EXHAUSTED)
        self._emitted += 1
        self._realm.events.append(Event(topic, data, self._program))

    def log(self, level: str, text: str) -> None:
        self._realm.logs.append(Line(level, text))

    def hash(self, algorithm: str, data: bytes) -> bytes:
        return hashlib.sha256(data).digest() if algorithm == "sha256" else blake3(data)

    def verify_signature(self, key: bytes, message: bytes, signature: bytes) -> bool:
        return verify(key, message, signature)

    def programs_call(self, program: str, method: str, args: bytes) -> bytes:
        self._check_writes("programs.call")
        if not self._may_call:
            raise Error("programs.call: a migration can query programs, not call", Kind.DENIED)
        return self._below(program, read_only=False).run(APPLY, method, args)

    def programs_query(self, program: str, method: str, args: bytes) -> bytes:
        return self._below(program, read_only=True).run(QUERY, method, args)

    def _below(self, program: str, read_only: bool) -> "_Frame":
        running = (*self._above, self._program)
        if program not in self._realm._programs:
            raise Error(f"program {program}: there is none", Kind.NOT_FOUND)
        if program in running:
            raise Error(f"program {program}: waits for a call of its own", Kind.CONFLICT)
        if len(running) > CALL_DEPTH_MAX:
            raise Error(f"program {program}: calls nest {CALL_DEPTH_MAX} deep", Kind.EXHAUSTED)
        return _Frame(
            self._realm, program, self._program, read_only, self._may_call, running, self._access
        )


def _check_key(key: bytes) -> None:
    if not key:
        raise Error("key: empty; a key has at least one byte", Kind.INVALID)
    _check("key", key, KEY_BYTES_MAX)


def _check(what: str, data: bytes, bytes_max: int) -> None:
    if len(data) > bytes_max:
        raise Error(f"{what}: {len(data)} bytes, the limit is {bytes_max}", Kind.INVALID)
