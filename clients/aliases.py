"""Keeps the names that classes had in released clients.

A release lists each class with its place: `NAME OWNER.FIELD`. If the field has several variants,
the line goes on with marks of the right one: a field, or `FIELD=VALUE`. So a type may get another
name in Rust, and its old names follow it.
"""

import sys
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryDirectory
from types import ModuleType
from typing import Any, Literal, get_args, get_origin, get_type_hints, is_typeddict

RELEASES = Path(__file__).parents[1] / "verify/corpus/releases"


def released(source: str) -> dict[str, str]:
    """Today's class for each released name. `source` is the module with today's classes."""
    module = imported(source)
    found = {}
    for listed in sorted(RELEASES.glob("*/python-types.txt")):
        for line in listed.read_text().splitlines():
            name, place, *wanted = line.split()
            owner, field = place.split(".")
            hint = get_type_hints(getattr(module, owner)).get(field)
            fitting = {each for each in classes(hint) if marks(each).issuperset(wanted)}
            if len(fitting) != 1:
                sys.exit(f"{listed}: {len(fitting)} classes fit `{line}`; keep that field")
            today = fitting.pop()
            if vars(module).setdefault(name, today) is not today:
                sys.exit(f"{name}: was another type in a release; rename the new type in Rust")
            if name != today.__name__:
                found[name] = today.__name__
    return found


def imported(source: str) -> ModuleType:
    with TemporaryDirectory() as folder:
        Path(folder, "althing_types.py").write_text(source)
        sys.path.append(folder)
        return import_module("althing_types")


def classes(hint: Any) -> Iterator[type]:
    """The classes in a type like `list[A | B] | None`."""
    if is_typeddict(hint):
        yield hint
    for inner in get_args(hint):
        yield from classes(inner)


def marks(variant: type) -> set[str]:
    """The fields of a class, and `FIELD=VALUE` for each field that has only one value."""
    hints = get_type_hints(variant)
    values = {name: get_args(hint) for name, hint in hints.items() if get_origin(hint) is Literal}
    return {*hints, *(f"{name}={each[0]}" for name, each in values.items() if len(each) == 1)}
