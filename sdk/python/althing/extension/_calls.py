"""One call of an operation: JSON in, JSON out, and the wait for a used-up rate."""

import json
from dataclasses import dataclass, field, fields
from typing import Any, Protocol

from althing._errors import Error, Kind

_KINDS = {kind.value: kind for kind in Kind}


@dataclass(frozen=True)
class Limits:
    """The limits of an extension. The defaults are those of a manifest."""

    calls_per_minute: int = 6_000
    memory_bytes_max: int = 64 << 20
    cpu_ms_max: int = 5_000
    wall_ms_max: int = 300_000
    payload_bytes_max: int = 1 << 20
    reply_bytes_max: int = 4 << 20
    jobs_max: int = 100


@dataclass(frozen=True)
class Config:
    """The facts that an instance starts with. A change of them starts a new instance."""

    name: str
    """The name of the extension."""
    realm: str = ""
    """The id of the realm."""
    member: int = 0
    """The number of the member on which this instance runs."""
    settings: dict[str, str] = field(default_factory=dict)
    """The manifest's ``settings``, with the owner's changes."""
    limits: Limits = Limits()


def known(record: Any, given: dict[str, Any]) -> dict[str, Any]:
    """The items of ``given`` that the dataclass ``record`` has. A later node may send more."""
    return {each.name: given[each.name] for each in fields(record) if each.name in given}


def config_of(text: str) -> Config:
    """Reads the argument of ``init``."""
    given = known(Config, json.loads(text))
    return Config(**{**given, "limits": Limits(**known(Limits, given["limits"]))})


class Refusal(Exception):
    """The host's error. Its text is JSON: ``{"error": {"kind", "message", "retry_after_ms"}}``."""


class Host(Protocol):
    """The other side of a client: a node, or a stand-in in a test."""

    def call(self, operation: str, payload: str) -> str:
        """Gives the reply, or raises :class:`Refusal`."""

    def sleep(self, seconds: float) -> None:
        """Blocks."""


def payload_of(input: Any) -> str:
    """``input`` as JSON."""
    return json.dumps(input, ensure_ascii=False, allow_nan=False, separators=(",", ":"))


def call(host: Host, limits: Limits, operation: str, input: Any) -> Any:
    """Runs an operation. Waits for a used-up rate, for up to half of ``wall_ms_max``."""
    payload = payload_of({} if input is None else input)
    patience_ms = limits.wall_ms_max // 2
    while True:
        try:
            return json.loads(host.call(operation, payload))
        except Refusal as refusal:
            said = json.loads(str(refusal))["error"]
        error = Error(said["message"], _KINDS.get(said["kind"], Kind.INTERNAL))
        error.cause = said.get("cause")
        refusal_of_contract = said.get("refusal", {})
        error.code, error.data = refusal_of_contract.get("code"), refusal_of_contract.get("data")
        # After `unavailable`, an action may have taken effect. So only `exhausted` is repeated.
        if error.kind is not Kind.EXHAUSTED or said.get("retry_after_ms") is None:
            raise error
        pause_ms = max(said["retry_after_ms"], 1)
        patience_ms -= pause_ms
        if patience_ms < 0:
            raise error
        host.sleep(pause_ms / 1_000)
