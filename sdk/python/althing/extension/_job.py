"""The jobs that an extension runs."""

from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True)
class Job:
    """One attempt at a job whose type is among the manifest's ``jobs``."""

    type: str
    arguments: dict[str, Any]
    key: str
    """The same in each attempt, and in no other job: the idempotency key for an outside service."""
    id: int = 1
    attempt: int = 1
    """Counts from 1."""
