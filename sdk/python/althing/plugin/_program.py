"""A plugin's source, run once, and the calls that it gets. Nothing here needs a component."""

import builtins
import inspect
import json
import linecache
import reprlib
import sys
import traceback
import types
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple

from althing._hooks import finished
from althing.plugin import log
from althing.plugin._logic import Record, Records, sensor_data, sensor_data_of_page
from althing.plugin._offered import PAGE
from althing.plugin._readings import Measured, Reading
from althing.plugin._wit_world import Importer

#: What tracebacks call the plugin's file.
FILE = "plugin.py"
#: The name of the plugin's module.
MODULE = "plugin"
#: A class whose name ends so stands for an interface of another host, such as `dht22-logic`.
LOGIC = "Logic"
#: Frames of a traceback that are shown, the innermost ones.
TRACEBACK_FRAMES_MAX = 16
#: Bytes of what `save` returns.
SAVED_BYTES_MAX = 64 << 10

_HEAD = "Traceback (most recent call last):\n"


class Kind(NamedTuple):
    """What a plugin can be."""

    name: str
    function: str
    arguments: tuple[str, ...]
    world: str
    """Its world, unless the plugin names another."""


KINDS = (
    Kind("driver", "poll", (), "driver-plugin"),
    Kind("display", "update", ("readings",), "display-plugin"),
    Kind("page", "render", ("json",), "page-plugin"),
)


class Program:
    """A plugin that runs."""

    def __init__(self, source: str) -> None:
        """Runs ``source``. Whatever it raises comes out."""
        # Tracebacks show its lines from here: there is no file.
        linecache.cache[FILE] = (len(source), None, source.splitlines(keepends=True), FILE)
        self._module = types.ModuleType(MODULE)
        # Some modules look up where a class was defined, such as `dataclasses`.
        sys.modules[MODULE] = self._module
        importer = Importer()
        names = vars(self._module)
        names["__builtins__"] = vars(builtins) | {"__import__": importer}
        exec(compile(source, FILE, "exec", dont_inherit=True), names)  # noqa: S102
        classes = [it for name, it in names.items() if _is_logic(name, it)]
        # In a plugin of the other host, only the class counts. Its other names mean nothing to us.
        self._is_foreign = importer.has_served and bool(classes)
        has_functions = any(kind.function in names for kind in KINDS)
        uses_class = self._is_foreign or (bool(classes) and not has_functions)
        self._owner: object = classes[-1]() if uses_class else self._module
        self._records = Records()
        self.kinds = [kind for kind in KINDS if hasattr(self._owner, kind.function)]
        for kind in self.kinds:
            self._check_function(kind)
        self.world = self._world()

    def poll(self) -> list[Reading]:
        """Measures."""
        made = self._call("poll")
        if isinstance(made, Record):
            made = [made]
        if isinstance(made, (str, dict)) or not isinstance(made, Iterable):
            raise TypeError(
                f"poll returned {reprlib.repr(made)}, not a list of Reading; return the readings "
                "in a list, or [] if there are none"
            )
        readings: dict[str, Reading] = {}
        for reading in self._records.expand(list(made)):
            if not isinstance(reading, Reading):
                raise TypeError(f"poll returned {reprlib.repr(reading)} in its list, not a Reading")
            if reading.name in readings:
                raise ValueError(f"poll returned two readings with the name {reading.name}")
            readings[reading.name] = reading
        return list(readings.values())

    def update(self, readings: list[Measured]) -> None:
        """Shows ``readings``."""
        self._call("update", sensor_data(readings) if self._is_foreign else readings)

    def render(self, text: str) -> str:
        """HTML made of JSON."""
        html = self._call("render", sensor_data_of_page(text) if self._is_foreign else text)
        if not isinstance(html, str):
            raise TypeError(
                f"render returned {reprlib.repr(html)}, not a str with HTML; return the page"
            )
        return html

    def save(self) -> str:
        """The variable ``state`` as JSON. Empty when there is none."""
        state = self._state()
        if state is None:
            return ""
        try:
            text = json.dumps(state, ensure_ascii=False)
        except (TypeError, ValueError) as error:
            raise TypeError(f"the variable `state` is no JSON: {error}") from None
        # The host takes only UTF-8, so half of a surrogate pair becomes an escape of JSON.
        data = text.encode(errors="backslashreplace")
        if len(data) > SAVED_BYTES_MAX:
            raise ValueError(
                f"the variable `state` has {len(data)} bytes as JSON, and {SAVED_BYTES_MAX} are kept"
            )
        return data.decode()

    def restore(self, saved: str) -> None:
        """Puts what an earlier instance saved into ``state``.

        What only this version of the plugin has in there stays. Text that is no JSON would end every
        later instance as well, so the plugin starts without it.
        """
        state = self._state()
        if state is None or not saved:
            return
        try:
            state.update(dict(json.loads(saved)))
        except (TypeError, ValueError) as error:
            log.warn(
                f"the variable `state` starts anew, for what was kept is not understood: {error}"
            )

    def _check_function(self, kind: Kind) -> None:
        function = getattr(self._owner, kind.function)
        call = f"{kind.function}({', '.join(kind.arguments)})"
        if not callable(function):
            raise TypeError(f"{kind.function} is called as {call}, but it is {function!r}")
        if inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function):
            raise TypeError(no_async(kind.function))
        try:
            inspect.signature(function).bind(*kind.arguments)
        except TypeError as error:
            hint = f"; see {PAGE}" if self._is_foreign else ""
            raise TypeError(f"{kind.function} is called as {call}: {error}{hint}") from None

    def _call(self, name: str, *arguments: object) -> object:
        function: Callable[..., object] | None = getattr(self._owner, name, None)
        if not callable(function):
            raise TypeError(f"the plugin has no function `{name}`")
        result = function(*arguments)
        if name == "poll" and inspect.isgenerator(result):
            return result
        # A decorator or a wrapper hides an `async def` from the check at the start.
        return finished(function, result)

    def _state(self) -> dict[str, Any] | None:
        state = getattr(self._module, "state", None)
        if self._is_foreign and not isinstance(state, dict):
            return None
        if state is not None and not isinstance(state, dict):
            raise TypeError(
                f"the variable `state` is kept, so it is a dict, not {reprlib.repr(state)}"
            )
        return state

    def _world(self) -> str:
        if not self.kinds:
            raise TypeError(
                "the plugin has no function `poll` (a driver), `update` (a display) or `render` (a "
                f"page), and no class like `Dht22Logic` with such a method; see {PAGE}"
            )
        world = getattr(self._module, "WORLD", self.kinds[0].world)
        if not isinstance(world, str):
            raise TypeError(f"WORLD is text, such as 'driver-plugin', not {world!r}")
        return world


def traceback_of(error: BaseException) -> str:
    """What ``error`` says, and the lines of the plugin that led there."""
    shown = traceback.TracebackException.from_exception(error)
    part: traceback.TracebackException | None = shown
    while part is not None:
        own = [frame for frame in part.stack if frame.filename == FILE]
        part.stack[:] = own[-TRACEBACK_FRAMES_MAX:]
        part = part.__cause__ or part.__context__
    return "".join(shown.format()).removeprefix(_HEAD).rstrip()


def no_async(function: str) -> str:
    """Why ``function`` must be an ordinary one."""
    return (
        f"`{function}` is async, and a plugin has no event loop to run it; remove `async` and "
        "`await`, and wait with time.sleep()"
    )


def _is_logic(name: str, value: object) -> bool:
    """A base class that the plugin has only imported does not count."""
    return name.endswith(LOGIC) and inspect.isclass(value) and value.__module__ == MODULE
