"""The functions of an actor, and what happens when one fails."""

import json
from collections.abc import Callable
from typing import Any, TypeVar

from althing import _schema
from althing._contract import Refused, traceback_of
from althing._errors import Error, outcome_of
from althing._hooks import finished
from althing._host import host
from althing._mismatch import Mismatch
from althing._schema import Schema
from althing.actor import Actor, text_of

_Output = TypeVar("_Output")


def migrates(actor: type[Actor]) -> bool:
    """Whether the actor takes over the states of other versions in its own way."""
    return actor.migrate is not Actor.migrate


def init(actor: type[Actor]) -> str:
    """The first state; whatever goes wrong is :class:`Refused`."""
    return _guarded(lambda: text_of(finished(actor.init, actor().init()), "state"))


def handle(actor: type[Actor], message: str, state: str) -> str:
    """The state after a message; whatever goes wrong is :class:`Refused`."""

    def run() -> str:
        new = actor().handle(json.loads(message), json.loads(state))
        return _next_state(actor, actor.handle, state, new)

    return _guarded(run)


def migrate(actor: type[Actor], state: str, from_version: str) -> str:
    """The state of another version; whatever goes wrong is :class:`Refused`."""

    def run() -> str:
        new = actor().migrate(json.loads(state), from_version)
        return _next_state(actor, actor.migrate, state, new)

    return _guarded(run)


def _next_state(actor: type[Actor], hook: Callable[..., Any], old: str, new: Any) -> str:
    """``new`` as JSON. A forgotten ``return`` must not erase the state."""
    if new is None and json.loads(old) is not None and not _names_null(actor.state_schema):
        raise Error(
            f"{hook.__qualname__}: returned None, which would erase the state; end it with "
            "`return state`, or allow null in `state_schema`"
        )
    return text_of(finished(hook, new), "state")


def _names_null(schema: Schema) -> bool:
    """A schema without a type takes null too, but only as it takes every other simple value."""
    return _fits(schema, None) and not all(_fits(schema, other) for other in (False, 0, ""))


def _fits(schema: Schema, value: Any) -> bool:
    try:
        _schema.check(schema, value)
    except Mismatch:
        return False
    return True


def message_contract(actor: type[Actor], message: str, state: str) -> None:
    """:class:`Refused` when the message may not be."""

    def ask() -> None:
        read = json.loads(message)
        _check(actor.message_schema, read)
        _judge(finished(actor.message_contract, actor().message_contract(read, json.loads(state))))

    _guarded(ask)


def state_contract(actor: type[Actor], state: str) -> None:
    """:class:`Refused` when the state may not be."""

    def ask() -> None:
        read = json.loads(state)
        _check(actor.state_schema, read)
        _judge(finished(actor.state_contract, actor().state_contract(read)))

    _guarded(ask)


def _guarded(run: Callable[[], _Output]) -> _Output:
    """What ``run`` gives; whatever goes wrong is :class:`Refused`, and its text the last line logged.

    A realm makes that line a part of the error.
    """
    try:
        return run()
    except BaseException as error:
        text = outcome_of(error)
        if not isinstance(error, Error):
            lines = traceback_of(error)
            for line in lines[:-1] if lines[-1] == text else lines:
                host().log("error", line)
        host().log("info", text)
        raise Refused(text) from error


def _check(schema: Schema, value: Any) -> None:
    try:
        _schema.check(schema, value)
    except Mismatch as mismatch:
        raise Error(str(mismatch)) from None


def _judge(answer: bool | None) -> None:
    if answer is False:
        raise Error("the contract returned False")
    if answer is not None and answer is not True:
        raise Error(f"the contract returned {type(answer).__name__}, wants True, False or None")


__all__ = [
    "Refused",
    "handle",
    "init",
    "message_contract",
    "migrate",
    "migrates",
    "state_contract",
]
