"""The error for a name of another host of sensors that has no counterpart here."""

from collections.abc import Callable, Iterable
from typing import NoReturn

#: Compares the names of the other host with ours.
PAGE = "docs/if-you-come-from.md"


def not_offered(module: str, name: str, offered: Iterable[str]) -> str:
    """Says that ``module`` lacks ``name``, and what it has."""
    names = ", ".join(sorted(offered)) or "nothing"
    return f"{module} has no `{name}` here; it offers {names}; see {PAGE}"


def refuse_others(module: str, offered: Iterable[str]) -> Callable[[str], NoReturn]:
    """The ``__getattr__`` of a module that has only the names in ``offered``."""

    def refuse(name: str) -> NoReturn:
        raise AttributeError(not_offered(module, name, offered))

    return refuse
