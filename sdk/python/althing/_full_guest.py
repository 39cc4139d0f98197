"""The imports of semantics 4. Only a component whose world has them loads this module."""

from functools import partial
from types import ModuleType, SimpleNamespace
from typing import Any

from wit_world.imports import later, people, steps, tables

from althing._guest import Guest, _asked


def _fallible(interface: ModuleType, names: str) -> Any:
    functions = {name: partial(_asked, getattr(interface, name)) for name in names.split()}
    return SimpleNamespace(**functions)


class _People:
    def caller(self) -> tuple[str, str] | None:
        person = people.caller()
        return None if person is None else (person.id, person.name)

    def has_role(self, role: str) -> bool:
        return bool(people.has_role(role))


def provide() -> None:
    """Gives the host of the component these interfaces."""
    Guest.tables = _fallible(tables, "get insert put update delete page")
    Guest.later = _fallible(later, "call job cancel")
    Guest.steps = _fallible(steps, "cursor continue_at")
    Guest.people = _People()
