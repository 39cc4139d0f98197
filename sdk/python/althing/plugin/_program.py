"""A plugin's source, run once, and the calls that it gets. Nothing here needs a component."""

import inspect
import json
import linecache
import reprlib
import sys
import traceback
import types
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple

from althing.plugin import log
from althing.plugin._readings import Measured, Reading

#: What tracebacks call the plugin's file.
FILE = "plugin.py"
#: A class whose name ends so stands for an interface of another host, such as `dht22-logic`.
LOGIC = "Logic"
#: Frames of a traceback that are shown, the innermost ones.
TRACEBACK_FRAMES_MAX = 16
#: Characters of what `save` returns.
SAVED_CHARS_MAX = 64 << 10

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
        self._module = types.ModuleType("plugin")
        # Some modules look up where a class was defined, such as `dataclasses`.
        sys.modules["plugin"] = self._module
        exec(compile(source, FILE, "exec", dont_inherit=True), vars(self._module))  # noqa: S102
        self._adopt_methods()
        self.kinds = [kind for kind in KINDS if hasattr(self._module, kind.function)]
        for kind in self.kinds:
            _check_function(getattr(self._module, kind.function), kind)
        self.world = self._world()

    def poll(self) -> list[Reading]:
        """Measures."""
        made = self._function("poll")()
        if isinstance(made, (str, dict)) or not isinstance(made, Iterable):
            raise TypeError(f"poll returned {reprlib.repr(made)}, not a list of Reading")
        readings: dict[str, Reading] = {}
        for reading in made:
            if not isinstance(reading, Reading):
                raise TypeError(f"poll returned {reprlib.repr(reading)} in its list, not a Reading")
            if reading.name in readings:
                raise ValueError(f"poll returned two readings with the name {reading.name}")
            readings[reading.name] = reading
        return list(readings.values())

    def update(self, readings: list[Measured]) -> None:
        """Shows ``readings``."""
        self._function("update")(readings)

    def render(self, text: str) -> str:
        """HTML made of JSON."""
        html = self._function("render")(text)
        if not isinstance(html, str):
            raise TypeError(f"render returned {reprlib.repr(html)}, not a str with HTML")
        return html

    def save(self) -> str:
        """The variable ``state`` as JSON. Empty when there is none."""
        state = self._state()
        if state is None:
            return ""
        try:
            text = json.dumps(state)
        except (TypeError, ValueError) as error:
            raise TypeError(f"the variable `state` is no JSON: {error}") from None
        if len(text) > SAVED_CHARS_MAX:
            raise ValueError(
                f"the variable `state` has {len(text)} bytes as JSON, and {SAVED_CHARS_MAX} are kept"
            )
        return text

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

    def _adopt_methods(self) -> None:
        """Without functions, the methods of one instance of the last class ``...Logic`` count."""
        names = vars(self._module)
        classes = [it for name, it in names.items() if name.endswith(LOGIC) and inspect.isclass(it)]
        if classes and not any(kind.function in names for kind in KINDS):
            logic = classes[-1]()
            for kind in KINDS:
                if hasattr(logic, kind.function):
                    names[kind.function] = getattr(logic, kind.function)

    def _function(self, name: str) -> Callable[..., Any]:
        function: Callable[..., Any] | None = getattr(self._module, name, None)
        if not callable(function):
            raise TypeError(f"the plugin has no function `{name}`")
        return function

    def _state(self) -> dict[str, Any] | None:
        state = getattr(self._module, "state", None)
        if state is not None and not isinstance(state, dict):
            raise TypeError(
                f"the variable `state` is kept, so it is a dict, not {reprlib.repr(state)}"
            )
        return state

    def _world(self) -> str:
        if not self.kinds:
            raise TypeError(
                "the plugin has no function `poll` (a driver), `update` (a display) or `render` (a page)"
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


def _check_function(function: object, kind: Kind) -> None:
    call = f"{kind.function}({', '.join(kind.arguments)})"
    if not callable(function):
        raise TypeError(f"{kind.function} is called as {call}, but it is {function!r}")
    try:
        inspect.signature(function).bind(*kind.arguments)
    except TypeError as error:
        raise TypeError(f"{kind.function} is called as {call}: {error}") from None
