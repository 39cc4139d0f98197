"""The interpreter that all plugins in Python share.

A project whose ``app.py`` defines an :class:`Interpreter` becomes a component that runs the source of
any plugin. The component has no files to import from, so it has what was imported when it was built.
"""

import importlib
import sys
from collections.abc import Sequence
from typing import ClassVar, NoReturn

__all__ = [
    "MODULES",
    "SUBMODULES",
    "Interpreter",
    "Missing",
    "import_all",
    "import_remedy",
    "refuse_encoding",
]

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
    "hashlib",
    "heapq",
    "html",
    "io",
    "itertools",
    "json",
    "math",
    "operator",
    "os",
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
    "uuid",
    "warnings",
    "zlib",
)
#: The public parts of these modules that come with them.
SUBMODULES = (
    "collections.abc",
    "html.entities",
    "json.decoder",
    "json.encoder",
    "json.scanner",
    "os.path",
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
        self._remedy = import_remedy(modules)

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        """Never finds one."""
        raise ModuleNotFoundError(f"there is no module {name}; {self._remedy}", name=name)


def refuse_encoding(name: str) -> NoReturn:
    """The last one that is asked for a codec: says which ones there are."""
    modules = [module.partition(".") for module in sorted(sys.modules)]
    there = [
        codec for top, _, codec in modules if top == "encodings" and codec not in ("", "aliases")
    ]
    raise LookupError(f"unknown encoding: {name}; plugins have {', '.join(there)}")


def import_remedy(modules: Sequence[str]) -> str:
    """What to do about a module that is not among ``modules``."""
    return (
        "a plugin is one file and cannot use packages from PyPI, so copy the code that you need "
        f"into it; it can import {', '.join(['althing.plugin', *sorted(modules)])}"
    )


def import_all(interpreter: type[Interpreter]) -> None:
    """Imports every module of ``interpreter``."""
    for name in (*interpreter.modules, *interpreter.late_modules):
        importlib.import_module(name)
