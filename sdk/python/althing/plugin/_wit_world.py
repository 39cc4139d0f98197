"""The modules that componentize-py generates for a plugin of the WASI Python Host.

The interpreter has a ``wit_world`` of its own. So these modules stay out of ``sys.modules``, and a
plugin gets them from its own ``__import__``.
"""

import builtins
from collections.abc import Mapping, Sequence
from types import ModuleType

from althing.plugin import (
    _logic,
    buzzer_controller,
    gpio_provider,
    i2c,
    led_controller,
    spi,
    system_info,
    uart,
)
from althing.plugin._faults import Fault
from althing.plugin._offered import not_offered, refuse_others


def _module(name: str, members: Mapping[str, object]) -> ModuleType:
    module = ModuleType(name)
    vars(module).update(members, __all__=list(members), __getattr__=refuse_others(name, members))
    return module


def _import(name: str, source: ModuleType, functions: Sequence[str]) -> dict[str, ModuleType]:
    members = {function: getattr(source, function) for function in functions}
    return {name: _module(f"wit_world.imports.{name}", members)}


def _export(name: str, logic: type, *records: type) -> dict[str, object]:
    members = {record.__name__: record for record in records}
    return {name: _module(f"wit_world.exports.{name}", members), logic.__name__: logic}


_IMPORTS = {
    **_import("buzzer_controller", buzzer_controller, buzzer_controller.__all__),
    **_import("gpio_provider", gpio_provider, gpio_provider.__all__),
    **_import("i2c", i2c, ["transfer"]),
    **_import("led_controller", led_controller, led_controller.__all__),
    **_import("spi", spi, spi.__all__),
    **_import("system_info", system_info, system_info.__all__),
    **_import("uart", uart, uart.__all__),
}
_EXPORTS = {
    **_export("bme680_logic", _logic.Bme680Logic, _logic.Bme680Reading),
    **_export("dashboard_logic", _logic.DashboardLogic),
    **_export("dht22_logic", _logic.Dht22Logic, _logic.Dht22Reading),
    **_export("oled_logic", _logic.OledLogic),
    **_export("pi_monitor_logic", _logic.PiMonitorLogic, _logic.PiStats),
}
_WORLD = {
    "exports": _module("wit_world.exports", _EXPORTS),
    "imports": _module("wit_world.imports", _IMPORTS),
    # Older versions of componentize-py have `Err` here.
    "types": _module("wit_world.types", {"Err": Fault}),
}
_ROOTS = {
    "componentize_py_types": _module("componentize_py_types", {"Err": Fault}),
    "wit_world": _module("wit_world", _WORLD),
}


def is_generated(module: str) -> bool:
    """Whether an import of ``module`` is one for :func:`import_generated`."""
    return module.partition(".")[0] in _ROOTS


def import_generated(name: str, members: Sequence[str]) -> ModuleType:
    """What ``__import__`` returns for the module ``name``, of which ``members`` are wanted."""
    root, *parts = name.split(".")
    module = _ROOTS[root]
    for part in parts:
        _require(module, part)
        module = getattr(module, part)
    for member in members:
        if member != "*":
            _require(module, member)
    return module if members else _ROOTS[root]


def _require(module: ModuleType, member: str) -> None:
    if member not in module.__all__:
        raise ImportError(not_offered(module.__name__, member, module.__all__))


class Importer:
    """The ``__import__`` of one plugin."""

    def __init__(self) -> None:
        self.has_served = False
        """Whether the plugin has imported a generated module."""

    def __call__(
        self,
        name: str,
        globals: Mapping[str, object] | None = None,
        locals: Mapping[str, object] | None = None,
        fromlist: Sequence[str] | None = (),
        level: int = 0,
    ) -> ModuleType:
        if level > 0 or not is_generated(name):
            return builtins.__import__(name, globals, locals, fromlist or (), level)
        module = import_generated(name, fromlist or ())
        self.has_served = True
        return module
