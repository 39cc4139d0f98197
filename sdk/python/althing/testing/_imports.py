"""Lets a late import fail in a unit test, if it would fail in the component.

A test's interpreter has files, and modules that only the tests have loaded. So a second interpreter
loads the program as a build does, and lists its modules.
"""

import builtins
import functools
import importlib
import importlib.util
import json
import site
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from types import ModuleType
from typing import Any

from althing import _late
from althing._listing import is_of_python

#: `breakpoint()` imports this module in the name of the program.
_DEBUGGER = "pdb"

_LIST = """\
import sys
sys.path[:] = {path!r}
from althing._listing import print_modules
print_modules({names!r})
"""


@contextmanager
def as_in_component(program: type) -> Iterator[None]:
    """Refuses the imports of ``program`` and its libraries that the component could not serve."""
    # `importlib.import_module` looks this function up at each call, under whatever name it is known.
    machinery: Any = vars(importlib)["_bootstrap"]
    plain_statement, plain_function = builtins.__import__, machinery._gcd_import

    def statement(
        name: str,
        globals: Mapping[str, Any] | None = None,
        locals: Mapping[str, Any] | None = None,
        fromlist: Sequence[str] | None = (),
        level: int = 0,
    ) -> ModuleType:
        importer = sys._getframe(1).f_globals
        # Python's own statements differ between versions, and the build follows the component's.
        if not is_of_python(importer.get("__name__", "")):
            _check(program, importer, "." * level + name, importer.get("__package__"))
        return plain_statement(name, globals, locals, fromlist or (), level)

    def function(name: str, package: str | None = None, level: int = 0) -> Any:
        caller = sys._getframe(1)
        if caller.f_code.co_name == "import_module" and caller.f_back:
            _check(program, caller.f_back.f_globals, "." * level + name, package)
        return plain_function(name, package, level)

    builtins.__import__, machinery._gcd_import = statement, function
    try:
        yield
    finally:
        builtins.__import__, machinery._gcd_import = plain_statement, plain_function


def _check(program: type, importer: Mapping[str, Any], name: str, package: str | None) -> None:
    modules = _modules_of(program.__module__)
    # Test runners and debuggers are no part of the component, and import what they like.
    if importer.get("__name__") in modules:
        name = importlib.util.resolve_name(name, package)
        if name not in modules and name != _DEBUGGER:
            raise _late.missing(name)


@functools.cache
def _modules_of(program: str) -> frozenset[str]:
    """The modules of the component. Empty if the module ``program`` cannot be loaded on its own."""
    names = [program, "app"] if "app" in sys.modules else [program]
    # A build does not see the packages of this machine. But a test that `althing test` has not
    # started may have its requirements there.
    installed = (*site.getsitepackages(), site.getusersitepackages())
    for path in ([each for each in sys.path if each not in installed], sys.path):
        command = [sys.executable, "-B", "-S", "-c", _LIST.format(path=path, names=names)]
        listed = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, check=False)
        if listed.returncode == 0:
            return frozenset(json.loads(listed.stdout.splitlines()[-1]))
    return frozenset()
