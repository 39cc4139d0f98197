"""Prepares the program of a directory: ``python -m althing.build APP_DIR OUT_DIR``.

Imports ``app.py``, so that what is wrong with it is said here, and not by an interpreter inside of a
component. Then it writes into ``OUT_DIR``:

- the module ``althing_component``, which componentize-py makes the component of
- ``world``: the name of the world that it is for
- ``description``, for a contract: what it can do, as JSON
- the package ``tzdata``, for a program with time zones

A component has no files to import from when it runs. So what is imported inside of functions is
imported by ``althing_component`` as well.
"""

import importlib
import inspect
import os
import sys
import types
from pathlib import Path

from althing import _actor, _ahead, _contract
from althing._contract import Contract
from althing._description import description_of
from althing._mistake import told
from althing.actor import Actor
from althing.extension import Extension
from althing.plugin.interpreter import Interpreter, import_all
from althing.task._task import Arguments, Task

#: The module that becomes the component.
MODULE = "althing_component"

#: What a component does when it is built. An import may want a time zone, so these come first. The
#: interpreter of a component has not all modules of Python, so an import may fail here only.
#: That interpreter gets no environment variables, so it would leave ``__pycache__`` in the sources.
_IMPORTS = """\
import sys

sys.dont_write_bytecode = True
try:
    {lines}
except Exception as error:
    import althing._mistake

    althing._mistake.tell(error)
    raise
"""
_ZONES = "import althing._zones; althing._zones.provide()"
_WITHHOLD = "import althing._withheld; althing._withheld.withhold()"
_LIBRARIES = (
    "import althing._ahead; althing._ahead.import_for_libraries()",
    "import althing._libraries; althing._libraries.provide()",
    "import althing._network; althing._network.disable()",
    "import althing._late; althing._late.explain_missing_modules()",
)

_CONTRACT = """\
import althing._guest

WitWorld, Migration = althing._guest.exports(app.{name})
"""

_CAPSULES = """\
import althing._capsule_guest

althing._capsule_guest.provide()
"""

_FULL = """\
import althing._full_guest

althing._full_guest.provide()
"""
_FULL_MODULES = ["althing.later", "althing.migration", "althing.people", "althing.tables"]

_ACTOR = """\
import althing._actor_guest

WitWorld, Description, Migration = althing._actor_guest.exports(app.{name})
"""

_EXTENSION = """\
import althing.extension._guest

Start, Stop, Events = althing.extension._guest.exports(app.{name})
"""

_REQUESTS = """\
import althing.extension._app_guest

Requests = althing.extension._app_guest.export(app.{name})
"""

_TASK = """\
import althing.task._guest

Work = althing.task._guest.exports(app.{name})
"""

_INTERPRETER = """\
import althing.plugin._guest

Driver, Display, Page, Memory, Interpreter = althing.plugin._guest.exports(app.{name})
"""


Program = type[Contract] | type[Actor] | type[Extension] | type[Task] | type[Interpreter]


def program_in(app: types.ModuleType) -> Program:
    """The one contract, actor, extension, task, or interpreter of plugins that the module defines."""
    found = [
        value
        for value in vars(app).values()
        if inspect.isclass(value)
        and issubclass(value, (Contract, Actor, Extension, Task, Interpreter))
        and value.__module__ == app.__name__
    ]
    # A base class of another one is not what is meant.
    found = [one for one in found if not any(issubclass(o, one) for o in found if o is not one)]
    if len(found) == 1:
        return found[0]
    if not found:
        sys.exit(
            "app.py: defines no contract, no actor, no extension and no task: "
            "`class NAME(althing.Contract)`, `class NAME(althing.Actor)`, "
            "`class NAME(althing.extension.Extension)`, or `class NAME(althing.task.Task)`"
        )
    names = ", ".join(one.__name__ for one in found)
    sys.exit(f"app.py: defines {names}; a component is one contract, actor, extension or task")


def _tzdata() -> dict[str, bytes]:
    """The files of the package ``tzdata``."""
    try:
        [package] = importlib.import_module("tzdata").__path__
    except ModuleNotFoundError:
        sys.exit(
            "the program imports `zoneinfo`, and a component has no time zones of its own: name "
            "`tzdata` in requirements.txt"
        )
    files = [path for path in Path(package).rglob("*") if path.is_file() and path.suffix != ".pyc"]
    return {f"tzdata/{path.relative_to(package)}": path.read_bytes() for path in files}


def _imports(directory: Path, program: Program) -> str:
    """Imports what the program may import later; the text that does all of it again."""
    lines = [f"import {name}" for name in _ahead.import_for_project(directory)]
    lines.append("import app")
    if issubclass(program, Actor):
        lines.insert(0, _WITHHOLD)
    # An interpreter of plugins names all its modules itself.
    if not issubclass(program, Interpreter):
        _ahead.import_for_libraries()
        lines.extend(_LIBRARIES)
    if "zoneinfo" in sys.modules:
        lines.insert(0, _ZONES)
    return _IMPORTS.format(lines="\n    ".join(lines))


def _target(program: Program) -> tuple[str, str]:
    """What the module of the component is made of, and its world."""
    if issubclass(program, Actor):
        return _ACTOR, "migrating-actor" if _actor.migrates(program) else "described-actor"
    if issubclass(program, Extension):
        if os.environ.get("ALTHING_BUILD_APP") == "1":
            return _REQUESTS + _EXTENSION, "app"
        return _EXTENSION, "extension"
    if issubclass(program, Task):
        return _TASK, "task"
    if issubclass(program, Interpreter):
        return _INTERPRETER, "python-plugin"
    migrating = "migrating-" if _contract.migrates(program) else ""
    # A realm refuses the imports of a later semantics, so only a contract that uses them gets them.
    if any(module in sys.modules for module in _FULL_MODULES):
        return _FULL + _CAPSULES + _CONTRACT, f"{migrating}full-contract"
    if "althing.capsules" in sys.modules:
        return _CAPSULES + _CONTRACT, f"{migrating}capsule-contract"
    return _CONTRACT, f"{migrating}contract"


def files_of(directory: Path) -> dict[str, bytes]:
    """The files that become of the program in ``directory``, by name."""
    program = program_in(importlib.import_module("app"))
    files = {}
    if issubclass(program, Contract):
        files["description"] = description_of(program).encode()
    if issubclass(program, Task):
        # Fails for an argument whose type JSON cannot hold.
        Arguments(program)
    if issubclass(program, Interpreter):
        import_all(program)
    # An import inside of a function counts for the world, too.
    imports = _imports(directory, program)
    text, world = _target(program)
    files["world"] = world.encode()
    files[f"{MODULE}.py"] = (imports + text.format(name=program.__qualname__)).encode()
    if "zoneinfo" in sys.modules:
        files.update(_tzdata())
    return files


def main(app_dir: str, out_dir: str) -> None:
    """Does it."""
    directory = Path(app_dir).resolve()
    sys.path.insert(0, str(directory))
    # Nothing but the component is left behind.
    sys.dont_write_bytecode = True
    try:
        files = files_of(directory)
    except Exception as error:
        sys.exit(told(error))
    for name, content in files.items():
        path = Path(out_dir) / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)


if __name__ == "__main__":
    main(*sys.argv[1:])
