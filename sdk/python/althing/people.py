"""The person who calls, from whichever device."""

from dataclasses import dataclass

from althing._host import host

__all__ = ["Person", "caller", "has_role"]


@dataclass(frozen=True)
class Person:
    """Somebody with a token or a key."""

    id: str
    """What ``althing person list`` shows. A key that has no such id is ``key:HEX``."""
    name: str
    """For display. It may change, and two people may share it."""


def caller() -> Person | None:
    """The caller, unless that is a program."""
    found = host().people.caller()
    return None if found is None else Person(*found)


def has_role(role: str) -> bool:
    """Whether the caller is a member of ``role``. A program is in no role."""
    return host().people.has_role(role)
