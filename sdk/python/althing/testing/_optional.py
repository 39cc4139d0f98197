"""Later work, people and the steps of a migration in a test realm."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, NamedTuple

from althing._errors import Error, Kind


class Item(NamedTuple):
    """A scheduled call. It waits for a time, or for a job."""

    method: str
    args: dict[str, Any]
    at_us: int | None = None
    job: dict[str, Any] | None = None


@dataclass
class CallLater:
    """The interface ``later`` for one call."""

    items: dict[str, Item]
    check_writes: Callable[[str], None]

    def call(self, name: str, at_us: int, method: str, args: str) -> None:
        self._add(name, Item(method, json.loads(args), at_us=at_us))

    def job(self, name: str, job: str, method: str, args: str) -> None:
        self._add(name, Item(method, json.loads(args), job=json.loads(job)))

    def cancel(self, name: str) -> bool:
        self.check_writes("later.cancel")
        return self.items.pop(name, None) is not None

    def _add(self, name: str, item: Item) -> None:
        self.check_writes("later")
        if name in self.items and self.items[name].job is not None:
            reason = "waits for the result of a job; cancel it first"
            raise Error(f"later work {name}: {reason}", Kind.CONFLICT)
        self.items[name] = item


@dataclass(frozen=True)
class CallPeople:
    """The interface ``people`` for one call. ``person`` has an id and a name."""

    person: tuple[str, str] | None
    roles: frozenset[str] = frozenset()

    def caller(self) -> tuple[str, str] | None:
        return self.person

    def has_role(self, role: str) -> bool:
        return role in self.roles


@dataclass
class CallSteps:
    """The interface ``steps`` for one call."""

    is_migration: bool = False
    own: str | None = None
    next: str | None = None

    def run_all(self, step: Callable[[], None]) -> None:
        """Runs ``step`` until it asks for no other."""
        self.is_migration = True
        step()
        while self.next is not None:
            self.own, self.next = self.next, None
            step()

    def cursor(self) -> str | None:
        return self.own

    def continue_at(self, cursor: str) -> None:
        if not self.is_migration:
            raise Error("only `migrate` goes on in steps", Kind.DENIED)
        if cursor in ("", self.own):
            raise Error("cursor: is empty, or that of this step", Kind.INVALID)
        self.next = cursor
