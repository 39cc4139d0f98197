"""The interpreter that all plugins in Python share.

A project whose ``app.py`` defines an :class:`Interpreter` becomes a component that runs the source of
any plugin. The component has no files to import from, so it has what was imported when it was built.
"""

import importlib
from collections.abc import Sequence
from typing import ClassVar

__all__ = ["MODULES", "Interpreter", "Missing", "import_all"]

#: The modules of the interpreter that Althing ships. Each takes memory in every plugin.
MODULES = (
    "__future__",
    "abc",
    "array",
    "base64",
    "binascii",
    "bisect",
    "calendar",
    "collections",
    "colorsys",
    "contextlib",
    "copy",
    "dataclasses",
    "datetime",
    "decimal",
    "enum",
    "fractions",
    "functools",
    "heapq",
    "html",
    "io",
    "itertools",
    "json",
    "math",
    "operator",
    "random",
    "re",
    "statistics",
    "string",
    "struct",
    "sys",
    "textwrap",
    "time",
    "traceback",
    "types",
    "typing",
    "warnings",
    "zlib",
)


class Interpreter:
    """Says which modules plugins have besides :mod:`althing.plugin`."""

    modules: ClassVar[Sequence[str]] = ()
    """Modules that plugins import."""
    late_modules: ClassVar[Sequence[str]] = ()
    """Modules that Python itself imports late, when one of its functions is called."""


class Missing:
    """The last one that is asked for a module: says which ones there are."""

    def __init__(self, modules: Sequence[str]) -> None:
        self._there = ", ".join(["althing.plugin", *sorted(modules)])

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        """Never finds one."""
        raise ModuleNotFoundError(
            f"there is no module {name}; plugins have {self._there}", name=name
        )


def import_all(interpreter: type[Interpreter]) -> None:
    """Imports every module of ``interpreter``."""
    for name in (*interpreter.modules, *interpreter.late_modules):
        importlib.import_module(name)
