"""Imports ahead of time what functions import when they run.

A component has no files to import from, so it has only the modules that its build has loaded.
"""

import dis
import encodings
import gc
import importlib
import importlib.util
import pkgutil
import warnings
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from types import CodeType, FunctionType

from althing import _late

_SDK = Path(__file__).resolve().parent
_IMPORT_NAME = dis.opmap["IMPORT_NAME"]

#: Python's C code imports this module to divide huge integers. Older versions lack it.
_HUGE_INTEGERS = "_pylong"

#: Python and libraries import these for a terminal, a process or a socket, which no component has,
#: or to debug themselves. They would take several MiB.
_UNUSABLE = frozenset(
    [
        "_pyrepl",
        "antigravity",
        "argparse",
        "asyncio",
        "code",
        "concurrent",
        "distutils",
        "doctest",
        "ftplib",
        "getopt",
        "getpass",
        "http",
        "multiprocessing",
        "optparse",
        "pdb",
        "pip",
        "pkg_resources",
        "pydoc",
        "rlcompleter",
        "setuptools",
        "socket",
        "ssl",
        "subprocess",
        "test",
        "this",
        "tkinter",
        "tracemalloc",
        "unittest",
        "urllib.request",
        "webbrowser",
    ]
)
#: Functions that serve the command line of a module of Python or of a library.
_COMMANDS = frozenset(["main", "_main", "test", "_test", "_test_generator"])
#: What these modules import late serves only their work on files, or the build.
_PASSED_OVER = frozenset(
    [
        "_sitebuiltins",
        "althing",
        "althing_component",
        "importlib._bootstrap_external",
        "importlib.util",
        "pathlib",
        "shutil",
        "site",
        "zipimport",
    ]
)


def import_for_project(directory: Path) -> list[str]:
    """Imports what the functions of the project's loaded modules import, and gives those names."""

    def is_of_project(function: FunctionType) -> bool:
        file = Path(function.__globals__.get("__file__") or "/").resolve()
        return file.is_relative_to(directory) and not file.is_relative_to(_SDK)

    names = []
    for name in filter(_is_module, _wanted(is_of_project)):
        names.append(name)
        # What is not there may be there for a component.
        with suppress(ImportError):
            importlib.import_module(name)
    return sorted(names)


def import_for_libraries() -> None:
    """Imports what the functions of Python and of the loaded libraries import, and all codecs."""
    codecs = [f"encodings.{module.name}" for module in pkgutil.iter_modules(encodings.__path__)]
    _try_each([*_late.MODULES, _HUGE_INTEGERS, *codecs])
    _try_each(name for name in _wanted(_may_run) if not _is_among(name, _UNUSABLE))


def _may_run(function: FunctionType) -> bool:
    module = str(function.__globals__.get("__name__"))
    return not _is_among(module, _PASSED_OVER) and function.__name__ not in _COMMANDS


def _is_among(module: str, packages: frozenset[str]) -> bool:
    return any(f"{module}.".startswith(f"{package}.") for package in packages)


def _try_each(names: Iterable[str]) -> None:
    with warnings.catch_warnings():
        # The program may never use a module that is deprecated.
        warnings.simplefilter("ignore")
        for name in names:
            # Many of these imports are optional, or meant for another system.
            with suppress(Exception, SystemExit):
                importlib.import_module(name)


def _is_module(name: str) -> bool:
    try:
        return importlib.util.find_spec(name) is not None
    except (ImportError, ValueError):
        return False


def _wanted(counts: Callable[[FunctionType], bool]) -> Iterator[str]:
    """The names that functions import, each once. Some are attributes, and not modules.

    If the caller imports a name, the functions of that module are searched too.
    """
    given: set[str] = set()
    searched: set[FunctionType] = set()
    while functions := {each for each in gc.get_objects() if type(each) is FunctionType} - searched:
        searched |= functions
        names = {name for each in functions for name in _imports_of(each, counts)} - given
        if not names:
            return
        given |= names
        yield from sorted(names)


def _imports_of(function: FunctionType, counts: Callable[[FunctionType], bool]) -> Iterator[str]:
    importing = [code for code in _within(function.__code__) if _IMPORT_NAME in code.co_code[::2]]
    if importing and counts(function):
        for code in importing:
            yield from _imports_in(code, function.__globals__.get("__package__"))


def _within(code: CodeType) -> Iterator[CodeType]:
    """``code``, and the code of the functions that it defines."""
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _within(constant)


def _imports_in(code: CodeType, package: str | None) -> Iterator[str]:
    """Reads the bytecode, because parsing the sources of all modules would take far longer."""
    steps = [step for step in dis.get_instructions(code) if step.opname != "EXTENDED_ARG"]
    # Before each import, Python loads the number of leading dots, and the names after `import`.
    for dots, members, step in zip(steps, steps[1:], steps[2:], strict=False):
        if step.opcode != _IMPORT_NAME:
            continue
        try:
            module = importlib.util.resolve_name("." * dots.argval + step.argval, package)
        except ImportError:
            continue
        yield module
        yield from (f"{module}.{member}" for member in members.argval or ())
