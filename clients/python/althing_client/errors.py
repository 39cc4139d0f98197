"""The exceptions of this package."""

from typing import Any

from .types import Error, Refusal


class AlthingError(Exception):
    """A request failed: `kind` and `cause` are for programs, the message for people."""

    def __init__(self, error: Error) -> None:
        super().__init__(f"{error['kind']}: {error['message']}")
        self.kind = error["kind"]
        self.message = error["message"]
        #: A more exact cause than the kind, like `disk-full`, if the node names one.
        self.cause = error.get("cause")
        #: Milliseconds after which it is worth trying again, if the node can tell.
        self.retry_after_ms = error.get("retry_after_ms")
        #: The `code` and `data` with which a contract has refused. A crash has none.
        self.refusal = error.get("refusal")


class CallsFailed(AlthingError):
    """Some calls of `call_all` failed, and the others have taken effect. The details are the first failure's."""

    def __init__(self, results: list[Any], failed: list[int]) -> None:
        first: AlthingError = results[failed[0]]
        count = f"{len(failed)} of {len(results)} calls failed, first that of input {failed[0]}"
        super().__init__({"kind": first.kind, "message": f"{count}: {first.message}"})
        self.cause, self.refusal = first.cause, first.refusal
        #: For each input, its output or its `AlthingError`.
        self.results = results


def refused(refusal: Refusal) -> AlthingError:
    return AlthingError(refusal["error"])


def unavailable(message: str) -> AlthingError:
    return AlthingError({"kind": "unavailable", "message": message})


def invalid(message: str) -> AlthingError:
    return AlthingError({"kind": "invalid", "message": message})


def denied(message: str) -> AlthingError:
    return AlthingError({"kind": "denied", "message": message})


def reworded(error: AlthingError, message: str) -> AlthingError:
    """The same failure with another message."""
    other = AlthingError({"kind": error.kind, "message": message})
    other.cause, other.retry_after_ms = error.cause, error.retry_after_ms
    other.__cause__ = error.__cause__
    return other
