"""Lists the modules that the component of a program would have, for :mod:`althing.testing`.

It lies outside of that package, whose own imports would get into the list.
"""

import importlib
import importlib.machinery
import json
import sys
from pathlib import Path
from types import ModuleType

from althing import _ahead

#: Modules in C that the interpreter of a component lacks.
_LACKING = [
    "_bz2",
    "_ctypes",
    "_curses",
    "_dbm",
    "_gdbm",
    "_lzma",
    "_multiprocessing",
    "_ssl",
    "_tkinter",
    "_zstd",
    "fcntl",
    "grp",
    "mmap",
    "pwd",
    "readline",
    "resource",
    "syslog",
    "termios",
]


def is_of_python(module: str) -> bool:
    """Whether ``module`` is one of the standard library or of the SDK."""
    package = module.partition(".")[0]
    return package == "althing" or package in sys.stdlib_module_names


def print_modules(names: list[str]) -> None:
    """Loads the modules ``names`` as a build does. The last line is the list of all modules."""
    for name in names:
        file = importlib.import_module(name).__file__ or "."
    sys.modules.update(dict.fromkeys(_LACKING))  # type: ignore[arg-type]
    _ahead.import_for_project(Path(file).resolve().parent)
    _ahead.import_for_libraries()
    loaded = [name for name, module in sys.modules.items() if module and _is_portable(name, module)]
    print(f"\n{json.dumps([*loaded, *sys.builtin_module_names])}")


def _is_portable(name: str, module: ModuleType) -> bool:
    file = getattr(module, "__file__", None) or ""
    return is_of_python(name) or not file.endswith(tuple(importlib.machinery.EXTENSION_SUFFIXES))
