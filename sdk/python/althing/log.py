"""Lines for people: ``althing program logs PROGRAM`` shows them. They are no part of the state.

A call may log 16 KiB; the rest is dropped. What a contract prints goes there too.

The world of actors has no levels. There, each but ``info`` stands before the text: ``warn: it is hot``.
"""

from althing._errors import printable
from althing._host import host

__all__ = ["debug", "error", "info", "warn"]


def debug(text: object) -> None:
    """For who looks for a defect."""
    host().log("debug", printable(text))


def info(text: object) -> None:
    """What happened."""
    host().log("info", printable(text))


def warn(text: object) -> None:
    """Something is odd."""
    host().log("warn", printable(text))


def error(text: object) -> None:
    """Something failed."""
    host().log("error", printable(text))
