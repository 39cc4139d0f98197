"""Runs the plugins in Python. ``docs/guides/sensors/writing-plugins.md`` tells how to write one."""

from althing.plugin.interpreter import MODULES, Interpreter


class Python(Interpreter):
    """What is imported here takes memory in every plugin."""

    modules = MODULES
    late_modules = (
        # `strptime` of `datetime` and `time`.
        "_strptime",
        "encodings.ascii",
        "encodings.latin_1",
        # "\N{DEGREE SIGN}" in a source.
        "unicodedata",
    )
