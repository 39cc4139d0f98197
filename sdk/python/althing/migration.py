"""Lets ``migrate`` go on over many entries, each with fresh fuel.

The contract refuses calls meanwhile. If a step fails, all steps are undone.
"""

from althing._host import host

__all__ = ["continue_at", "cursor"]


def cursor() -> str | None:
    """What the previous step gave to :func:`continue_at`. ``None`` in the first step."""
    return host().steps.cursor()


def continue_at(next: str | None) -> None:
    """Asks for another step, unless ``next`` is ``None``. So it takes a page's ``next`` as it is."""
    if next is not None:
        host().steps.continue_at(next)
