"""Runs the plugins in Python. ``docs/guides/sensors/writing-plugins.md`` tells how to write one."""

from althing import _late
from althing.plugin.interpreter import MODULES, Interpreter


class Python(Interpreter):
    """What is imported here takes memory in every plugin."""

    modules = MODULES
    late_modules = _late.MODULES
